/**
 * Outage runs: does a cluster with slow disks recover from an outage while its load continues?
 *
 * Ordinary runs have few clients, and their disks become fast when the faults end. So they cannot
 * find a *metastable failure*, in which retries keep a cluster overloaded after the cause is gone.
 * An outage run has four phases:
 *
 *   1. All clients are kept busy. The rate at which the cluster answers them is its *capacity*.
 *   2. From now on, operations arrive at half that rate, whether or not they are answered.
 *   3. The outage begins, and ends some seconds later.
 *   4. The cluster must confirm a write in time, and then work off the backlog.
 *
 * The replicas have the limits and timeouts of real servers. All invariants are checked, too.
 */

import type { Uid } from '../../composable-paxos.ts';
import { leaderlessReplicaFor } from '../../epaxos/replicas.ts';
import { LEASE_WINDOW_MS } from '../../master-strategy.ts';
import type { Kind } from '../../store/modes.ts';
import { selectReplicaClass } from '../../store/replicas.ts';
import { formatViolationHeadline } from '../../trace/checker/violation.ts';
import { Checks, firstOf } from '../checks/checks.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { Random } from '../world/random.ts';
import { replicaClassForKind } from '../world/replicas.ts';
import { World } from '../world/world.ts';
import { Load, type Workload } from './outage-load.ts';

/** The ways to lose the quorum. Clients reach every running server throughout. */
export const OUTAGE_CAUSES = ['no network', 'a majority cut off', 'a majority down'] as const;

/** The parameters of one outage run. */
export interface Outage {
  readonly seed: number;
  readonly uids: readonly Uid[];
  /** The duration of every save, at every server, for the whole run. */
  readonly saveMs: number;
  readonly workload: Workload;
  readonly cause: (typeof OUTAGE_CAUSES)[number];
  /** The duration of the outage. */
  readonly lastsMs: number;
}

/** What a successful outage run has measured. */
export interface Recovery {
  /** The operations answered per second under full load, before the outage. */
  readonly capacity: number;
  /** The time from the end of the outage to the first confirmed write. */
  readonly resumedMs: number;
  /** The time from the end of the outage until the backlog is worked off. */
  readonly drainedMs: number;
}

/** Describes why a run failed, such as a missed deadline or a violated invariant. */
export interface Failure {
  readonly failure: string;
}

/**
 * The time after the outage within which a write must be confirmed. If there is a master, one lease
 * period is added.
 */
const RESUME_WITHIN_MS = 5_000;
/**
 * At half load, an ideal cluster that was unavailable for a time T clears its backlog in another T.
 * A real cluster is allowed T times this factor, because retries use some of its capacity. Here T
 * is the duration of the outage plus the time allowed for the first confirmed write.
 */
const DRAIN_FACTOR = 2;
/** The time for a cluster to elect a master, or to answer all clients, without any fault. */
const SETTLE_WITHIN_MS = 60_000;
const WARM_UP_MS = 2_000;
const MEASURE_MS = 8_000;
const HALF_LOAD_MS = 5_000;
/** The same number as in the benchmarks. All clients fit in the client table. */
const CLIENT_COUNT = 64;
const MIN_SAVE_MS = 20;
const MAX_SAVE_MS = 50;
const MIN_OUTAGE_SECONDS = 2;
const MAX_OUTAGE_SECONDS = 15;

/** Generates the outage run for a seed. */
export function generateOutage(kind: Kind, seed: number, servers: number): Outage {
  const random = new Random(seed, 'outage');
  const isKeyValueStore = kind.store === true || kind.leaderless === true;
  const integerBetween = (min: number, max: number) => min + random.below(max - min + 1);
  const keyCount = random.pick([1, 10, 1_000]);
  return {
    seed,
    uids: [...'ABCDEFGHI'].slice(0, servers),
    saveMs: integerBetween(MIN_SAVE_MS, MAX_SAVE_MS),
    workload: {
      clients: CLIENT_COUNT,
      keys: isKeyValueStore ? keyCount : null,
      isMixed: random.chance(0.5),
    },
    cause: random.pick(OUTAGE_CAUSES),
    lastsMs: 1_000 * integerBetween(MIN_OUTAGE_SECONDS, MAX_OUTAGE_SECONDS),
  };
}

/** Returns the replica that a real server runs in this kind of cluster. */
function productionReplicaClass(kind: Kind): ReplicaClass {
  const { store = false, leases = false, members = false, heartbeats = false } = kind;
  const { leaderless = false, thrifty = false } = kind;
  return (
    leaderlessReplicaFor({ isLeaderless: leaderless, isThrifty: thrifty }) ??
    selectReplicaClass({
      isStore: store,
      isMaster: leases,
      hasHeartbeats: heartbeats,
      hasMembers: members,
      keepLinks: null,
    }) ??
    replicaClassForKind({ leases, heartbeats })
  );
}

/** Runs an outage until the cluster has recovered, or to the first failure. */
export function runOutage(
  outage: Outage,
  kind: Kind,
  replicaClass: ReplicaClass = productionReplicaClass(kind),
): Recovery | Failure {
  return new OutageRun(outage, kind, replicaClass).run();
}

class OutageRun {
  readonly #outage: Outage;
  readonly #resumeWithinMs: number;
  readonly #world: World;
  readonly #load: Load;
  #failure: string | null = null;

