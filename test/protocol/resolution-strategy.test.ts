/** Tests `BackoffResolution`: backoff and takeover in slow networks, and timer cleanup. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import { LEASE_WINDOW_MS } from '../../src/master-strategy.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution, RETRANSMIT_INTERVAL_MS } from '../../src/resolution-strategy.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { UpdateQueue } from '../../src/update-queue.ts';
import { MAX_NUMBER_LEAP } from '../../src/validation/plausibility.ts';
import { Flexible } from '../examples/flexible.ts';
import { BusyCluster } from '../support/busy-cluster.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import {
  FIRST_BACKOFF_MS,
  MAX_BACKOFF_MS,
  MAX_ROUND_TRIP_MS,
  SILENCE_MS,
} from '../support/timers.ts';

const UIDS = ['A', 'B', 'C'];
const LINK: Link = { update: 'x', id: 'B-00000001-1' };

function startServer(replicaClass: ReplicaClass = PlainReplica): ReplicaHarness {
  const server = new ReplicaHarness(replicaClass, UIDS);
  server.replica.start();
  return server;
}

/** Makes C refuse A's latest prepare. Returns how long A then waits. */
function refuse(server: ReplicaHarness): number {
  const { proposalId, instanceNumber } = server.lastSent('prepare');
  const promisedProposalId = { number: proposalId.number + 1, uid: 'C' };
  server.replica.receive('C', { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  return server.decisions.filter((decision) => decision.event === 'backoff').at(-1)?.delayMs ?? -1;
}

/** Makes A learn that a link is chosen in its open instance. */
function advance(server: ReplicaHarness, proposalValue = LINK): void {
  const { instanceNumber } = server.replica;
  const proposalId = { number: 1_000, uid: 'B' };
  for (const from of ['B', 'C']) {
    const fields = { instanceNumber, proposalId, proposalValue };
    server.replica.receive(from, { type: 'accepted', ...fields });
  }
}

/** Makes C refuse twelve prepares, each after this delay. Returns how long A waits each time. */
function refuseRepeatedly(server: ReplicaHarness, delayMs: number): number[] {
  server.replica.submit('hello');
  return Array.from({ length: 12 }, () => {
    server.wait(delayMs);
    const waitMs = refuse(server);
    server.wait(waitMs);
    return Math.round(waitMs);
  });
}

function assertDoubles(waits: readonly number[], firstMs: number, maxMs: number): void {
  assert.deepEqual(
    waits,
    waits.map((_, index) => Math.min(firstMs * 2 ** index, maxMs)),
  );
}

test('the backoff limit doubles with each refusal, up to a maximum', () => {
  const server = startServer();
  server.randomValue = 0.999_999;
  assertDoubles(refuseRepeatedly(server, 0), FIRST_BACKOFF_MS, MAX_BACKOFF_MS);
});

test('the round-trip estimate is capped, however long no answer arrives', () => {
  const waits = refuseRepeatedly(startServer(), 2 * MAX_ROUND_TRIP_MS);
  assertDoubles(waits, 2 * RETRANSMIT_INTERVAL_MS, MAX_ROUND_TRIP_MS);
});

test('long round trips raise the maximum backoff to four round trips', () => {
  const server = startServer();
  server.randomValue = 0.999_999;
  const waits = refuseRepeatedly(server, MAX_ROUND_TRIP_MS);
  // The wait is one round trip, and a random part that begins at one round trip.
  assert.equal(waits[0], 2 * Math.min(2 * RETRANSMIT_INTERVAL_MS, MAX_ROUND_TRIP_MS));
  assert.equal(waits.at(-1), 5 * MAX_ROUND_TRIP_MS);
});

test('long round trips lengthen the timeout before a server takes over a stalled round', () => {
  const server = startServer();
  refuseRepeatedly(server, MAX_ROUND_TRIP_MS);
  server.wait(MAX_ROUND_TRIP_MS);
  refuse(server);
  const queued = server.decisions.find((decision) => decision.event === 'update');
  advance(server, { update: 'hello', id: queued?.id ?? '' }); // now A has nothing to propose
  const proposalId = { number: 2, uid: 'B' };
  server.replica.receive('B', {
    type: 'accept',
    instanceNumber: 2,
    proposalId,
    proposalValue: LINK,
  });
  server.wait(2 * MAX_ROUND_TRIP_MS - 1);
  assert.equal(server.lastSent('prepare').instanceNumber, 1);
  server.wait(1);
  assert.equal(server.lastSent('prepare').instanceNumber, 2);
});

test("a refusal by a server's own acceptor does not change its round-trip estimate", () => {
  const server = startServer();
  server.replica.submit('hello');
  const { proposalId } = server.lastSent('prepare');
  server.wait(400);
  const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
  const higher = { number: 9, uid: 'C' };
  server.replica.receive('C', { type: 'prepare', instanceNumber: 1, proposalId: higher });
  server.replica.receive('B', {
    type: 'promise',
    instanceNumber: 1,
    proposalId,
    ...nothingAccepted,
  });
  const backoff = server.decisions.find((decision) => decision.event === 'backoff');
  assert.equal(backoff?.delayMs, 400);
});

test('a server can still propose after another mixin has suppressed its retry', () => {
  class Held extends UpdateQueue(BackoffResolution(ReplicatedValue)) {
    isHeld = false;
    protected override drive(): void {
      if (!this.isHeld) super.drive();
    }
  }
  const server = startServer(Held);
  const held = server.replica as Held;
  held.submit('hello');
  held.isHeld = true;
  server.wait(refuse(server) + 1);
  held.isHeld = false;
  const before = server.sent.length;
  held.submit('there');
  assert.equal(server.sent.length, before + 1);
});

/** B asks A for a promise and falls silent. Returns the round with which A takes over. */
function takeOver(server: ReplicaHarness, number = 2) {
  const { instanceNumber } = server.replica;
  server.replica.receive('B', {
    type: 'prepare',
    instanceNumber,
    proposalId: { number, uid: 'B' },
  });
  return server.wait(SILENCE_MS).find((message) => message.type === 'prepare');
}

/** C completes the quorum of A's latest round, and has accepted nothing. */
function promiseNothing(server: ReplicaHarness): void {
  const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
  server.replica.receive('C', {
    ...server.lastSent('prepare'),
    type: 'promise',
    ...nothingAccepted,
  });
}

const HIGHER_ACCEPT = {
  type: 'accept',
  instanceNumber: 1,
  proposalId: { number: 9, uid: 'B' },
  proposalValue: LINK,
} as const;

test('a server does not retry a stalled instance if its phase 1 found no value', () => {
  const server = startServer();
  assert.ok(takeOver(server));
  promiseNothing(server);
  assert.equal(takeOver(server, 9), undefined);
  advance(server);
  assert.equal(takeOver(server)?.instanceNumber, 2);
});

for (const when of ['during', 'after']) {
  test(`a server retries if it accepts a value ${when} a phase 1 that found no value`, () => {
    // Two acceptances are no quorum.
    const server = new ReplicaHarness(PlainReplica, [...UIDS, 'D']);
    server.replica.start();
    const prepare = takeOver(server);
    assert.ok(prepare);
    if (when === 'during') server.replica.receive('B', HIGHER_ACCEPT);
    promiseNothing(server);
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    server.replica.receive('D', { ...prepare, type: 'promise', ...nothingAccepted });
    assert.equal(server.decisions.at(-1)?.event, 'rest');
    if (when === 'after') server.replica.receive('B', HIGHER_ACCEPT);
    server.wait(SILENCE_MS);
    assert.equal(server.lastSent('prepare').proposalId.number, 10);
  });
}

test('stopping a replica cancels all its timers, even if the final save fails', () => {
  for (const replicaClass of [PlainReplica, MasterReplica]) {
    const server = startServer(replicaClass);
    advance(server); // gives it something to save
    const proposalId = { number: 2, uid: 'B' };
    const fields = { instanceNumber: 2, proposalId, proposalValue: LINK };
    server.replica.receive('B', { type: 'accepted', ...fields });
    server.isDiskFull = true;
    assert.throws(() => server.replica.stop(), /no space/);
    assert.equal(server.timers.size, 0, replicaClass.name);
  }
});

/** A cluster in which every datagram takes this long, and the events of its servers. */
function slowCluster(servers: number, oneWayMs: number, seed: number, replicaClass: ReplicaClass) {
  const uids = [...'ABCDEFGHI'].slice(0, servers);
  const events: TraceEvent[] = [];
  const trace = (event: TraceEvent) => events.push(event);
  const onViolation = (_: number, why: string) => assert.fail(why);
  const world = new World({ uids, seed, replicaClass, trace, wrong: onViolation });
  const delays = { minDelayMs: oneWayMs, maxDelayMs: 1.05 * oneWayMs };
  world.network.conditions = { ...RELIABLE_NETWORK, ...delays };
  for (const uid of uids) world.machine(uid).start();
  return { world, uids, events };
}

for (const oneWayMs of [0.5, 100, 400]) {
  test(`five proposers waste at most 3 rounds per value at ${oneWayMs} ms delay`, (t) => {
    let wasted = 0;
    for (let seed = 1; seed <= 10; seed += 1) {
      const { world, uids, events } = slowCluster(5, oneWayMs, seed, PlainReplica);
      for (const uid of uids) world.submit(uid, uid);
      world.runUntil(120 * oneWayMs + 1_000);
      assert.equal(world.machine('A').replica?.instanceNumber, 6);
      wasted += events.filter(({ event }) => event === 'backoff').length;
    }
    t.diagnostic(`${wasted / 50} rounds wasted per value`);
    assert.ok(wasted / 50 <= 3);
  });
}

for (const oneWayMs of [1, 400, LEASE_WINDOW_MS / 10, LEASE_WINDOW_MS / 5]) {
  test(`nine servers elect a master in a few round trips at ${oneWayMs} ms delay`, () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const { world, events } = slowCluster(9, oneWayMs, seed, MasterReplica);
      world.runUntil(1_000 + 6 * 2 * oneWayMs);
      assert.ok(events.some((event) => event.event === 'lease' && event.what === 'ours'));
    }
  });
}

