/** Tests what `Requests` remembers of the links that a layer below it copies, holds or discards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClientLink, EMPTY_CHAIN, isUpdate } from '../../../src/chain.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { MAX_WAITING } from '../../../src/helpers/waiting-links.ts';
import { ClientAnswers } from '../../../src/layers/clients/answers.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { CatchUp } from '../../../src/sync-strategy.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

/** Discards the value `spam` in silence, holds `later` for a second, and queues copies. */
class Filter extends UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))) {
  protected override enqueue(link: ClientLink) {
    const value = isUpdate(link) ? link.update : '';
    if (value === 'later') this.environment.clock.after(1_000, () => super.enqueue({ ...link }));
    else if (value !== 'spam') super.enqueue({ ...link });
  }
}
const FilteringReplica = ClientAnswers(Filter);
const CLIENT = '0123456789abcdef';
/** A number of links that reaches the bound during the last `MAX_WAITING` of them. */
const FLOOD = 2.5 * MAX_WAITING;

/** Starts server A. `rememberedIds` returns the most link ids or request ids that one map has. */
function start(Replica: ReplicaClass, uids = ['A', 'B', 'C']) {
  const maps: Map<unknown, unknown>[] = [];
  const RealMap = Map;
  globalThis.Map = new Proxy(RealMap, {
    construct: (_, args) => maps[maps.push(Reflect.construct(RealMap, args)) - 1] as object,
  });
  try {
    const server = new ReplicaHarness(Replica, uids);
    server.replica.start();
    const countIds = (map: Map<unknown, unknown>) =>
      [...map.keys()].filter((key) => /^\w+-\w+-\d+$/.test(String(key))).length;
    return { server, rememberedIds: () => Math.max(...maps.map(countIds)) };
  } finally {
    globalThis.Map = RealMap;
  }
}

/** Lets a request arrive, and get chosen at another server. Returns the values dropped for that. */
function overtake(server: ReplicaHarness): string[] {
  server.replica.receiveFromClient('c1', {
    type: 'request',
    requestId: `${CLIENT}-1-1`,
    value: 'new',
  });
  const requests = [{ client: CLIENT, number: 1, instanceNumber: 1 }];
  server.replica.receive('B', { type: 'catchup', instanceNumber: 2, ...EMPTY_CHAIN, requests });
  server.wait(1_000);
  return server.decisions.flatMap((event) =>
    event.event === 'update' && event.why === 'a later value has taken effect' ? [event.value] : [],
  );
}

test('the copy of a link is dropped if a later request takes effect first', () => {
  const { server } = start(FilteringReplica);
  server.replica.submit('old');
  server.replica.submit('later');
  assert.deepEqual(overtake(server), ['old', 'later']);
});

test('an overtaken link is dropped again if a layer queues it again', () => {
  class Retrying extends Filter {
    protected override dropped(link: ClientLink) {
      this.environment.clock.after(600, () => super.enqueue(link));
    }
  }
  const { server } = start(ClientAnswers(Retrying));
  server.replica.submit('old');
  assert.deepEqual(overtake(server), ['old', 'old']);
});

test('discarded values take bounded memory, and the waiting values keep their order', () => {
  const { server, rememberedIds } = start(FilteringReplica);
  server.replica.submit('old');
  for (let count = 0; count < FLOOD; count++) {
    server.replica.submit(count === FLOOD - MAX_WAITING ? 'later' : 'spam');
  }
  assert.ok(rememberedIds() <= 2 * MAX_WAITING + 1);
  assert.deepEqual(overtake(server), ['old', 'later']);
});

test('discarded requests take bounded memory, and a queued request is still answered', () => {
  const { server, rememberedIds } = start(FilteringReplica);
  const requestId = `${CLIENT}-1-1`;
  server.replica.receiveFromClient('c1', { type: 'request', requestId, value: 'x' });
  for (let count = 0; count < FLOOD; count++) {
    const spam = { requestId: `ffffffffffffffff-1-${count + 1}`, value: 'spam' };
    server.replica.receiveFromClient('c2', { type: 'request', ...spam });
  }
  assert.ok(rememberedIds() <= 2 * MAX_WAITING + 1);
  const requests = [{ client: CLIENT, number: 1, instanceNumber: 1 }];
  server.replica.receive('B', { type: 'catchup', instanceNumber: 2, ...EMPTY_CHAIN, requests });
  assert.deepEqual(server.replies, [{ type: 'chosen', requestId, instanceNumber: 1 }]);
});

test('a value is forgotten once it is chosen: in a catch-up, or without a leader', () => {
  const { server, rememberedIds } = start(FilteringReplica);
  server.replica.submit('x');
  assert.equal(rememberedIds(), 1);
  const chain = { ...EMPTY_CHAIN, latestUpdateIds: { A: 'A-00000000-1' } };
  server.replica.receive('B', { type: 'catchup', instanceNumber: 2, ...chain });
  assert.equal(rememberedIds(), 0);

  const leaderless = start(LeaderlessReplica, ['A']);
  leaderless.server.replica.submit('set k v');
  assert.ok(leaderless.server.decisions.some(({ event }) => event === 'done'));
  assert.equal(leaderless.rememberedIds(), 0);
});
