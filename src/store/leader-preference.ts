/**
 * `LeaderPreference`: moves the master's lease to a preferred server whenever that is possible.
 *
 * Which server is master does not affect correctness, but one machine may be faster, or closer to
 * the clients. All servers know which one is preferred. A handover takes two steps:
 *
 * - A *master* that is not preferred resigns when it receives a message from the preferred server
 *   and that server is caught up. The message shows that the preferred server is up now. The master
 *   hears from every live server each time it renews its lease.
 * - The *preferred* server stands for election as soon as a lease is given up. The others wait for
 *   a random time, and the one that resigned waits longest.
 *
 * No server gets a lease that it could not have got without this layer, so the layer cannot affect
 * safety. Availability may suffer: a preferred server that is reachable but cannot become master
 * would cause one handover after another. So the master backs off exponentially after each failed
 * handover.
 */
import type { Link } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { MasterLeases } from '../master-strategy.ts';
import type { PeerMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';

const INITIAL_BACKOFF_MS = 10_000;
export const MAX_HANDOVER_BACKOFF_MS = 600_000;

/** Hands the lease over to the preferred server. `Base` must include `MasterLeases`. */
export function LeaderPreference<TBase extends Constructor<MasterLeases>>(Base: TBase) {
  return class LeaderPreference extends Base implements ReplicatedValue {
    #resignedAtMs = Number.NEGATIVE_INFINITY;
    #backoffMs = INITIAL_BACKOFF_MS;
    #isLeaseFree = false;

    /** The server that should be master; null if any will do. */
    protected get preferredMaster(): Uid | null {
      return null;
    }

    override receive(from: Uid, message: PeerMessage): void {
      super.receive(from, message);
      if (from !== this.preferredMaster || from === this.uid) return;
      // Allow a lag of one instance: a quorum may have decided it before this reply arrived.
      const isCaughtUp = message.instanceNumber >= this.instanceNumber - 1;
      if (isCaughtUp) this.#handOver();
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const holder = this.chain.lease?.holder ?? null;
      if (holder === this.preferredMaster) this.#backoffMs = INITIAL_BACKOFF_MS;
      this.#isLeaseFree = holder === null;
    }

    /** Stands for election if this server is preferred and the lease has just been given up. */
    protected override pursue(): void {
      const shouldStand = this.#isLeaseFree && this.preferredMaster === this.uid;
      this.#isLeaseFree = false;
      if (shouldStand) this.stand();
      super.pursue();
    }

    /** Resigns if this server is master and the backoff since its last resignation has passed. */
    #handOver(): void {
      const now = this.environment.clock.now();
      if (!this.isMaster || now - this.#resignedAtMs < this.#backoffMs) return;
      if (this.#resignedAtMs > Number.NEGATIVE_INFINITY) {
        this.#backoffMs = Math.min(2 * this.#backoffMs, MAX_HANDOVER_BACKOFF_MS);
      }
      this.#resignedAtMs = now;
      const { instanceNumber } = this;
      // Report that this server gives up its lease. The trace has no event for a handover, so a
      // `timer` event shows the reason in the terminal.
      const why = `${this.preferredMaster} is preferred (--prefer): I hand over`;
      this.environment.trace({ event: 'timer', instanceNumber, why });
      this.resign(() => {});
    }
  };
}

/** Returns a subclass of `Base` that prefers `uid` as master. */
export function withPreferredMaster<TBase extends Constructor<MasterLeases>>(
  Base: TBase,
  uid: Uid,
) {
  return class PreferringReplica extends LeaderPreference(Base) {
    protected override get preferredMaster(): Uid {
      return uid;
    }
  };
}
