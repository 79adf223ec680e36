/**
 * Checks that a definite answer is true. A request that has ended in a definite no never takes
 * effect. One that has ended in a yes has taken effect, or has found its change of members made.
 * This holds for a server's reply, and for what a client concludes from its replies.
 */

import { EMPTY_CHAIN, type RequestId } from '../../chain.ts';
import type { RequestMessage } from '../../layers/clients/messages.ts';
import type { Outcome } from '../../layers/clients/session.ts';
import type { ClientMessage, Message } from '../../messages.ts';
import { isChangeInEffect } from '../../store/members/membership.ts';
import type { Membership } from '../../store/messages/members-link.ts';
import type { ChangeMessage } from '../../store/messages/messages.ts';
import { isDefiniteNo } from '../../trace/checker/history.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { chainAfter, effectsOf } from '../../trace/fold.ts';
import { splitAnswer } from '../../trace/groups.ts';

type Write = RequestMessage | ChangeMessage;

export class AnswerCheck {
  readonly #hasCurrentReads: () => boolean;
  /** The writes that have reached a server, each with `#confirmedChange` at its first arrival. */
  readonly #writes = new Map<RequestId, { write: Write; confirmedBefore: number }>();
  readonly #applied = new Set<RequestId>();
  /** What the client of each request was told, if that was a definite no. */
  readonly #refusals = new Map<RequestId, string>();
  readonly #memberships: Membership[] = [];
  /** The instance of the latest change of members that a server has confirmed. */
  #confirmedChange = 0;
  #chain = EMPTY_CHAIN;
  #openInstance = 1;

  /** `hasCurrentReads` returns false if faulty clocks may let a master read stale members. */
  constructor(hasCurrentReads: () => boolean) {
    this.#hasCurrentReads = hasCurrentReads;
  }

  /** Processes the next event. Returns a description of the false answer, or null. */
  findViolation(event: TraceEvent): string | null {
    if (event.event === 'receive') this.#onReceive(event.message);
    if (event.event === 'reply') return this.#onReply(event);
    if (event.event === 'advance') return this.#recordEffects(this.#onAdvance(event));
    const isApplied = event.event === 'apply' || event.event === 'done';
    return isApplied ? this.#recordEffects(event.requests) : null;
  }

  /** Records an outcome if it is a definite no. Returns why it is false already, or null. */
  checkNo(sent: ClientMessage, outcome: Outcome): string | null {
    if (!isWrite(sent) || outcome.outcome === 'answered' || !isDefiniteNo(outcome)) return null;
    const claim = `a client was told that ${describe(sent)} has no effect (${outcome.lastWord})`;
    this.#refusals.set(sent.requestId, claim);
    return this.#applied.has(sent.requestId) ? `${claim}, but it has taken effect` : null;
  }

  /** Returns why an outcome is a yes without an effect, or null. */
  checkYes(sent: ClientMessage, outcome: Outcome): string | null {
    if (!isWrite(sent) || outcome.outcome !== 'answered') return null;
    const { reply } = outcome;
    const confirmed = reply.type === 'answered' ? splitAnswer(reply) : [sent];
    const isApplied = confirmed.every(({ requestId }) => this.#applied.has(requestId));
    if (isApplied || this.#wasMadeAlready(sent)) return null;
    const claim = `${outcome.server} told a client that ${describe(sent)} is done`;
    return `${claim}, but it was not in effect while the client waited`;
  }

  #onReceive(message: Message): void {
    if (!isWrite(message) || this.#writes.has(message.requestId)) return;
    this.#writes.set(message.requestId, { write: message, confirmedBefore: this.#confirmedChange });
  }

  /** Invariant 9 and `StoreAnswerCheck` check the replies that confirm a value. */
  #onReply({ server, message }: EventOf<'reply'>): string | null {
    const { write } = this.#writes.get(message.requestId) ?? {};
    if (write === undefined) return null;
    if (message.type === 'refused' && message.isFinal && !message.isProvisional) {
      return this.checkNo(write, {
        outcome: 'refused',
        lastWord: `${server} says: ${message.why}`,
      });
    }
    if (message.type !== 'changed') return null;
    this.#confirmedChange = Math.max(this.#confirmedChange, message.instanceNumber);
    return this.checkYes(write, { outcome: 'answered', server, reply: message });
  }

  /** Returns whether the members were as this change requests, at some time since it arrived. */
  #wasMadeAlready(write: Write): boolean {
    if (write.type !== 'change') return false;
    const { confirmedBefore = 0 } = this.#writes.get(write.requestId) ?? {};
    return this.#memberships
      .filter(({ since }) => since >= confirmedBefore || !this.#hasCurrentReads())
      .some((membership) => isChangeInEffect(membership, write));
  }

  /** Returns the requests that take effect, if this server is the first to reach the instance. */
  #onAdvance(event: EventOf<'advance'>): RequestId[] {
    if (event.instanceNumber <= this.#openInstance) return [];
    const before = this.#chain;
    this.#chain = chainAfter(before, event);
    this.#openInstance = event.instanceNumber;
    const { membership } = this.#chain;
    if (membership !== undefined && membership.since !== before.membership?.since) {
      this.#memberships.push(membership);
      return [membership.by];
    }
    const effects = event.link ? effectsOf(event.link, event.instanceNumber - 1, before) : [];
    return effects.flatMap((effect) => ('request' in effect ? effect.request : []));
  }

  #recordEffects(requests: readonly (RequestId | null)[]): string | null {
    let claim: string | undefined;
    for (const request of requests) {
      if (request === null || this.#applied.has(request)) continue;
      this.#applied.add(request);
      claim ??= this.#refusals.get(request);
    }
    return claim === undefined ? null : `${claim}, but it takes effect`;
  }
}

function isWrite(message: Message): message is Write {
  return message.type === 'request' || message.type === 'change';
}

function describe(write: Write): string {
  return write.type === 'change' ? 'its change of members' : JSON.stringify(write.value);
}
