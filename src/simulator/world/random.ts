/**
 * A seeded pseudorandom number generator. A seed and a name give the same stream on every machine.
 *
 * Streams with different names are independent. For example, a change in how many numbers a
 * simulation draws for its disks does not affect the numbers that it draws for its network.
 */

/** How many numbers a new stream discards, so that similar seeds give unrelated streams. */
const WARM_UP_ROUNDS = 12;

export class Random {
  // The generator's state: three 32-bit words and a counter.
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** Creates the stream that these seeds and names identify. */
  constructor(...keyParts: readonly (string | number)[]) {
    const text = keyParts.join('/');
    this.#a = hashText(text, 1);
    this.#b = hashText(text, 2);
    this.#c = hashText(text, 3);
    for (let i = 0; i < WARM_UP_ROUNDS; i += 1) this.next();
  }

  /** Returns a number in [0, 1). The generator is Chris Doty-Humphrey's "sfc32". */
  next(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = ((this.#c << 21) | (this.#c >>> 11)) + sum;
    return (sum >>> 0) / 2 ** 32;
  }

  between(low: number, high: number): number {
    return low + (high - low) * this.next();
  }

  /** Returns `10 ** x` for a random `x` in this range. All magnitudes are equally likely. */
  powerOfTen(minExponent: number, maxExponent: number): number {
    return 10 ** this.between(minExponent, maxExponent);
  }

  /** Returns an integer in [0, `limit`). */
  below(limit: number): number {
    return Math.floor(this.next() * limit);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(choices: readonly T[]): T {
    const choice = choices[this.below(choices.length)];
    if (choice === undefined) throw new Error('cannot pick from an empty list');
    return choice;
  }
}

/** Hashes a text to 32 bits (FNV-1a, then mixed). */
export function hashText(text: string, salt = 0): number {
  let hash = 0x811c9dc5 ^ salt;
  for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return mix(hash);
}

/** Hashes four numbers to a number in [0, 1), for random choices that need no stream. */
export function hashNumbers(a: number, b: number, c: number, d: number): number {
  const hash = mix(mix(mix(mix(a) ^ b) ^ c) ^ d);
  return (hash >>> 0) / 2 ** 32;
}

/** Mixes the bits of a hash (the finalizer of MurmurHash3). */
function mix(hash: number): number {
  let mixed = (hash + 0x9e3779b9) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
