/** Whether a server runs at an address, as far as its machine tells. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { suite, test } from 'node:test';
import { isKnock, knock } from '../src/exports/shell/knock.ts';
import { openSocket } from '../src/shell/udp-socket.ts';
import { freePort } from './processes.ts';

const HOST = '127.0.0.1';

suite('A knock', () => {
  test('finds nobody at a port that is free', async () => {
    const port = await freePort();
    await new Promise<void>((nobody) => {
      const one = knock({ host: HOST, port }, () => {
        one.end();
        nobody();
      });
    });
  });

  test('arrives where a server runs, and on Windows a silent one counts as absent', async (t) => {
    const socket = await openSocket({ host: HOST, port: 0 });
    t.after(() => socket.close());
    const { port } = socket.address();
    const arrived = once(socket, 'message');
    const one = knock({ host: HOST, port }, () => assert.fail('somebody is there'), 'linux');
    const [bytes] = await arrived;
    one.end();
    assert.ok(isKnock(bytes));
    await new Promise<void>((nobody) => {
      const other = knock({ host: HOST, port }, nobody, 'win32');
      t.after(() => other.end());
    });
  });
});
