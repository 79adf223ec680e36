/** Invariant 9: the replies that clients get agree with the chain. */

import {
  applyLink,
  askerOf,
  isLease,
  isUpdate,
  type RequestId,
  requestStatusOf,
} from '../../../chain.ts';
import type { ValueReply } from '../../../layers/clients/messages.ts';
import type { Reply } from '../../../messages.ts';
import type { EventOf } from '../../events.ts';
import { splitAnswer } from '../../groups.ts';
import { RecentMap } from '../../recent.ts';
import type { Invariant } from './invariant.ts';
import { formatLink, requestKeyOf } from './links.ts';
import { MembershipChangeChecker } from './membership-changes.ts';
import { INVARIANT } from './numbers.ts';
import {
  type ChosenLink,
  MAX_REMEMBERED_ENTRIES,
  type ObservedRun,
  perServer,
} from './observed-run.ts';

export const CORRECT_REPLIES: Invariant = {
  number: INVARIANT.correctReplies,
  name: 'No answer is a lie',
  sentence: 'a confirmed write takes effect exactly once, and no later read returns an older value',
  paper: '"Linearizability" (Herlihy and Wing, 1990): the part of it that traces show',
  watch(run) {
    const effects = new RequestEffects(run);
    const membershipChecker = new MembershipChangeChecker(run);
    /**
     * Whether a server's refusals of membership changes are checked. The check requires a server to
     * be up to date when it refuses. Only the layer `MemberChanges` ensures that, and a trace may
     * come from a server without it.
     */
    const refusalCheckOf = perServer(run, () => ({ isEnabled: false }));
    return {
      start: (event, server) => {
        refusalCheckOf(server).isEnabled = event.layers.includes('MemberChanges');
        // At a server's first start, its state may already contain applied requests.
        return server.lastStartKind === 'first' ? effects.recordInitialState(event) : null;
      },
      resume: (event, server) =>
        server.lastStartKind === 'seamless' ? null : effects.recordInitialState(event),
      receive: ({ message }) => {
        if (message.type === 'change') membershipChecker.recordRequest(message);
        return null;
      },
      choose: (chosenLink) => {
        membershipChecker.recordChosen(chosenLink);
        return (
          effects.checkChosen(chosenLink) ??
          checkValueAfter(chosenLink) ??
          checkChosenCount(run, chosenLink)
        );
      },
      apply: (event) => effects.checkApply(event),
      reply: ({ message }, server) => {
        if (!run.isFullyTracedSoFar) return null;
        if (message.type === 'refused' && message.isFinal && refusalCheckOf(server).isEnabled) {
          return membershipChecker.checkRefusal(message.requestId, server);
        }
        if (message.type !== 'changed') return effects.checkReply(message);
        return membershipChecker.checkSuccessReply(message.requestId, message.instanceNumber);
      },
      // With the step `left`, a removed server reports that it may shut down. That is true only
      // after a quorum of the new members has saved the membership change.
      members: ({ what }, { chain }) => {
        const { since = 0 } = chain.membership ?? {};
        return what === 'left' ? membershipChecker.checkSavedByNewQuorum(since) : null;
      },
    };
  },
};

/**
 * Checks `applyLink`, with which both the servers and the checker compute the chain: a new update
 * sets the replicated value, and a repeated update, a read or a lease leaves it unchanged.
 */
function checkValueAfter({ instanceNumber, link, before }: ChosenLink): string | null {
  if (before === null || !(isUpdate(link) || isLease(link) || 'read' in link)) return null;
  const isNewUpdate =
    isUpdate(link) && (!('request' in link) || requestStatusOf(before, link.request) === 'new');
  const expected = isNewUpdate ? link.update : before.currentValue;
  const { currentValue } = applyLink(before, link, instanceNumber);
  if (currentValue === expected) return null;
  const values = `${JSON.stringify(currentValue)} instead of ${JSON.stringify(expected)}`;
  const reason = isUpdate(link) && !isNewUpdate ? ', although its request is not new' : '';
  return `applying ${formatLink(link)} makes the value ${values}${reason}`;
}

/**
 * Checks that a value is not chosen more often than clients sent it to the server that created the
 * link.
 */
