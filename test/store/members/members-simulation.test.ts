/** Tests membership changes in the simulator. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Reply } from '../../../src/messages.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { MembersReplica } from '../../../src/store/replicas.ts';

test('a delayed duplicate of a membership change does not undo a later change', () => {
  const world = new World({
    uids: ['A', 'B', 'C'],
    replicaClass: MembersReplica,
    seed: 1,
    trace: () => {},
    wrong: (invariant, why) => assert.fail(`${invariant}: ${why}`),
  });
  for (const uid of world.uids) world.machine(uid).start();
  const replies: Reply[] = [];
  world.addClient('c', (_, reply) => replies.push(reply));
  const move = (since: number, address: string) => {
    const requestId = `0123456789abcde${since}-${since}-1`;
    const emptyChange = { remove: [], join: {}, follow: {}, isForced: false };
    world.sendFromClient('c', 'A', {
      type: 'change',
      requestId,
      ...emptyChange,
      vote: { C: address },
    });
    world.runUntil(world.nowMs + 5_000);
    return world.machine('B').replica?.chain.membership?.members['C']?.address;
  };
  world.runUntil(1_000);
  assert.deepEqual([move(2, 'c:2'), move(9, 'c:3'), move(2, 'c:2')], ['c:2', 'c:3', 'c:3']);
  const last = replies.at(-1);
  assert.match(last?.type === 'refused' ? last.why : '', /have changed since you asked/);
});
