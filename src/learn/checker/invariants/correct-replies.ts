/**
 * Invariant 9: the replies that clients get agree with the chain.
 *
 * The *chain* is the replicated log, and a *link* is one of its entries. `evidence` is what the
 * checker has derived from the trace (see `observed-run.ts`). It has a *gap* if a trace begins in the
 * middle of a run.
 */

import type { EventOf } from '../../../beyond/trace/events.ts';
import { askerOf, isLease, isUpdate, type RequestId, requestStatusOf } from '../../../chain.ts';
import type { ValueReply } from '../../../client/messages.ts';
import type { Reply } from '../../../messages.ts';
import { RecentMap } from '../../../trace/recent.ts';
import type { Invariant } from './invariant.ts';
import { describeLink, requestKeyOf } from './links.ts';
import { MembershipChangeChecker } from './membership-changes.ts';
import {
  type ChosenLink,
  MAX_REMEMBERED_ENTRIES,
  type ObservedRun,
  perServer,
  type Server,
} from './observed-run.ts';

export const CORRECT_REPLIES: Invariant = {
  number: 9,
  name: 'No answer is a lie',
  sentence: 'an update answered as chosen is in the chain, exactly once',
  paper: '"Linearizability" (Herlihy and Wing, 1990): the part of it that traces show',
  watch(evidence) {
    const requests = new RequestEffects(evidence);
    const changes = new MembershipChangeChecker(evidence);
    /** The number of values that wait at a server; null if unknown. */
    const queueOf = perServer(evidence, () => ({ waiting: 0 as number | null }));
    /** Servers of earlier versions refuse changes without reading the chain. */
    const readsChain = perServer(evidence, () => ({ isEnabled: false }));
    return {
      start: (event, server) => {
        queueOf(server).waiting = 0;
        readsChain(server).isEnabled = event.layers.includes('MemberChanges');
        // At a server's first start, its state may already contain applied requests.
        return server.lastStartKind === 'first' ? requests.adopt(event) : null;
      },
      resume: (event, server) => {
        // The trace continues from its previous file, with no event missing.
        if (server.lastStartKind === 'seamless') return null;
        queueOf(server).waiting = null;
        return requests.adopt(event);
      },
      receive: ({ message }) => {
        if (message.type === 'change') changes.recordRequest(message);
        return null;
      },
      choose: (choice) => {
        changes.recordChosen(choice);
        return (
          checkChosenOnce(choice) ?? requests.choose(choice) ?? checkChosenCount(evidence, choice)
        );
      },
      apply: (event) => requests.apply(event),
      update: (event, server) => {
        const problem = event.what === 'chosen' ? checkInChain(evidence, event, server) : null;
        return problem ?? checkWaitingCount(queueOf(server), event);
      },
      reply: ({ message }, server) => {
        if (!evidence.areAllServersTraced) return null;
        if (message.type === 'refused' && message.isFinal && readsChain(server).isEnabled) {
          return changes.checkRefusal(message.requestId, server);
        }
        if (message.type !== 'changed') return requests.answer(message);
        return changes.checkSuccessReply(message.requestId, message.instanceNumber);
      },
      // A removed server may shut down only when the new members have saved the change.
      members: ({ what }, { chain }) =>
        what === 'left' ? changes.checkSavedByNewQuorum(chain.membership?.since ?? 0) : null,
    };
  },
};

/** Checks that no update is chosen twice. `isAgain` means that its link id was chosen before. */
function checkChosenOnce({ link, isAgain }: ChosenLink): string | null {
  return isAgain && isUpdate(link) ? `${describeLink(link)} is chosen for a second time` : null;
}

/** Checks that a value is not chosen more often than it was requested at its server. */
function checkChosenCount(
  { servers, hasTraceGap: hasGap }: ObservedRun,
  { link, isAgain }: ChosenLink,
): string | null {
  const origin = servers.get(askerOf(link));
  if (isAgain || isLease(link) || hasGap || origin?.isTraced !== true) return null;
  // `requestCounts` counts how often each value was requested (`asked`) at that server, and chosen.
  const counts = origin.requestCounts.countsOfLink(link);
  if (counts === undefined || origin.requestCounts.hasEvicted || counts.chosen <= counts.asked)
    return null;
  return `${describeLink(link)} is chosen more often than it was asked for`;
}

