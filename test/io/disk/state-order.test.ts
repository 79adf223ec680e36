/** The order of saved states agrees with the order in which a server saves them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_REMEMBERED_CLIENTS } from '../../../src/chain.ts';
import { isLeaderlessStateAhead } from '../../../src/io/disk/leaderless-state-order.ts';
import { continuesState, isAcceptorAhead, isStateAhead } from '../../../src/io/disk/state-order.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../../src/simulator/world/network.ts';
import { SmallLeaderlessReplica } from '../../../src/simulator/world/replicas.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { MembersHeartbeatStoreReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { firstRequestOf, recordSaves } from '../../support/saved-states.ts';

function isAhead(a: ServerState, b: ServerState): boolean {
  return isStateAhead(a, b) || isLeaderlessStateAhead(a, b);
}

for (const Replica of [StoreReplica, MembersHeartbeatStoreReplica, SmallLeaderlessReplica]) {
  test(`no state of ${Replica.name} is ahead of one that it saves later`, () => {
    const { world, saves, write } = recordSaves(Replica as ReplicaClass);
    world.network.conditions = { ...RELIABLE_NETWORK, drop: 0.2, maxDelayMs: 20 };
    for (let n = 0; n < 60; n += 1) write('ABC'.charAt(n % 3), `set k ${n}`, 100);
    const last = saves.at(-1) as ServerState;
    for (const [index, state] of saves.entries()) {
      for (const later of [state, saves[index + 1] ?? last, last]) {
        assert.ok(!isAhead(state, later), `save ${index}`);
      }
      if (index < saves.length / 2) assert.ok(isAhead(last, state), `save ${index}`);
    }
  });
}

test('a state is not ahead by the requests that a later one has evicted', () => {
  const { saves, write } = recordSaves(StoreReplica);
  for (let n = 0; n < 2 * MAX_REMEMBERED_CLIENTS; n += 1) {
    const forMs = n % 7 === 0 ? 100 : 0; // so that some requests share a batch
    write('A', `set k ${n}`, forMs, firstRequestOf(n, saves.at(-1)?.instanceNumber));
  }
  const last = saves.at(-1) as ServerState;
  assert.ok(last.forgottenUpTo > 0);
  assert.ok(saves.every((state) => !isAhead(state, last)));
});

test('an EPaxos state is ahead by the instances that only its snapshot has', () => {
  const { saves, write } = recordSaves(SmallLeaderlessReplica as ReplicaClass);
  for (let n = 0; n < 30; n += 1) write('B', `set k ${n}`, 100);
  const last = saves.at(-1) as ServerState;
  const compacted = { ...last, kept: { ...(last.kept as object), instances: {} } };
  assert.ok(isAhead(compacted, saves[0] as ServerState));
});

test('a vote conflicts with a higher promise that lacks it, and with another value', () => {
  const id = { number: 1, uid: 'A' };
  const vote = { promisedId: id, acceptedId: id, acceptedValue: { update: 'x', id: 'A-1-1' } };
  const promise = { promisedId: { number: 2, uid: 'A' }, acceptedId: null, acceptedValue: null };
  for (const other of [promise, { ...vote, acceptedValue: { update: 'y', id: 'A-2-1' } }]) {
    assert.ok(isAcceptorAhead(vote, other) && isAcceptorAhead(other, vote));
  }
});

test('the state of a server that has lost its disk conflicts with a backup from before', () => {
  const backup = recordSaves(StoreReplica).write('A', 'set k 1', 100).at(-1) as ServerState;
  const waiting = stateAfterDiskLoss('A', backup.members);
  for (const lost of [waiting, { ...waiting, votesFrom: 9 }]) {
    for (const before of [backup, { ...backup, votesFrom: 2 }]) {
      assert.ok(isAhead(lost, before) && isAhead(before, lost));
    }
  }
});

test('a state continues another only if they have a server run or a client in common', () => {
  const last = (seed: string, ...requests: (string | undefined)[]) => {
    const { write } = recordSaves(StoreReplica, seed);
    return requests.flatMap((id) => write('B', 'set k 1', 1_000, id)).at(-1) as ServerState;
  };
  const [first, second] = [1, 2].map((number) => `00000000000000aa-1-${number}`);
  const later = last('one run', undefined, first);
  assert.ok(continuesState(later, last('one run', undefined)));
  assert.ok(continuesState(later, last('another run', first)));
  assert.ok(!continuesState(later, last('another run', undefined)));
  assert.ok(!continuesState(later, last('another run', second)));
  assert.ok(!continuesState(later, { ...later, kept: 'something else' }));
});
