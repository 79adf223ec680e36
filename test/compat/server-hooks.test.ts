/** Tests that subclasses of the server classes can still use the hook names of version 1.2. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readServerOptions } from '../../src/beyond/shell/server-options.ts';
import { PlainServer } from '../../src/exports/legacy/shell/plain-server.ts';
import { WholeServer } from '../../src/exports/legacy/shell/whole-server.ts';
import type { Address } from '../../src/shell/config/cluster.ts';

for (const Server of [PlainServer, WholeServer]) {
  const name = Server === PlainServer ? 'PlainServer' : 'WholeServer';

  test(`${name} calls a subclass's overrides that still use the old member names`, async () => {
    const calls: string[] = [];
    class OldServer extends (Server as typeof WholeServer) {
      protected override get place(): Address {
        return { ...super.place, port: 1 };
      }

      protected override starts(): void {
        calls.push('starts');
        super.starts();
      }

      callCurrentHooks(): Address {
        this.beforeStart();
        return this.ownAddress;
      }
    }
    const server = new OldServer(await readServerOptions(['A']));
    assert.equal(server.callCurrentHooks().port, 1);
    assert.deepEqual(calls, ['starts']);
  });
}
