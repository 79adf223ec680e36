/**
 * `RecoveryWindow`: congestion control for EPaxos recovery. This class limits how many instances a
 * server recovers at a time, and how soon it retries.
 *
 * A recovery costs every server two disk writes. When disks are slow, a slow peer looks like a
 * failed one. If every timeout started more recoveries, these would delay the answers still more,
 * and the cluster would stay overloaded for good. Two rules prevent that:
 *
 *   1. *A window limits the recoveries in flight,* as in TCP's congestion control. It starts small,
 *      and grows with each instance that is chosen without a retransmission. It is halved when a
 *      round needs a retransmission or is preempted. So a server with fast disks still catches up
 *      on thousands of instances.
 *   2. *Exponential backoff.* Whenever a server starts a round, it doubles the time that it waits
 *      before it starts the next round in the same instance. So a round that is merely slow gets
 *      time to finish.
 */

const MIN_WINDOW = 2;
const MAX_WINDOW = 1_000;
const MAX_BACKOFF_FACTOR = 8;

/**
 * The recoveries of one server. This class only counts them. `Recovery` runs them, and sets the
 * timers.
 */
export class RecoveryWindow {
  #windowSize = MIN_WINDOW;
  /** For each instance with a round in flight: whether that round has halved the window. */
  readonly #inFlight = new Map<number, boolean>();
  /** The backoff factor of each uncommitted instance in which this server has started a round. */
  readonly #backoffFactors = new Map<number, number>();

  /** Returns the factor by which to multiply this instance's recovery timeout. */
  backoffOf(instanceNumber: number): number {
    return this.#backoffFactors.get(instanceNumber) ?? 1;
  }

  /** Whether a round of this server is in flight in this instance. */
  has(instanceNumber: number): boolean {
    return this.#inFlight.has(instanceNumber);
  }

  /** The number of rounds that may begin now. */
  get freeSlots(): number {
    return Math.max(0, this.#windowSize - this.#inFlight.size);
  }

  /** Notes that a round begins. The caller checks `freeSlots` first. */
  onRoundStarted(instanceNumber: number): void {
    this.#inFlight.set(instanceNumber, false);
    this.#backoffFactors.set(
      instanceNumber,
      Math.min(MAX_BACKOFF_FACTOR, 2 * this.backoffOf(instanceNumber)),
    );
  }

  /** Notes that a message of the round was retransmitted. */
  onRetransmitted(instanceNumber: number): void {
    this.#halveWindowOnce(instanceNumber);
  }

  /** Notes that another server has preempted the round. */
  onPreempted(instanceNumber: number): void {
    this.#halveWindowOnce(instanceNumber);
    this.#inFlight.delete(instanceNumber);
  }

  /** Notes that the instance is chosen, or replaced by a snapshot. */
  onInstanceClosed(instanceNumber: number): void {
    const hadNoRetransmission = this.#inFlight.get(instanceNumber) === false;
    if (hadNoRetransmission) this.#windowSize = Math.min(MAX_WINDOW, this.#windowSize + 1);
    this.#inFlight.delete(instanceNumber);
    this.#backoffFactors.delete(instanceNumber);
  }

  /** Resets the window if no round is in flight, because the disks may be slower next time. */
  resetIfIdle(): void {
    if (this.#inFlight.size === 0) this.#windowSize = MIN_WINDOW;
  }

  /** Halves the window, at most once per round. Does nothing if the round is not in flight. */
  #halveWindowOnce(instanceNumber: number): void {
    if (this.#inFlight.get(instanceNumber) !== false) return;
    this.#inFlight.set(instanceNumber, true);
    this.#windowSize = Math.max(MIN_WINDOW, Math.floor(this.#windowSize / 2));
  }
}
