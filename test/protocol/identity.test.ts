/**
 * Tests how servers detect a mismatched cluster, a diverged state (by digest), and implausibly high
 * proposal or instance numbers.
 */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN } from '../../src/chain.ts';
import type { ProposalId, Uid } from '../../src/composable-paxos.ts';
import { MAX_NUMBER } from '../../src/fields.ts';
import { clusterName, type PeerMessage } from '../../src/messages.ts';
import type { VirtualDisk } from '../../src/simulator/world/disk.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import { type ServerState, stateAfterDiskLoss } from '../../src/state.ts';
import { chainOf, digestOf } from '../../src/store/messages/links.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../../src/validation/plausibility.ts';

const UIDS = ['A', 'B', 'C'];
/** The largest number that a forged message could make an acceptor of earlier versions promise. */
const FORGED_NUMBER = 2 ** 48;
const id = (number: number, uid: Uid): ProposalId => ({ number, uid });

/** Creates a simulated cluster with these saved states, and starts only the `running` servers. */
function start(
  running: readonly Uid[],
  states: Readonly<Record<Uid, Partial<ServerState>>> = {},
  uids: readonly Uid[] = UIDS,
  onViolation: (invariant: number, why: string) => void = (_, why) => assert.fail(why),
) {
  const events: TraceEvent[] = [];
  const world = new World({
    uids,
    replicaClass: PlainReplica,
    seed: 'identity',
    trace: (event) => events.push(event),
    wrong: onViolation,
  });
  for (const [uid, changes] of Object.entries(states)) {
    writeState(world.machine(uid).disk, {
      ...stateAfterDiskLoss(uid, uids),
      votesFrom: 1,
      ...changes,
    });
  }
  for (const uid of running) world.machine(uid).start();
  const deliver = (to: Uid, from: Uid, message: PeerMessage) =>
    world.deliver({ from, to, seq: 0, message, cluster: uids.join(' ') });
  const valueAt = (uid: Uid) => world.machine(uid).replica?.chain.currentValue;
  return { world, events, hear: deliver, valueAt };
}

function writeState(disk: VirtualDisk, state: ServerState): void {
  for (const { act } of disk.open([]).save(state)) act();
}

suite('A cluster', () => {
  test('has a name that lists its sorted members and says whether it uses leases', () => {
    assert.equal(clusterName(['A', 'B', 'C'], false), 'A B C');
    assert.equal(clusterName(['C', 'A', 'B'], true), 'A B C with leases');
    assert.equal(clusterName(['Q'], false), 'Q');
  });

  test('makes progress without a server that was started in the wrong mode', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new World({
        uids: UIDS,
        replicaClass: MasterReplica,
        seed,
        trace: () => {},
        wrong: (invariant, why) => assert.fail(`${invariant}: ${why}`),
      });
      const misconfigured = UIDS[seed % UIDS.length] ?? '';
      for (const uid of UIDS) {
        world.replicaClass = uid === misconfigured ? PlainReplica : MasterReplica;
        world.machine(uid).start();
        world.submit(uid, `v${uid}`);
      }
      world.runUntil(30_000);
      const others = UIDS.filter((uid) => uid !== misconfigured);
      const instances = others.map((uid) => world.machine(uid).replica?.instanceNumber ?? 0);
      assert.ok(Math.min(...instances) > 1, 'the other servers make progress');
      assert.equal(
        world.machine(misconfigured).replica?.instanceNumber,
        1,
        'the misconfigured server makes none',
      );
    }
  });

  test('has its member list added to an old state file when a server starts', () => {
    const { world } = start([], { A: { instanceNumber: 4 } });
    const { disk } = world.machine('A');
    const { members: _, ...old } = disk.synced ?? assert.fail();
    writeState(disk, old as ServerState);
    world.machine('A').start();
    assert.deepEqual(disk.synced?.members, UIDS);
    assert.equal(disk.synced?.instanceNumber, 4);
  });
});

suite('The state digest', () => {
  test('is the same for servers that have reached an instance in different ways', () => {
    const { world } = start(['A', 'B']);
    world.submit('A', 'one');
    world.submit('B', 'two');
    world.runUntil(1_000);
    world.machine('C').start(); // it catches up
    world.runUntil(2_000);
    const replicas = [...world.machines.values()].map(({ replica }) => replica);
    assert.deepEqual(new Set(replicas.map((replica) => replica?.instanceNumber)), new Set([3]));
    const digests = replicas.map((replica) => replica && digestOf(chainOf(replica.chain)));
    assert.equal(new Set(digests).size, 1);
  });
});

