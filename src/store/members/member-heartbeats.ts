/**
 * `MemberHeartbeats`: two more rules for `HeartbeatLeases` in a cluster whose members change.
 *
 * A quorum of the old members could go on granting the heartbeats of a master that has not noticed
 * a change, while the new members elect another. So a server grants nothing once it has accepted a
 * change. It grants again in the next instance, but a holder counts no grant from an instance after
 * its own. So if the holder has not noticed the change, every heartbeat that a quorum has granted
 * was sent before the change was chosen. And a server that learns of the change honours the lease
 * for another window, which outlasts all those heartbeats.
 */
import type { Link } from '../../chain.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { isMembersLink } from '../messages/members-link.ts';

export function MemberHeartbeats<TBase extends Constructor<HeartbeatLeases>>(Base: TBase) {
  return class MemberHeartbeats extends Base implements ReplicatedValue {
    /** The instance of the latest change that we have seen. */
    #changedIn: number | undefined;

    override start(): void {
      super.start();
      this.#changedIn = this.chain.membership?.since;
    }

    protected override get mayGrant(): boolean {
      return super.mayGrant && !this.hasAcceptedChange;
    }

    protected get hasAcceptedChange(): boolean {
      const { acceptedValue } = this.acceptorState;
      return acceptedValue !== null && isMembersLink(acceptedValue);
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const since = this.chain.membership?.since;
      if (since !== this.#changedIn) this.outlastOldGrants();
      this.#changedIn = since;
    }

    protected outlastOldGrants(): void {
      this.startHonouringLease();
    }
  };
}
