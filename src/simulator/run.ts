/** Runs one schedule in a simulated world, and checks all invariants after every event. */

import { isUpdate } from '../chain.ts';
import { quorumOf, type Uid } from '../composable-paxos.ts';
import { LEASE_WINDOW_MS } from '../master-strategy.ts';
import { unbatchLink } from '../store/messages/links.ts';
import type { Kind } from '../store/modes.ts';
import { wrongAnswer } from '../trace/checker/harm.ts';
import type { Violation } from '../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../trace/checker/invariants/numbers.ts';
import type { Operation } from '../trace/checker/register-history.ts';
import type { StoreOperation } from '../trace/checker/store-history.ts';
import type { TraceEvent } from '../trace/events.ts';
import { Checks, type Findings, firstOf, violationOf } from './checks/checks.ts';
import {
  hasQuorumOfAccurateClocks,
  serversThatMayOutlastLease,
} from './checks/clock-assumptions.ts';
import { QUIET_FOR_MS, QUIET_WITHIN_MS, Quiescence } from './checks/quiescence.ts';
import { ANSWER_WITHIN_MS, Clients } from './clients/clients.ts';
import { currentMembers, hasQuorumOfDisks } from './clients/members-clients.ts';
import { toStoreCommand } from './clients/store-clients.ts';
import { isClientOperation, type Schedule } from './schedules/actions.ts';
import { HeartbeatTraps } from './schedules/heartbeat-traps.ts';
import { withWindowsFor } from './schedules/heartbeat-windows.ts';
import { isProbeAction } from './schedules/load.ts';
import { Nemesis } from './schedules/nemesis.ts';
import type { SkippableStep } from './world/disk.ts';
import type { Machine, ReplicaClass } from './world/machine.ts';
import { replicaClassForKind, withThrifty } from './world/replicas.ts';
import { World } from './world/world.ts';

/** The configuration of a run: the kind of cluster, and any deliberately broken rule. */
export interface Variant extends Kind {
  /** Whether the servers elect a master with leases. */
  readonly leases: boolean;
  /** Whether servers save to a journal. The default is true for key-value stores. */
  readonly journal?: boolean;
  /** Whether two masters may overlap whatever the clocks do, because no answer needs a lease. */
  readonly mayOverlapMasters?: boolean;
  /** Derives a broken replica class from the correct one. */
  readonly broken?: (correctClass: ReplicaClass) => ReplicaClass;
  /** The steps of a durable save that the servers omit, as a deliberate bug. */
  readonly skippedSaveSteps?: readonly SkippableStep[];
  /** Whether the run goes on after other violations, and ends only with a harm. */
  readonly checksOnlyHarm?: boolean;
}

export interface Outcome {
  /** The first violation; the run ended with it. */
  readonly violation: Violation | null;
  /** How many trace events the run had. */
  readonly events: number;
  /** The clients' operations and their results; empty if the schedule has no clients. */
  readonly history: readonly Operation[];
  /** The operations with their answers, if the servers run a key-value store. */
  readonly storeHistory: readonly StoreOperation[];
  /** See `Invariants.skippedChecks`. */
  readonly skippedChecks?: readonly string[];
}

/**
 * Runs a schedule to its end, or to the first violation. `onEvent` is called for every event, and
 * `onTurnEnded` after every turn.
 */
export function run(
  schedule: Schedule,
  variant: Variant,
  onEvent: (event: TraceEvent, world: World) => void = () => {},
  onTurnEnded: (machine: Machine) => void = () => {},
): Outcome {
  return new Run(schedule, variant, onEvent, onTurnEnded).run();
}

/** The default time after the schedule ends within which all servers must agree for a moment. */
const CATCH_UP_WITHIN_MS = 2_000;
/** The same limit for slow clusters, in which choosing a value takes seconds. */
const SLOW_CATCH_UP_WITHIN_MS = 20_000;
/**
 * The time for catching up in an idle cluster. A server polls one random peer every 10 s, and only
 * some peers can help, so no deadline is certain. This one allows 180 polls.
 */