suite('A server whose state has diverged', () => {
  const edited = { instanceNumber: 2, currentValue: 'hellk' };
  const correct = { instanceNumber: 2, currentValue: 'hello' };
  const ignoreViolations = () => {};
  const differences = (events: readonly TraceEvent[]) =>
    events.flatMap((event) => (event.event === 'differs' ? [event.server + event.from] : []));
  const failures = (events: readonly TraceEvent[]) =>
    events.flatMap((event) => (event.event === 'fail' ? [`${event.server}: ${event.why}`] : []));

  test('stops if two peers agree with each other but not with it; the peers keep running', () => {
    const states = { A: correct, B: edited, C: correct };
    const { world, events } = start(UIDS, states, UIDS, ignoreViolations);
    world.runUntil(100);
    assert.equal(failures(events).length, 1);
    assert.match(
      failures(events)[0] ?? '',
      /^B: its state differs from that of A and C in instance 2/,
    );
    assert.notEqual(world.machine('A').replica, null);
    assert.notEqual(world.machine('C').replica, null);
  });

  test('and its only running peer both report the mismatch periodically', () => {
    const { world, events } = start(['A', 'B'], { A: correct, B: edited });
    world.runUntil(4_000);
    assert.deepEqual(differences(events).sort(), ['AB', 'BA']);
    assert.deepEqual(failures(events), []);
    world.runUntil(60_000);
    assert.ok(differences(events).length <= 2 + 2 * 12, 'once per interval at most');
    assert.ok(differences(events).length > 4, 'but it is reported again');
  });

  test('keeps running if two peers disagree with it, but about different instances', () => {
    const { events, hear } = start(['B'], { B: edited });
    const digest = digestOf({ ...EMPTY_CHAIN, currentValue: 'hello' });
    hear('B', 'A', { type: 'sync_request', instanceNumber: 2, digest });
    hear('B', 'A', {
      type: 'catchup',
      ...EMPTY_CHAIN,
      currentValue: 'newer',
      instanceNumber: 3,
    });
    hear('B', 'C', { type: 'sync_request', instanceNumber: 3, digest });
    assert.deepEqual(failures(events), []);
    assert.deepEqual(differences(events), ['BA', 'BC']);
  });

  test('keeps running if two peers disagreed with it, but one of them now agrees', () => {
    const { events, hear } = start(['B'], { B: edited });
    const sendDigest = (from: Uid, currentValue: string) => {
      const digest = digestOf({ ...EMPTY_CHAIN, currentValue });
      hear('B', from, { type: 'sync_request', instanceNumber: 2, digest });
    };
    sendDigest('A', 'hello');
    sendDigest('A', 'hellk');
    sendDigest('C', 'hello');
    assert.deepEqual(failures(events), []);
    assert.deepEqual(differences(events), ['BA', 'BC']);
  });

  test('reports the same difference again only after an interval', () => {
    const { world, events, hear } = start(['B'], { B: edited });
    const digest = digestOf({ ...EMPTY_CHAIN, currentValue: 'hello' });
    for (const [atMs, times] of [
      [0, 1],
      [4_999, 1],
      [9_998, 1],
      [14_998, 2],
    ] as const) {
      world.runUntil(atMs);
      hear('B', 'A', { type: 'sync_request', instanceNumber: 2, digest });
      assert.equal(differences(events).length, times, `at ${atMs} ms`);
    }
  });

  test('reports a mismatch again without delay if the peer sends a new digest', () => {
    const { events, hear } = start(['B'], { B: edited });
    for (const currentValue of ['hellk', 'hello', 'hello', 'hallo']) {
      const digest = digestOf({ ...EMPTY_CHAIN, currentValue });
      hear('B', 'A', { type: 'sync_request', instanceNumber: 2, digest });
    }
    assert.deepEqual(differences(events), ['BA', 'BA']);
  });

  test('keeps running if two peers disagree with it but a third agrees', () => {
    const four = [...UIDS, 'D'];
    const { events, hear } = start(['B'], { B: edited }, four);
    const digest = ({ currentValue }: { currentValue: string }) =>
      digestOf({ ...EMPTY_CHAIN, currentValue });
    hear('B', 'D', { type: 'sync_request', instanceNumber: 2, digest: digest(edited) });
    hear('B', 'A', { type: 'sync_request', instanceNumber: 2, digest: digest(correct) });
    hear('B', 'C', { type: 'sync_request', instanceNumber: 2, digest: digest(correct) });
    assert.deepEqual(failures(events), []);
    assert.deepEqual(differences(events), ['BA', 'BC']);
  });
});

