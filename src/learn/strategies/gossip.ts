/**
 * `Gossip`: a catch-up strategy that pushes instead of pulling. It replaces `CatchUp`.
 *
 * Twice a second, every server sends its chain to one random peer. A peer that is behind jumps to
 * that chain, and then spreads it too. This is push gossip, or anti-entropy (Demers et al., 1987).
 *
 * No server has to notice that it is behind, so there is little to get wrong. The price is traffic
 * that never stops, and a delay: a server that has missed a link cannot vote until gossip reaches
 * it. Unlike `CatchUp`, this layer does not compare digests, so it does not detect a corrupt state.
 */
import { chainOf } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { CatchUpMessage, PeerMessage, SyncRequest } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';

const GOSSIP_INTERVAL_MS = 500;

/** Sends the chain to random peers, and adopts a later one. Needs only the base below it. */
export function Gossip<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Gossip extends Base {
    #gossipTimer: Timer | null = null;

    override start(): void {
      super.start();
      this.#gossipLater();
    }

    override stop(): void {
      this.#gossipTimer?.cancel();
      super.stop();
    }

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'catchup':
          return this.#receiveChain(message);
        case 'sync_request':
          return this.#receiveSyncRequest(from, message);
        default:
          return super.receive(from, message);
      }
    }

    #gossipLater(): void {
      this.#gossipTimer = this.environment.clock.after(GOSSIP_INTERVAL_MS, () => {
        this.#gossipLater();
        const peer = this.peers[Math.floor(this.environment.random() * this.peers.length)];
        if (peer !== undefined) this.#sendChain(peer);
      });
    }

    #sendChain(peer: Uid): void {
      const { instanceNumber, chain } = this;
      this.environment.messenger.send([peer], { type: 'catchup', instanceNumber, ...chain });
    }

    #receiveChain(message: CatchUpMessage): void {
      if (this.isImplausible(message)) return;
      const { instanceNumber } = message;
      if (instanceNumber <= this.instanceNumber) return this.ignore('we have got there already');
      this.jump(instanceNumber, chainOf(message));
    }

    /** Answers a peer that runs `CatchUp`. Such a peer sends its chain only on request. */
    #receiveSyncRequest(from: Uid, request: SyncRequest): void {
      const { instanceNumber, digest } = this;
      if (request.instanceNumber === instanceNumber) return this.ignore('we are equally far');
      if (request.instanceNumber < instanceNumber) return this.#sendChain(from);
      this.environment.messenger.send([from], { type: 'sync_request', instanceNumber, digest });
    }
  };
}
