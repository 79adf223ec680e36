/**
 * `LeaderTracking`: records who is master and since when, for status reports.
 *
 * A failed master is replaced within seconds, so a later status report would not show the failover.
 * Every server therefore records when the current master's term began: the instance,
 * which is the same on all servers, and the local monotonic time at which it learned of it. A
 * timely lease renewal continues the term. A new holder, or a gap between two leases, starts a new
 * one. A server that was paused or has caught up, and finds the same holder, cannot tell whether
 * there was a gap, and reports the instance as unknown. The protocol does not use any of this.
 */

import { isLease, type Link, type LinkId } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { Answers, Leases } from '../contracts.ts';
import type { ClientAddress } from '../environment.ts';
import type { Reply } from '../messages.ts';
import type { Constructor } from '../replicated-value.ts';
import type { MasterTermReport } from './messages.ts';

interface Term {
  readonly holder: Uid;
  /** When this server first heard of it. It may have begun long before. */
  readonly atMs: number;
  /** The instance that began it; null if this server was not there, or cannot tell. */
  readonly since: number | null;
}

/** Adds the master's term to `status` replies. Sits above `MasterLeases` and `ClientAnswers`. */
export function LeaderTracking<TBase extends Constructor<Leases & Answers>>(Base: TBase) {
  return class LeaderTracking extends Base {
    #term: Term | null = null;
    /** The latest lease in the chain. */
    #leaseId: LinkId | undefined;

    override start(): void {
      super.start();
      this.#leaseId = this.chain.lease?.id;
      this.#term = this.#newTerm(null);
    }

    /**
     * Called when a new instance opens, after `link` or (if null) a catch-up. Starts a new term
     * unless the previous one continues.
     */
    protected override advanced(link: Link | null): void {
      const { lease } = this.chain;
      const isSameHolder = lease?.holder === this.#term?.holder;
      // `activeLeaseHolder` is the holder of the unexpired lease, or null. Before `super.advanced`, it still
      // refers to the previous lease.
      const isRenewedInTime = this.activeLeaseHolder !== null;
      const termContinues =
        isSameHolder && (link === null ? lease?.id === this.#leaseId : isRenewedInTime);
      this.#leaseId = lease?.id;
      const mayChangeLease = link === null || isLease(link);
      super.advanced(link);
      if (!mayChangeLease || termContinues) return;
      // The holder itself knows that its lease had ended.
      const isStartKnown = link !== null && (!isSameHolder || lease?.holder === this.uid);
      this.#term = this.#newTerm(isStartKnown ? this.instanceNumber - 1 : null);
    }

    #newTerm(since: number | null): Term | null {
      const holder = this.chain.lease?.holder ?? null;
      return holder === null ? null : { holder, since, atMs: this.environment.clock.now() };
    }

    /** Sends a reply to a client. A status report gets the term, in its field `reign`. */
    protected override reply(client: ClientAddress, message: Reply): void {
      const isStatus = message.type === 'status_report';
      super.reply(client, isStatus ? { ...message, reign: this.masterTerm } : message);
    }

    /** The term of the current master; null if this server knows no master. */
    get masterTerm(): MasterTermReport | null {
      if (this.#term === null || this.master !== this.#term.holder) return null;
      const { since, atMs } = this.#term;
      return { since, forMs: this.environment.clock.now() - atMs };
    }
  };
}
