/**
 * Checks membership changes: compares the replies to clients with what the chain did.
 *
 * A change is a *link* (an entry of the chain, the replicated log). A membership is identified by
 * `since`, the instance that chose it; 0 stands for the initial one.
 */

import { isMembersLink, type MembersLink } from '../../../beyond/store/members-link.ts';
import { isChangeInEffect } from '../../../beyond/store/membership.ts';
import type { ChangeMessage } from '../../../beyond/store/messages.ts';
import type { RequestId } from '../../../chain.ts';
import { RecentMap } from '../../../trace/recent.ts';
import {
  type ChosenLink,
  countSetBits,
  MAX_REMEMBERED_ENTRIES,
  type ObservedRun,
  type Server,
} from './observed-run.ts';

export class MembershipChangeChecker {
  readonly #evidence: ObservedRun;
  /** The new members, by the instance that chose them. */
  readonly #applied = new RecentMap<number, MembersLink>(MAX_REMEMBERED_ENTRIES);
  /** The requested changes, by request. */
  readonly #requested = new RecentMap<RequestId, ChangeMessage>(MAX_REMEMBERED_ENTRIES);

  /** The instance of the latest acknowledged change: now, and when each request arrived. */
  #lastAcknowledged = 0;
  readonly #acknowledgedAtArrival = new RecentMap<RequestId, number>(MAX_REMEMBERED_ENTRIES);

  constructor(evidence: ObservedRun) {
    this.#evidence = evidence;
  }

  /** Records that a client has requested this change. */
  recordRequest(message: ChangeMessage): void {
    const { requestId } = message;
    if (!this.#acknowledgedAtArrival.has(requestId))
      this.#acknowledgedAtArrival.set(requestId, this.#lastAcknowledged);
    this.#requested.set(requestId, message);
  }

  /** Records a chosen change, unless it is based on an outdated membership. */
  recordChosen({ instanceNumber, link, before, isAgain }: ChosenLink): void {
    if (isAgain || !isMembersLink(link) || before === null) return;
    // `link.of` identifies the membership that the change was based on.
    if (link.of === (before.membership?.since ?? 0)) this.#applied.set(instanceNumber, link);
  }

  /** Checks the reply that this change was made in this instance. Returns the problem, or null. */
  checkSuccessReply(request: RequestId, instanceNumber: number): string | null {
    this.#lastAcknowledged = Math.max(this.#lastAcknowledged, instanceNumber);
    if (this.#wasApplied(request, instanceNumber))
      return this.checkSavedByNewQuorum(instanceNumber);
    return `the change ${request} did not take effect in instance ${instanceNumber}`;
  }

  /**
   * Checks a final refusal of this change, and returns the problem or null. The server must know
   * all changes that were acknowledged before this one was requested.
   */
  checkRefusal(request: RequestId, { uid, instanceNumber }: Server): string | null {
    const acknowledged = this.#acknowledgedAtArrival.get(request) ?? 0;
    if (instanceNumber > acknowledged) return null;
    const position = `${uid} is at instance ${instanceNumber}`;
    return `${position}, but the members changed in instance ${acknowledged}`;
  }

  /**
   * Checks that a quorum of the new members has saved the change of instance `since`, so that
   * removed servers may leave. Returns the problem, or null.
   */
  checkSavedByNewQuorum(since: number): string | null {
    const { instances, servers, areAllServersTraced: isComplete } = this.#evidence;
    if (!isComplete || instances.chainBefore(since + 1) === null) return null;
    const { bits, quorum } = this.#evidence.votersIn(since + 1);
    let advancedBits = 0;
    for (const { serverBit: bit, disk } of servers.values())
      if (disk.instanceNumber > since) advancedBits |= bit;
    const count = countSetBits(advancedBits & bits);
    if (count >= quorum) return null;
    const members = `${count} of the new members are past instance ${since}`;
    return `it reports the change as done, but only ${members}`;
  }

  /** Whether the members after this instance are the requested ones. */
  #wasApplied(request: RequestId, instanceNumber: number): boolean {
    const requested = this.#requested.get(request);
    const applied = this.#applied.get(instanceNumber);
    if (applied === undefined) return this.#evidence.hasTraceGap || this.#applied.hasEvicted;
    // `by` is the id of the request that caused the change. Another request may have had the same
    // effect.
    if (applied.by === request) return true;
    return requested === undefined
      ? this.#requested.hasEvicted
      : isChangeInEffect(applied, requested);
  }
}
