/**
 * `TakingTurns`: a strategy that avoids conflicts between proposers instead of recovering from
 * them. It replaces `BackoffResolution`, and uses no random numbers.
 *
 * The wall clock is divided into *time slices*, which belong to the servers in rotation: A, B, C,
 * A, and so on. This is time-division multiplexing. A server starts a round only in its own slice,
 * so two proposers rarely preempt each other. The price is latency: a value waits for its server's
 * slice even if no other server has anything to propose. A master has no rival, and does not wait.
 *
 * A round may take longer than a slice, and then the next server preempts it. So slices double in
 * length with every such round. The servers need no extra message to agree on the length: each
 * preempting round has a higher proposal number, which they all see. The next instance starts with
 * short slices again.
 *
 * Safety does not depend on the clocks. If they disagree, slices overlap, and some rounds are
 * refused, as they would be without slices.
 */
import type { Link } from '../../chain.ts';
import { RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import type { AbstractResolution } from '../../contracts.ts';
import type { Timer } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import type { PrepareOrAccept } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';

const FIRST_SLICE_MS = 100;
const MAX_SLICE_MS = 3_200;
const RETRANSMIT_INTERVAL_MS = 1_000;
/** If a peer's round is silent for this long, a server finishes the instance in its next slice. */
const SILENCE_MS = 3_000;

/**
 * Implements `Resolution` by starting rounds only in this server's slice. Depends on no other
 * layer.
 */
export function TakingTurns<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class TakingTurns
    extends (Base as TBase & Constructor<AbstractResolution>)
    implements AbstractResolution
  {
    /** The timer of a busy server: it repeats a prepare or accept, or waits for the next slice. */
    #workTimer: Timer | null = null;
    #silenceTimer: Timer | null = null;
    /** True once a round of ours in the open instance has found no value to propose. */
    #foundNothing = false;

    /** Whether this server has a round in progress, or is waiting to start one. */
    protected get isBusy(): boolean {
      return this.#workTimer !== null;
    }

    /**
     * Whether the open instance may hold an accepted value. False after a round of ours has found
     * none: otherwise servers would take over each other's empty rounds forever.
     */
    protected get mayBeUnfinished(): boolean {
      return !this.#foundNothing || this.#hasAccepted;
    }

    /**
     * An estimate, not a measurement: a slice is assumed to hold the two round trips of a round.
     */
    protected get roundTripMs(): number {
      return this.#sliceMs / 2;
    }

    override start(): void {
      super.start();
      if (this.#hasAccepted) this.#takeOverAfterSilence();
    }

    override stop(): void {
      this.#cancelTimers();
      super.stop();
    }

    /** If there is a link to propose, schedules a round for it. */
    protected override pursue(): void {
      super.pursue();
      if (!this.isBusy && !this.isCatchingUp && this.nextLink() !== null) {
        this.#startRoundInOwnSlice();
      }
    }

    protected override drive(): void {
      super.drive();
      this.prepare();
    }

    /** Resends the request until a quorum has answered. */
    protected override ask(request: PrepareOrAccept): void {
      this.#retransmitLater(request);
      super.ask(request);
    }

    /** If `from` is a peer, an idle server prepares to take over after `SILENCE_MS` of silence. */
    protected override heard(from: Uid): void {
      super.heard(from);
      if (from !== this.uid && !this.isBusy && this.mayBeUnfinished) this.#takeOverAfterSilence();
    }

    /** Waits one slice, so that the rival proposer can finish. */
    protected override preempted(from: Uid): void {
      super.preempted(from);
      this.#setWorkTimer(this.#sliceMs, () => this.#startRoundInOwnSlice());
    }

    protected override rested(): void {
      super.rested();
      this.#cancelTimers();
      this.#foundNothing = true;
      // We may have accepted a higher proposal while we were waiting for promises.
      if (this.#hasAccepted) this.#takeOverAfterSilence();
    }

    protected override advanced(link: Link | null): void {
      this.#cancelTimers();
      this.#foundNothing = false;
      super.advanced(link);
    }

    /** Starts a round now if the slice is ours. Otherwise checks again when our slice begins. */
    #startRoundInOwnSlice(): void {
      const waitMs = this.isMaster ? 0 : this.#untilOwnSliceMs();
      if (waitMs === 0) return this.drive();
      this.#setWorkTimer(waitMs, () => {
        this.#traceTimer('the wait for our slice is over');
        this.#startRoundInOwnSlice();
      });
    }

    /** Returns the time until this server's next slice begins; 0 during its slice. */
    #untilOwnSliceMs(): number {
      const sliceMs = this.#sliceMs;
      const cycleMs = sliceMs * this.uids.length;
      // Cluster files may list the servers in different orders.
      const ownStartMs = sliceMs * this.uids.toSorted().indexOf(this.uid);
      const nowMs = Math.floor(this.environment.clock.wallNow());
      const sinceOwnStartMs = (nowMs + cycleMs - ownStartMs) % cycleMs;
      return sinceOwnStartMs < sliceMs ? 0 : cycleMs - sinceOwnStartMs;
    }

    /** The length of a slice. It doubles with each proposal number after the first. */
    get #sliceMs(): number {
      // The lowest number is reserved for the master, so the first ordinary round has the next one.
      const firstNumber = RESERVED_NUMBER + 1;
      const promisedNumber = this.acceptorState.promisedId?.number ?? firstNumber;
      const doublings = Math.max(0, promisedNumber - firstNumber);
      return Math.min(FIRST_SLICE_MS * 2 ** doublings, MAX_SLICE_MS);
    }

    /** Whether we have accepted a value. It may be chosen, and its proposer may be dead. */
    get #hasAccepted(): boolean {
      return this.acceptorState.acceptedValue !== null;
    }

    /** Repeats a prepare or accept, in any slice: a repetition preempts no other round. */
    #retransmitLater(request: PrepareOrAccept): void {
      this.#setWorkTimer(RETRANSMIT_INTERVAL_MS, () => {
        this.#traceTimer(REASON.retransmission(request.type));
        this.#retransmitLater(request);
        this.sendToPeers(request);
      });
    }

    /** Restarts the silence timer. If it fires, this server takes over the open instance. */
    #takeOverAfterSilence(): void {
      this.#silenceTimer?.cancel();
      this.#silenceTimer = this.environment.clock.after(SILENCE_MS, () => {
        this.#traceTimer(REASON.takeover);
        this.#startRoundInOwnSlice();
      });
    }

    /** Replaces all timers with one. The server is busy until it fires. */
    #setWorkTimer(delayMs: number, callback: () => void): void {
      this.#cancelTimers();
      this.#workTimer = this.environment.clock.after(delayMs, () => {
        this.#workTimer = null;
        callback();
      });
    }

    #cancelTimers(): void {
      this.#workTimer?.cancel();
      this.#silenceTimer?.cancel();
      this.#workTimer = null;
      this.#silenceTimer = null;
    }

    #traceTimer(why: string): void {
      this.environment.trace({ event: 'timer', instanceNumber: this.instanceNumber, why });
    }
  };
}
