/** Tests the change history that a store keeps for watchers: its start, and changes of locks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SmallWatchedStore } from '../support/http-server.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

class ShortHistoryStore extends SmallWatchedStore {
  protected override get maxBufferedChanges(): number {
    return 3;
  }
}

function startStore(uids: readonly string[], previous: ReplicaHarness | null = null) {
  const server = new ReplicaHarness(ShortHistoryStore, uids, previous?.saved);
  server.replica.start();
  return { server, store: server.replica as ShortHistoryStore };
}

test('the change feed of a store starts at the oldest change that is still retained', () => {
  const { server, store } = startStore(['A']);
  for (let n = 1; n <= 5; n += 1) server.replica.submit(`set key ${n}`);
  assert.equal(store.watchableFrom, 3);
  assert.equal(store.changesFrom(1)?.instanceNumber, 3);
});

test('after a restart, the change feed of a store starts no earlier than its snapshot', () => {
  const { server, store } = startStore(['A']);
  for (let n = 1; n <= 50; n += 1) {
    server.replica.submit(`set key ${n}`);
    server.wait(100);
  }
  assert.ok(store.snapshotInstance > 1);
  server.replica.stop();
  const restarted = startStore(['A'], server).store;
  assert.ok(restarted.watchableFrom >= restarted.snapshotInstance, `${restarted.watchableFrom}`);
});

test('a lock released and retaken in one instance is reported as two changes', () => {
  const { server, store } = startStore(['A', 'B', 'C']);
  const choose = () => {
    const { instanceNumber, proposalId } = server.lastSent('prepare');
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    server.replica.receive('B', {
      type: 'promise',
      instanceNumber,
      proposalId,
      ...nothingAccepted,
    });
    server.replica.receive('B', { ...server.lastSent('accept'), type: 'accepted' });
  };
  server.replica.submit('lock door alice 60000');
  choose();
  server.replica.submit('unlock door 1');
  server.replica.submit('lock door bob 60000');
  choose();
  assert.deepEqual(store.changesFrom(2)?.locks, [
    { lock: 'door', owner: 'alice', token: 1, isHeld: false },
    { lock: 'door', owner: 'bob', token: 2, isHeld: true },
  ]);
});
