/**
 * `RecoveryWindow`: congestion control for EPaxos recovery. It limits how many instances a server
 * recovers at a time, and how soon it retries.
 *
 * A recovery costs every server two saves. When disks are slow, answers are late, and a late answer
 * looks like silence. If silence always began more recoveries, these would delay the answers still
 * more, and the cluster would stay overloaded for good. Two rules prevent that:
 *
 *   1. *A window limits the recoveries in flight,* as in TCP's congestion control. It starts small,
 *      grows with each instance that is chosen in time, and is halved when a round is late or
 *      refused. So a server with fast disks still catches up on thousands of instances.
 *   2. *Exponential backoff.* Each round that a server begins in an instance doubles the silence
 *      that it waits for before its next one. So a round that is merely slow gets time to finish.
 *
 * A *recovery* is a round of Paxos that finishes the instance of a silent server.
 */

const MIN_WINDOW = 2;
const MAX_WINDOW = 1_000;
const MAX_BACKOFF = 8;

/** The recoveries of one server. It only keeps count: `Recovery` has the timers. */
export class RecoveryWindow {
  #window = MIN_WINDOW;
  /** The instances in which a round of this server is in flight, and whether it is late. */
  readonly #inFlight = new Map<number, boolean>();
  /** The backoff of each open instance in which this server has begun a round. */
  readonly #backoffs = new Map<number, number>();

  /** Returns the factor by which to multiply this instance's recovery timeout. */
  backoffOf(instanceNumber: number): number {
    return this.#backoffs.get(instanceNumber) ?? 1;
  }

  /** Whether a round of this server is in flight in this instance. */
  has(instanceNumber: number): boolean {
    return this.#inFlight.has(instanceNumber);
  }

  /** The number of rounds that may begin now. */
  get freeSlots(): number {
    return Math.max(0, this.#window - this.#inFlight.size);
  }

  /** Notes that a round begins. The caller checks `freeSlots` first. */
  onRoundStarted(instanceNumber: number): void {
    this.#inFlight.set(instanceNumber, false);
    this.#backoffs.set(instanceNumber, Math.min(MAX_BACKOFF, 2 * this.backoffOf(instanceNumber)));
  }

  /** Notes that a message was retransmitted. Each round halves the window only once. */
  onRetransmitted(instanceNumber: number): void {
    if (this.#inFlight.get(instanceNumber) !== false) return;
    this.#inFlight.set(instanceNumber, true);
    this.#window = Math.max(MIN_WINDOW, Math.floor(this.#window / 2));
  }

  /** Notes that another server has preempted the round. */
  onPreempted(instanceNumber: number): void {
    this.onRetransmitted(instanceNumber);
    this.#inFlight.delete(instanceNumber);
  }

  /** Notes that the instance is chosen, or replaced by a snapshot. */
  onInstanceClosed(instanceNumber: number): void {
    const wasInTime = this.#inFlight.get(instanceNumber) === false;
    if (wasInTime) this.#window = Math.min(MAX_WINDOW, this.#window + 1);
    this.#inFlight.delete(instanceNumber);
    this.#backoffs.delete(instanceNumber);
  }

  /** Notes that no recovery is due. Resets an unused window: disks may be slower next time. */
  resetIfIdle(): void {
    if (this.#inFlight.size === 0) this.#window = MIN_WINDOW;
  }
}
