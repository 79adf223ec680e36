/** The outline of a journal is small, and is ordered like the whole state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOutline } from '../../../src/io/disk/journal-outline.ts';
import { isLeaderlessStateAhead } from '../../../src/io/disk/leaderless-state-order.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { SmallLeaderlessReplica } from '../../../src/simulator/world/replicas.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { Journal } from '../../../src/store/journal/journal.ts';
import { recordSaves } from '../../support/saved-states.ts';

function outlineAfter(...states: ServerState[]): ServerState {
  const journal = new Journal(Number.POSITIVE_INFINITY);
  const writes = states.map((state) => journal.save(state));
  return readOutline(
    Buffer.concat(writes.flatMap(({ line, piece }) => line ?? piece?.bytes ?? [])),
  );
}

test('an outline does not grow with the log or the snapshot', () => {
  const base = stateAfterDiskLoss('A', ['A']);
  const [small, large] = [200, 400].map((length) => {
    const parts = Array.from({ length }, () => 'x'.repeat(100));
    const blocks = parts.map((update) => [{ update }]);
    return outlineAfter({ ...base, kept: { snapshot: { parts }, blocks } });
  });
  assert.deepEqual(large, small);
  assert.deepEqual({ ...large, kept: null }, { ...base, kept: null });
});

test('an outline keeps the votes of EPaxos, and the instances that its snapshot covers', () => {
  const { saves, write } = recordSaves(SmallLeaderlessReplica as ReplicaClass);
  for (let n = 0; n < 30; n += 1) write('B', `set k${n} ${'x'.repeat(500)}`, 100);
  const [whole, outline] = [saves.at(-1) as ServerState, outlineAfter(...saves)];
  assert.ok(JSON.stringify(outline).length < JSON.stringify(whole).length);
  assert.ok(!isLeaderlessStateAhead(whole, outline) && !isLeaderlessStateAhead(outline, whole));
});