function checkChosenCount(
  { servers, hasTraceGap }: ObservedRun,
  { link, isAgain }: ChosenLink,
): string | null {
  // No verdict is possible if the trace misses events, or old counts were evicted to save memory.
  const asker = servers.get(askerOf(link));
  if (isAgain || isLease(link) || hasTraceGap || asker?.isTraced !== true) return null;
  const counts = asker.requestCounts.countsOfLink(link);
  if (counts === undefined || asker.requestCounts.hasEvicted) return null;
  const { chosen, asked } = counts;
  if (chosen <= asked) return null;
  return (
    `${formatLink(link)} is chosen more often than clients requested it ` +
    `(chosen: ${chosen}, requested: ${asked})`
  );
}

/** Tracks the instance in which each client request took effect. */
class RequestEffects {
  readonly #run: ObservedRun;
  /** The instance numbers, keyed by client id and request number. */
  readonly #effects = new RecentMap<string, number>(MAX_REMEMBERED_ENTRIES);

  constructor(run: ObservedRun) {
    this.#run = run;
  }

  /** Records, without checking them, the requests that a server applied before its trace began. */
  recordInitialState({ state }: EventOf<'start' | 'resume'>): null {
    // A key-value store records its applied requests in a table of its own, outside
    // `state.requests`. Setting `hasEvicted` marks those requests as unknown to the checker.
    if (this.#run.isKeyValueStore && state.instanceNumber > 1) this.#effects.hasEvicted = true;
    for (const { client, number, instanceNumber } of state.requests) {
      this.#effects.set(`${client}-${number}`, instanceNumber);
    }
    return null;
  }

  /** Checks that a request takes effect only once, although it may be chosen more than once. */
  checkChosen(chosenLink: ChosenLink): string | null {
    const { instanceNumber, link, isAgain } = chosenLink;
    if (isAgain || !('request' in link) || chosenLink.before === null) return null;
    if (this.#run.isKeyValueStore) return null; // `checkApply` covers this case
    if (requestStatusOf(chosenLink.before, link.request) !== 'new') return null;
    const isSecond = this.#effects.has(requestKeyOf(link.request));
    this.#effects.set(requestKeyOf(link.request), instanceNumber);
    return isSecond ? describeRepeatedEffect(link.request) : null;
  }

  /** Checks that each request which a key-value store reports as applied takes effect only once. */
  checkApply({ instanceNumber, requests }: EventOf<'apply'>): string | null {
    for (const request of requests) {
      if (request === null) continue;
      const firstInstance = this.#effects.get(requestKeyOf(request)) ?? instanceNumber;
      this.#effects.set(requestKeyOf(request), firstInstance);
      if (firstInstance !== instanceNumber) return describeRepeatedEffect(request);
    }
    return null;
  }

  /** Checks a reply to a client. Returns the problem, or null. */
  checkReply(message: Reply): string | null {
    if (message.type === 'value') return this.#checkRead(message);
    // Both replies confirm a request. A key-value store sends `answered`, which adds the result.
    if (message.type !== 'chosen' && message.type !== 'answered') return null;
    for (const write of message.type === 'answered' ? splitAnswer(message) : [message]) {
      const problem = this.#checkConfirmation(write.requestId, write.instanceNumber);
      if (problem !== null) return problem;
    }
    return null;
  }

  #checkConfirmation(requestId: RequestId, instanceNumber: number): string | null {
    const effectInstance = this.#effects.get(requestKeyOf(requestId));
    if (effectInstance === instanceNumber) return null;
    const mayBeUnrecorded = this.#run.hasTraceGap || this.#effects.hasEvicted;
    if (effectInstance === undefined && mayBeUnrecorded) {
      this.#run.noteSkipped(
        'a confirmed request may be older than those that the checker knows: it is not checked',
      );
      return null;
    }
    const actual =
      effectInstance === undefined
        ? 'never took effect'
        : `took effect in instance ${effectInstance}`;
    return (
      `the server confirmed request ${requestId} for instance ${instanceNumber}, ` +
      `but the request ${actual}`
    );
  }

  /** Checks a read. Even a stale value must be the one that the chain had at that instance. */
  #checkRead({ value, instanceNumber }: ValueReply): string | null {
    const chainBefore = this.#run.instances.chainBefore(instanceNumber);
    if (chainBefore === null || chainBefore.currentValue === value) return null;
    const reported = JSON.stringify(value);
    const actual = JSON.stringify(chainBefore.currentValue);
    return (
      `the server answered a read at instance ${instanceNumber} with ${reported}, ` +
      `but the value before that instance was ${actual}`
    );
  }
}

function describeRepeatedEffect(request: RequestId): string {
  return `request ${request} takes effect for a second time`;
}
