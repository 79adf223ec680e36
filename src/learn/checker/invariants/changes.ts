/** Checks membership changes: compares the replies to clients with what the chain did. */

import { isMembers, type MembersLink } from '../../../beyond/store/members-link.ts';
import { isAlreadySo } from '../../../beyond/store/membership.ts';
import type { ChangeMessage } from '../../../beyond/store/messages.ts';
import type { RequestId } from '../../../chain.ts';
import { RecentMap } from '../../../trace/recent.ts';
import { bitsIn, type Choice, type Evidence, MOST_REMEMBERED, type Server } from './evidence.ts';

export class Changes {
  readonly #evidence: Evidence;
  /** The new members, by the instance that chose them. */
  readonly #made = new RecentMap<number, MembersLink>(MOST_REMEMBERED);
  /** The requested changes, by request. */
  readonly #wanted = new RecentMap<RequestId, ChangeMessage>(MOST_REMEMBERED);

  /** The instance of the latest acknowledged change: now, and when each request arrived. */
  #told = 0;
  readonly #toldBefore = new RecentMap<RequestId, number>(MOST_REMEMBERED);

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  want(message: ChangeMessage): void {
    const { requestId } = message;
    if (!this.#toldBefore.has(requestId)) this.#toldBefore.set(requestId, this.#told);
    this.#wanted.set(requestId, message);
  }

  choose({ instanceNumber, link, before, isAgain }: Choice): void {
    if (isAgain || !isMembers(link) || before === null) return;
    if (link.of === (before.membership?.since ?? 0)) this.#made.set(instanceNumber, link);
  }

  /** Checks the reply that this change was made in this instance. Returns the problem, or null. */
  answer(request: RequestId, instanceNumber: number): string | null {
    this.#told = Math.max(this.#told, instanceNumber);
    if (this.#wasMade(request, instanceNumber)) return this.left(instanceNumber);
    return `the change ${request} did not take effect in instance ${instanceNumber}`;
  }

  /**
   * Checks a final refusal of this change, and returns the problem or null. The server must know
   * all changes that were acknowledged before this one was requested.
   */
  refuse(request: RequestId, { uid, instanceNumber }: Server): string | null {
    const told = this.#toldBefore.get(request) ?? 0;
    if (instanceNumber > told) return null;
    return `${uid} is at instance ${instanceNumber}, but the members changed in instance ${told}`;
  }

  /** Removed members may stop when a quorum of the new ones has the change on disk. */
  left(since: number): string | null {
    const { instances, servers, isComplete } = this.#evidence;
    if (!isComplete || instances.chainBefore(since + 1) === null) return null;
    const { bits, quorum } = this.#evidence.votersIn(since + 1);
    let past = 0;
    for (const { bit, disk } of servers.values()) if (disk.instanceNumber > since) past |= bit;
    const count = bitsIn(past & bits);
    if (count >= quorum) return null;
    const members = `${count} of the new members are past instance ${since}`;
    return `it reports the change as done, but only ${members}`;
  }

  /** Whether the members after this instance are the requested ones. */
  #wasMade(request: RequestId, instanceNumber: number): boolean {
    const wanted = this.#wanted.get(request);
    const made = this.#made.get(instanceNumber);
    if (made === undefined) return this.#evidence.hasGap || this.#made.hasForgotten;
    if (made.by === request) return true;
    return wanted === undefined ? this.#wanted.hasForgotten : isAlreadySo(made, wanted);
  }
}
