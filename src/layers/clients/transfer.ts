/**
 * `MasterTransfer`: makes another server master, when a client asks for it.
 *
 * The master names its successor to all servers, gives up its lease, and redirects the client to
 * the successor. If the successor has missed that message, the client's request makes it stand. If
 * another server wins the lease, the client goes there next.
 */
import type { LinkId, RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Refusal } from '../../contracts.ts';
import type { ClientAddress, Clock, Timer } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import { RENEW_AFTER_MS } from '../../master-strategy.ts';
import type { PeerMessage, Reply } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { provisionalRefusal, type ReadMessage, type TransferMessage } from './messages.ts';
import type { StatusReports } from './status.ts';

/** A peer that is silent for this long has missed two lease renewals, and is probably down. */
const SILENT_AFTER_MS = 2 * RENEW_AFTER_MS + 1_000;
/** How long the others leave a free lease to the successor. Its election takes two round trips. */
const HEAD_START_MS = 2_000;

/** The protected members of the replica that a transfer needs. */
interface TransferActions {
  readonly clock: Clock;
  ignore(why: string): void;
  pursue(): void;
  stand(): void;
  resign(done: () => void): void;
  sendToPeers(message: PeerMessage): void;
  read(client: ClientAddress, message: ReadMessage): void;
  refuseClient(client: ClientAddress, requestId: RequestId, refusal: Refusal): void;
}

export class MasterTransfer {
  readonly #replica: ReplicatedValue;
  readonly #status: StatusReports;
  readonly #actions: TransferActions;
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

  constructor(replica: ReplicatedValue, status: StatusReports, actions: TransferActions) {
    this.#replica = replica;
    this.#status = status;
    this.#actions = actions;
  }

  // The client's request.

  receiveRequest(client: ClientAddress, { requestId, to }: TransferMessage): void {
    const [replica, actions] = [this.#replica, this.#actions];
    const { uid, instanceNumber } = replica;
    const refuse = (refusal: Refusal) => actions.refuseClient(client, requestId, refusal);
    if (!replica.isMaster) {
      if (to === uid && replica.isAllowedToVote) actions.stand();
      const master = replica.master ?? to;
      const why = master === to ? `${to} is to be the next master` : REASON.otherMaster(master);
      return refuse({ why, master });
    }
    if (to === uid) return this.#confirmAfterRead(client, requestId);
    const why = this.#checkTarget(to, requestId);
    if (why !== null) return refuse(provisionalRefusal(why));
    // `to` may have crashed during an earlier handover, so wait for a recent message from it.
    if (!this.#hasHeardFromSinceElection(to))
      return refuse({ why: `the master has not heard from ${to} since its election`, master: uid });

    const message = { type: 'successor', instanceNumber, uid: to } as const;
    actions.sendToPeers(message);
    replica.receive(uid, message);
    actions.resign(() => {
      this.#resignedFor = requestId;
      refuse({ why: REASON.leaseReleased, master: to });
    });
  }

  /** Reads the chain first, because a master whose clock has stood still may have a successor. */
  #confirmAfterRead(client: ClientAddress, requestId: RequestId): void {
    this.#confirming.add(requestId);
    this.#actions.read(client, { type: 'read', requestId, isLocal: false });
  }

  /** Turns the result of that read into the answer to the transfer. Returns other replies as is. */
  convertReply(message: Reply): Reply {
    const { requestId } = message;
    const isConfirmed = this.#confirming.delete(requestId) && message.type === 'value';
    if (!isConfirmed) return message;
    return { type: 'transferred', requestId, leaseLeftMs: this.#replica.leaseLeftMs };
  }

  /** Returns why the lease should not be handed to this server, or null if it may be. */
  #checkTarget(to: Uid, requestId: RequestId): string | null {
    if (!this.#replica.uids.includes(to)) return `${to} has no vote, so it cannot be master`;
    if (this.#resignedFor === requestId) {
      return this.#hasSuccessorLed
        ? `${to} took the lease but did not keep it: check whether --prefer names another server`
        : `${to} did not take the lease when it was free`;
    }
    const silentMs = this.#status.silenceMs(to);
    if (silentMs < SILENT_AFTER_MS) return null;
    const seconds = Math.round(silentMs / 1_000);
    return `${to} has been silent for ${seconds} s: start it before you make it master`;
  }

  /** Returns whether `uid` has sent a message since this server became master. */
  #hasHeardFromSinceElection(uid: Uid): boolean {
    const heardAtMs = this.#status.lastMessageAtMs(uid) ?? Number.NEGATIVE_INFINITY;
    return heardAtMs >= (this.#masterSinceMs ?? 0);
  }

  /** Call it whenever this server may have become master, or stopped being master. */
  noteElection(): void {
    if (this.#replica.isMaster) this.#masterSinceMs ??= this.#actions.clock.now();
    else this.#masterSinceMs = null;
  }

  // The successor's head start, at every server.

  receiveSuccessor(from: Uid, successor: Uid): void {
    const { lease } = this.#replica.chain;
    if (lease?.holder !== from) return this.#actions.ignore(REASON.leaseNotHeld(from));
    this.#successor = { uid: successor, after: lease.id };
  }

  onChainAdvanced(): void {
    this.noteElection();
    const { lease } = this.#replica.chain;
    if (this.#successor === null || lease?.id === this.#successor.after) return;
    this.#hasSuccessorLed = lease?.holder === this.#successor.uid;
    if (lease !== null) return this.#forgetSuccessor();
    this.#shouldStand = this.#successor.uid === this.#replica.uid;
    this.#headStart ??= this.#actions.clock.after(HEAD_START_MS, () => {
      this.#forgetSuccessor();
      this.#actions.pursue();
    });
  }

  /** The successor stands as soon as the lease is free. */
  standIfSuccessor(): void {
    const shouldStand = this.#shouldStand && this.#replica.isAllowedToVote;
    this.#shouldStand = false;
    if (shouldStand) this.#actions.stand();
  }

  /** Whether this server must propose nothing, because another has its head start. */
  get isWaitingForSuccessor(): boolean {
    return this.#headStart !== null && this.#successor?.uid !== this.#replica.uid;
  }

  stop(): void {
    this.#headStart?.cancel();
  }

  #forgetSuccessor(): void {
    this.#headStart?.cancel();
    this.#headStart = this.#successor = null;
    this.#shouldStand = false;
  }
}
