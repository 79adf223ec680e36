/**
 * An interning table. It *interns* items: each distinct one gets a number, in order of first
 * appearance, so equal items share a number.
 */
export class InternTable<T> {
  readonly #items: T[] = [];
  readonly #numbers = new Map<string, number>();

  /**
   * Returns the item's number. `key` defines equality. Throws if the numbers exceed 16 bits,
   * because the model checker packs each number into one character of a string.
   */
  numberOf(item: T, key = JSON.stringify(item)): number {
    const existing = this.#numbers.get(key);
    if (existing !== undefined) return existing;
    if (this.#items.length > 0xffff) {
      throw new Error(
        'the model checker cannot number more than 65536 distinct items in one interning table: ' +
          'explore a smaller configuration',
      );
    }
    this.#numbers.set(key, this.#items.length);
    return this.#items.push(item) - 1;
  }

  /** Returns the item with this number. Throws if there is none. */
  item(number: number): T {
    if (number >= this.#items.length) {
      throw new Error(
        `cannot look up item ${number}: the interning table has only ${this.#items.length} items`,
      );
    }
    return this.#items[number] as T;
  }
}
