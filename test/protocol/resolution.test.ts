/** Tests `BackoffResolution`: backoff and takeover in slow networks, and timer cleanup. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from '../../src/chain.ts';
import type { ReplicaClass } from '../../src/learn/simulation/machine.ts';
import { FAIR_WEATHER } from '../../src/learn/simulation/network.ts';
import { MasterReplica, PlainReplica } from '../../src/learn/simulation/replicas.ts';
import { World } from '../../src/learn/simulation/world.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution } from '../../src/resolution-strategy.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { UpdateQueue } from '../../src/update-queue.ts';
import { OneReplica } from '../support/replica-harness.ts';

const THREE = ['A', 'B', 'C'];
/** The silence after which a server takes over, if its random number is 0. */
const SILENCE_MS = 3_000;
const LINK: Link = { update: 'x', id: 'B-00000001-1' };

function started(replicaClass: ReplicaClass = PlainReplica): OneReplica {
  const one = new OneReplica(replicaClass, THREE);
  one.replica.start();
  return one;
}

/** C refuses the latest question of A. Returns how long A then waits. */
function refuse(one: OneReplica): number {
  const { proposalId, instanceNumber } = one.lastSent('prepare');
  const promisedProposalId = { number: proposalId.number + 1, uid: 'C' };
  one.replica.receive('C', { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  return one.decisions.filter((decision) => decision.event === 'backoff').at(-1)?.delayMs ?? -1;
}

/** A hears that a link is chosen in its open instance. */
function advance(one: OneReplica, proposalValue = LINK): void {
  const { instanceNumber } = one.replica;
  const proposalId = { number: 1_000, uid: 'B' };
  for (const from of ['B', 'C']) {
    const said = { instanceNumber, proposalId, proposalValue };
    one.replica.receive(from, { type: 'accepted', ...said });
  }
}

test('the backoff limit doubles with each refusal, up to two seconds', () => {
  const one = started();
  one.luck = 0.999_999;
  one.replica.submit('hello');
  const waits: number[] = [];
  for (let n = 0; n < 11; n += 1) {
    waits.push(Math.round(refuse(one)));
    one.wait(waits.at(-1) ?? 0);
  }
  assert.deepEqual(waits, [5, 10, 20, 40, 80, 160, 320, 640, 1280, 2000, 2000]);
});

test('the round-trip estimate is capped, however long no answer arrives', () => {
  const one = started();
  one.replica.submit('hello');
  const waits = [1, 2, 3, 4].map(() => {
    one.wait(60_000);
    const waitMs = refuse(one);
    one.wait(waitMs);
    return waitMs;
  });
  assert.deepEqual(waits, [2_000, 4_000, 5_000, 5_000]);
});

test('long round trips raise the maximum backoff', () => {
  const one = started();
  one.luck = 0.999_999;
  one.replica.submit('hello');
  const waits: number[] = [];
  for (let n = 0; n < 5; n += 1) {
    one.wait(1_900);
    waits.push(Math.round(refuse(one)));
    one.wait(waits.at(-1) ?? 0);
  }
  assert.deepEqual(waits, [3_800, 5_700, 9_500, 9_500, 9_500]);
});

test('long round trips lengthen the silence before a takeover', () => {
  const one = started();
  one.replica.submit('hello');
  one.wait(1_900);
  refuse(one);
  const queued = one.decisions.find((decision) => decision.event === 'update');
  advance(one, { update: 'hello', id: queued?.id ?? '' }); // now A has nothing to propose
  const proposalId = { number: 2, uid: 'B' };
  one.replica.receive('B', { type: 'accept', instanceNumber: 2, proposalId, proposalValue: LINK });
  one.wait(3_799);
  assert.equal(one.lastSent('prepare').instanceNumber, 1);
  one.wait(1);
  assert.equal(one.lastSent('prepare').instanceNumber, 2);
});

test("a refusal by a server's own acceptor does not change its round-trip estimate", () => {
  const one = started();
  one.replica.submit('hello');
  const { proposalId } = one.lastSent('prepare');
  one.wait(400);
  const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
  const higher = { number: 9, uid: 'C' };
  one.replica.receive('C', { type: 'prepare', instanceNumber: 1, proposalId: higher });
  one.replica.receive('B', { type: 'promise', instanceNumber: 1, proposalId, ...nothing });
  const backoff = one.decisions.find((decision) => decision.event === 'backoff');
  assert.equal(backoff?.delayMs, 400);
});

test('a server whose retry is held back by another layer can still propose later', () => {
  class Held extends UpdateQueue(BackoffResolution(ReplicatedValue)) {
    isHeld = false;
    protected override drive(): void {
      if (!this.isHeld) super.drive();
    }
  }
  const one = started(Held);
  const held = one.replica as Held;
  held.submit('hello');
  held.isHeld = true;
  one.wait(refuse(one) + 1);
  held.isHeld = false;
  const before = one.sent.length;
  held.submit('there');
  assert.equal(one.sent.length, before + 1);
});

/** B asks A for a promise and falls silent. Returns the round with which A takes over. */
function takeOver(one: OneReplica, number = 2) {
  const { instanceNumber } = one.replica;
  one.replica.receive('B', { type: 'prepare', instanceNumber, proposalId: { number, uid: 'B' } });
  return one.wait(SILENCE_MS).find((message) => message.type === 'prepare');
}

/** C completes the quorum of A's latest round, and has accepted nothing. */
function promiseNothing(one: OneReplica): void {
  const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
  one.replica.receive('C', { ...one.lastSent('prepare'), type: 'promise', ...nothing });
}

const HIGHER_ACCEPT = {
  type: 'accept',
  instanceNumber: 1,
  proposalId: { number: 9, uid: 'B' },
  proposalValue: LINK,
} as const;

test('after an empty round, a prepare causes no takeover until the next instance', () => {
  const one = started();
  assert.ok(takeOver(one));
  promiseNothing(one);
  assert.equal(takeOver(one, 9), undefined);
  advance(one);
  assert.equal(takeOver(one)?.instanceNumber, 2);
});

for (const when of ['during', 'after']) {
  test(`a server that accepts a value ${when} its empty round takes over again`, () => {
    const one = new OneReplica(PlainReplica, [...THREE, 'D']); // two acceptances are no quorum
    one.replica.start();
    const prepare = takeOver(one);
    assert.ok(prepare);
    if (when === 'during') one.replica.receive('B', HIGHER_ACCEPT);
    promiseNothing(one);
    const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
    one.replica.receive('D', { ...prepare, type: 'promise', ...nothing });
    assert.equal(one.decisions.at(-1)?.event, 'rest');
    if (when === 'after') one.replica.receive('B', HIGHER_ACCEPT);
    one.wait(SILENCE_MS);
    assert.equal(one.lastSent('prepare').proposalId.number, 10);
  });
}

test('a stopped replica has no timers left, even if its disk is full at the end', () => {
  for (const replicaClass of [PlainReplica, MasterReplica]) {
    const one = started(replicaClass);
    advance(one); // gives it something to save
    const proposalId = { number: 2, uid: 'B' };
    const said = { instanceNumber: 2, proposalId, proposalValue: LINK };
    one.replica.receive('B', { type: 'accepted', ...said });
    one.isDiskFull = true;
    assert.throws(() => one.replica.stop(), /no space/);
    assert.equal(one.timers.size, 0, replicaClass.name);
  }
});

/** A cluster in which every datagram takes this long, and the events of its servers. */
function slowCluster(servers: number, oneWayMs: number, seed: number, replicaClass: ReplicaClass) {
  const uids = [...'ABCDEFGHI'].slice(0, servers);
  const events: TraceEvent[] = [];
  const trace = (event: TraceEvent) => events.push(event);
  const wrong = (_: number, why: string) => assert.fail(why);
  const world = new World({ uids, seed, replicaClass, trace, wrong });
  const delays = { minDelayMs: oneWayMs, maxDelayMs: 1.05 * oneWayMs };
  world.network.conditions = { ...FAIR_WEATHER, ...delays };
  for (const uid of uids) world.machine(uid).start();
  return { world, uids, events };
}

for (const oneWayMs of [0.5, 100, 400]) {
  test(`five proposers, ${oneWayMs} ms one way: few rounds are wasted per value`, (t) => {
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

for (const oneWayMs of [1, 400, 1_000, 2_000]) {
  test(`nine servers, ${oneWayMs} ms one way: there is a master after a few round trips`, () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const { world, events } = slowCluster(9, oneWayMs, seed, MasterReplica);
      world.runUntil(1_000 + 6 * 2 * oneWayMs);
      assert.ok(events.some((event) => event.event === 'lease' && event.what === 'ours'));
    }
  });
}
