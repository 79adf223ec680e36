/**
 * Checks membership changes: compares the replies to clients with the changes that took effect.
 *
 * A membership is identified by the instance that chose it, and the initial membership by 0.
 */

import type { RequestId } from '../../../chain.ts';
import { isChangeInEffect } from '../../../store/members/membership.ts';
import { isMembersLink, type MembersLink } from '../../../store/messages/members-link.ts';
import type { ChangeMessage } from '../../../store/messages/messages.ts';
import { RecentMap } from '../../recent.ts';
import {
  type ChosenLink,
  countSetBits,
  MAX_REMEMBERED_ENTRIES,
  type ObservedRun,
  type Server,
} from './observed-run.ts';

export class MembershipChangeChecker {
  readonly #run: ObservedRun;
  /** The changes that took effect, by the instance that chose them. */
  readonly #applied = new RecentMap<number, MembersLink>(MAX_REMEMBERED_ENTRIES);
  /** The requested changes, by request id. */
  readonly #requested = new RecentMap<RequestId, ChangeMessage>(MAX_REMEMBERED_ENTRIES);

  /** The instance of the latest change that was acknowledged to a client. */
  #lastAcknowledged = 0;
  /** The value of `#lastAcknowledged` when each request first arrived. */
  readonly #acknowledgedAtArrival = new RecentMap<RequestId, number>(MAX_REMEMBERED_ENTRIES);

  constructor(run: ObservedRun) {
    this.#run = run;
  }

  /** Records that a client has requested this change. */
  recordRequest(message: ChangeMessage): void {
    const { requestId } = message;
    if (!this.#acknowledgedAtArrival.has(requestId))
      this.#acknowledgedAtArrival.set(requestId, this.#lastAcknowledged);
    this.#requested.set(requestId, message);
  }

  /** Records a chosen change, unless it is based on an outdated membership. */
  recordChosen(chosenLink: ChosenLink): void {
    const { instanceNumber, link, isAgain } = chosenLink;
    if (isAgain || !isMembersLink(link) || chosenLink.before === null) return;
    const { since = 0 } = chosenLink.before.membership ?? {};
    if (link.of === since) this.#applied.set(instanceNumber, link);
  }

  /**
   * Checks a reply which claims that `request` changed the members in instance `instanceNumber`.
   * Returns the problem, or null.
   */
  checkSuccessReply(request: RequestId, instanceNumber: number): string | null {
    this.#lastAcknowledged = Math.max(this.#lastAcknowledged, instanceNumber);
    if (this.#wasApplied(request, instanceNumber))
      return this.checkSavedByNewQuorum(instanceNumber);
    const reply = `the server reports membership change ${request} as made`;
    return `${reply} in instance ${instanceNumber}, but it did not take effect there`;
  }

  /**
   * Checks a server's permanent refusal of `request`. The server must know every change that was
   * acknowledged to a client before `request` arrived. Returns the problem, or null.
   */
  checkRefusal(request: RequestId, { uid, instanceNumber }: Server): string | null {
    const acknowledged = this.#acknowledgedAtArrival.get(request) ?? 0;
    if (instanceNumber > acknowledged) return null;
    return (
      `server ${uid} refuses request ${request} permanently, but is out of date: it is still at ` +
      `instance ${instanceNumber}, and the members changed in instance ${acknowledged}`
    );
  }

  /**
   * Checks that a quorum of the new members has saved the change, so that removed servers may
   * leave. Returns the problem, or null.
   */
  checkSavedByNewQuorum(changeInstance: number): string | null {
    const { instances, servers, isFullyTracedSoFar } = this.#run;
    if (!isFullyTracedSoFar || instances.chainBefore(changeInstance + 1) === null) return null;
    const { bits, quorum } = this.#run.votersIn(changeInstance + 1);
    // A bit mask of the servers that have saved the change.
    let savedMask = 0;
    for (const { serverBit, disk } of servers.values()) {
      if (disk.instanceNumber > changeInstance) savedMask |= serverBit;
    }
    const count = countSetBits(savedMask & bits);
    if (count >= quorum) return null;
    return (
      `the server treats the membership change of instance ${changeInstance} as complete, but ` +
      `only ${count} of the new voters have saved it, and a quorum is ${quorum}`
    );
  }

  /**
   * Returns whether the members after this instance are the requested ones. If the checker lacks
   * the information to tell, it assumes that they are.
   */
  #wasApplied(request: RequestId, instanceNumber: number): boolean {
    const requested = this.#requested.get(request);
    const applied = this.#applied.get(instanceNumber);
    if (applied === undefined) return this.#run.hasTraceGap || this.#applied.hasEvicted;
    if (applied.by === request) return true;
    // Another request may have had the same effect.
    return requested === undefined
      ? this.#requested.hasEvicted
      : isChangeInEffect(applied, requested);
  }
}
