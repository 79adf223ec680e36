/** Tests which server `--any` picks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientNetwork, Listener } from '../../../src/io/client/client-network.ts';
import { askAll } from '../../../src/programs/client/probes.ts';

test('askAll does not always pick the server that answers first', async () => {
  const listeners: Listener[] = [];
  const network = {
    uids: ['A', 'B'],
    listen: (listener: Listener) => listeners.push(listener),
    send(to: string, { requestId }: { requestId: string }) {
      const reply = {
        type: 'value',
        requestId,
        value: null,
        instanceNumber: 1,
        isCurrent: false,
      } as const;
      const defer = to === 'A' ? queueMicrotask : setImmediate;
      defer(() => listeners.some((listener) => listener(to, reply)));
    },
  } as unknown as ClientNetwork;
  const picked = new Set<string>();
  for (let run = 0; run < 50; run += 1) {
    const result = await askAll(network, network.uids, { type: 'read', isLocal: true }, 300_000);
    if (result.outcome === 'answered') picked.add(result.server);
  }
  assert.deepEqual([...picked].sort(), ['A', 'B']);
});