test('a value bids higher after three lost instances, and the next value starts at 2 again', () => {
  const server = startServer();
  server.replica.submit('first');
  server.replica.submit('second');
  const numbers = [];
  for (let lost = 0; lost < 6; lost += 1) {
    numbers.push(server.lastSent('prepare').proposalId.number);
    advance(server);
  }
  assert.deepEqual(numbers, [2, 2, 2, 3, 4, 5]);
  advance(server, server.replica['nextLink']() ?? assert.fail());
  assert.equal(server.lastSent('prepare').proposalId.number, 2);
});

test('a bid stays plausible, however many instances the value has lost', () => {
  const server = startServer();
  server.replica.submit('x');
  const instanceNumber = 2 * MAX_NUMBER_LEAP;
  server.replica.receive('B', { type: 'catchup', instanceNumber, ...EMPTY_CHAIN });
  const { number } = server.lastSent('prepare').proposalId;
  assert.ok(number > 2 && number < MAX_NUMBER_LEAP, `it bids ${number}`);
});

test('a new value backs off once before it overtakes the higher bid of a rival', () => {
  const server = startServer();
  for (let count = 0; count < 3; count += 1) advance(server);
  const proposalId = { number: 3, uid: 'B' };
  server.replica.receive('B', { type: 'prepare', instanceNumber: 4, proposalId });
  server.replica.submit('x');
  assert.equal(server.sent.at(-1)?.type, 'promise');
  server.wait(FIRST_BACKOFF_MS);
  assert.equal(server.lastSent('prepare').proposalId.number, 4);
});

