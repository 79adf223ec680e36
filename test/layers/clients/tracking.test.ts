/** Tests `LeaderTracking`, which reports since when the current master has led without a gap. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { MasterTermReport } from '../../../src/layers/clients/messages.ts';
import { LeaderTracking } from '../../../src/layers/clients/tracking.ts';
import { LEASE_WINDOW_MS, RENEW_AFTER_MS } from '../../../src/master-strategy.ts';
import { MasterReplica, SmallMasterStoreReplica } from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { POLL_INTERVAL_MS } from '../../support/timers.ts';

const UIDS = ['A', 'B', 'C'];
const MINUTE_MS = 60_000;
const TOLERANCE_MS = 50;

class TrackingReplica extends LeaderTracking(MasterReplica) {}
class TrackingStore extends LeaderTracking(SmallMasterStoreReplica) {}

function startCluster(seed: number, replicaClass: typeof TrackingReplica | typeof TrackingStore) {
  /** The holder, instance and time of each lease. */
  const leases: { holder: Uid; instance: number; atMs: number }[] = [];
  const world: World = new World({
    uids: UIDS,
    replicaClass,
    seed,
    trace: (event) => {
      if (event.event !== 'lease' || event.what !== 'ours') return;
      leases.push({ holder: event.server, instance: event.instanceNumber - 1, atMs: world.nowMs });
    },
    wrong: (_invariant, why) => assert.fail(why),
  });
  for (const uid of UIDS) world.machine(uid).start();
  const termAt = (uid: Uid): MasterTermReport | null => {
    const { replica } = world.machine(uid);
    assert.ok(replica instanceof TrackingReplica || replica instanceof TrackingStore);
    return replica.masterTerm;
  };
  return { world, leases, reignAt: termAt };
}

/** Returns the first lease of the latest unbroken run of leases with the same holder. */
function firstLeaseOfTerm<Lease extends { holder: Uid }>(leases: readonly Lease[]): Lease {
  const last = leases.at(-1);
  const before = leases.findLastIndex(({ holder }) => holder !== last?.holder);
  const first = leases[before + 1];
  assert.ok(first !== undefined);
  return first;
}

for (const replicaClass of [TrackingReplica, TrackingStore]) {
  suite(`The start time of the master's term, in ${replicaClass.name},`, () => {
    test('is unknown before there is a master', () => {
      const { reignAt } = startCluster(1, replicaClass);
      for (const uid of UIDS) assert.equal(reignAt(uid), null);
    });

    test('is the same at all servers, and a renewed lease does not change it', () => {
      const { world, leases, reignAt } = startCluster(1, replicaClass);
      world.runUntil(MINUTE_MS);
      assert.ok(leases.length > 5);
      const { instance, atMs } = firstLeaseOfTerm(leases);
      for (const uid of UIDS) {
        const { since, forMs = 0 } = reignAt(uid) ?? {};
        assert.equal(since, instance);
        assert.ok(Math.abs(world.nowMs - forMs - atMs) < TOLERANCE_MS);
      }
    });

    test('is reset when a new master is elected, or the same one is re-elected after a gap', () => {
      for (const isSameMaster of [false, true]) {
        const { world, leases, reignAt } = startCluster(2, replicaClass);
        world.runUntil(MINUTE_MS);
        const first = leases.at(-1)?.holder ?? '';
        for (const uid of isSameMaster ? UIDS : [first]) world.machine(uid).crash('now', false);
        world.runUntil(1.5 * MINUTE_MS);
        if (isSameMaster) world.machine(first).start();
        world.runUntil(2 * MINUTE_MS);
        for (const uid of UIDS.filter((server) => isSameMaster && server !== first))
          world.machine(uid).start();
        world.runUntil(3 * MINUTE_MS);
        const { holder, instance, atMs } = leases.findLast(
          (lease, index) => lease.atMs - (leases[index - 1]?.atMs ?? 0) > LEASE_WINDOW_MS,
        ) ?? { holder: '', instance: 0, atMs: 0 };
        assert.equal(leases.at(-1)?.holder, holder);
        const { since, forMs = 0 } = reignAt(holder) ?? {};
        assert.equal(since, instance);
        assert.ok(Math.abs(world.nowMs - forMs - atMs) < TOLERANCE_MS);
      }
    });
  });
}

test('a server that missed an election reports a lower bound for the length of the term', () => {
  const { world, leases, reignAt } = startCluster(3, TrackingReplica);
  world.runUntil(MINUTE_MS);
  const other = UIDS.find((uid) => uid !== leases.at(-1)?.holder) ?? '';
  world.machine(other).crash('now', false);
  world.runUntil(1.5 * MINUTE_MS);
  world.machine(other).start();
  world.runUntil(2 * MINUTE_MS);
  const { since, forMs = 0 } = reignAt(other) ?? {};
  assert.equal(since, null);
  assert.ok(forMs > 25_000 && forMs <= MINUTE_MS / 2);
});

for (const replicaClass of [TrackingReplica, TrackingStore]) {
  test('is unknown to a follower that was paused, which reports a lower bound on the term', () => {
    const { world, leases, reignAt } = startCluster(3, replicaClass);
    world.runUntil(MINUTE_MS);
    const holder = leases.at(-1)?.holder;
    const other = UIDS.find((uid) => uid !== holder) ?? '';
    world.machine(other).pause();
    const pauseMs = 1.5 * LEASE_WINDOW_MS;
    world.runUntil(MINUTE_MS + pauseMs);
    world.machine(other).resume();
    world.runUntil(MINUTE_MS + 2 * pauseMs);
    assert.equal(leases.at(-1)?.holder, holder);
    const { since, forMs = 0 } = reignAt(other) ?? {};
    assert.equal(since, null);
    assert.ok(forMs > 0 && forMs <= pauseMs + TOLERANCE_MS, `${forMs}`);
    assert.equal(reignAt(holder ?? '')?.since, firstLeaseOfTerm(leases).instance);
  });
}

test('an idle master sends one accept per lease renewal, and no extra message type', () => {
  const events: TraceEvent[] = [];
  const world = new World({
    uids: UIDS,
    replicaClass: TrackingReplica,
    seed: 4,
    trace: (event) => events.push(event),
    wrong: (_invariant, why) => assert.fail(why),
  });
  for (const uid of UIDS) world.machine(uid).start();
  world.runUntil(MINUTE_MS / 2);
  events.length = 0;
  const durationMs = 12 * RENEW_AFTER_MS;
  world.runUntil(world.nowMs + durationMs);
  const sent = events.flatMap((event) => (event.event === 'send' ? [event.message.type] : []));
  const count = (type: string) => sent.filter((sentType) => sentType === type).length;
  // In the worst order an acceptor learns that the link is chosen before it is asked to accept it.
  assert.equal(count('accept'), 12);
  assert.ok(count('accepted') >= 24 && count('accepted') <= 36, `${count('accepted')}`);
  const rest = sent.filter((type) => type !== 'accept' && type !== 'accepted');
  assert.ok(rest.every((type) => type === 'sync_request' || type === 'catchup'));
  const polls = durationMs / POLL_INTERVAL_MS;
  assert.ok(rest.length <= 3 * (polls + 2), `${rest.length}: more than CatchUp sends by polling`);
});
