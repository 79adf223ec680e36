/**
 * `Invariants` reads the events of all servers in the order in which they happened, and finds the
 * first event that violates an invariant.
 *
 * The checks share one `ObservedRun` object, which derives from the events what was really chosen.
 */

import type { Uid } from '../../../composable-paxos.ts';
import type { ServerState } from '../../../state.ts';
import type { TraceEvent } from '../../events.ts';
import { instanceOf } from '../../fold.ts';
import { INVARIANTS } from './all.ts';
import type { Invariant } from './invariant.ts';
import { INVARIANT } from './numbers.ts';
import { type ChosenLink, type Clocks, ObservedRun, type Server } from './observed-run.ts';
import { LeaderlessInvariants, type LeaderlessViolation } from './one-order.ts';

/** A violation of an invariant. */
export interface Violation {
  /** The number of the invariant. */
  readonly invariant: number;
  /** The statement of the invariant, in one sentence. */
  readonly sentence: string;
  /** The violating event; null if an end-of-run check failed. */
  readonly event: TraceEvent | null;
  /** The Paxos instance that the event belongs to, or else its server's open instance. */
  readonly instanceNumber?: number;
  /** How the invariant was violated, in one sentence. */
  readonly why: string;
  /** Whether the violation can be seen from outside the servers: see `harm.ts`. */
  readonly isHarm?: boolean;
}

/**
 * An event may violate several invariants. Then the cause is reported, not its effects: for
 * example, a chain that skips a link also has a wrong state. Invariants that are not listed here
 * come last.
 */
const CAUSES_FIRST: readonly number[] = [
  INVARIANT.chainOnlyGrows,
  INVARIANT.promisesOnlyGrow,
  INVARIANT.oneValuePerId,
  INVARIANT.stability,
  INVARIANT.agreement,
  INVARIANT.sameState,
  INVARIANT.correctReplies,
  INVARIANT.bookkeeping,
  INVARIANT.validity,
  INVARIANT.adoptsAcceptedValue,
  INVARIANT.oneMaster,
];

interface Check {
  readonly invariant: Invariant;
  /**
   * Describes the violation, or returns null. `subject` is an event or a chosen link. Its type is
   * `never` so that checks for different kinds of event fit into one map.
   */
  readonly check: (subject: never, server: Server) => string | null;
}

interface Failure {
  readonly invariant: Invariant;
  readonly why: string;
}

export class Invariants {
  readonly #run: ObservedRun;
  readonly #uids: readonly Uid[];
  /** The separate checker for EPaxos, which has no single log. Null in a Multi-Paxos run. */
  #leaderless: LeaderlessInvariants | null = null;
  /**
   * The checks for each kind of event, causes first. Two keys are not events: the `choose` checks
   * run when a link is chosen, and the `end` checks at the end of the run.
   */
  readonly #checks: ReadonlyMap<string, readonly Check[]>;

  /**
   * `uids` are all servers of the cluster, and `traced` those whose events will be observed. Once a
   * server that is not traced takes part, the checks that need its events are skipped. These are
   * the checks that a quorum accepted a value, that a client requested the value, and that a reply
   * agrees with the log.
   *
   * `resumed` holds the initial states of traces that begin in the middle of a run. What happened
   * before these states is not checked. `clocks` describes the servers' clock drift, which is known
   * only in a simulation.
   */
  constructor(
    uids: readonly Uid[],
    traced: readonly Uid[] = uids,
    resumed: readonly ServerState[] = [],
    clocks?: Clocks,
  ) {
    this.#uids = uids;
    this.#run = new ObservedRun(uids, traced, resumed, clocks);
    const checks = new Map<string, Check[]>();
    for (const invariant of INVARIANTS.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
      for (const [name, check] of Object.entries(invariant.watch(this.#run))) {
        checks.set(name, [...(checks.get(name) ?? []), { invariant, check }]);
      }
    }
    this.#checks = checks;
  }

  get warnings(): readonly string[] {
    return this.#run.warnings;
  }

  /**
   * Notes on the checks that were skipped so far, because the checker had forgotten a fact or never
   * saw it. Print them with the verdict. They omit what the constructor's comment lists.
   */
  get skippedChecks(): readonly string[] {
    return (this.#leaderless ?? this.#run).skippedChecks;
  }

  /** Whether this is an EPaxos run, for which only `LeaderlessInvariants` are checked. */
  get isLeaderless(): boolean {
    return this.#leaderless !== null;
  }

  /** Reads the next event. Returns the violation, or null. */
  observe(event: TraceEvent): Violation | null {
    const isStart = event.event === 'start' || event.event === 'resume';
    if (isStart && event.layers.includes('Leaderless')) {
      const { areAllServersTraced, hasTraceGap } = this.#run;
      this.#leaderless ??= new LeaderlessInvariants(
        this.#uids,
        areAllServersTraced && !hasTraceGap,
      );
    }
    if (this.#leaderless !== null)
      return fromLeaderlessFailure(this.#leaderless.observe(event), event);
    // Record the event first: the checks see the state after it.
    const server = this.#run.record(event);
    let failure = this.#runChecks(event.event, event, server);
    // If the event completed a quorum, check each link that is now chosen.
    for (const chosenLink of this.#run.newlyChosen) {
      const linkFailure = this.#runChecks('choose', chosenLink, server);
      if (
        failure === null ||
        (linkFailure !== null && priorityOf(linkFailure.invariant) < priorityOf(failure.invariant))
      ) {
        failure = linkFailure;
      }
    }
    if (failure === null) return null;
    const instanceNumber = instanceOf(event) ?? server.instanceNumber;
    return { ...toViolation(failure, event), instanceNumber };
  }

  /**
   * Runs the end-of-run checks on the running servers, or on those among `uids`. Checks nothing if
   * `isLongAfterFaults` is false. Pass true once the servers have had enough time since the last
   * fault to catch up.
   */
  checkAtEnd(isLongAfterFaults: boolean, uids?: readonly Uid[]): Violation | null {
    if (!isLongAfterFaults || this.#leaderless !== null) return null;
    const servers = [...this.#run.servers.values()];
    const running = servers.filter(
      (server) => server.isRunning && (uids?.includes(server.uid) ?? true),
    );
    for (const { invariant, check } of this.#checks.get('end') ?? []) {
      const why = (check as (running: readonly Server[]) => string | null)(running);
      if (why !== null) return toViolation({ invariant, why }, null);
    }
    return null;
  }

  /**
   * Returns the first violation in an event. The later checks run too, because each keeps state.
   */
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
  if (failure === null) return null;
  const [invariantNumber, why] = failure;
  const invariant = INVARIANTS.find(({ number }) => number === invariantNumber);
  return invariant === undefined ? null : toViolation({ invariant, why }, event);
}
