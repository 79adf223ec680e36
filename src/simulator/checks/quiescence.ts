/**
 * Quiescence: once faults and clients stop, a cluster must stop all *work*, which here means Paxos
 * rounds and disk writes. Rounds and writes that keep a master's lease alive do not count as work.
 *
 * At the end of a run, the simulator submits some values to test liveness. It checks quiescence
 * before that: choosing a value ends all rounds in the open instance, which would hide useless
 * ones.
 */

import { isLease } from '../../chain.ts';
import { compareProposalIds, type Uid } from '../../composable-paxos.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';

/** A cluster is quiescent after this long without work: longer than any backoff (20 s). */
export const QUIET_FOR_MS = 21_000;
/**
 * The time allowed to become quiescent. It covers the largest cluster (9 servers), in which each
 * server in turn may wait out a backoff and then run phase 1, only to find that it has no value to
 * propose.
 */
export const QUIET_WITHIN_MS = 180_000;

/** Tracks the latest round or disk write that was not for a lease. */
export class Quiescence {
  /** The servers that are requesting a lease, or releasing one. */
  readonly #leaseProposers = new Set<Uid>();
  readonly #lastSaves = new Map<Uid, EventOf<'save'>>();
  /** The instance of each server's latest snapshot. */
  readonly #snapshotInstances = new Map<Uid, number>();
  /** Each server's latest save that counts as work. */
  readonly #lastWorkSaves = new Map<Uid, TraceEvent>();
  /** Each server's latest step in a round that counts as work. */
  readonly #lastRoundEvents = new Map<Uid, TraceEvent>();

  /**
   * Returns the latest event of these servers that counts as work, or null if there was none. The
   * caller must omit servers that can never reach a quorum again, because they may keep trying
   * forever.
   */
  lastWorkOf(uids: readonly Uid[]): TraceEvent | null {
    const events = uids.flatMap((uid) => [
      this.#lastRoundEvents.get(uid) ?? [],
      this.#lastWorkSaves.get(uid) ?? [],
    ]);
    return events.flat().sort((a, b) => b.at - a.at)[0] ?? null;
  }

  /** Processes the next event of the run. */
  observe(event: TraceEvent): void {
    switch (event.event) {
      case 'send':
        if (this.#isRoundMessageForWork(event)) this.#lastRoundEvents.set(event.server, event);
        break;
      case 'advance':
        if (event.link !== null && !isLease(event.link))
          this.#lastRoundEvents.set(event.server, event);
        break;
      case 'save':
        if (!this.#isSaveForLease(event)) this.#lastWorkSaves.set(event.server, event);
        this.#lastSaves.set(event.server, event);
        break;
      case 'snapshot':
        return this.#noteSnapshot(event);
      case 'lease':
        return this.#noteLease(event);
      case 'start':
        this.#leaseProposers.delete(event.server);
    }
  }

  /**
   * Discounts the saves that a server made for a snapshot. Even an idle key-value store takes
   * snapshots, because lease renewals make its log grow. But a second snapshot in the same instance
   * is useless, so its saves still count.
   */
  #noteSnapshot({ server, what, instanceNumber }: EventOf<'snapshot'>): void {
    if (what !== 'taken' || instanceNumber === this.#snapshotInstances.get(server)) return;
    this.#snapshotInstances.set(server, instanceNumber);
    this.#lastWorkSaves.delete(server);
  }

  #noteLease({ server, what, holder }: EventOf<'lease'>): void {
    const isRequestingOrReleasing = what === 'wanted' || what === 'handing back';
    // A master whose lease expires while it requests a renewal is still requesting a lease.
    const hasOwnLeaseExpired = what === 'over' && holder === server;
    if (isRequestingOrReleasing) this.#leaseProposers.add(server);
    else if (!hasOwnLeaseExpired) this.#leaseProposers.delete(server);
  }

  /** Tests whether a proposer sends this message in a round that is not for a lease. */
  #isRoundMessageForWork({ server, message }: EventOf<'send'>): boolean {
    if (message.type === 'prepare') return !this.#leaseProposers.has(server);
    if (message.type === 'accept') return !isLease(message.proposalValue);
    return message.type === 'pre_accept'; // the first message of an EPaxos round
  }

  /** Tests whether the save records a vote for a lease, or a new link that may be a lease. */
  #isSaveForLease(save: EventOf<'save'>): boolean {
    const last = this.#lastSaves.get(save.server);
    if (last === undefined) return false;
    const { instanceNumber, promisedId, acceptedId, acceptedValue } = save;
    const isSameInstance = instanceNumber === last.instanceNumber;
    if (acceptedValue !== null && !isLease(acceptedValue)) return false;
    // Assume that a save in a new instance is for a lease. If the link just chosen was not a lease,
    // its `advance` event has already counted as work.
    if (!isSameInstance || compareProposalIds(acceptedId, last.acceptedId) !== 0) return true;
    const isNewPromise = compareProposalIds(promisedId, last.promisedId) !== 0;
    return isNewPromise && promisedId !== null && this.#leaseProposers.has(promisedId.uid);
  }
}
