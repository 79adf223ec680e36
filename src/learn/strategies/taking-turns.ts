/**
 * `TakingTurns`: a resolution strategy that avoids duels instead of recovering from them. It
 * replaces `BackoffResolution`, and uses no random numbers.
 *
 * The wall clock is divided into *slots*, which belong to the servers in rotation: A, B, C, A, and
 * so on. This is time-division multiplexing. A server starts a round only in its own slot, so two
 * proposers rarely overtake each other. The price is latency: a value waits for its server's slot
 * even if no other server has anything to propose. A master has no rival, and does not wait.
 *
 * A round may take longer than a slot, and then the next server overtakes it. So slots double in
 * length with every such round. The servers need no extra message to agree on the length: each
 * overtaking round has a higher proposal number, which they all see. The next instance starts with
 * short slots again.
 *
 * Safety does not depend on the clocks. If they disagree, slots overlap, and some rounds are
 * refused, as they would be without slots.
 */
import type { Link } from '../../chain.ts';
import { RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import type { AbstractResolution } from '../../contracts.ts';
import type { Timer } from '../../environment.ts';
import type { PrepareOrAccept } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';

const FIRST_SLOT_MS = 100;
const MAX_SLOT_MS = 3_200;
const RETRANSMIT_INTERVAL_MS = 1_000;
/** After this much silence, a server uses its next slot to finish what others began. */
const SILENCE_MS = 3_000;

/** Implements `Resolution` by starting rounds only in this server's slot. Needs only the base. */
export function TakingTurns<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class TakingTurns extends (Base as TBase & Constructor<AbstractResolution>) {
    /** The timer of a busy server: it repeats a prepare or accept, or waits for the next slot. */
    #workTimer: Timer | null = null;
    #silenceTimer: Timer | null = null;
    /** True once a round of ours has found nothing to finish in the open instance. */
    #foundNothing = false;

    protected get isBusy(): boolean {
      return this.#workTimer !== null;
    }

    /** Without this limit, servers would take over each other's empty rounds forever. */
    protected get mayBeUnfinished(): boolean {
      return !this.#foundNothing || this.#hasAccepted;
    }

    /** Nothing is measured: a slot is assumed to hold the two round trips of a round. */
    protected get roundTripMs(): number {
      return this.#slotMs / 2;
    }

    override start(): void {
      super.start();
      if (this.#hasAccepted) this.#takeOverAfterSilence();
    }

    override stop(): void {
      this.#cancelTimers();
      super.stop();
    }

    protected override pursue(): void {
      super.pursue();
      if (!this.isBusy && !this.isCatchingUp && this.nextLink() !== null) this.#driveInOwnSlot();
    }

    protected override drive(): void {
      super.drive();
      this.prepare();
    }

    protected override ask(question: PrepareOrAccept): void {
      this.#retransmitLater(question);
      super.ask(question);
    }

    protected override heard(from: Uid): void {
      super.heard(from);
      if (from !== this.uid && !this.isBusy && this.mayBeUnfinished) this.#takeOverAfterSilence();
    }

    /** Gives up the rest of this slot, so that the server that overtook us can finish. */
    protected override preempted(from: Uid): void {
      super.preempted(from);
      this.#setWorkTimer(this.#slotMs, () => this.#driveInOwnSlot());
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

    /** Starts a round now if the slot is ours. Otherwise checks again when our slot begins. */
    #driveInOwnSlot(): void {
      const waitMs = this.isMaster ? 0 : this.#untilOwnSlotMs();
      if (waitMs === 0) return this.drive();
      this.#setWorkTimer(waitMs, () => {
        this.#traceTimer('the wait for our slot is over');
        this.#driveInOwnSlot();
      });
    }

    /** Returns the time until this server's next slot begins; 0 during its slot. */
    #untilOwnSlotMs(): number {
      const slotMs = this.#slotMs;
      const cycleMs = slotMs * this.uids.length;
      // Cluster files may list the servers in different orders.
      const ownStartMs = slotMs * this.uids.toSorted().indexOf(this.uid);
      const nowMs = Math.floor(this.environment.clock.wallNow());
      const sinceOwnStartMs = (nowMs + cycleMs - ownStartMs) % cycleMs;
      return sinceOwnStartMs < slotMs ? 0 : cycleMs - sinceOwnStartMs;
    }

    /** The length of a slot. It doubles with each proposal number after the first. */
    get #slotMs(): number {
      const firstNumber = RESERVED_NUMBER + 1;
      const promisedNumber = this.acceptorState.promisedId?.number ?? firstNumber;
      const doublings = Math.max(0, promisedNumber - firstNumber);
      return Math.min(FIRST_SLOT_MS * 2 ** doublings, MAX_SLOT_MS);
    }

    /** Whether we have accepted a value. It may be chosen, and its proposer may be dead. */
    get #hasAccepted(): boolean {
      return this.acceptorState.acceptedValue !== null;
    }

    /** Repeats a prepare or accept, in any slot: a repetition overtakes no other round. */
    #retransmitLater(question: PrepareOrAccept): void {
      this.#setWorkTimer(RETRANSMIT_INTERVAL_MS, () => {
        this.#traceTimer(`no quorum has answered: send ${question.type} again`);
        this.#retransmitLater(question);
        this.sendToPeers(question);
      });
    }

    /** Restarts the silence timer. If it fires, this server takes over the open instance. */
    #takeOverAfterSilence(): void {
      this.#silenceTimer?.cancel();
      this.#silenceTimer = this.environment.clock.after(SILENCE_MS, () => {
        this.#traceTimer('silence: finish what the others began');
        this.#driveInOwnSlot();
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
