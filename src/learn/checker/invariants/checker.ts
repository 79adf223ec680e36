/**
 * `Invariants` reads the events of all servers in the order in which they happened, and finds the
 * first event that violates an invariant.
 *
 * The checks share one `ObservedRun` object, which derives from the events what was really chosen.
 */

import type { TraceEvent } from '../../../beyond/trace/events.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { ServerState } from '../../../state.ts';
import { instanceOf } from '../../../trace/fold.ts';
import { INVARIANTS } from './all.ts';
import type { Invariant } from './invariant.ts';
import { type ChosenLink, type Clocks, ObservedRun, type Server } from './observed-run.ts';
import { LeaderlessInvariants, type LeaderlessViolation } from './one-order.ts';

/** An event that violates an invariant. `event` is null if the end of the run does. */
export interface Violation {
  readonly invariant: number;
  /** The sentence of the invariant. */
  readonly sentence: string;
  readonly event: TraceEvent | null;
  /** The instance of the server that the event happened to. */
  readonly instanceNumber?: number;
  /** What happened instead, in one sentence. */
  readonly why: string;
}

/**
 * An event may violate several invariants. Then the cause is reported, not its effects: a chain
 * that skips a link (7) also has a wrong state (11). Invariants that are not listed here come last.
 */
const CAUSES_FIRST = [7, 5, 4, 2, 1, 11, 9, 3, 12, 8];

interface Check {
  readonly invariant: Invariant;
  readonly check: (subject: never, server: Server) => string | null;
}

interface Failure {
  readonly invariant: Invariant;
  readonly why: string;
}

export class Invariants {
  readonly #evidence: ObservedRun;
  readonly #uids: readonly Uid[];
  /** Checks servers without a leader, which have no chain; null for all others. */
  #leaderless: LeaderlessInvariants | null = null;
  /** The checks for each kind of event, causes first. */
  readonly #checks: ReadonlyMap<string, readonly Check[]>;

  /**
   * `uids` are all servers of the cluster, and `traced` those whose events will be given. If events
   * of a server are missing, the checks that would need them are left out: that a quorum accepted a
   * value, that a client asked for it, that an answer is in the chain. The traces of `resumed`
   * begin in the middle of a run, so what happened earlier is not checked either.
   */
  constructor(
    uids: readonly Uid[],
    traced: readonly Uid[] = uids,
    resumed: readonly ServerState[] = [],
    clocks?: Clocks,
  ) {
    this.#uids = uids;
    this.#evidence = new ObservedRun(uids, traced, resumed, clocks);
    const checks = new Map<string, Check[]>();
    for (const invariant of INVARIANTS.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
      for (const [name, check] of Object.entries(invariant.watch(this.#evidence))) {
        checks.set(name, [...(checks.get(name) ?? []), { invariant, check }]);
      }
    }
    this.#checks = checks;
  }

  /** Remarks about things that are no violation but should not happen. */
  get warnings(): readonly string[] {
    return this.#evidence.warnings;
  }

  /** Reads the next event. Returns the violation, or null. */
  observe(event: TraceEvent): Violation | null {
    const isStart = event.event === 'start' || event.event === 'resume';
    if (isStart && event.layers.includes('Leaderless')) {
      const { areAllServersTraced: isComplete, hasTraceGap: hasGap } = this.#evidence;
      this.#leaderless ??= new LeaderlessInvariants(this.#uids, isComplete && !hasGap);
    }
    if (this.#leaderless !== null)
      return fromLeaderlessFailure(this.#leaderless.observe(event), event);
    // Record the event first: the checks see the state after it.
    const server = this.#evidence.record(event);
    let failure = this.#runChecks(event.event, event, server);
    // If the event completed a quorum, check each link (log entry) that is now chosen.
    for (const choice of this.#evidence.newlyChosen) {
      const other = this.#runChecks('choose', choice, server);
      if (
        failure === null ||
        (other !== null && priorityOf(other.invariant) < priorityOf(failure.invariant))
      ) {
        failure = other;
      }
    }
    if (failure === null) return null;
    const instanceNumber = instanceOf(event) ?? server.instanceNumber;
    return { ...toViolation(failure, event), instanceNumber };
  }

  /**
   * Runs the end-of-run checks if `healed` is true, which means that the last fault is so long ago
   * that all running servers must have caught up.
   */
  checkAtEnd(healed: boolean, uids?: readonly Uid[]): Violation | null {
    if (!healed || this.#leaderless !== null) return null;
    const servers = [...this.#evidence.servers.values()];
    const running = servers.filter(
      (server) => server.isRunning && (uids?.includes(server.uid) ?? true),
    );
    for (const { invariant, check } of this.#checks.get('end') ?? []) {
      const why = (check as (running: readonly Server[]) => string | null)(running);
      if (why !== null) return toViolation({ invariant, why }, null);
    }
    return null;
  }

  /** Runs all checks for an event, since each keeps state. Returns the first violation. */
  #runChecks(name: string, subject: TraceEvent | ChosenLink, server: Server): Failure | null {
    let failure: Failure | null = null;
    for (const { invariant, check } of this.#checks.get(name) ?? []) {
      const why = check(subject as never, server);
      if (why !== null) failure ??= { invariant, why };
    }
    return failure;
  }
}

function priorityOf({ number }: Invariant): number {
  const index = CAUSES_FIRST.indexOf(number);
  return index < 0 ? CAUSES_FIRST.length : index;
}

function toViolation({ invariant, why }: Failure, event: TraceEvent | null): Violation {
  return { invariant: invariant.number, sentence: invariant.sentence, event, why };
}

function fromLeaderlessFailure(
  failure: LeaderlessViolation | null,
  event: TraceEvent,
): Violation | null {
  const invariant = INVARIANTS.find(({ number }) => number === failure?.[0]);
  return failure === null || invariant === undefined
    ? null
    : toViolation({ invariant, why: failure[1] }, event);
}
