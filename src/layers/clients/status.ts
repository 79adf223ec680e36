/** `StatusReports`: the part of `ClientAnswers` that answers `status` requests. */
import type { RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress, Clock } from '../../environment.ts';
import type { ClientMessage, PeerMessage } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { Requests } from './requests.ts';

/** For each replica, when the latest message from each server arrived. */
const heardAtMs = new WeakMap<object, Map<Uid, number>>();

/**
 * Notes that `replica` has just received a message. A layer above `StatusReports` must call this if
 * it keeps a message from `super.receive`, or the sender seems silent. It is not a method, because
 * such a layer need not have `StatusReports` below it.
 */
export function noteSender(replica: object, from: Uid, clock: Clock): void {
  const times = heardAtMs.get(replica);
  if (times === undefined) heardAtMs.set(replica, new Map([[from, clock.now()]]));
  else times.set(from, clock.now());
}

/** Reports this server's state from memory, and when it last heard from each peer. */
export function StatusReports<TBase extends Constructor<Requests>>(Base: TBase) {
  return class StatusReports extends Base implements ReplicatedValue {
    static readonly isPart = true;
    #startedAtMs = 0;

    override start(): void {
      super.start();
      this.#startedAtMs = this.environment.clock.now();
    }

    override receive(from: Uid, message: PeerMessage): void {
      noteSender(this, from, this.environment.clock);
      super.receive(from, message);
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type === 'status') return this.#reportStatus(client, message.requestId);
      super.receiveFromClient(client, message);
    }

    /** Returns when the latest message from `uid` arrived, or null if none has. */
    protected lastMessageAtMs(uid: Uid): number | null {
      return heardAtMs.get(this)?.get(uid) ?? null;
    }

    /** Returns for how long `uid` has been silent, at most since this server started. */
    protected peerSilenceMs(uid: Uid): number {
      return this.environment.clock.now() - (this.lastMessageAtMs(uid) ?? this.#startedAtMs);
    }

    /** The time since each peer's last message; null if there was none. */
    get heardMs(): Record<Uid, number | null> {
      const now = this.environment.clock.now();
      const entries = this.peers.map((peer) => {
        const atMs = this.lastMessageAtMs(peer);
        return [peer, atMs === null ? null : now - atMs] as const;
      });
      return Object.fromEntries(entries);
    }

    #reportStatus(client: ClientAddress, requestId: RequestId): void {
      const now = this.environment.clock.now();
      const { promisedId, acceptedId } = this.acceptorState;
      const { votesFrom } = this;
      const isRejoining = votesFrom === null || votesFrom > this.instanceNumber;
      const waitsFor = this.environment.messenger.waitsFor?.() ?? [];
      this.reply(client, {
        type: 'status_report',
        requestId,
        instanceNumber: this.instanceNumber,
        value: this.chain.currentValue,
        promisedId,
        acceptedId,
        hasLeases: this.hasLeases,
        master: this.master,
        leaseLeftMs: this.leaseLeftMs,
        waiting: this.waitingCount,
        uptimeMs: now - this.#startedAtMs,
        heardMs: this.heardMs,
        ...(isRejoining ? { rejoin: { votesFrom, isStuck: this.cannotRejoin } } : {}),
        ...(waitsFor.length > 0 ? { waitsFor } : {}),
        reign: null, // the master's term, which `LeaderTracking` fills in
        log: null, // filled in by servers that store past links
      });
    }
  };
}

export type StatusReports = InstanceType<ReturnType<typeof StatusReports<Constructor<Requests>>>>;
