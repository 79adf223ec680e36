/**
 * `Invariants` reads the events of all servers in the order in which they happened, and finds the
 * first event that violates an invariant.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { ServerState } from '../../../state.ts';
import type { TraceEvent } from '../../../trace/events.ts';
import { instanceOf } from '../../../trace/fold.ts';
import { INVARIANTS } from './all.ts';
import { type Choice, type Clocks, Evidence, type Server } from './evidence.ts';
import type { Invariant } from './invariant.ts';
import { LeaderlessInvariants, type Wrong } from './one-order.ts';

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

interface Question {
  readonly of: Invariant;
  readonly ask: (about: never, server: Server) => string | null;
}

interface Finding {
  readonly of: Invariant;
  readonly why: string;
}

export class Invariants {
  readonly #evidence: Evidence;
  readonly #uids: readonly Uid[];
  /** Checks servers without a leader, which have no chain; null for all others. */
  #leaderless: LeaderlessInvariants | null = null;
  /** The checks for each kind of event, causes first. */
  readonly #questions: ReadonlyMap<string, readonly Question[]>;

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
    this.#evidence = new Evidence(uids, traced, resumed, clocks);
    const questions = new Map<string, Question[]>();
    for (const of of INVARIANTS.toSorted((a, b) => placeOf(a) - placeOf(b))) {
      for (const [name, ask] of Object.entries(of.watch(this.#evidence))) {
        questions.set(name, [...(questions.get(name) ?? []), { of, ask }]);
      }
    }
    this.#questions = questions;
  }

  /** Remarks about things that are no violation but should not happen. */
  get remarks(): readonly string[] {
    return this.#evidence.remarks;
  }

  /** Reads the next event. Returns the violation, or null. */
  observe(event: TraceEvent): Violation | null {
    const begins = event.event === 'start' || event.event === 'resume';
    if (begins && event.layers.includes('Leaderless')) {
      const { isComplete, hasGap } = this.#evidence;
      this.#leaderless ??= new LeaderlessInvariants(this.#uids, isComplete && !hasGap);
    }
    if (this.#leaderless !== null) return foundBy(this.#leaderless.observe(event), event);
    const server = this.#evidence.take(event);
    let found = this.#ask(event.event, event, server);
    for (const choice of this.#evidence.choices) {
      const other = this.#ask('choose', choice, server);
      if (found === null || (other !== null && placeOf(other.of) < placeOf(found.of))) {
        found = other;
      }
    }
    if (found === null) return null;
    const instanceNumber = instanceOf(event) ?? server.instanceNumber;
    return { ...violationOf(found, event), instanceNumber };
  }

  /**
   * Runs the end-of-run checks if `healed` is true, which means that the last fault is so long ago
   * that all running servers must have caught up.
   */
  end(healed: boolean, uids?: readonly Uid[]): Violation | null {
    if (!healed || this.#leaderless !== null) return null;
    const servers = [...this.#evidence.servers.values()];
    const running = servers.filter((one) => one.isRunning && (uids?.includes(one.uid) ?? true));
    for (const { of, ask } of this.#questions.get('end') ?? []) {
      const why = (ask as (running: readonly Server[]) => string | null)(running);
      if (why !== null) return violationOf({ of, why }, null);
    }
    return null;
  }

  /** Runs all checks for an event, since each keeps state. Returns the first violation. */
  #ask(name: string, about: TraceEvent | Choice, server: Server): Finding | null {
    let found: Finding | null = null;
    for (const { of, ask } of this.#questions.get(name) ?? []) {
      const why = ask(about as never, server);
      if (why !== null) found ??= { of, why };
    }
    return found;
  }
}

function placeOf({ number }: Invariant): number {
  const place = CAUSES_FIRST.indexOf(number);
  return place < 0 ? CAUSES_FIRST.length : place;
}

function violationOf({ of, why }: Finding, event: TraceEvent | null): Violation {
  return { invariant: of.number, sentence: of.sentence, event, why };
}

function foundBy(wrong: Wrong | null, event: TraceEvent): Violation | null {
  const of = INVARIANTS.find(({ number }) => number === wrong?.[0]);
  return wrong === null || of === undefined ? null : violationOf({ of, why: wrong[1] }, event);
}
