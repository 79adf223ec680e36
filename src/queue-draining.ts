/**
 * `QueueDraining`: the part of `UpdateQueue` that empties the queue when a link's turn never comes.
 * It drops a link that may no longer be proposed, and lets a master or a server that stops wait for
 * an empty queue, or give up on it.
 */
import type { ClientLink } from './chain.ts';
import type { Drop, Refusal } from './contracts.ts';
import type { Constructor, ReplicatedValue } from './replicated-value.ts';
import type { WaitingLinks } from './waiting-links.ts';

export function QueueDraining<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  abstract class QueueDraining extends Base implements ReplicatedValue {
    static readonly isPart = true;
    /** Set when a graceful shutdown begins: the queue accepts no new links. */
    #isStopping = false;
    /** Called once, when the queue is empty. */
    #whenEmpty: (() => void) | null = null;

    protected abstract readonly waitingLinks: WaitingLinks;
    protected abstract traceUpdate(what: 'dropped' | 'lost', link: ClientLink, why: string): void;

    /** The waiting links, oldest first. */
    protected get queuedLinks(): readonly ClientLink[] {
      return this.waitingLinks.links;
    }

    override get waitingCount(): number {
      return this.waitingLinks.length;
    }

    // A link that may no longer be proposed.

    /**
     * Returns why this link must be dropped, or null if it may be proposed. The head is checked
     * repeatedly, even after it has been proposed.
     */
    protected reasonToDrop(link: ClientLink): Drop | null {
      const fitsInMessage = this.environment.messenger.canCarry?.(link) ?? true;
      return fitsInMessage ? null : { why: 'it is too long to be sent from this machine' };
    }

    /**
     * Called when a link is dropped from the queue. If it was proposed, it may still be chosen.
     * `_isFinal` means that every server would refuse this value, at any time. `_drop` is the
     * result of `reasonToDrop`, if that is the cause.
     */
    protected dropped(_link: ClientLink, _why: string, _isFinal = false, _drop?: Drop): void {}

    protected override pursue(): void {
      this.dropUnneeded(1);
      super.pursue();
      this.#notifyIfEmpty();
    }

    /** Checks the head again, because phase 1 may have taken long. */
    protected override lead(): void {
      this.dropUnneeded(1);
      super.lead();
      this.#notifyIfEmpty();
    }

    /** Drops links that have a `reasonToDrop`, until none of the first `count` links has one. */
    protected dropUnneeded(count: number): void {
      for (let index = 0; index < count; ) {
        const link = this.waitingLinks.links[index];
        if (link === undefined) return;
        const drop = this.reasonToDrop(link);
        if (drop === null) index += 1;
        else {
          this.waitingLinks.removeAt(index);
          this.traceUpdate('dropped', link, drop.why);
          this.dropped(link, drop.why, false, drop);
        }
      }
    }

    // The whole queue.

    /** Refuses new values, and waits for an empty queue. */
    override retire(done: () => void): void {
      this.#isStopping = true;
      this.whenEmpty(() => super.retire(done));
    }

    protected reasonToRefuse(): Refusal | null {
      if (this.#isStopping) return { why: 'this server is stopping', master: null };
      return null;
    }

    override stop(): void {
      this.#whenEmpty = null;
      this.dropQueuedLinks('the server stops');
      super.stop();
    }

    /** Drops all waiting links, and traces each value. */
    protected dropQueuedLinks(why: string): void {
      for (const link of this.waitingLinks.removeAll()) {
        this.traceUpdate('lost', link, why);
        this.dropped(link, why, false);
      }
      this.#notifyIfEmpty();
    }

    /** Calls `callback` once the queue is empty, perhaps at once. Replaces any earlier callback. */
    protected whenEmpty(callback: () => void): void {
      this.#whenEmpty = callback;
      this.#notifyIfEmpty();
    }

    #notifyIfEmpty(): void {
      if (this.waitingLinks.length > 0) return;
      const whenEmpty = this.#whenEmpty;
      this.#whenEmpty = null;
      whenEmpty?.();
    }
  }
  return QueueDraining;
}
