/** A binary min-heap of scheduled actions, ordered by time. It drives the simulator. */

export interface TimerEntry {
  readonly atMs: number;
  /** Breaks ties: the entry that was added first comes first. */
  readonly order: number;
  /** The action to run; null once the entry is cancelled. */
  act: (() => void) | null;
}

export class TimerQueue {
  #heap: TimerEntry[] = [];
  #nextOrder = 0;

  /** The time of the next entry that is not cancelled, or infinity if there is none. */
  get nextAtMs(): number {
    while (this.#heap[0]?.act === null) this.pop();
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  add(atMs: number, act: () => void): TimerEntry {
    const entry: TimerEntry = { atMs, order: this.#nextOrder, act };
    this.#nextOrder += 1;
    this.#siftUp(this.#heap.length, entry);
    return entry;
  }

  /** Removes and returns the earliest entry, which may be a cancelled one. */
  pop(): TimerEntry | undefined {
    const first = this.#heap[0];
    const last = this.#heap.pop();
    if (last !== undefined && last !== first) this.#siftDown(last);
    return first;
  }

  #siftUp(from: number, entry: TimerEntry): void {
    const heap = this.#heap;
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const parentEntry = heap[parent] as TimerEntry;
      if (!isBefore(entry, parentEntry)) break;
      heap[index] = parentEntry;
      index = parent;
    }
    heap[index] = entry;
  }

  #siftDown(entry: TimerEntry): void {
    const heap = this.#heap;
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= heap.length) break;
      const right = heap[child + 1];
      if (right !== undefined && isBefore(right, heap[child] as TimerEntry)) child += 1;
      const childEntry = heap[child] as TimerEntry;
      if (!isBefore(childEntry, entry)) break;
      heap[index] = childEntry;
      index = child;
    }
    heap[index] = entry;
  }
}

function isBefore(a: TimerEntry, b: TimerEntry): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