suite('An implausibly high proposal or instance number', () => {
  const highest = 5 + MAX_NUMBER_LEAP;
  const promised = { A: { promisedId: id(5, 'B') } };
  const promiseAt = ({ world }: ReturnType<typeof start>) =>
    world.machine('A').replica?.acceptorState.promisedId;
  const questions: readonly [string, (proposalId: ProposalId) => PeerMessage][] = [
    ['prepare', (proposalId) => ({ type: 'prepare', instanceNumber: 1, proposalId })],
    [
      'accept',
      (proposalId) => {
        const proposalValue = { update: 'x', id: 'C-00000001-1' };
        return { type: 'accept', instanceNumber: 1, proposalId, proposalValue };
      },
    ],
  ];
  for (const [name, question] of questions) {
    test(`is ignored in ${name} messages if it jumps by more than MAX_NUMBER_LEAP`, () => {
      const cluster = start(['A'], promised);
      cluster.hear('A', 'C', question(id(highest + 1, 'C')));
      assert.deepEqual(promiseAt(cluster), id(5, 'B'));
      const why = cluster.events.findLast((event) => event.event === 'ignore');
      assert.equal(why?.event === 'ignore' && why.why, 'implausible: number too high');
      cluster.hear('A', 'C', question(id(highest, 'C')));
      assert.deepEqual(promiseAt(cluster), id(highest, 'C'));
    });
  }

  test('is ignored by the proposer if it arrives in a nack or a promise', () => {
    const cluster = start(['A'], promised);
    const huge = id(MAX_NUMBER, 'C');
    cluster.hear('A', 'C', {
      type: 'nack',
      instanceNumber: 1,
      proposalId: id(5, 'B'),
      promisedProposalId: huge,
    });
    cluster.world.submit('A', 'x');
    cluster.world.runUntil(10);
    const lastSend = cluster.events.findLast((event) => event.event === 'send');
    assert.ok(lastSend?.event === 'send' && lastSend.message.type === 'prepare');
    assert.deepEqual(lastSend.message.proposalId, id(6, 'A'));

    const lastAcceptedValue = { update: 'forged', id: 'C-00000001-1' };
    const accepted = { lastAcceptedId: huge, lastAcceptedValue };
    const proposalId = id(6, 'A');
    cluster.hear('A', 'C', { type: 'promise', instanceNumber: 1, proposalId, ...accepted });
    assert.equal(
      cluster.events.findLast((event) => event.event === 'lead'),
      undefined,
    );
  });

  test('is ignored in catchup messages if it jumps by more than MAX_INSTANCE_LEAP', () => {
    const cluster = start(['A'], promised);
    const jump = (instanceNumber: number) =>
      cluster.hear('A', 'C', { type: 'catchup', ...EMPTY_CHAIN, instanceNumber });
    jump(2 + MAX_INSTANCE_LEAP);
    assert.equal(cluster.world.machine('A').replica?.instanceNumber, 1);
    jump(1 + MAX_INSTANCE_LEAP);
    assert.equal(cluster.world.machine('A').replica?.instanceNumber, 1 + MAX_INSTANCE_LEAP);
  });
});

suite('Servers whose saved state has a forged number', () => {
  const forgedIds = { A: id(FORGED_NUMBER + 2, 'A'), B: id(FORGED_NUMBER, 'C') };
  test('still choose values despite a huge proposal number', () => {
    const forgedState = { A: { promisedId: forgedIds.A }, B: { promisedId: forgedIds.B } };
    const { world, valueAt } = start(UIDS, forgedState);
    for (const uid of UIDS) world.submit(uid, `from ${uid}`);
    world.runUntil(30_000);
    for (const uid of UIDS) assert.match(valueAt(uid) ?? '', /^from [ABC]$/);
    assert.equal(world.machine('C').replica?.instanceNumber, 4);
  });

  test('still choose values despite a huge instance number', () => {
    const forgedState = { instanceNumber: FORGED_NUMBER, currentValue: 'forged' };
    const { world, valueAt } = start(['A', 'B'], { A: forgedState, B: forgedState });
    world.submit('A', 'new');
    world.runUntil(1_000);
    assert.equal(valueAt('A'), 'new');
    assert.equal(valueAt('B'), 'new');
  });
});
