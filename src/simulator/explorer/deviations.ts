/**
 * A bounded search over complete replicas, with their timers and disks: it runs every schedule
 * that deviates from the default one at most `d` times.
 *
 * The default schedule delivers datagrams in the order in which they were sent, and fires a timer
 * when nothing is in flight. At every step something else may happen instead: a datagram is
 * overtaken, lost or duplicated, a timer fires early, or a server is killed and restarts. Trying
 * everything at every step is infeasible, but most bugs need only a few such deviations at the
 * right moments ("delay-bounded scheduling", Emmi, Qadeer and Rakamarić, 2011).
 *
 * A schedule is represented by the list of its deviations. Each schedule is run from the initial
 * state. The run also reveals the steps at which one more deviation could be added.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { ClientMessage } from '../../messages.ts';
import type { MembersChange } from '../../store/messages/messages.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { Checks, firstOf, violationOf } from '../checks/checks.ts';
import { firstInstanceRequestId } from '../clients/clients.ts';
import type { SkippableStep } from '../world/disk.ts';
import type { CrashPoint, ReplicaClass } from '../world/machine.ts';
import { World } from '../world/world.ts';

/** A departure from the default schedule. `choice` indexes the alternatives at `step`. */
export interface Deviation {
  readonly step: number;
  readonly choice: number;
  /** A description, for display. */
  readonly what: string;
}

/** The cluster and the workload that every schedule runs. */
export interface Scenario {
  readonly uids: readonly Uid[];
  /** The initial voters; by default, all servers. */
  readonly founders?: readonly Uid[];
  /** A membership change, which is sent to the first initial voter after the warm-up. */
  readonly change?: MembersChange;
  readonly replicaClass: ReplicaClass;
  /** The steps of a durable save that the servers omit, as a deliberate bug. */
  readonly skippedSaveSteps?: readonly SkippableStep[];
  /** The duration of the warm-up, a phase without deviations in which a master can be elected. */
  readonly calmMs: number;
  /**
   * The initial values, submitted after the warm-up, as `[server, value]`. A null server means the
   * master.
   */
  readonly askedFirst: readonly (readonly [Uid | null, string])[];
  /** The number of steps that may deviate. The run then continues until all servers catch up. */
  readonly steps: number;
}

export interface DeviationSearchResult {
  /** At index `n`: how many schedules were run with exactly `n` deviations. */
  readonly runs: readonly number[];
  /** Every schedule with at most this many deviations was run. */
  readonly completeUpTo: number;
  readonly violation: Violation | null;
  /** The schedule of the violation. */
  readonly deviations: readonly Deviation[];
  /** How many values were chosen in all runs. A search that chooses nothing proves nothing. */
  readonly chosen: number;
}

/** How many datagrams may overtake the oldest. */
const MAX_OVERTAKERS = 2;
/** Where a server may be killed: between two turns, or between a save and the next send. */
const KILL_POINTS: readonly CrashPoint[] = ['now', 'save and send'];
const RESTART_DELAY_MS = 1;
/** The simulated time within which all servers must catch up after the scenario's steps. */
const CATCH_UP_WITHIN_MS = 40_000;

/**
 * Runs all schedules with no deviation, then all with one, and so on up to `maxDeviations`, but at
 * most `maxRuns` in total. Stops at the first violation. `onProgress` is called for every run.
 * Gives up when `hasRoom` says that memory is short.
 */
export function searchWithDeviations(
  scenario: Scenario,
  maxDeviations: number,
  maxRuns: number,
  onProgress: (deviationCount: number, runs: number, remaining: number) => void = () => {},
  hasRoom: () => boolean = () => true,
): DeviationSearchResult {
  const runs: number[] = [];
  let chosen = 0;
  let total = 0;
  let schedules: Deviation[][] = [[]];
  for (let count = 0; count <= maxDeviations; count += 1) {
    const nextSchedules: Deviation[][] = [];
    runs.push(0);
    for (const [index, deviations] of schedules.entries()) {
      if (total === maxRuns || (count > 0 && !hasRoom())) {
        return { runs, completeUpTo: count - 1, violation: null, deviations: [], chosen };
      }
      total += 1;
      runs[count] = index + 1;
      onProgress(count, total, schedules.length - index - 1);
      const outcome = new ScheduleRun(scenario, deviations).run();
      chosen += outcome.chosen;
      const { violation } = outcome;
      if (violation !== null) {
        return { runs, completeUpTo: count - 1, violation, deviations, chosen };
      }
      // Keep more schedules than can still be run, so that their level does not seem complete.
      if (count < maxDeviations && nextSchedules.length <= maxRuns - total) {
        // A spread would allocate spare room in each of these millions of arrays.
        nextSchedules.push(
          ...outcome.nextDeviations.map((deviation) => deviations.concat(deviation)),
        );
      }
    }
    schedules = nextSchedules;
  }
  return { runs, completeUpTo: maxDeviations, violation: null, deviations: [], chosen };
}

