/**
 * `LocalView`: what a program can learn from its own node, without asking another one.
 *
 * A chosen link is applied before it is saved, so the state in memory can be ahead of the disk. A
 * program sees only the saved state. It therefore never sees an older one after a crash.
 */
import type { Link } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { LeaderTracking } from '../../layers/clients/tracking.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { LocalState, NodeStatus } from './api.ts';
import type { UserMachine } from './user-machine.ts';

/** No event marks the end of a lease, so a node checks this often in each window. */
const STATUS_CHECKS_PER_WINDOW = 4;

/** The status of a node that has stopped. */
export const OUT_OF_TOUCH: NodeStatus = Object.freeze({
  master: null,
  masterSince: null,
  isMaster: false,
  hasQuorum: false,
  isVoting: false,
});

/** Keeps the saved state and the status, each as a frozen object that a change replaces. */
export function LocalView<
  TBase extends Constructor<UserMachine & HeartbeatLeases & LeaderTracking>,
>(Base: TBase) {
  return class LocalView extends Base implements ReplicatedValue {
    #saved: LocalState<unknown> = { state: null, revision: -1 }; // until `start`
    #status: NodeStatus | null = null;
    #saveTimer: Timer | null = null;
    #statusTimer: Timer | null = null;

    /** The machine's state as of the latest save. */
    get localState(): LocalState<unknown> {
      return this.#saved;
    }

    get nodeStatus(): NodeStatus {
      return this.#updateStatus();
    }

    override start(): void {
      super.start();
      this.refreshView();
    }

    /** Publishes the status and the state. Call it when the peers have vouched for the node. */
    refreshView(): void {
      this.#updateStatus();
      this.#updateSaved();
    }

    get #isVoting(): boolean {
      return this.isAllowedToVote && !this.environment.messenger.waitsFor?.().length;
    }

    override stop(): void {
      this.#saveTimer?.cancel();
      this.#statusTimer?.cancel();
      super.stop();
    }

    protected override save(): void {
      super.save();
      if (this.#status?.isVoting === false) this.#updateStatus();
      this.#updateSaved();
    }

    get #hasUnsavedChange(): boolean {
      return this.revision > this.#saved.revision;
    }

    #updateSaved(): void {
      if (this.#hasUnsavedChange) {
        this.#saved = Object.freeze({ state: this.machineState, revision: this.revision });
      }
      // A node that has lost its files votes again only when it has passed all that it had known.
      if (this.#isVoting) this.publishState(this.#saved);
    }

    /** Saves a change early if a subscriber waits. The next vote may still do it first. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (!this.#status?.isVoting) this.#updateStatus(); // a rejoin may end here
      if (!this.hasSubscribers) return;
      this.#saveTimer ??= this.environment.clock.after(0, () => {
        this.#saveTimer = null;
        if (this.#hasUnsavedChange) this.save();
      });
    }

    protected override onMasterChanged(): void {
      super.onMasterChanged();
      this.#watchStatus();
    }

    #watchStatus(): void {
      this.#statusTimer?.cancel();
      if (this.nodeStatus.master === null) return;
      const delayMs = this.windowMs / STATUS_CHECKS_PER_WINDOW;
      this.#statusTimer = this.environment.clock.after(delayMs, () => this.#watchStatus());
    }

    #updateStatus(): NodeStatus {
      // The lease may end between these two readings of the clock. Then `master` is null.
      const since = this.masterTerm?.since ?? null;
      const { master } = this;
      const masterSince = master === null || since === null ? null : this.tokenFloor + since;
      const isVoting = this.#isVoting;
      const isSameTerm =
        master === this.#status?.master && masterSince === this.#status.masterSince;
      if (isSameTerm && isVoting === this.#status?.isVoting) return this.#status;
      // A holder that no quorum answers falls silent, so a known master stands for a quorum.
      const hasQuorum = master !== null;
      const isMaster = master === this.uid;
      this.#status = Object.freeze({ master, masterSince, isMaster, hasQuorum, isVoting });
      this.publishStatus(this.#status);
      return this.#status;
    }

    /** Whether anything waits for `publishState`. */
    protected get hasSubscribers(): boolean {
      return false;
    }

    /** Called at the start and after each save. An unchanged state is the same object. */
    protected publishState(_saved: LocalState<unknown>): void {}

    /** Called at the start, and when the status changes. */
    protected publishStatus(_status: NodeStatus): void {}
  };
}
