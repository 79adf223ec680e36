/**
 * `Recovery`: the timeouts, retransmissions and recovery of EPaxos. It makes every instance commit,
 * even if messages are lost or the instance's owner crashes.
 *
 * The owner retransmits until enough servers have answered. Another server that knows of the
 * instance but hears nothing more about it starts recovery after a timeout. So a command that
 * depends on a crashed owner's command does not wait long. A server whose round is refused backs
 * off for a random time. `recovery-window.ts` limits the number of concurrent recoveries, so that
 * they cannot overload a cluster.
 *
 * An owner waits for a fast quorum only until the *fast-path timeout*, and then takes the slow
 * path. The timeout is a multiple of the measured round-trip time, so it is short on a local
 * network and longer between continents.
 */
import type { Uid } from '../composable-paxos.ts';
import type { Timer } from '../environment.ts';
import type { PeerMessage, Prepare, PrepareOrAccept } from '../messages.ts';
import type { Constructor } from '../replicated-value.ts';
import type { Leaderless } from './leaderless.ts';
import type { EpaxosLink } from './links.ts';
import type { PreAccept } from './messages.ts';
import { RecoveryWindow } from './recovery-window.ts';

/** How often a server checks the timeouts of its uncommitted instances. */
const CHECK_INTERVAL_MS = 10;
/** The fast-path timeout, in round trips. It is clamped to the two limits below. */
const FAST_PATH_TIMEOUT_ROUND_TRIPS = 3;
const MIN_FAST_PATH_TIMEOUT_MS = 20;
const MAX_FAST_PATH_TIMEOUT_MS = 500;
/** An unanswered pre-accept, prepare or accept is retransmitted after this time. */
const RETRANSMIT_MS = 1_000;
/** Recovery starts when an instance has been idle for this time, plus up to 100% random jitter. */
const RECOVERY_TIMEOUT_MS = 1_000;
/** How often a server announces its latest instances, for peers that have missed them. */
const HEARTBEAT_INTERVAL_MS = 2_000;
/** Maximum number of uncommitted instances that one check examines. */
const MAX_INSTANCES_PER_CHECK = 1_000;
/** The weight of a new sample in the moving average of round-trip times. */
const RTT_SAMPLE_WEIGHT = 0.2;

/**
 * The timeout of an instance. When it expires, the server retransmits `request`. If `request` is
 * null, the server starts recovery instead.
 */
interface Timeout {
  readonly request: PrepareOrAccept | PreAccept | null;
  readonly deadlineMs: number;
}

