/**
 * `SteppingDown`: the part of `MasterLeases` and `HeartbeatLeases` that ends a master's term on
 * request. The master refuses new values, finishes the queued ones, and then hands its lease back.
 * So no value is lost, and the others need not wait for the lease to expire.
 */
import type { Queue } from './contracts.ts';
import type { Constructor } from './replicated-value.ts';

export function SteppingDown<TBase extends Constructor<Queue>>(Base: TBase) {
  abstract class SteppingDown extends Base {
    static readonly isPart = true;
    #isResigning = false;
    #isRetiring = false;

    /** Ends our lease early, if we have one, and then calls `done`. */
    protected abstract handBack(done: () => void): void;
    /** Goes on as a follower after `handBack`, and lets the others ask for the lease first. */
    protected abstract finishResigning(): void;

    /** Whether we are stepping down but keep running. We must then refuse new values. */
    protected get isResigning(): boolean {
      return this.#isResigning;
    }

    /** Whether this server is shutting down. It must then not stand for election. */
    protected get isRetiring(): boolean {
      return this.#isRetiring;
    }

    override retire(done: () => void): void {
      this.#isRetiring = true;
      super.retire(() => this.handBack(done));
    }

    protected override resign(done: () => void): void {
      if (this.#isRetiring || this.#isResigning) return; // one at a time
      this.#isResigning = true;
      this.whenEmpty(() =>
        this.handBack(() => {
          this.#isResigning = false;
          this.finishResigning();
          done();
        }),
      );
    }
  }
  return SteppingDown;
}
