/** A bounded map with FIFO eviction: when it is full, it drops the oldest entry. */
export class RecentMap<Key, Value> {
  readonly #capacity: number;
  readonly #entries = new Map<Key, Value>();
  /** Whether any entry was evicted. If so, a missing key may have been present earlier. */
  hasEvicted = false;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
    if (this.#entries.size <= this.#capacity) return;
    for (const oldest of this.#entries.keys()) {
      this.#entries.delete(oldest);
      this.hasEvicted = true;
      return;
    }
  }

  delete(key: Key): void {
    this.#entries.delete(key);
  }
}
