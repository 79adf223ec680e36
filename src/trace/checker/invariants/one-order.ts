/**
 * The invariants of leaderless mode (EPaxos): Paxos safety in each instance, and one execution
 * order for all interfering commands. The checker derives the chosen values from the votes that the
 * servers have saved. It checks the servers' own reports of chosen values against those votes.
 */

import type { Link } from '../../../chain.ts';
import type { ProposalId, Uid } from '../../../composable-paxos.ts';
import type { EventOf, TraceEvent } from '../../events.ts';
import { compareIds, fastQuorumOf, majorityOf } from '../specification.ts';
import { ExecutionChecker, MAX_EPAXOS_INSTANCES } from './executions.ts';
import type { Breach, Invariant } from './invariant.ts';
import { formatLink, formatLinks } from './links.ts';
import { INVARIANT } from './numbers.ts';

export const SAME_EXECUTION_ORDER: Invariant = {
  number: INVARIANT.sameExecutionOrder,
  name: 'One order',
  sentence:
    'without a leader, commands that interfere are executed in the same order everywhere, ' +
    'with the same results',
  paper: 'Moraru, Andersen and Kaminsky, "There Is More Consensus in Egalitarian Parliaments", §4',
  // No per-event checks here. EPaxos has no single log, so `LeaderlessInvariants` does the checks.
  watch: () => ({}),
};

export type LeaderlessViolation = Breach;

interface Instance {
  /** The command and its dependencies, as each server reported them in phase 1. */
  readonly preAccepted: Map<Uid, string>;
  /** The highest proposal id that each server has promised. */
  readonly promised: Map<Uid, ProposalId>;
  /** The servers that have accepted each proposal, keyed by its id and value. */
  readonly accepted: Map<string, Set<Uid>>;
  /** The chosen value, as `comparableText` formats it; null until it is known. */
  chosen: string | null;
}

export class LeaderlessInvariants {
  readonly #uids: readonly Uid[];
  readonly #instances = new Map<number, Instance>();
  readonly #executions = new ExecutionChecker();

  /** If false, events are missing, so the servers' reports of chosen values are trusted. */
  #hasAllEvents: boolean;
  #hasForgotten = false;

  constructor(uids: readonly Uid[], hasAllEvents: boolean) {
    this.#uids = uids;
    this.#hasAllEvents = hasAllEvents;
  }

  /** See `Invariants.skippedChecks`. */
  get skippedChecks(): readonly string[] {
    if (this.#hasAllEvents) return [];
    const skipped = 'quorums are not checked';
    if (!this.#hasForgotten) return [`events of this EPaxos run are missing: ${skipped}`];
    return [
      `the checker forgets an EPaxos run after ${MAX_EPAXOS_INSTANCES} instances: later ${skipped}`,
    ];
  }

  observe(event: TraceEvent): LeaderlessViolation | null {
    if (this.#instances.size > MAX_EPAXOS_INSTANCES) this.#forgetAll();
    switch (event.event) {
      case 'seen':
        return this.#checkPreAccept(event);
      case 'promise':
        return this.#checkPromise(event);
      case 'accept':
        return this.#checkPromise(event) ?? this.#checkAccept(event);
      case 'chosen':
      case 'told':
        return this.#checkReportedChosen(event);
      default:
        return this.#executions.observe(event);
    }
  }

  #forgetAll(): void {
    this.#hasAllEvents = false;
    this.#hasForgotten = true;
    this.#instances.clear();
  }

  #checkPreAccept({
    server,
    instanceNumber,
    value,
    after,
  }: EventOf<'seen'>): LeaderlessViolation | null {
    const { preAccepted, promised } = this.#instance(instanceNumber);
    if (promised.has(server)) {
      const why =
        `server ${server} answers a pre-accept in instance ${instanceNumber}, ` +
        'although it has already promised a later round';
      return [INVARIANT.promisesOnlyGrow, why];
    }
    const text = comparableText({ ...value, after });
    const previousReply = preAccepted.get(server) ?? text;
    // Equal replies share one string, because a command may be long.
    preAccepted.set(server, [...preAccepted.values()].find((other) => other === text) ?? text);
    if (previousReply === text) return null;
    const why =
      `server ${server} gives two different answers to the pre-accept of instance ` +
      `${instanceNumber}: ${formatConflict(previousReply, text)}`;
    return [INVARIANT.oneValuePerId, why];
  }

