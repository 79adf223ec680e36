/**
 * Checks that key-value servers at the same instance have the same state and give the same answers.
 * States are compared by their digests.
 */
import { unbatchLink } from '../../../chain.ts';
import { ungroup } from '../../../store/groups.ts';
import type { EventOf } from '../../events.ts';
import { RecentMap } from '../../recent.ts';
import { MAX_INSTANCES } from './instances.ts';

export class StoreStateChecker {
  /** The digest of the state before each instance, if the previous instance had commands. */
  readonly #digests = new RecentMap<number, string>(MAX_INSTANCES);
  /** The answers to the commands of each instance, as the first server reported them. */
  readonly #answers = new RecentMap<number, string>(MAX_INSTANCES);
  /** The instances that follow a group. */
  readonly #afterGroups = new RecentMap<number, true>(MAX_INSTANCES);
  /** The lowest instance with a digest. A restored store starts far beyond instance 1. */
  #firstInstance = Number.POSITIVE_INFINITY;

  /**
   * Notes a link with a group. If all its writes were retried first, no `apply` event follows, but
   * the group's own entry in the client table still changes the digest.
   */
  recordAdvance({ instanceNumber, link }: EventOf<'advance'>): void {
    const hasGroup = link !== null && unbatchLink(link).some((one) => ungroup(one) !== null);
    if (hasGroup) this.#afterGroups.set(instanceNumber, true);
  }

  /** Compares a server's answers and state with the others'. Returns the difference, or null. */
  checkApply({ instanceNumber, digest, answers }: EventOf<'apply'>): string | null {
    const reported = answers.map((answer) => JSON.stringify(answer)).join(' ');
    const expected = this.#answers.get(instanceNumber) ?? reported;
    this.#answers.set(instanceNumber, expected);
    if (expected !== reported) {
      const details = `${reported}, but another server reported ${expected}`;
      return `for the commands of instance ${instanceNumber}, this server reports ${details}`;
    }
    return this.#checkDigest(instanceNumber + 1, digest);
  }

  /**
   * Compares a snapshot's digest with the digest that the servers reported after the last command
   * before the snapshot. Returns the difference, or null. If that report may be missing, pass false
   * as `hasAllEvents`: only a report of the very last instance counts then.
   */
  checkSnapshot(event: EventOf<'snapshot'>, hasAllEvents = true): string | null {
    const { instanceNumber, digest } = event;
    if (digest === null || event.what === 'reading') return null;
    // An instance without commands does not change the state, so search back for the last digest.
    const earliest =
      hasAllEvents && !this.#digests.hasEvicted ? this.#firstInstance : instanceNumber;
    for (let candidate = instanceNumber; candidate >= earliest; candidate -= 1) {
      if (!this.#digests.has(candidate) && !this.#afterGroups.has(candidate)) continue;
      const difference = this.#checkDigest(candidate, digest);
      if (difference === null || event.what !== 'restored') return difference;
      return (
        'this server has replayed its log on top of its snapshot, and its state is not the one ' +
        `that the links up to ${instanceNumber - 1} gave when each was applied once`
      );
    }
    return null;
  }

  #checkDigest(instanceNumber: number, digest: string): string | null {
    const expected = this.#digests.get(instanceNumber) ?? digest;
    this.#digests.set(instanceNumber, expected);
    this.#firstInstance = Math.min(this.#firstInstance, instanceNumber);
    if (expected === digest) return null;
    const subject = `this server's state before instance ${instanceNumber}`;
    return `${subject} differs from the state that a server had there earlier`;
  }
}