/** A value that its server reports as chosen must be in the chain, as many times as reported. */
function checkInChain(
  evidence: ObservedRun,
  { id, value }: EventOf<'update'>,
  { requestCounts }: Server,
) {
  if (!evidence.areAllServersTraced) return null;
  const wasChosen = id === null ? false : evidence.wasChosen(id);
  const mayBeEarlier = evidence.hasTraceGap || requestCounts.hasEvicted;
  if (wasChosen === null || (id !== null && mayBeEarlier)) return null;
  const { chosen, answered } = requestCounts.countsOfValue(value) ?? { chosen: 0, answered: 0 };
  return wasChosen && answered <= chosen
    ? null
    : 'the answered value is not in the chain, or not that often';
}

/** How each kind of `update` event changes the length of the server's queue. */
const QUEUE_DELTA = { queued: 1, refused: 0, chosen: -1, dropped: -1, lost: -1 } as const;

/** The number of waiting values must match what was queued and answered. */
function checkWaitingCount(
  queue: { waiting: number | null },
  { what, waiting }: EventOf<'update'>,
) {
  const before = queue.waiting ?? waiting - QUEUE_DELTA[what];
  queue.waiting = before + QUEUE_DELTA[what];
  // A server that stops gives up all waiting values at once, but reports them one by one.
  if (what === 'lost' || waiting === queue.waiting) return null;
  return `it reports ${waiting} waiting values, but ${queue.waiting} are unanswered`;
}

/** The instance in which each request of a client took effect. */
class RequestEffects {
  readonly #evidence: ObservedRun;
  /** Keyed by client id and request number. */
  readonly #effects = new RecentMap<string, number>(MAX_REMEMBERED_ENTRIES);

  constructor(evidence: ObservedRun) {
    this.#evidence = evidence;
  }

  /** Records, without checking them, the requests that a server applied before its trace began. */
  adopt({ state }: EventOf<'start' | 'resume'>): null {
    // A store remembers requests that its chain does not name.
    if (this.#evidence.isKeyValueStore && state.instanceNumber > 1) this.#effects.hasEvicted = true;
    for (const { client, number, instanceNumber } of state.requests) {
      this.#effects.set(`${client}-${number}`, instanceNumber);
    }
    return null;
  }

  /** A request may be chosen more than once, but it must take effect only once. */
  choose({ instanceNumber, link, before, isAgain }: ChosenLink): string | null {
    if (isAgain || !('request' in link) || before === null || this.#evidence.isKeyValueStore)
      return null;
    if (requestStatusOf(before, link.request) !== 'new') return null;
    const isSecond = this.#effects.has(requestKeyOf(link.request));
    this.#effects.set(requestKeyOf(link.request), instanceNumber);
    return isSecond ? describeRepeatedEffect(link.request) : null;
  }

  /** A store remembers more requests than the chain, and reports which of them took effect. */
  apply({ instanceNumber, requests }: EventOf<'apply'>): string | null {
    for (const request of requests) {
      if (request === null) continue;
      const before = this.#effects.get(requestKeyOf(request)) ?? instanceNumber;
      this.#effects.set(requestKeyOf(request), before);
      if (before !== instanceNumber) return describeRepeatedEffect(request);
    }
    return null;
  }

  /** Checks a reply to a client. Returns the problem, or null. */
  answer(message: Reply): string | null {
    if (message.type === 'value') return this.#checkRead(message);
    if (message.type !== 'chosen' && message.type !== 'answered') return null;
    const { requestId, instanceNumber } = message;
    const effect = this.#effects.get(requestKeyOf(requestId));
    if (effect === instanceNumber) return null;
    const isForgotten = this.#evidence.hasTraceGap || this.#effects.hasEvicted;
    if (effect === undefined && isForgotten) return null;
    const actual = effect === undefined ? 'nowhere' : `in instance ${effect}`;
    return `request ${requestId} took effect ${actual}`;
  }

  /** Checks a read. Even a stale value must be the one that the chain had at that instance. */
  #checkRead({ value, instanceNumber }: ValueReply): string | null {
    const before = this.#evidence.instances.chainBefore(instanceNumber);
    if (before === null || before.currentValue === value) return null;
    const reported = JSON.stringify(value);
    const actual = JSON.stringify(before.currentValue);
    return `it answers ${reported}, but the value before instance ${instanceNumber} was ${actual}`;
  }
}

function describeRepeatedEffect(request: RequestId): string {
  return `request ${request} takes effect for a second time`;
}
