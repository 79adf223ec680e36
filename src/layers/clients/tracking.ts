/**
 * `LeaderTracking`: the layer that records which server is master and since when, for status
 * reports.
 *
 * A failed master is replaced within seconds, so a later status report would not show the failover.
 * Every server therefore records when the current master's *term* began: the Paxos instance, which
 * is the same on all servers, and the local monotonic time at which the server learned of the term.
 * A timely lease renewal continues the term. A new holder, or a gap between two leases, starts a
 * new one. After it was paused or has caught up, a server may find a new lease with the same
 * holder. It cannot tell whether there was a gap, so it reports the term's first instance as
 * unknown. With heartbeats there are no renewals, so a term is one lease. The protocol does not use
 * any of this.
 */

import { isLease, type Link, type LinkId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Answers, Leases } from '../../contracts.ts';
import type { ClientAddress } from '../../environment.ts';
import type { Reply } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { MasterTermReport } from './messages.ts';

interface Term {
  readonly holder: Uid;
  /** When this server learned of the term, which may have begun long before. */
  readonly learnedAtMs: number;
  /** The Paxos instance that began the term; null if this server did not see it begin. */
  readonly since: number | null;
}

/** A term that ends by a failure lasts longer than this, as the lease must first run out. */
const MIN_TERM_MS = 100;

/** Adds the master's term to status reports. Needs `MasterLeases` and `ClientAnswers` below it. */
export function LeaderTracking<TBase extends Constructor<Leases & Answers>>(Base: TBase) {
  const hasRenewals = !('sendsHeartbeats' in Base);
  return class LeaderTracking extends Base implements ReplicatedValue {
    /** Tells the shell that it need not add this layer. */
    static readonly tracksLeader = true;
    #term: Term | null = null;
    /** The id of the latest lease in the chain. */
    #leaseId: LinkId | undefined;
    #masterChanges = 0;
    #changedAtMs = Number.NEGATIVE_INFINITY;

    override start(): void {
      super.start();
      this.#leaseId = this.chain.lease?.id;
      this.#term = this.#newTerm(null);
    }

    /** Starts a new term unless the previous one continues. */
    protected override advanced(link: Link | null): void {
      const { lease } = this.chain;
      const isSameHolder = lease?.holder === this.#term?.holder;
      // Until `super.advanced` has run, `activeLeaseHolder` refers to the previous lease.
      const isRenewedInTime = this.activeLeaseHolder !== null;
      const mayBeRenewal = hasRenewals && link !== null;
      const termContinues =
        isSameHolder && (mayBeRenewal ? isRenewedInTime : lease?.id === this.#leaseId);
      this.#leaseId = lease?.id;
      const mayChangeLease = link === null || isLease(link);
      super.advanced(link);
      if (!mayChangeLease || termContinues) return;
      // If the holder is unchanged, only that server can be sure that there was a gap between its
      // two leases. With heartbeats, a holder that has jumped past its link takes over only now.
      const isOwn = lease?.holder === this.uid;
      const isStartKnown = hasRenewals
        ? link !== null && (!isSameHolder || isOwn)
        : link !== null || isOwn;
      this.#term = this.#newTerm(isStartKnown ? this.instanceNumber - 1 : null);
      const mayBeSameTerm = hasRenewals && isSameHolder && !isStartKnown;
      if (lease !== null && !mayBeSameTerm) this.#countChange();
    }

    /** A server that catches up sees old elections in quick succession, and counts them as one. */
    #countChange(): void {
      const now = this.environment.clock.now();
      if (now - this.#changedAtMs >= MIN_TERM_MS) this.#masterChanges += 1;
      this.#changedAtMs = now;
    }

    #newTerm(since: number | null): Term | null {
      const holder = this.chain.lease?.holder ?? null;
      if (holder === null) return null;
      return { holder, since, learnedAtMs: this.environment.clock.now() };
    }

    protected override reply(client: ClientAddress, message: Reply): void {
      const isStatus = message.type === 'status_report';
      super.reply(client, isStatus ? { ...message, reign: this.masterTerm } : message);
    }

    /** The number of terms that this server has seen begin, since it started. */
    get masterChanges(): number {
      return this.#masterChanges;
    }

    /** The term of the current master; null if this server knows no master. */
    get masterTerm(): MasterTermReport | null {
      if (this.#term === null || this.master !== this.#term.holder) return null;
      const { since, learnedAtMs } = this.#term;
      return { since, forMs: this.environment.clock.now() - learnedAtMs };
    }
  };
}

export type LeaderTracking = InstanceType<
  ReturnType<typeof LeaderTracking<Constructor<Leases & Answers>>>
>;
