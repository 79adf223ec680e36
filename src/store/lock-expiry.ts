/**
 * `LockExpiry`: releases a lock whose holder has not renewed it in time.
 *
 * All servers must release the lock at the same position in the chain, but their clocks differ. So
 * a lock expires through a link, `expire NAME SINCE`, and clocks only decide when to *propose* that
 * link. Each server times each lock on its own monotonic clock, starting when it applies the
 * command that acquired or renewed the lock. When the time is up, the master proposes the link. In
 * a cluster that elects no master, any server may propose it. Each server adds a random delay, so
 * that usually only one proposes.
 *
 * This gives two guarantees:
 *
 *   1. *A lock lasts at least as long as requested.* The holder starts counting when it sends the
 *      command. A server starts later, when it applies the command. The lock lasts longer if no
 *      server can propose the expiry, or if the servers that could propose it have restarted or
 *      installed a snapshot. Such servers do not know how long the lock has been held, and start
 *      counting again.
 *   2. *A late `expire` link is harmless.* Its argument SINCE is the instance in which the lock was
 *      acquired or last renewed. If the lock was renewed since, or has a new holder, the link
 *      changes nothing.
 *
 * Only the first guarantee depends on clocks: if a clock is off by 5 %, so is the duration. So a
 * holder should not rely on time alone, and should send its fencing token with each request (see
 * `locks.ts`).
 */
import type { Link } from '../chain.ts';
import type { Timer } from '../environment.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { type Expiry, formatExpireCommand } from './machine/locks.ts';
import { entriesFrom, type Tree } from './machine/sorted-map.ts';
import type { Lock } from './machine/state-machine.ts';
import type { Store } from './store.ts';

/** The maximum random delay added to a deadline, so that servers rarely propose simultaneously. */
const STAGGER_MS = 500;
/** The retry interval for an expired lock whose `expire` link has not been chosen yet. */
const RETRY_MS = 1_000;
/** The minimum timer delay. A timer may fire slightly early, which must not cause a busy loop. */
const MIN_DELAY_MS = 1;

/** The deadline of a lock, on this server's clock. */
interface Deadline extends Expiry {
  readonly atMs: number;
}

/** Proposes `expire` commands for expired locks. `Base` must include `Store`. */
export function LockExpiry<TBase extends Constructor<Store>>(Base: TBase) {
  return class LockExpiry extends Base implements ReplicatedValue {
    /** The locks for which the deadlines were last computed. */
    #lastSeenLocks: Tree<Lock> = null;
    /** The deadline of each lock, by name. */
    #deadlines = new Map<string, Deadline>();
    #timer: Timer | null = null;
    /** The deadline for which the timer is set; infinity if it is not set. */
    #timerDeadlineMs = Number.POSITIVE_INFINITY;

    override start(): void {
      super.start();
      this.#updateDeadlines();
    }

    override stop(): void {
      this.#timer?.cancel();
      super.stop();
    }

    protected override apply(link: Link, instanceNumber: number): void {
      super.apply(link, instanceNumber);
      if (this.isRunning) this.#updateDeadlines();
    }

    /** An installed snapshot may have replaced the locks. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null) this.#updateDeadlines();
    }

    /**
     * Sets deadlines for locks that were acquired or renewed, and drops those of released locks.
     */
    #updateDeadlines(): void {
      const { locks } = this;
      if (locks === this.#lastSeenLocks) return;
      this.#lastSeenLocks = locks;
      const nowMs = this.environment.clock.now();
      const oldDeadlines = this.#deadlines;
      this.#deadlines = new Map();
      for (const [name, { since, forMs }] of entriesFrom(locks)) {
        const previous = oldDeadlines.get(name);
        const waitMs = forMs + this.environment.random() * STAGGER_MS;
        const isUnchanged = previous?.since === since;
        const deadline = isUnchanged ? previous : { name, since, atMs: nowMs + waitMs };
        this.#deadlines.set(name, deadline);
      }
      this.#scheduleTimer();
    }

    #scheduleTimer(): void {
      const earliestMs = Math.min(...[...this.#deadlines.values()].map(({ atMs }) => atMs));
      // Setting the timer again would postpone it by `MIN_DELAY_MS` at each change of another lock.
      if (earliestMs === this.#timerDeadlineMs) return;
      this.#timerDeadlineMs = earliestMs;
      this.#timer?.cancel();
      if (this.#deadlines.size === 0) return;
      const { clock } = this.environment;
      this.#timer = clock.after(Math.max(MIN_DELAY_MS, earliestMs - clock.now()), () =>
        this.#expireOverdue(),
      );
    }

    #expireOverdue(): void {
      this.#timerDeadlineMs = Number.POSITIVE_INFINITY;
      const nowMs = this.environment.clock.now();
      const overdue = [...this.#deadlines.values()].filter(({ atMs }) => atMs <= nowMs);
      for (const deadline of overdue) {
        this.#deadlines.set(deadline.name, { ...deadline, atMs: nowMs + RETRY_MS });
      }
      this.#scheduleTimer();
      for (const deadline of overdue) this.proposeExpiry(deadline);
    }

    /** Queues the `expire` command, unless it is already queued or this server may not propose. */
    protected proposeExpiry(expiry: Expiry): void {
      const update = formatExpireCommand(expiry);
      const isWaiting = this.queuedLinks.some((link) => 'update' in link && link.update === update);
      if (isWaiting || this.reasonToRefuse() !== null) return;
      this.enqueue({ update, id: this.newLinkId() });
    }
  };
}

export type LockExpiry = InstanceType<ReturnType<typeof LockExpiry<Constructor<Store>>>>;