const IDLE_CATCH_UP_WITHIN_MS = 1_800_000;
/** How long a server is cut off, so that it misses the last value. */
const LAST_CUT_MS = 5_000;
const AFTER_FAULTS = 'after the faults have ended';

function testedClassOf(variant: Variant, schedule: Schedule): ReplicaClass {
  const correctClass = replicaClassForKind(variant);
  const testedClass = variant.broken?.(correctClass) ?? correctClass;
  if (variant.heartbeats === true) return withWindowsFor(testedClass, schedule);
  return variant.thrifty === true ? withThrifty(testedClass) : testedClass;
}

/** Returns the kind with leases toggled. For every second seed, heartbeats become `--master`. */
function otherKind(variant: Variant, seed: number): Kind {
  const keepsLeases = variant.heartbeats === true && seed % 2 === 0;
  return { ...variant, heartbeats: false, leases: keepsLeases || !variant.leases };
}

class Run {
  readonly #schedule: Schedule;
  readonly #hasLeases: boolean;
  /** The servers whose clocks are so faulty that they may act as master after their lease ends. */
  readonly #mayOutlastLease: ReadonlySet<Uid>;
  readonly #world: World;
  readonly #checks: Checks;
  readonly #checksOnlyHarm: boolean;
  readonly #clients: Clients | null;
  readonly #nemesis: Nemesis;
  readonly #traps: HeartbeatTraps | null;
  readonly #quiescence = new Quiescence();
  /** The probes, in the form in which they are chosen. */
  readonly #probes: ReadonlySet<string>;
  readonly #probesChosen = new Set<string>();
  /** The servers to which a probe can be submitted. A server without a vote refuses them. */
  #probeReceivers: ReadonlySet<Uid> = new Set();
  #eventCount = 0;
  #lastEvent: TraceEvent | null = null;
  #violation: Violation | null = null;

