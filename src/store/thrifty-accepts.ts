/**
 * `ThriftyAccepts`: for a client that sends one short write after another, the master asks only as
 * many followers as a quorum needs. "Thrifty" is the term of the EPaxos paper.
 *
 * Such a write shares its messages and syncs with no other, and the slower followers sync their
 * disks for nothing. So the master notes which followers have answered first, and sends its next
 * accepts only to them. The others get the chosen links in bulk, a few milliseconds later.
 *
 * To Paxos, an accept that is not sent is a lost message, so safety does not depend on this layer.
 * A slow or dead follower costs one short timeout: the master then asks the others too, and sends
 * its next accept to all, to find the fastest followers again.
 *
 * The layer serves only the clients in the master's own process. Any other write may have come
 * through a follower, which answers its client only when it has the link.
 */
import { isUpdate, type Link, type RequestId } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { ClientAddress, Timer } from '../environment.ts';
import type { Accept, Accepted, ClientMessage, PeerMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { ChosenId } from './messages/messages.ts';
import type { OneLearner } from './one-learner.ts';

/** How long the master waits for the fastest followers. A slower cluster is never thrifty. */
export const THRIFTY_TIMEOUT_MS = 10;
/** How long a chosen link may wait for the followers that were left out. */
export const MAX_LAG_MS = 10;
/** How long the winners of a race count as the fastest. So an idle master always asks all. */
export const RACE_INTERVAL_MS = 100;
/** The master would encode a longer write twice, which costs more than thrift saves. */
const MAX_WRITE_LENGTH = 1_000;
const NEVER = Number.NEGATIVE_INFINITY;

/** Whom the master has asked to accept the link of the open instance. */
type Asked =
  /** All followers at once. Those that answer first are the fastest. */
  | { readonly whom: 'all, in a race'; readonly startMs: number }
  /** Only the fastest, until the `timeout`. */
  | { readonly whom: 'the fastest'; readonly timeout: Timer }
  | { readonly whom: 'all, after a timeout' }
  | { readonly whom: 'nobody' };

/**
 * Leaves followers out of the accepts for the writes of `ownClient`. `Base` must include
 * `OneLearner`.
 */
export function ThriftyAccepts<TBase extends Constructor<OneLearner>>(
  Base: TBase,
  ownClient: ClientAddress,
) {
  return class ThriftyAccepts extends Base implements ReplicatedValue {
    /** The latest write of `ownClient`. */
    #ownRequest: RequestId | null = null;
    #asked: Asked = { whom: 'nobody' };
    /** The followers that have answered in the latest race. */
    #fastest: readonly Uid[] = [];
    #fastestUntilMs = NEVER;
    /** The `chosen_id` for the fastest followers, while the client gets its answer first. */
    #announcement: { readonly message: ChosenId; readonly timer: Timer } | null = null;
    /** The first instance whose link the other followers lack, if there is one. */
    #lag: { readonly instanceNumber: number; readonly timer: Timer } | null = null;

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (client === ownClient && message.type === 'request') this.#ownRequest = message.requestId;
      super.receiveFromClient(client, message);
    }

    protected override sendToPeers(message: PeerMessage): void {
      // `OneLearner` sends no `accepted` for this server's own proposal.
      if (message.type === 'accepted') return super.sendToPeers(message);
      this.#announceToFastest();
      if (message.type === 'accept' && this.#mayBeThrifty(message.proposalValue)) {
        return this.#askFastest(message);
      }
      this.#catchUpOthers();
      if (message.type === 'accept') this.#startRace();
      super.sendToPeers(message);
    }

    #mayBeThrifty(link: Link): boolean {
      const isOwnWrite = isUpdate(link) && 'request' in link && link.request === this.#ownRequest;
      if (!isOwnWrite || link.update.length > MAX_WRITE_LENGTH) return false;
      return this.isMaster && this.environment.clock.now() < this.#fastestUntilMs;
    }

    get #others(): readonly Uid[] {
      return this.peers.filter((peer) => !this.#fastest.includes(peer));
    }

    #askFastest(accept: Accept): void {
      const { clock, messenger } = this.environment;
      messenger.send(this.#fastest, accept);
      const timeout = clock.after(THRIFTY_TIMEOUT_MS, () => {
        this.#setAsked({ whom: 'all, after a timeout' });
        this.#fastestUntilMs = NEVER;
        this.#catchUpOthers();
        messenger.send(this.#others, accept);
      });
      this.#setAsked({ whom: 'the fastest', timeout });
    }

    #setAsked(asked: Asked): void {
      if (this.#asked.whom === 'the fastest') this.#asked.timeout.cancel();
      this.#asked = asked;
    }

    // Finding the fastest followers.

    #startRace(): void {
      if (this.#asked.whom !== 'all, in a race')
        this.#setAsked({ whom: 'all, in a race', startMs: this.environment.clock.now() });
      this.#fastest = [];
      this.#fastestUntilMs = NEVER;
    }

    protected override receiveAccepted(from: Uid, message: Accepted): void {
      const isFinisher = this.#asked.whom === 'all, in a race' && this.#others.includes(from);
      if (isFinisher) this.#fastest = [...this.#fastest, from];
      super.receiveAccepted(from, message);
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const nowMs = this.environment.clock.now();
      const asked = this.#asked;
      const wasQuick =
        asked.whom === 'all, in a race' && nowMs < asked.startMs + THRIFTY_TIMEOUT_MS;
      const hasWinners = this.#fastest.length > 0 && this.#others.length > 0;
      if (wasQuick && hasWinners) this.#fastestUntilMs = nowMs + RACE_INTERVAL_MS;
      this.#setAsked({ whom: 'nobody' });
    }

    // Telling the followers what is chosen.

    protected override announceChosen(
      peers: readonly Uid[],
      message: ChosenId,
      isForAll = false,
    ): void {
      if (this.#asked.whom !== 'the fastest') return super.announceChosen(peers, message, isForAll);
      const { clock } = this.environment;
      this.#announcement = { message, timer: clock.after(0, () => this.#announceToFastest()) };
      this.#lag ??= {
        instanceNumber: message.instanceNumber,
        timer: clock.after(MAX_LAG_MS, () => this.#catchUpOthers()),
      };
    }

    #announceToFastest(): void {
      if (this.#announcement === null) return;
      const { message, timer } = this.#announcement;
      this.#announcement = null;
      timer.cancel();
      super.announceChosen(this.#fastest, message);
    }

    #catchUpOthers(): void {
      if (this.#lag === null) return;
      const { instanceNumber, timer } = this.#lag;
      this.#lag = null;
      timer.cancel();
      for (const peer of this.#others) this.sendCatchUp(peer, instanceNumber);
    }

    override stop(): void {
      this.#setAsked({ whom: 'nobody' });
      this.#announceToFastest();
      this.#catchUpOthers();
      super.stop();
    }
  };
}
