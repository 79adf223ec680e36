/**
 * Quiescence: once faults and clients stop, a cluster stops running rounds and writing to its
 * disks. The only exception is the work that keeps a master's lease alive.
 *
 * A run checks this before it submits its final probe values. Those values close the open instance,
 * which would also end any useless rounds in it.
 */

import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import { isLease } from '../../chain.ts';
import { compareProposalIds, type Uid } from '../../composable-paxos.ts';

/** A cluster is quiescent after this long without work: longer than any backoff (20 s). */
export const QUIET_FOR_MS = 21_000;
/** The time limit. Each of nine servers may run one empty round, one after the other. */
export const QUIET_WITHIN_MS = 180_000;

/** Tracks the latest round or disk write that was not for a lease. */
export class Quiescence {
  /** The servers that are asking for a lease, or handing one back. */
  readonly #candidates = new Set<Uid>();
  readonly #lastSaves = new Map<Uid, EventOf<'save'>>();
  /** The instance of each server's latest snapshot. */
  readonly #snapshots = new Map<Uid, number>();
  /** Each server's latest save that counts as work, unless it was part of a snapshot. */
  readonly #writes = new Map<Uid, TraceEvent>();
  /** Each server's latest step in a round that counts as work. */
  readonly #rounds = new Map<Uid, TraceEvent>();

  /**
   * Returns the latest event of these servers that counts as work, or null if there was none. Leave
   * out servers that can never reach a quorum again: they may keep trying forever.
   */
  lastWorkOf(uids: readonly Uid[]): TraceEvent | null {
    const events = uids.flatMap((uid) => [
      this.#rounds.get(uid) ?? [],
      this.#writes.get(uid) ?? [],
    ]);
    return events.flat().sort((a, b) => b.at - a.at)[0] ?? null;
  }

  /** Processes the next event of the run. */
  observe(event: TraceEvent): void {
    switch (event.event) {
      case 'send':
        if (this.#isRound(event)) this.#rounds.set(event.server, event);
        break;
      case 'advance':
        if (event.link !== null && !isLease(event.link)) this.#rounds.set(event.server, event);
        break;
      case 'save':
        if (!this.#isSaveForLease(event)) this.#writes.set(event.server, event);
        this.#lastSaves.set(event.server, event);
        break;
      case 'snapshot':
        return this.#noteSnapshot(event);
      case 'lease':
        return this.#noteLease(event);
      case 'start':
        this.#candidates.delete(event.server);
    }
  }

  /** Leases make a store's log grow, so it takes snapshots: but at most one in each instance. */
  #noteSnapshot({ server, what, instanceNumber }: EventOf<'snapshot'>): void {
    if (what !== 'taken' || instanceNumber === this.#snapshots.get(server)) return;
    this.#snapshots.set(server, instanceNumber);
    this.#writes.delete(server);
  }

  #noteLease({ server, what, holder }: EventOf<'lease'>): void {
    // `wanted` requests a lease, `handing back` resigns, and `over` reports the expiry. A master
    // whose lease expires while it asks for the next one keeps asking.
    const hasExpired = what === 'over' && holder === server;
    if (what === 'wanted' || what === 'handing back') this.#candidates.add(server);
    else if (!hasExpired) this.#candidates.delete(server);
  }

  #isRound({ server, message }: EventOf<'send'>): boolean {
    if (message.type === 'prepare') return !this.#candidates.has(server);
    if (message.type === 'accept') return !isLease(message.proposalValue);
    return message.type === 'pre_accept';
  }

  /** Returns true if the save records a vote for a lease, or a chain that a lease has extended. */
  #isSaveForLease(save: EventOf<'save'>): boolean {
    const last = this.#lastSaves.get(save.server);
    if (last === undefined) return false;
    const { instanceNumber, promisedId, acceptedId, acceptedValue } = save;
    const isSameInstance = instanceNumber === last.instanceNumber;
    if (acceptedValue !== null && !isLease(acceptedValue)) return false;
    // Any other link that extends the chain counts as work when the server advances.
    if (!isSameInstance || compareProposalIds(acceptedId, last.acceptedId) !== 0) return true;
    const isNewPromise = compareProposalIds(promisedId, last.promisedId) !== 0;
    return isNewPromise && promisedId !== null && this.#candidates.has(promisedId.uid);
  }
}