// A datagram takes 10 ms. A single client's next value arrives just after the rivals' prepares.
for (const [replicaClass, servers, clients, pauseMs] of [
  [PlainReplica, 3, 4, 0],
  [PlainReplica, 7, 4, 0],
  [PlainReplica, 3, 1, 5],
  [PlainReplica, 7, 1, 15],
  [Flexible(PlainReplica), 3, 4, 0], // it substitutes its own proposer
] as const) {
  const subject = `${replicaClass.name}: ${servers} servers with ${clients} clients`;
  test(`${subject} each win at least every 15th instance`, () => {
    const uids = [...'ABCDEFG'].slice(0, servers);
    const cluster = new BusyCluster({ replicaClass, uids, seed: 1 });
    const { world } = cluster;
    world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 10, maxDelayMs: 10 };
    cluster.start(...uids);
    const submit = (uid: string) =>
      world.machine(uid).runTurn(() => cluster.replica(uid).submit('x'));
    for (let count = 0; count < clients; count += 1) uids.forEach(submit);
    const lastWins = new Map(uids.map((uid) => [uid, 0]));
    const isOver = cluster.watch((event) => {
      if (event.event !== 'update' || event.what !== 'chosen') return false;
      const instance = cluster.replica(event.server).instanceNumber - 1;
      assert.ok(instance - Math.min(...lastWins.values()) <= 15, 'a server starves');
      lastWins.set(event.server, instance);
      world.later(pauseMs, () => submit(event.server));
      return instance >= 60;
    });
    assert.ok(cluster.run(10_000, isOver));
  });
}