/** Something that may happen in place of the default step. */
interface Alternative {
  readonly what: string;
  readonly run: () => void;
}

class ScheduleRun {
  readonly #scenario: Scenario;
  readonly #planned: ReadonlyMap<number, Deviation>;
  readonly #lastPlannedStep: number;
  readonly #world: World;
  readonly #checks: Checks;
  readonly #nextDeviations: Deviation[] = [];
  #violation: Violation | null = null;
  #chosenCount = 0;
  #eventCount = 0;
  #wasKilled = false;

  constructor(scenario: Scenario, deviations: readonly Deviation[]) {
    this.#scenario = scenario;
    this.#planned = new Map(deviations.map((deviation) => [deviation.step, deviation]));
    this.#lastPlannedStep = deviations.at(-1)?.step ?? -1;
    this.#checks = new Checks({ uids: scenario.uids });
    this.#world = new World({
      uids: scenario.uids,
      founders: scenario.founders ?? scenario.uids,
      replicaClass: scenario.replicaClass,
      checksLinks: true,
      skippedSaveSteps: scenario.skippedSaveSteps ?? [],
      seed: 'deviations',
      byHand: true,
      trace: (event) => {
        this.#eventCount += 1;
        this.#violation ??= firstOf(this.#checks.observe(event, this.#world.machine(event.server)));
        if (event.event === 'chosen') this.#chosenCount += 1;
        if (event.event === 'crash') this.#scheduleRestart(event.server);
      },
      wrong: (invariant, why) => this.#recordViolation(invariant, why),
    });
  }

  run() {
    const { uids, calmMs, askedFirst, steps, change } = this.#scenario;
    for (const uid of uids) this.#world.machine(uid).start();
    while (this.#world.nowMs < calmMs) this.#defaultStep(calmMs);
    for (const [uid, value] of askedFirst) {
      this.#deliverFromClient(uid ?? this.#findMaster(), { type: 'propose', value });
    }
    if (change !== undefined) this.#requestChange(change);
    for (let step = 0; step < steps && this.#violation === null; step += 1) this.#step(step);
    this.#catchUp();
    return {
      violation: this.#violation,
      nextDeviations: this.#nextDeviations,
      chosen: this.#chosenCount,
    };
  }

  #requestChange(change: MembersChange): void {
    const { founders } = this.#world;
    const [to = ''] = founders;
    const requestId = firstInstanceRequestId('a', 1);
    this.#deliverFromClient(to, { type: 'change', requestId, ...change });
  }

  /** Hands a client's message directly to a server, bypassing the simulated network. */
  #deliverFromClient(to: Uid, message: ClientMessage): void {
    this.#world.machine(to).receive({ from: null, to, seq: 0, message });
  }

  #step(step: number): void {
    const planned = this.#planned.get(step);
    if (planned === undefined && step <= this.#lastPlannedStep) return this.#defaultStep();
    const alternatives = this.#alternatives();
    if (planned !== undefined) return alternatives[planned.choice]?.run();
    for (const [choice, { what }] of alternatives.entries()) {
      this.#nextDeviations.push({ step, choice, what });
    }
    this.#defaultStep();
  }

  /** Takes the default step: delivers the oldest datagram, or else fires the next timer. */
  #defaultStep(untilMs = Number.POSITIVE_INFINITY): void {
    const oldest = this.#world.inFlight.shift();
    if (oldest !== undefined) return this.#world.deliver(oldest);
    if (!this.#fireNextTimer(untilMs)) this.#world.runUntil(untilMs);
  }

  /**
   * Fires timers until one emits a trace event. A timer that emits none does not count as a step.
   */
  #fireNextTimer(untilMs = Number.POSITIVE_INFINITY): boolean {
    const before = this.#eventCount;
    while (this.#world.step(untilMs)) if (this.#eventCount > before) return true;
    return false;
  }

  /** Returns the alternatives to the default step. */
  #alternatives(): Alternative[] {
    const world = this.#world;
    const alternatives: Alternative[] = [];
    const [oldest] = world.inFlight;
    if (oldest !== undefined) {
      const name = `${oldest.message.type} ${oldest.from}->${oldest.to}`;
      alternatives.push({ what: `${name} is lost`, run: () => void world.inFlight.shift() });
      alternatives.push({ what: `${name} is duplicated`, run: () => world.deliver(oldest) });
      alternatives.push({
        what: `a timer fires before ${name} arrives`,
        run: () => void this.#fireNextTimer(),
      });
    }
    for (let index = 1; index <= MAX_OVERTAKERS; index += 1) {
      const later = world.inFlight[index];
      if (later === undefined) break;
      const name = `${later.message.type} ${later.from}->${later.to}`;
      const what = `${name} overtakes ${index} older datagram${index === 1 ? '' : 's'}`;
      alternatives.push({ what, run: () => this.#deliverOutOfOrder(index) });
    }
    for (const { uid, replica } of world.machines.values()) {
      for (const point of replica === null ? [] : KILL_POINTS) {
        const when = point === 'now' ? 'now' : `between ${point}`;
        const run = () => world.machine(uid).crash(point, true);
        alternatives.push({ what: `${uid} is killed ${when}`, run });
      }
    }
    return alternatives;
  }

  #deliverOutOfOrder(index: number): void {
    const [datagram] = this.#world.inFlight.splice(index, 1);
    if (datagram !== undefined) this.#world.deliver(datagram);
  }

  #scheduleRestart(uid: Uid): void {
    this.#wasKilled = true;
    this.#world.later(RESTART_DELAY_MS, () => this.#world.machine(uid).start());
  }

  #findMaster(): Uid {
    for (const { uid, replica } of this.#world.machines.values()) {
      if (replica?.isMaster === true) return uid;
    }
    throw new Error(
      `no server became master in the warm-up of ${this.#scenario.calmMs} ms: ` +
        'lengthen the warm-up (calmMs), or name a server for each initial value',
    );
  }

  /** Follows the default schedule until all servers are in the same instance and idle. */
  #catchUp(): void {
    for (const machine of this.#world.machines.values()) machine.clearFaults();
    const untilMs = this.#world.nowMs + CATCH_UP_WITHIN_MS;
    while (this.#violation === null && !this.#isCaughtUp()) {
      if (this.#world.nowMs >= untilMs) {
        const why =
          'the servers are not all idle and in the same instance ' +
          `${CATCH_UP_WITHIN_MS} ms after the last step that could deviate`;
        this.#recordViolation(INVARIANT.liveness, why);
      } else {
        this.#defaultStep(untilMs);
      }
    }
    this.#violation ??= this.#checks.invariants.checkAtEnd(true);
    if (this.#wasKilled || this.#violation !== null) return;
    const doAllHaveValue = [...this.#world.machines.values()].every(
      ({ replica }) => replica?.chain.currentValue !== null,
    );
    if (!doAllHaveValue) {
      this.#recordViolation(
        INVARIANT.liveness,
        'at least one server has no chosen value at the end, although no server was killed',
      );
    }
  }

  #isCaughtUp(): boolean {
    if (this.#world.inFlight.length > 0) return false;
    const replicas = [...this.#world.machines.values()].map(({ replica }) => replica);
    return (
      new Set(replicas.map((replica) => replica?.instanceNumber)).size === 1 &&
      replicas.every((replica) => replica?.acceptorState.acceptedValue === null) &&
      // No client write or read is pending.
      replicas.every((replica) => replica?.waitingCount === 0)
    );
  }

  #recordViolation(invariant: number, why: string): void {
    this.#violation ??= violationOf(invariant, why, null);
  }
}
