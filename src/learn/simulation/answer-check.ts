/**
 * Checks what a client concludes, which no trace shows. A request that has ended in a definite no
 * never takes effect. A change of members that is reported as done was in effect during the call.
 * `Clients` checks the same of a confirmed write.
 */
import type { Membership } from '../../beyond/store/members-link.ts';
import { isChangeInEffect } from '../../beyond/store/membership.ts';
import type { ChangeMessage } from '../../beyond/store/messages.ts';
import type { TraceEvent } from '../../beyond/trace/events.ts';
import { EMPTY_CHAIN, type RequestId } from '../../chain.ts';
import type { Outcome } from '../../client/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { chainAfter, effectsOf } from '../../trace/fold.ts';
import { isDefiniteNo } from '../checker/history.ts';

/** Called with the last message that a client has sent for a request, and with the outcome. */
export type OnOutcome = (sent: ClientMessage, outcome: Outcome) => void;

export class AnswerCheck {
  readonly #onWrongAnswer: (why: string) => void;
  readonly #hasCurrentReads: boolean;
  readonly #applied = new Set<RequestId>();
  /** What the client of each request was told, if that was a definite no. */
  readonly #refusals = new Map<RequestId, string>();
  readonly #memberships: Membership[] = [];
  /** The instance of the latest change of members that a client has reported as done. */
  #confirmedChange = 0;
  #chain = EMPTY_CHAIN;
  #openInstance = 1;

  /** `hasCurrentReads` is false if faulty clocks may let a master read stale members. */
  constructor(onWrongAnswer: (why: string) => void, hasCurrentReads: boolean) {
    this.#onWrongAnswer = onWrongAnswer;
    this.#hasCurrentReads = hasCurrentReads;
  }

  observe(event: TraceEvent): void {
    if (event.event === 'apply' || event.event === 'done') {
      for (const request of event.requests) if (request !== null) this.#recordEffect(request);
    }
    if (event.event !== 'advance' || event.instanceNumber <= this.#openInstance) return;
    const before = this.#chain;
    this.#chain = chainAfter(before, event);
    this.#openInstance = event.instanceNumber;
    const effects = event.link ? effectsOf(event.link, event.instanceNumber - 1, before) : [];
    for (const effect of effects) if ('request' in effect) this.#recordEffect(effect.request);
    const { membership } = this.#chain;
    if (membership === undefined || membership.since === before.membership?.since) return;
    this.#memberships.push(membership);
    this.#recordEffect(membership.by);
  }

  /** Call this when a client begins a request, and call the result when the request ends. */
  beginRequest(): OnOutcome {
    const confirmedBefore = this.#confirmedChange;
    return (sent, outcome) => {
      if (sent.type !== 'request' && sent.type !== 'change') return;
      if (outcome.outcome !== 'answered') {
        if (!isDefiniteNo(outcome)) return;
        const subject = sent.type === 'change' ? 'a change of members' : JSON.stringify(sent.value);
        this.#refusals.set(sent.requestId, `${subject} has no effect (${outcome.lastWord})`);
        return this.#checkRefusal(sent.requestId, 'it has taken effect');
      }
      if (sent.type !== 'change' || outcome.reply.type !== 'changed') return;
      this.#confirmedChange = Math.max(this.#confirmedChange, outcome.reply.instanceNumber);
      if (this.#wasInEffect(sent, confirmedBefore)) return;
      const answer = `${outcome.server} told a client that its change of members is done`;
      this.#onWrongAnswer(`${answer}, but it was never in effect while the client waited`);
    };
  }

  /** Returns whether this request has made its change, or has found it made from `since` on. */
  #wasInEffect(change: ChangeMessage, since: number): boolean {
    if (this.#applied.has(change.requestId)) return true;
    return this.#memberships
      .filter((membership) => membership.since >= since || !this.#hasCurrentReads)
      .some((membership) => isChangeInEffect(membership, change));
  }

  #recordEffect(request: RequestId): void {
    this.#applied.add(request);
    this.#checkRefusal(request, 'it takes effect');
  }

  #checkRefusal(request: RequestId, fact: string): void {
    const claim = this.#refusals.get(request);
    if (claim === undefined || !this.#applied.has(request)) return;
    this.#onWrongAnswer(`a client was told that ${claim}, but ${fact}`);
  }
}
