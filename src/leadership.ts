/**
 * `Leadership`: the layer that says what a master may do, and what the other servers may not. It
 * does not elect anyone. `MasterLeases` and `HeartbeatLeases` do that, and each puts this layer
 * below itself. `master-strategy.ts` explains why these rules are safe.
 */
import type { Link } from './chain.ts';
import type { Uid } from './composable-paxos.ts';
import type { AbstractLeases, Queue, Refusal } from './contracts.ts';
import { REASON } from './events/reasons.ts';
import type { Prepare } from './messages.ts';
import type { Constructor } from './replicated-value.ts';

/** Lets only the master propose. The layer above it defines `isMaster` and `leaseLeftMs`. */
export function Leadership<TBase extends Constructor<Queue>>(Base: TBase) {
  abstract class Leadership
    extends (Base as TBase & Constructor<AbstractLeases>)
    implements AbstractLeases
  {
    /** Until when we honour the chain's latest lease, by the monotonic clock. */
    #honourLeaseUntilMs = Number.NEGATIVE_INFINITY;
    /** Whether we are stepping down, but keep running. */
    #isResigning = false;
    #isRetiring = false;

    /** Starts a round. The master skips phase 1 if it has promised nothing in this instance. */
    protected override drive(): void {
      if (!this.mayPropose(this.uid)) return this.ignore(REASON.leaseHeld(this.activeLeaseHolder));
      // A master has not restarted under its lease, so its own acceptor has seen all its requests.
      // If that acceptor has promised nothing, number 1 is unused.
      if (this.isMaster && this.acceptorState.promisedId === null) return this.assumeLeadership();
      super.drive();
    }

    protected override nextLink(): Link | null {
      return this.isMaster ? super.nextLink() : null;
    }

    /** While we honour a lease, we promise only to its holder. */
    protected override receivePrepare(from: Uid, message: Prepare): void {
      if (!this.mayPropose(from)) return this.ignore(REASON.leaseHeld(this.activeLeaseHolder));
      super.receivePrepare(from, message);
    }

    protected mayPropose(uid: Uid): boolean {
      const holder = this.activeLeaseHolder;
      return holder === null || holder === uid;
    }

    /** The holder of the lease that we must still honour, or null. */
    protected get activeLeaseHolder(): Uid | null {
      const isExpired = this.environment.clock.now() >= this.#honourLeaseUntilMs;
      return isExpired ? null : (this.chain.lease?.holder ?? null);
    }

    /** Honours the chain's latest lease for this long from now. */
    protected honourLeaseFor(windowMs: number): void {
      this.#honourLeaseUntilMs = this.environment.clock.now() + windowMs;
    }

    // What clients and other layers are told: see `hooks.ts`.

    override get hasLeases(): boolean {
      return true;
    }

    /** The master, as far as this server knows; null if it knows of none. */
    override get master(): Uid | null {
      if (this.isMaster) return this.uid;
      const holder = this.activeLeaseHolder;
      return holder === this.uid ? null : holder;
    }

    /** Refuses values unless this server is master: on another server they could wait forever. */
    protected override reasonToRefuse(): Refusal | null {
      if (this.#isResigning) return { why: 'this server hands its lease over', master: null };
      if (this.isMaster) return super.reasonToRefuse();
      const { master } = this;
      const why = master === null ? REASON.noMaster : REASON.otherMaster(master);
      return { why, master };
    }

    /** Only the master may answer clients: another server may not know the newest link yet. */
    protected override get mayAnswer(): boolean {
      return this.isMaster;
    }

    /** A master has applied every acknowledged write, but only its clock says that it is one. */
    protected override get mayReadMemory(): boolean {
      return this.environment.hasLeaseReads === true && this.isMaster;
    }

    // A planned change of master. The master refuses new values, finishes the queued ones, and then
    // hands its lease back. So no value is lost, and nobody waits for the lease to expire.

    /** Ends our lease early, if we have one, and then calls `done`. */
    protected abstract handBack(done: () => void): void;
    /** Goes on as a follower after `handBack`, and lets the others ask for the lease first. */
    protected abstract finishResigning(): void;

    /** Whether this server is shutting down. It must then not stand for election. */
    protected get isRetiring(): boolean {
      return this.#isRetiring;
    }

    override retire(done: () => void): void {
      this.#isRetiring = true;
      super.retire(() => this.handBack(done));
    }

    protected override resign(done: () => void): void {
      if (this.#isRetiring || this.#isResigning) return; // one at a time
      this.#isResigning = true;
      this.whenEmpty(() =>
        this.handBack(() => {
          this.#isResigning = false;
          this.finishResigning();
          done();
        }),
      );
    }
  }
  return Leadership;
}