export function Recovery<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class Recovery extends Base {
    readonly #timeouts = new Map<number, Timeout>();
    readonly #recoveryWindow = new RecoveryWindow();
    /** The prepare messages that `#recoverAll` is collecting; null at any other time. */
    #batchedPrepares: Prepare[] | null = null;
    /** When this server first sent pre-accept in each of its uncommitted instances. */
    readonly #preAcceptSentAtMs = new Map<number, number>();
    /** How long a round trip to each server takes, including that server's disk write. */
    protected readonly roundTripMs = new Map<Uid, number>();
    #checkTimer: Timer | null = null;
    #lastHeartbeatAtMs = Number.NEGATIVE_INFINITY;

    override start(): void {
      super.start();
      this.#scheduleCheck();
    }

    override stop(): void {
      this.#checkTimer?.cancel();
      super.stop();
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'pre_accepted') this.updateRoundTripTime(from, message.instanceNumber);
      super.receive(from, message);
    }

    /** Sets the request's retransmission timeout, and sends it. */
    protected override ask(request: PrepareOrAccept | PreAccept): void {
      if (request.type === 'prepare' && this.#batchedPrepares !== null) {
        this.#batchedPrepares.push(request);
        return;
      }
      const { type, instanceNumber } = request;
      const now = this.environment.clock.now();
      if (type === 'pre_accept') this.#preAcceptSentAtMs.set(instanceNumber, now);
      this.#setDeadline(instanceNumber, this.retransmitTimeoutMsFor(request), request);
      super.ask(request);
    }

    /** Restarts the recovery timeout, because another server is working on the instance. */
    protected override onInstanceActivity(instanceNumber: number): void {
      super.onInstanceActivity(instanceNumber);
      const hasOwnRound = (this.#timeouts.get(instanceNumber)?.request ?? null) !== null;
      if (!hasOwnRound) this.#setRecoveryTimeout(instanceNumber);
    }

    /** Starts recovery, or postpones it while the limit on concurrent recoveries is reached. */
    protected override recover(instanceNumber: number): void {
      const isChosen = this.getOrCreateInstance(instanceNumber).chosen !== null;
      if (isChosen || this.#recoveryWindow.has(instanceNumber)) return;
      if (this.#recoveryWindow.freeSlots === 0) return this.#setDeadline(instanceNumber, 0);
      this.#recoveryWindow.onRoundStarted(instanceNumber);
      super.recover(instanceNumber);
    }

    protected override onInstancePreempted(instanceNumber: number): void {
      super.onInstancePreempted(instanceNumber);
      this.#recoveryWindow.onPreempted(instanceNumber);
      this.#setRecoveryTimeout(instanceNumber);
    }

    protected override onInstanceCommitted(instanceNumber: number, link: EpaxosLink): void {
      super.onInstanceCommitted(instanceNumber, link);
      this.#stopTracking(instanceNumber);
    }

    protected override discardInstance(instanceNumber: number): void {
      super.discardInstance(instanceNumber);
      this.#stopTracking(instanceNumber);
    }

    #stopTracking(instanceNumber: number): void {
      this.#timeouts.delete(instanceNumber);
      this.#preAcceptSentAtMs.delete(instanceNumber);
      this.#recoveryWindow.onInstanceClosed(instanceNumber);
    }

    /** A randomized timeout after which this server recovers an instance that has no activity. */
    protected get recoveryTimeoutMs(): number {
      return RECOVERY_TIMEOUT_MS * (1 + this.environment.random());
    }

    /** Returns the timeout before the first retransmission of a message, in milliseconds. */
    protected retransmitTimeoutMsFor({ type }: PrepareOrAccept | PreAccept): number {
      return type === 'pre_accept' ? this.fastPathTimeoutMs : RETRANSMIT_MS;
    }

    /** The fast-path timeout: long enough for the slowest peer that has answered so far. */
    protected get fastPathTimeoutMs(): number {
      const slowestMs = Math.max(0, ...this.roundTripMs.values());
      const timeoutMs =
        slowestMs === 0 ? MAX_FAST_PATH_TIMEOUT_MS : FAST_PATH_TIMEOUT_ROUND_TRIPS * slowestMs;
      return Math.min(MAX_FAST_PATH_TIMEOUT_MS, Math.max(MIN_FAST_PATH_TIMEOUT_MS, timeoutMs));
    }

    /** Updates the round-trip time to a server that has answered pre-accept. */
    protected updateRoundTripTime(from: Uid, instanceNumber: number): void {
      const sentAtMs = this.#preAcceptSentAtMs.get(instanceNumber);
      if (sentAtMs === undefined || from === this.uid) return;
      const sampleMs = this.environment.clock.now() - sentAtMs;
      const averageMs = this.roundTripMs.get(from) ?? sampleMs;
      this.roundTripMs.set(from, averageMs + RTT_SAMPLE_WEIGHT * (sampleMs - averageMs));
    }

    #setDeadline(
      instanceNumber: number,
      delayMs: number,
      request: PrepareOrAccept | PreAccept | null = null,
    ): void {
      const deadlineMs = this.environment.clock.now() + delayMs;
      this.#timeouts.set(instanceNumber, { request, deadlineMs });
    }

    #setRecoveryTimeout(instanceNumber: number): void {
      this.#setDeadline(
        instanceNumber,
        this.recoveryTimeoutMs * this.#recoveryWindow.backoffOf(instanceNumber),
      );
    }

    #scheduleCheck(): void {
      this.#checkTimer = this.environment.clock.after(CHECK_INTERVAL_MS, () => {
        this.#scheduleCheck();
        this.#checkTimeouts(this.environment.clock.now());
      });
    }

    #checkTimeouts(now: number): void {
      if (now - this.#lastHeartbeatAtMs >= HEARTBEAT_INTERVAL_MS) {
        this.#lastHeartbeatAtMs = now;
        this.onHeartbeatTimer();
      }
      const stalled: number[] = [];
      for (const number of this.uncommittedInstances.slice(0, MAX_INSTANCES_PER_CHECK)) {
        const timeout = this.#timeouts.get(number);
        if (timeout === undefined) this.#setRecoveryTimeout(number);
        else if (timeout.deadlineMs > now) continue;
        else if (timeout.request === null) stalled.push(number);
        else this.#retransmit(number, timeout.request);
      }
      // If no recovery is due or in flight, reset the limit on concurrent recoveries.
      if (stalled.length === 0) this.#recoveryWindow.resetIfIdle();
      this.#recoverAll(stalled.slice(0, this.#recoveryWindow.freeSlots));
    }

    /**
     * Starts recovery of these instances. Saves this server's own promises in one write (group
     * commit), and then sends the prepares. If each promise needed its own write, a server with a
     * busy disk would never catch up.
     */
    #recoverAll(numbers: readonly number[]): void {
      const prepares: Prepare[] = [];
      this.#batchedPrepares = prepares;
      for (const number of numbers) this.recover(number);
      this.#batchedPrepares = null;
      for (const prepare of prepares) {
        this.getOrCreateInstance(prepare.instanceNumber).receivePrepare(prepare);
        this.markInstanceChanged(prepare.instanceNumber);
      }
      if (prepares.length > 0) this.save();
      for (const prepare of prepares) this.ask(prepare);
    }

    #retransmit(number: number, request: PrepareOrAccept | PreAccept): void {
      // If this server has answered a prepare with a promise, a recovery has superseded the
      // pre-accept. If that recovery stalls, this server starts a new one.
      const isPreempted =
        request.type === 'pre_accept' && this.getOrCreateInstance(number).hasPromised;
      if (isPreempted) return this.#setRecoveryTimeout(number);
      this.#recoveryWindow.onRetransmitted(number);
      this.#setDeadline(number, RETRANSMIT_MS, request);
      if (request.type === 'pre_accept') this.fallBackToSlowPath(number);
      // If the slow path has begun, its accept has replaced the pre-accept in `#timeouts`.
      if (this.#timeouts.get(number)?.request === request) this.sendToPeers(request);
    }
  };
}

export type Recovery = InstanceType<ReturnType<typeof Recovery<Constructor<Leaderless>>>>;