  #checkPromise({
    server,
    instanceNumber,
    proposalId,
  }: EventOf<'promise' | 'accept'>): LeaderlessViolation | null {
    const { promised } = this.#instance(instanceNumber);
    const promisedId = promised.get(server) ?? null;
    if (compareIds(proposalId, promisedId) < 0) {
      const why =
        `server ${server} promises or accepts proposal ${proposalId.number}.${proposalId.uid} in ` +
        `instance ${instanceNumber}, although it has already promised a higher id`;
      return [INVARIANT.promisesOnlyGrow, why];
    }
    promised.set(server, proposalId);
    return null;
  }

  #checkAccept({
    server,
    instanceNumber,
    proposalId,
    value,
  }: EventOf<'accept'>): LeaderlessViolation | null {
    const instance = this.#instance(instanceNumber);
    const key = `${proposalId.number}.${proposalId.uid} ${comparableText(value)}`;
    const acceptors = instance.accepted.get(key) ?? new Set();
    instance.accepted.set(key, acceptors.add(server));
    return acceptors.size < majorityOf(this.#uids.length)
      ? null
      : this.#recordChosen(instance, value, INVARIANT.agreement);
  }

  /** Checks a server's report that `value` is chosen. */
  #checkReportedChosen(event: EventOf<'chosen' | 'told'>): LeaderlessViolation | null {
    const { instanceNumber, value } = event;
    const instance = this.#instance(instanceNumber);
    const text = comparableText(value);
    const matching = [...instance.preAccepted.values()].filter((reply) => reply === text).length;
    const fastQuorumSize = fastQuorumOf(this.#uids.length);
    const hasFastQuorum = matching >= fastQuorumSize;
    const isPlausible = instance.chosen !== null || hasFastQuorum || !this.#hasAllEvents;
    if (isPlausible) return this.#recordChosen(instance, value, INVARIANT.stability);
    const isFast = event.event === 'chosen' && event.isFastPath === true;
    const why =
      `the server reports ${formatLink(value)} as chosen, but ` +
      (isFast ? '' : 'no quorum has accepted it, and ') +
      `the fast path needs ${fastQuorumSize} matching answers to the pre-accept, not ${matching}`;
    return [INVARIANT.stability, why];
  }

  /** Records the chosen value. If another one was chosen, reports a violation of `invariant`. */
  #recordChosen(instance: Instance, value: Link, invariant: number): LeaderlessViolation | null {
    const text = comparableText(value);
    instance.chosen ??= text;
    if (instance.chosen === text) return null;
    const values = formatConflict(instance.chosen, text);
    return [invariant, `two values are chosen in one instance: ${values}`];
  }

  #instance(number: number): Instance {
    let instance = this.#instances.get(number);
    if (instance === undefined) {
      instance = {
        preAccepted: new Map(),
        promised: new Map(),
        accepted: new Map(),
        chosen: null,
      };
      this.#instances.set(number, instance);
    }
    return instance;
  }
}

/** Formats a link for comparison. Omits its id, which differs each time a no-op is proposed. */
export function comparableText(link: Link): string {
  if (!('placed' in link)) return JSON.stringify(link); // not an EPaxos link
  return JSON.stringify([link.placed, link.after]);
}

/** Formats two different results of `comparableText` as the servers print their links. */
export function formatConflict(first: string, second: string): string {
  const parse = (text: string): Link => {
    const value = JSON.parse(text);
    return Array.isArray(value) ? { placed: value[0], after: value[1], id: value[0]?.id } : value;
  };
  return `first ${formatLinks(parse(first), parse(second)).join(', and now ')}`;
}