  constructor(outage: Outage, kind: Kind, replicaClass: ReplicaClass) {
    const { uids, seed, workload } = outage;
    const checks = new Checks({ uids });
    const wrong = (invariant: number, why: string) =>
      this.#fail(`${formatViolationHeadline(invariant)}: ${why}`);
    this.#outage = outage;
    this.#resumeWithinMs = RESUME_WITHIN_MS + (kind.leases === true ? LEASE_WINDOW_MS : 0);
    this.#world = new World({
      uids,
      seed,
      replicaClass,
      checksLinks: true,
      hasJournals: kind.journal === true,
      hasLeaseReads: kind.leaseReads === true,
      trace: (event) => {
        const violation = firstOf(checks.observe(event, this.#world.machine(event.server)));
        if (violation !== null) wrong(violation.invariant, violation.why);
      },
      wrong,
    });
    this.#load = new Load(this.#world, workload, (why) => this.#fail(`a client failed: ${why}`));
  }

  run(): Recovery | Failure {
    const load = this.#load;
    for (const machine of this.#world.machines.values()) {
      machine.saveMs = this.#outage.saveMs;
      machine.start();
    }
    const capacity = this.#measureCapacity();
    if (this.#failure !== null) return { failure: this.#failure };

    this.#offerAt(capacity / 2);
    let normalBacklog = 0;
    this.#runFor(HALF_LOAD_MS, () => {
      normalBacklog = Math.max(normalBacklog, load.backlog);
    });
    // Operations are indexed from 0, so their count so far is also the index of the next one.
    const firstIndexDuringOutage = load.offeredCount;
    this.#runOutagePhase();
    const firstIndexAfterOutage = load.offeredCount;

    // An earlier write may have been chosen before the outage, so its answer would prove nothing.
    const hasResumed = () => load.lastConfirmedWriteIndex >= firstIndexDuringOutage;
    const resumedMs = this.#expect('no write was confirmed', this.#resumeWithinMs, hasResumed);
    const isDrained = () =>
      load.backlog <= normalBacklog && !load.hasUnansweredBefore(firstIndexAfterOutage);
    const withinMs = DRAIN_FACTOR * (this.#outage.lastsMs + this.#resumeWithinMs);
    const drainMs = this.#expect(
      'the backlog was not cleared after the outage',
      withinMs,
      isDrained,
    );
    if (this.#failure !== null) return { failure: this.#failure };
    return { capacity, resumedMs, drainedMs: resumedMs + drainMs };
  }

  /** Keeps all clients busy, and returns the answers per second. Leaves the cluster idle. */
  #measureCapacity(): number {
    const load = this.#load;
    const isIdle = () => load.backlog === 0;
    const saturate = () => load.offer(this.#outage.workload.clients - load.backlog);
    load.offer(1);
    this.#expect('the cluster did not answer its first request', SETTLE_WITHIN_MS, isIdle);
    this.#runFor(WARM_UP_MS, saturate);
    const answeredBefore = load.answeredCount;
    this.#runFor(MEASURE_MS, saturate);
    const capacity = (load.answeredCount - answeredBefore) / (MEASURE_MS / 1_000);
    if (capacity === 0) {
      this.#fail(
        `before the outage, ${MEASURE_MS / 1_000} s of full load produced no answer at all`,
      );
    }
    const failureText = 'after the full load ended, the cluster did not answer all open requests';
    this.#expect(failureText, SETTLE_WITHIN_MS, isIdle);
    return capacity;
  }

  /** Offers operations at random times from now on, `perSecond` on average. */
  #offerAt(perSecond: number): void {
    const random = new Random(this.#outage.seed, 'arrivals');
    const meanIntervalMs = 1_000 / perSecond;
    const offer = () => {
      this.#load.offer(1);
      this.#world.later(random.between(0, 2 * meanIntervalMs), offer);
    };
    offer();
  }

  /** Runs from the beginning of the outage to its end. */
  #runOutagePhase(): void {
    const { seed, uids, cause, lastsMs } = this.#outage;
    const world = this.#world;
    // The outage spares a minority of consecutive servers, beginning at a random one.
    const first = new Random(seed, 'survivors').below(uids.length);
    const rotated = [...uids.slice(first), ...uids.slice(0, first)];
    const minoritySize = cause === 'no network' ? 0 : Math.floor((uids.length - 1) / 2);
    const affectedUids = rotated.slice(minoritySize);
    if (cause === 'a majority down') {
      for (const uid of affectedUids) world.machine(uid).kill();
    } else {
      const connections = uids.flatMap((from) => uids.map((to) => [from, to] as const));
      world.network.setCuts(
        connections.filter((connection) => connection.some((uid) => affectedUids.includes(uid))),
      );
    }
    this.#runFor(lastsMs);
    world.network.setCuts([]); // restores all connections
    for (const uid of affectedUids) world.machine(uid).start();
  }

  /** Runs until `isMet`, and returns how long that took. Fails if it takes too long. */
  #expect(failureText: string, withinMs: number, isMet: () => boolean): number {
    const world = this.#world;
    const sinceMs = world.nowMs;
    while (this.#failure === null && !isMet()) {
      if (world.step(sinceMs + withinMs)) continue;
      const unanswered = `${this.#load.backlog} operations are unanswered`;
      this.#fail(`${failureText} within ${withinMs / 1_000} s (${unanswered})`);
    }
    return world.nowMs - sinceMs;
  }

  /** Runs for this long, or to the first failure. Calls `beforeStep` before every step. */
  #runFor(forMs: number, beforeStep: () => void = () => {}): void {
    const untilMs = this.#world.nowMs + forMs;
    while (this.#failure === null) {
      beforeStep();
      if (!this.#world.step(untilMs)) return this.#world.runUntil(untilMs);
    }
  }

  #fail(why: string): void {
    this.#failure ??= why;
  }
}
