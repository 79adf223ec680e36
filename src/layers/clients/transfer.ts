/** `MasterTransfer`: the part of `ClientAnswers` that makes another server master on request. */
import type { Link, LinkId, RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress, Timer } from '../../environment.ts';
import { RENEW_AFTER_MS } from '../../master-strategy.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../messages.ts';
import { REASON } from '../../reasons.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { provisionalRefusal, type TransferMessage } from './messages.ts';
import { noteSender, type StatusReports } from './status.ts';

/** A peer that is silent for this long has missed two lease renewals, and is probably down. */
const SILENT_AFTER_MS = 2 * RENEW_AFTER_MS + 1_000;
/** How long the others leave a free lease to the successor. Its election takes two round trips. */
const HEAD_START_MS = 2_000;

/** Answers `transfer` requests, and handles the message `successor`. */
export function MasterTransfer<TBase extends Constructor<StatusReports>>(Base: TBase) {
  return class MasterTransfer extends Base implements ReplicatedValue {
    static readonly isPart = true;
    /** When this server became master; null if it is not master. */
    #masterSinceMs: number | null = null;
    /** The transfer request for which this server last gave up its lease. */
    #resignedFor: RequestId | null = null;
    /** The server that the holder of the lease `after` has named as the next master. */
    #successor: { readonly uid: Uid; readonly after: LinkId } | null = null;
    /** Set from when that lease is handed back until the successor's head start ends. */
    #headStart: Timer | null = null;
    #shouldStand = false;
    /** Whether the latest successor got the lease. It may have given it up since. */
    #hasSuccessorLed = false;
    /** The transfers to this server that wait for a read. The limit on readers bounds this set. */
    readonly #confirming = new Set<RequestId>();

    override stop(): void {
      this.#headStart?.cancel();
      super.stop();
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type !== 'successor') return super.receive(from, message);
      noteSender(this, from, this.environment.clock);
      const { lease } = this.chain;
      if (lease?.holder !== from) return this.ignore(REASON.leaseNotHeld(from));
      this.#successor = { uid: message.uid, after: lease.id };
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type === 'transfer') return this.#transfer(client, message);
      super.receiveFromClient(client, message);
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      this.#noteElection();
      const { lease } = this.chain;
      if (this.#successor === null || lease?.id === this.#successor.after) return;
      this.#hasSuccessorLed = lease?.holder === this.#successor.uid;
      if (lease !== null) return this.#forgetSuccessor();
      this.#shouldStand = this.#successor.uid === this.uid;
      this.#headStart ??= this.environment.clock.after(HEAD_START_MS, () => {
        this.#forgetSuccessor();
        this.pursue();
      });
    }

    #forgetSuccessor(): void {
      this.#headStart?.cancel();
      this.#headStart = this.#successor = null;
      this.#shouldStand = false;
    }

    /** The successor stands as soon as the lease is free. */
    protected override pursue(): void {
      const shouldStand = this.#shouldStand && this.isAllowedToVote;
      this.#shouldStand = false;
      if (shouldStand) this.stand();
      super.pursue();
    }

    /** The other servers propose nothing during its head start. */
    protected override nextLink(): Link | null {
      const mustWait = this.#headStart !== null && this.#successor?.uid !== this.uid;
      return mustWait ? null : super.nextLink();
    }

    protected override onMasterChanged(): void {
      super.onMasterChanged();
      this.#noteElection();
    }

    #noteElection(): void {
      if (this.isMaster) this.#masterSinceMs ??= this.environment.clock.now();
      else this.#masterSinceMs = null;
    }

    /**
     * Makes `to` the master. The master names its successor to all servers, gives up its lease, and
     * redirects the client to `to`. If `to` has missed that message, the client's request makes it
     * stand. If another server wins the lease, the client goes there next.
     */
    #transfer(client: ClientAddress, { requestId, to }: TransferMessage): void {
      const redirect = (why: string, master: Uid) =>
        this.refuseClient(client, requestId, { why, master });
      const refuse = (why: string) => this.refuseClient(client, requestId, provisionalRefusal(why));
      if (this.isMaster && to === this.uid) return this.#confirmAfterRead(client, requestId);
      if (this.isMaster) {
        const why = this.#checkTransferTarget(to, requestId);
        if (why !== null) return refuse(why);
        // `to` may have crashed during an earlier handover, so wait for a recent message from it.
        if (!this.#hasHeardFromSinceElection(to))
          return redirect(`the master has not heard from ${to} since its election`, this.uid);
        const message = {
          type: 'successor',
          instanceNumber: this.instanceNumber,
          uid: to,
        } as const;
        this.sendToPeers(message);
        this.receive(this.uid, message);
        return this.resign(() => {
          this.#resignedFor = requestId;
          redirect(REASON.leaseReleased, to);
        });
      }
      if (to === this.uid && this.isAllowedToVote) this.stand();
      const master = this.master ?? to;
      redirect(
        master === to ? `${to} is to be the next master` : REASON.otherMaster(master),
        master,
      );
    }

    /** Reads the chain first, because a master whose clock has stood still may have a successor. */
    #confirmAfterRead(client: ClientAddress, requestId: RequestId): void {
      this.#confirming.add(requestId);
      super.receiveFromClient(client, { type: 'read', requestId, isLocal: false });
    }

    /** Turns the result of that read into the answer to the transfer. */
    protected override reply(client: ClientAddress, message: Reply): void {
      const { requestId } = message;
      const isConfirmed = this.#confirming.delete(requestId) && message.type === 'value';
      if (!isConfirmed) return super.reply(client, message);
      super.reply(client, { type: 'transferred', requestId, leaseLeftMs: this.leaseLeftMs });
    }

    /** Returns why the lease should not be handed to this server, or null if it may be. */
    #checkTransferTarget(to: Uid, requestId: RequestId): string | null {
      if (!this.uids.includes(to)) return `${to} has no vote, so it cannot be master`;
      if (this.#resignedFor === requestId) {
        return this.#hasSuccessorLed
          ? `${to} took the lease but did not keep it: check whether --prefer names another server`
          : `${to} did not take the lease when it was free`;
      }
      const silentMs = this.peerSilenceMs(to);
      if (silentMs < SILENT_AFTER_MS) return null;
      const seconds = Math.round(silentMs / 1_000);
      return `${to} has been silent for ${seconds} s: start it before you make it master`;
    }

    /** Returns whether `uid` has sent a message since this server became master. */
    #hasHeardFromSinceElection(uid: Uid): boolean {
      return (this.lastMessageAtMs(uid) ?? Number.NEGATIVE_INFINITY) >= (this.#masterSinceMs ?? 0);
    }
  };
}
