/**
 * All checks of a simulated run, whether a seed, a story, the playground or a search drives it.
 * Add a new check here. Only liveness is left to each driver, which knows when the faults end.
 *
 * The checks of `npm run check` see a trace. The others need more: every event from the first
 * start on, the true time, or the replicas themselves.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { Outcome } from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { causeOrHarm, HarmCheck, wrongAnswer } from '../../trace/checker/harm.ts';
import { sentenceOf } from '../../trace/checker/invariants/all.ts';
import type { Invariants, Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { TraceEvent } from '../../trace/events.ts';
import type { Machine } from '../world/machine.ts';
import { AnswerCheck } from './answer-check.ts';
import { createInvariants, LeaseAssumptions } from './clock-assumptions.ts';
import { CompactionCheck } from './compaction-check.ts';
import { ForwardingCheck } from './forwarding-check.ts';
import { LockDurationCheck } from './lock-duration-check.ts';
import { OrderCheck } from './order-check.ts';
import { StoreAnswerCheck } from './store-answer-check.ts';

export interface CheckOptions {
  readonly uids: readonly Uid[];
  readonly clockRates?: Readonly<Record<Uid, number>>;
  /** The servers whose clocks are so faulty that they may act as master after their lease ends. */
  readonly mayOutlastLease?: ReadonlySet<Uid>;
  /** Whether masters read from memory. Only then can a faulty clock excuse a stale read. */
  readonly hasLeaseReads?: boolean;
  /** Whether to skip the rules, and look only for a harm. */
  readonly checksOnlyHarm?: boolean;
}

/** What one event, or one outcome of a request, has shown. */
export interface Findings {
  /** The violations of invariants, which may or may not do harm. */
  readonly violations: readonly Violation[];
  readonly harm: Violation | null;
}

export class Checks {
  readonly invariants: Invariants;
  readonly harmCheck: HarmCheck;
  readonly #checksOnlyHarm: boolean;
  /** Null without lease reads. */
  readonly #leaseAssumptions: LeaseAssumptions | null;
  readonly #answers = new AnswerCheck(() => this.hasCurrentReads);
  readonly #storeAnswers = new StoreAnswerCheck();
  readonly #forwarding = new ForwardingCheck();
  readonly #order = new OrderCheck();
  readonly #lockDuration: LockDurationCheck;
  /** Null unless the servers are leaderless. */
  #compaction: CompactionCheck | null = null;

  constructor(options: CheckOptions) {
    const { uids, clockRates = {}, mayOutlastLease = new Set(), checksOnlyHarm = false } = options;
    this.invariants = createInvariants(uids, clockRates, mayOutlastLease);
    this.harmCheck = new HarmCheck(uids);
    this.#checksOnlyHarm = checksOnlyHarm;
    this.#leaseAssumptions = options.hasLeaseReads ? new LeaseAssumptions(clockRates) : null;
    this.#lockDuration = new LockDurationCheck(clockRates);
  }

  /** False if the correct code could answer a read with a stale value in this run. */
  get hasCurrentReads(): boolean {
    return this.#leaseAssumptions?.areKept ?? true;
  }

  /** Checks the next event. `machine` is that of its server. */
  observe(event: TraceEvent, machine: Machine): Findings {
    this.#leaseAssumptions?.observe(event, machine.clock);
    const earlyExpiry = this.#lockDuration.findViolation(event);
    const falseAnswer = this.#answers.findViolation(event) ?? this.#lockDuration.findHarm(event);
    const harm =
      this.harmCheck.observe(event) ??
      (falseAnswer === null ? null : wrongAnswer(falseAnswer, event));
    if (this.#checksOnlyHarm) return { violations: [], harm };
    return { violations: this.#checkRules(event, machine, earlyExpiry), harm };
  }

  #checkRules(event: TraceEvent, machine: Machine, earlyExpiry: string | null): Violation[] {
    if (event.event === 'start' && event.layers.includes('Leaderless')) {
      this.#compaction ??= new CompactionCheck();
    }
    const compaction = this.#compaction?.findViolation(event, machine) ?? null;
    const { correctReplies, bookkeeping } = INVARIANT;
    return [
      this.invariants.observe(event),
      compaction && violationOf(...compaction, event),
      violationIf(correctReplies, this.#forwarding.findViolation(event), event),
      violationIf(correctReplies, this.#storeAnswers.findViolation(event), event),
      violationIf(correctReplies, earlyExpiry, event),
      violationIf(bookkeeping, this.#order.findViolation(event), event),
    ].filter((violation) => violation !== null);
  }

  /** Checks what a client's session concludes. `sent` is the last message of its request. */
  checkOutcome(sent: ClientMessage, outcome: Outcome): Findings {
    const falseNo = this.#answers.checkNo(sent, outcome);
    // A safe variant may confirm a write before any server has applied it, so this is no harm.
    const earlyYes = this.#checksOnlyHarm ? null : this.#answers.checkYes(sent, outcome);
    return {
      violations: earlyYes === null ? [] : [violationOf(INVARIANT.correctReplies, earlyYes, null)],
      harm: falseNo === null ? null : wrongAnswer(falseNo),
    };
  }
}

export function violationOf(invariant: number, why: string, event: TraceEvent | null): Violation {
  return { invariant, sentence: sentenceOf(invariant), event, why };
}

function violationIf(invariant: number, why: string | null, event: TraceEvent): Violation | null {
  return why === null ? null : violationOf(invariant, why, event);
}

/** Picks the violation with which a run ends, if it ends at the first one. */
export function firstOf({ violations, harm }: Findings): Violation | null {
  return causeOrHarm(violations[0] ?? null, harm);
}
