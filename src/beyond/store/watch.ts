/**
 * Watching: how do clients hear of every change?
 *
 * A client that reads a key again and again makes a lot of work, and misses values that last only a
 * moment. The log has them all. A watcher names the last instance that it knows, and any server can
 * send it every later change, in order. So a watcher that loses its server continues at another
 * one.
 *
 * A link does not show what it has changed, because a `swap` may fail. That is known only when the
 * command is applied. So each server keeps the latest changes themselves, starting from its
 * snapshot. A watcher that needs older changes must read the keys again.
 *
 * A watcher *pulls* changes when it hears that there are new ones, so a slow watcher needs no
 * memory here.
 */
import type { Link, LinkId, UpdateLink } from '../../chain.ts';
import type { Constructor } from '../../replicated-value.ts';
import { bytesFor, heapBytes, SHARES } from './memory.ts';
import { entriesFrom, type Tree, valueIn } from './sorted-map.ts';
import type { Change, Lock } from './state-machine.ts';
import type { Store } from './store.ts';

/** Maximum number of changes to keep, if they are short. */
const MOST_CHANGES = 100_000;
/** At most one entry in this many is a forgotten one. */
const MOST_GONE = 10;
/** What a change takes besides its key and value: its objects, its version and its link's id. */
const CHANGE_BYTES = 400;

/** A client has taken a lock, or no longer holds it. */
export interface LockChange extends Pick<Lock, 'owner' | 'token'> {
  readonly lock: string;
  readonly isHeld: boolean;
}

/** The changes of one instance, in order. */
export interface Changed {
  readonly instanceNumber: number;
  readonly linkId: LinkId;
  readonly changes: readonly Change[];
  readonly locks: readonly LockChange[];
}

/** Keeps the latest changes for watchers. Sits above the store, which makes them. */
export function Watch<TBase extends Constructor<Store>>(Base: TBase) {
  return class Watch extends Base {
    /** The changes by instance, oldest first. Instances without changes are left out. */
    #kept: (Changed | null)[] = [];
    /** The position of the oldest entry that is not forgotten. */
    #first = 0;
    #count = 0;
    #bytes = 0;
    /** All changes since this instance are kept. */
    #since = 0;
    /** The next instance, unless there is a jump. */
    #next = 0;
    #changing: Change[] = [];
    readonly #watchers = new Set<() => void>();

    /** Maximum number of changes to keep. */
    protected get keepChanges(): number {
      return MOST_CHANGES;
    }

    /** The first instance whose changes are still known here. */
    get watchableFrom(): number {
      return this.#since;
    }

    /** The first changes in or after this instance; null if there are none yet. */
    changesFrom(instanceNumber: number): Changed | null {
      let [low, high] = [this.#first, this.#kept.length];
      while (low < high) {
        const middle = (low + high) >> 1;
        const isBefore = (this.#kept[middle]?.instanceNumber ?? 0) < instanceNumber;
        if (isBefore) low = middle + 1;
        else high = middle;
      }
      return this.#kept[low] ?? null;
    }

    /**
     * The id of the link of this instance; null if it is no longer known here. A cluster that was
     * started over with empty disks has other links, so the id distinguishes the two histories.
     */
    linkIdAt(instanceNumber: number): LinkId | null {
      const changed = this.changesFrom(instanceNumber);
      if (changed?.instanceNumber === instanceNumber) return changed.linkId;
      return this.linksFrom(instanceNumber, 1)?.[0]?.id ?? null;
    }

    /** Calls `look` whenever there may be changes, until the function that it returns is called. */
    watch(look: () => void): () => void {
      this.#watchers.add(look);
      return () => this.#watchers.delete(look);
    }

    override start(): void {
      super.start();
      if (this.#next === 0) this.#beginAt(this.instanceNumber);
    }

    protected override changed(changes: readonly Change[], link: UpdateLink): void {
      super.changed(changes, link);
      this.#changing.push(...changes);
    }

    protected override apply(link: Link, instanceNumber: number): void {
      if (instanceNumber !== this.#next) this.#beginAt(instanceNumber);
      this.#changing = [];
      const held = this.locks;
      super.apply(link, instanceNumber);
      this.#next = instanceNumber + 1;
      const [changes, locks] = [this.#changing, changedLocks(held, this.locks)];
      if (changes.length + locks.length > 0) {
        this.#keep({ instanceNumber, linkId: link.id, changes, locks });
      }
      for (const look of this.#watchers) look();
    }

    /** After a jump, earlier changes are unknown. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link !== null) return;
      this.#beginAt(this.instanceNumber);
      for (const look of this.#watchers) look();
    }

    #beginAt(instanceNumber: number): void {
      this.#since = this.#next = instanceNumber;
      this.#kept = [];
      this.#first = this.#count = this.#bytes = 0;
    }

    #keep(changed: Changed): void {
      this.#kept.push(changed);
      this.#measure(changed, 1);
      const maxBytes = bytesFor(SHARES.changes, this.environment);
      while (this.#count > this.keepChanges || this.#bytes > maxBytes) {
        const oldest = this.#kept[this.#first];
        if (!oldest) break;
        this.#kept[this.#first] = null; // frees its values now
        this.#first += 1;
        this.#measure(oldest, -1);
        this.#since = oldest.instanceNumber + 1;
      }
      // Removing the first entry of a long list takes as long as copying the list.
      if (this.#first * MOST_GONE < this.#kept.length) return;
      this.#kept = this.#kept.slice(this.#first);
      this.#first = 0;
    }

    #measure({ changes, locks }: Changed, by: 1 | -1): void {
      const count = changes.length + locks.length;
      this.#count += by * count;
      this.#bytes += by * count * CHANGE_BYTES;
      for (const { key, value } of changes) {
        this.#bytes += by * (heapBytes(key) + heapBytes(value ?? ''));
      }
    }
  };
}

/**
 * The locks with another holder than before. A renewed lock has not changed for the clients that
 * wait.
 */
function changedLocks(before: Tree<Lock>, after: Tree<Lock>): readonly LockChange[] {
  if (before === after) return [];
  const changed = (from: Tree<Lock>, to: Tree<Lock>, isHeld: boolean) =>
    [...entriesFrom(from)].flatMap(([lock, { owner, token }]): readonly LockChange[] => {
      return valueIn(to, lock)?.token === token ? [] : [{ lock, owner, token, isHeld }];
    });
  return [...changed(before, after, false), ...changed(after, before, true)];
}

export type Watch = InstanceType<ReturnType<typeof Watch<Constructor<Store>>>>;
