/** Tests the change history that a store keeps for watchers: its start, and changes of locks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SmallWatchedStore } from '../support/http-server.ts';
import { OneReplica } from '../support/replica-harness.ts';

class Watched extends SmallWatchedStore {
  protected override get keepChanges(): number {
    return 3;
  }
}

function started(uids: readonly string[], from: OneReplica | null = null) {
  const one = new OneReplica(Watched, uids, from?.saved);
  one.replica.start();
  return { one, store: one.replica as Watched };
}

test('a store can be watched only from after the last change that it has discarded', () => {
  const { one, store } = started(['A']);
  for (let n = 1; n <= 5; n += 1) one.replica.submit(`set key ${n}`);
  assert.equal(store.watchableFrom, 3);
  assert.equal(store.changesFrom(1)?.instanceNumber, 3);
});

test('after a restart, a store cannot be watched from before its snapshot', () => {
  const { one, store } = started(['A']);
  for (let n = 1; n <= 50; n += 1) {
    one.replica.submit(`set key ${n}`);
    one.wait(100);
  }
  assert.ok(store.snapshotAt > 1);
  one.replica.stop();
  const again = started(['A'], one).store;
  assert.ok(again.watchableFrom >= again.snapshotAt, `${again.watchableFrom}`);
});

test('a lock released and retaken in one instance is reported as two changes', () => {
  const { one, store } = started(['A', 'B', 'C']);
  const choose = () => {
    const { instanceNumber, proposalId } = one.lastSent('prepare');
    const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
    one.replica.receive('B', { type: 'promise', instanceNumber, proposalId, ...nothing });
    one.replica.receive('B', { ...one.lastSent('accept'), type: 'accepted' });
  };
  one.replica.submit('lock door alice 60000');
  choose();
  one.replica.submit('unlock door 1');
  one.replica.submit('lock door bob 60000');
  choose();
  assert.deepEqual(store.changesFrom(2)?.locks, [
    { lock: 'door', owner: 'alice', token: 1, isHeld: false },
    { lock: 'door', owner: 'bob', token: 2, isHeld: true },
  ]);
});