  constructor(
    schedule: Schedule,
    variant: Variant,
    onEvent: (event: TraceEvent, world: World) => void,
    onTurnEnded: (machine: Machine) => void,
  ) {
    const { uids, seed, clockRates, actions, saveMs, mistaken } = schedule;
    const isStore = variant.leaderless === true || variant.store === true;
    const { journal = isStore } = variant;
    const toggledLeasesClass = replicaClassForKind(otherKind(variant, seed));
    const { founders = uids } = schedule;
    this.#schedule = schedule;
    this.#hasLeases = variant.leases;
    const replicaClass = testedClassOf(variant, schedule);
    this.#mayOutlastLease =
      variant.mayOverlapMasters === true
        ? new Set(uids)
        : serversThatMayOutlastLease(schedule, variant.heartbeats);
    const checksOnlyHarm = variant.checksOnlyHarm === true;
    this.#checksOnlyHarm = checksOnlyHarm;
    const mayOutlastLease = this.#mayOutlastLease;
    const hasLeaseReads = variant.leaseReads === true;
    this.#checks = new Checks({ uids, clockRates, mayOutlastLease, hasLeaseReads, checksOnlyHarm });
    // No event shows what clients send to a server that runs with a wiped disk.
    if (actions.some((action) => action.do === 'wipe disk')) this.#checks.harmCheck.missEvents();
    const onViolation = (invariant: number, why: string) => this.#report(invariant, why);
    this.#world = new World({
      uids,
      founders,
      seed,
      clockRates,
      overstayers: this.#mayOutlastLease,
      replicaClass,
      checksLinks: true,
      skippedSaveSteps: variant.skippedSaveSteps ?? [],
      hasJournals: journal,
      hasLeaseReads,
      isUnfounded: schedule.isUnfounded === true,
      sharesDirectory: schedule.sharesDirectory === true,
      mayFoundWithQuorum: schedule.mayFoundWithQuorum === true,
      trace: (event) => {
        this.#observe(event);
        onEvent(event, this.#world);
      },
      wrong: onViolation,
      turnEnded: (uid) => onTurnEnded(this.#world.machine(uid)),
    });
    this.#world.onOutcome = (...args) => this.#recordFindings(this.#checks.checkOutcome(...args));
    for (const uid of mistaken) this.#world.machine(uid).replicaClass = toggledLeasesClass;
    const hasClients = actions.some(isClientOperation);
    this.#clients = hasClients
      ? new Clients(this.#world, { ...schedule, isStore }, onViolation)
      : null;
    for (const uid of uids) this.#world.machine(uid).saveMs = saveMs[uid] ?? 0;
    const probes = actions.filter(isProbeAction).map(({ value }) => value);
    this.#probes = new Set(isStore ? probes.map(toStoreCommand) : probes);
    this.#nemesis = new Nemesis(this.#world, schedule, {
      own: replicaClass,
      other: variant.broken?.(toggledLeasesClass) ?? toggledLeasesClass,
      isStore,
      clients: this.#clients,
    });
    this.#traps = variant.heartbeats === true ? new HeartbeatTraps(this.#nemesis, schedule) : null;
  }

  run(): Outcome {
    const world = this.#world;
    const { actions, uids, healMs, probeMs } = this.#schedule;
    for (const uid of uids) world.machine(uid).start();
    for (const action of actions.filter(({ atMs }) => atMs < probeMs)) {
      world.later(action.atMs, () => this.#nemesis.beginAction(action));
    }
    world.later(healMs, () => this.#nemesis.heal());
    this.#runUntil(probeMs);
    if (this.#schedule.endMs > probeMs) this.#runRecovery();
    if (this.#violation === null) this.#checkLinearizability();
    const history = this.#clients?.history ?? [];
    const storeHistory = this.#clients?.storeHistory ?? [];
    const { skippedChecks } = this.#checks.invariants;
    return {
      violation: this.#violation,
      events: this.#eventCount,
      history,
      storeHistory,
      skippedChecks,
    };
  }

  /** Checks that the cluster goes quiet, chooses the probes, and catches up. */
  #runRecovery(): void {
    const world = this.#world;
    const { actions, probeMs } = this.#schedule;
    if (this.#violation === null) this.#checkNoWorkPending();
    this.#awaitQuiescence();

    // The rest of the schedule is postponed by the time that the cluster needed to go quiet.
    const endMs = world.nowMs + this.#schedule.endMs - probeMs;
    for (const action of actions.filter(({ atMs }) => atMs >= probeMs)) {
      world.later(action.atMs - probeMs, () => this.#nemesis.beginAction(action));
    }
    // A server that was removed while it was down may still consider itself a voter.
    const { voters } = currentMembers(world);
    this.#probeReceivers = new Set(
      voters.filter((uid) => world.machine(uid).replica?.isAllowedToVote === true),
    );
    this.#runUntil(endMs);
    // Masters never stop renewing their leases, so wait for a moment when all servers agree.
    const { patienceMs } = this.#schedule;
    const isSlow = patienceMs > ANSWER_WITHIN_MS;
    // The lease forbids a follower that has missed a decision to take over, and all its polls may
    // go to a dead peer. Then it catches up only with the next renewal.
    const renewalMs =
      this.#hasLeases && this.#nemesis.permanentFaults.size > 0 ? LEASE_WINDOW_MS : 0;
    const deadlineMs = endMs + renewalMs + (isSlow ? SLOW_CATCH_UP_WITHIN_MS : CATCH_UP_WITHIN_MS);
    while (this.#violation === null && !this.#isSettled() && world.step(deadlineMs));
    if (this.#violation === null) this.#checkRecovered();
    if (this.#violation === null && this.#schedule.endsIdle) this.#checkIdleCatchUp();
  }

  /**
   * Makes a server miss a last value, and checks that it catches up with no traffic to wake it.
   * With a master, the cluster is never idle.
   */
  #checkIdleCatchUp(): void {
    const world = this.#world;
    const { nowMs, uids } = world;
    const [to, ...others] = this.#healthyUids.filter((uid) => this.#probeReceivers.has(uid));
    const behind = others.at(-1);
    if (this.#hasLeases || this.#cannotRecover || to === undefined || behind === undefined) return;
    if (others.length < quorumOf(currentMembers(world).voters.length)) return;
    const links = uids.map((uid) => [uid, behind] as const);
    this.#nemesis.beginAction({ atMs: nowMs, do: 'cut', links, forMs: LAST_CUT_MS });
    this.#nemesis.beginAction({ atMs: nowMs, do: 'submit', to, value: 'missed' });
    this.#runUntil(nowMs + LAST_CUT_MS);
    const deadlineMs = world.nowMs + IDLE_CATCH_UP_WITHIN_MS;
    const isBehind = () => this.#violation === null && !this.#isCaughtUp();
    while (isBehind() && world.step(deadlineMs));
    if (!isBehind()) return;
    const idleText = `${IDLE_CATCH_UP_WITHIN_MS / 60_000} minutes without faults or clients`;
    this.#report(INVARIANT.liveness, `server ${behind} is still behind after ${idleText}`);
  }

  /** Advances the world to this time, or to the first violation. */
  #runUntil(untilMs: number): void {
    while (this.#violation === null && this.#world.step(untilMs));
    if (this.#violation === null) this.#world.runUntil(untilMs);
  }

  /** Runs until the cluster is quiescent. If that takes too long, liveness is violated. */
  #awaitQuiescence(): void {
    const deadlineMs = this.#world.nowMs + QUIET_WITHIN_MS;
    while (this.#violation === null && !this.#cannotRecover) {
      const lastWork = this.#quiescence.lastWorkOf(this.#healthyUids);
      const quietAtMs = (lastWork?.at ?? 0) + QUIET_FOR_MS;
      if (quietAtMs <= this.#world.nowMs) return;
      if (quietAtMs > deadlineMs) {
        const idleText = `${QUIET_WITHIN_MS / 1_000} s without faults or clients`;
        const why = `the cluster still runs rounds or writes to disk after ${idleText}`;
        return this.#report(INVARIANT.liveness, why, lastWork);
      }
      this.#runUntil(quietAtMs);
    }
  }

  /** The members without a permanent fault. They must answer, catch up, and have a master. */
  get #healthyUids(): readonly Uid[] {
    const { voters, others } = currentMembers(this.#world);
    return [...voters, ...others].filter((uid) => !this.#nemesis.permanentFaults.has(uid));
  }

  /**
   * Tests whether all servers agree, and none has a value or read in its queue. A non-member may
   * forward a value just before the schedule ends, and that value is in flight, not stuck.
   */
  #isSettled(): boolean {
    if (!this.#isCaughtUp()) return false;
    const isIdle = (uid: Uid) => (this.#world.machine(uid).replica?.waitingCount ?? 0) === 0;
    return this.#healthyUids.every(isIdle) || this.#cannotRecover;
  }

  #isCaughtUp(): boolean {
    const machines = this.#healthyUids.map((uid) => this.#world.machine(uid));
    if (machines.some(({ isSaving }) => isSaving)) return false; // some effects are still pending
    const [first, ...others] = machines.map(({ replica }) => replica);
    return others.every(
      (other) => other?.instanceNumber === first?.instanceNumber && other?.digest === first?.digest,
    );
  }

  #observe(event: TraceEvent): void {
    this.#eventCount += 1;
    this.#lastEvent = event;
    this.#recordFindings(this.#checks.observe(event, this.#world.machine(event.server)));
    this.#quiescence.observe(event);
    this.#clients?.observe(event);
    this.#nemesis.observe(event);
    this.#traps?.observe(event);
    if (event.event === 'chosen') {
      const updates = unbatchLink(event.value).filter(isUpdate);
      for (const { update } of updates) {
        if (this.#probes.has(update)) this.#probesChosen.add(update);
      }
    }
  }

  #recordFindings(findings: Findings): void {
    const violation = firstOf(findings);
    if (violation !== null) this.#recordViolation(violation);
  }

  #recordViolation(violation: Violation): void {
    const isExcused = violation.invariant === INVARIANT.liveness && this.#cannotRecover;
    const isWanted = violation.isHarm === true || !this.#checksOnlyHarm;
    if (isWanted && !isExcused) this.#violation ??= violation;
  }

  /** Whether too few servers have accurate clocks or intact disks for the cluster to recover. */
  get #cannotRecover(): boolean {
    return !hasQuorumOfAccurateClocks(this.#schedule) || !this.#hasQuorumOfDisks;
  }

  /** In a cluster with changing members, a server that has lost its disk never comes back. */
  get #hasQuorumOfDisks(): boolean {
    return !this.#nemesis.hasChangingMembers || hasQuorumOfDisks(this.#world);
  }

  /** Records a violation found by inspecting the simulation, not by the trace checker. */
  #report(invariant: number, why: string, event = this.#lastEvent): void {
    this.#recordViolation(violationOf(invariant, why, event));
  }

  /** Checks that the clients' history is linearizable. */
  #checkLinearizability(): void {
    // Faulty clocks can cause two simultaneous masters, and then a lease read may be stale.
    if (this.#world.hasLeaseReads && this.#mayOutlastLease.size > 0) return;
    const contradiction = this.#clients?.findContradiction() ?? null;
    if (contradiction === null) return;
    // This Paxos survives some faulty clocks, but a safe variant need not.
    if (this.#checks.hasCurrentReads) this.#violation = wrongAnswer(contradiction);
    else this.#report(INVARIANT.correctReplies, contradiction, null);
  }

  /** Checks liveness after recovery: no work is pending, and with leases there is a master. */
  #checkNoWorkPending(): void {
    for (const uid of this.#healthyUids) {
      const { replica } = this.#world.machine(uid);
      if (replica === null) {
        this.#report(INVARIANT.liveness, `server ${uid} is still down ${AFTER_FAULTS}`);
        continue;
      }
      const { waitingCount } = replica;
      if (waitingCount !== 0) {
        const waiting =
          waitingCount === 1 ? 'a value or a read' : `${waitingCount} values or reads`;
        const why = `server ${uid} still queues ${waiting} ${AFTER_FAULTS}`;
        this.#report(INVARIANT.liveness, why);
      }
      // With leases, a renewal may be in progress at any time.
      const hasUnchosenValue = !this.#hasLeases && replica.acceptorState.acceptedValue !== null;
      if (hasUnchosenValue) {
        const why = `server ${uid} has accepted a value that is still not chosen ${AFTER_FAULTS}`;
        this.#report(INVARIANT.liveness, why);
      }
    }
    const machines = [...this.#world.machines.values()];
    const hasMaster = machines.some(({ replica }) => replica?.isMaster === true);
    if (this.#hasLeases && !hasMaster)
      this.#report(INVARIANT.liveness, `no server is master ${AFTER_FAULTS}`);
  }

  /** Checks that all servers have caught up and that the probes were chosen. */
  #checkRecovered(): void {
    const violation = this.#checks.invariants.checkAtEnd(true, this.#healthyUids);
    if (violation !== null) this.#recordViolation(violation);
    this.#checkNoWorkPending();
    const { voters } = currentMembers(this.#world);
    for (const uid of this.#healthyUids.filter((member) => voters.includes(member))) {
      if (this.#world.machine(uid).replica?.isAllowedToVote === true) continue;
      this.#report(INVARIANT.liveness, `server ${uid} still cannot vote ${AFTER_FAULTS}`);
    }
    const submittedProbes = this.#schedule.actions.filter(
      (action) =>
        isProbeAction(action) &&
        !this.#nemesis.permanentFaults.has(action.to) &&
        this.#probeReceivers.has(action.to),
    );
    const expectedCount = Math.max(submittedProbes.length, this.#hasLeases ? 1 : 0);
    const chosenCount = this.#probesChosen.size;
    if (chosenCount < expectedCount) {
      const probes = `${expectedCount} test values submitted ${AFTER_FAULTS}`;
      this.#report(INVARIANT.liveness, `only ${chosenCount} of the ${probes} were chosen`);
    }
  }
}
