/** `StatusReports`: a server's state as its clients see it, and when it last heard from each peer. */
import type { RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Clock, LayerEnvironment } from '../../environment.ts';
import type { Reply } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';

/** For each replica, when the latest message from each server arrived. */
const heardAtMs = new WeakMap<object, Map<Uid, number>>();

/**
 * Notes that `replica` has just received a message. A layer above `ClientAnswers` must call this if
 * it keeps a message from `super.receive`, or the sender seems silent. It is not a method, because
 * such a layer need not have `ClientAnswers` below it.
 */
export function noteSender(replica: object, from: Uid, clock: Clock): void {
  const times = heardAtMs.get(replica);
  if (times === undefined) heardAtMs.set(replica, new Map([[from, clock.now()]]));
  else times.set(from, clock.now());
}

export class StatusReports {
  readonly #replica: ReplicatedValue;
  readonly #environment: LayerEnvironment;
  #startedAtMs = 0;

  constructor(replica: ReplicatedValue, environment: LayerEnvironment) {
    this.#replica = replica;
    this.#environment = environment;
  }

  start(): void {
    this.#startedAtMs = this.#environment.clock.now();
  }

  /** Returns the answer to a `status` request, from memory. */
  report(requestId: RequestId): Reply {
    const replica = this.#replica;
    const { instanceNumber, votesFrom } = replica;
    const { promisedId, acceptedId } = replica.acceptorState;
    const isRejoining = votesFrom === null || votesFrom > instanceNumber;
    const waitsFor = this.#environment.messenger.waitsFor?.() ?? [];
    return {
      type: 'status_report',
      requestId,
      instanceNumber,
      value: replica.chain.currentValue,
      promisedId,
      acceptedId,
      hasLeases: replica.hasLeases,
      master: replica.master,
      leaseLeftMs: replica.leaseLeftMs,
      waiting: replica.waitingCount,
      uptimeMs: this.#environment.clock.now() - this.#startedAtMs,
      heardMs: this.heardMs,
      ...(isRejoining ? { rejoin: { votesFrom, isStuck: replica.cannotRejoin } } : {}),
      ...(waitsFor.length > 0 ? { waitsFor } : {}),
      reign: null, // the master's term, which `LeaderTracking` fills in
      log: null, // filled in by servers that store past links
    };
  }

  /** Returns when the latest message from `uid` arrived, or null if none has. */
  lastMessageAtMs(uid: Uid): number | null {
    return heardAtMs.get(this.#replica)?.get(uid) ?? null;
  }

  /** Returns for how long `uid` has been silent, at most since this server started. */
  silenceMs(uid: Uid): number {
    return this.#environment.clock.now() - (this.lastMessageAtMs(uid) ?? this.#startedAtMs);
  }

  /** The time since each peer's last message; null if there was none. */
  get heardMs(): Record<Uid, number | null> {
    const entries = this.#replica.peers.map((peer) => {
      return [peer, this.lastMessageAtMs(peer) === null ? null : this.silenceMs(peer)] as const;
    });
    return Object.fromEntries(entries);
  }
}
