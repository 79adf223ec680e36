/**
 * The links of the log in memory: appended at the end, and dropped from the start by compaction.
 *
 * Saved data must be immutable, so every save needs its own copy of the list. Copying twenty
 * thousand links would take longer than the save itself. So the links are kept in blocks: a full
 * block never changes, and only the last, partial block is copied.
 *
 * Compaction drops whole blocks, so a block is also limited in bytes.
 */
import type { Link } from '../../chain.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { commandBytes } from '../machine/memory.ts';

type Block = readonly Link[];

/**
 * A block may always hold this share of the list. While a peer downloads, the log can grow far
 * beyond its usual length, and with short blocks each save would copy a long list of them.
 */
const BLOCK_SHARE_OF_LENGTH = 1 / 2_000;

/** The links as they are saved on disk. */
export interface LinkBlocks {
  /** The full blocks, which may differ in length. */
  readonly blocks: readonly Block[];
  /** The links after the full blocks. */
  readonly links: readonly Link[];
}

/** Consecutive links, oldest first. The owner must bound the list by calling `dropOldest`. */
export class LinkList {
  readonly #maxBlockLength: number;
  readonly #maxBlockBytes: number;
  #blocks: readonly Block[] = [];
  /** The links after the full blocks. */
  #tail: Link[] = [];
  /** The size of each block in bytes, and of the tail. */
  #blockBytes: number[] = [];
  #tailBytes = 0;
  #length = 0;
  #bytes = 0;

  /** A block is full at `maxBlockBytes`, or at `maxBlockLength` links unless the list is long. */
  constructor(
    maxBlockLength: number,
    { blocks, links }: LinkBlocks = { blocks: [], links: [] },
    maxBlockBytes = Number.POSITIVE_INFINITY,
  ) {
    this.#maxBlockLength = maxBlockLength;
    this.#maxBlockBytes = maxBlockBytes;
    // Reuse the blocks if possible. The journal finds changes by object identity, so it would write
    // a copied block to disk again.
    const length = sum(blocks.map((block) => block.length));
    const canReuseBlocks = blocks.every((block) => block.length <= this.#fullBlockLength(length));
    if (canReuseBlocks) {
      this.#blocks = blocks;
      this.#blockBytes = blocks.map((block) => sum(block.map(estimateBytes)));
      this.#length = length;
      this.#bytes = sum(this.#blockBytes);
    }
    for (const block of canReuseBlocks ? [links] : [...blocks, links]) {
      for (const link of block) this.push(link);
    }
  }

  get length(): number {
    return this.#length;
  }

  /** The size of all links, as estimated by `estimateBytes`. */
  get bytes(): number {
    return this.#bytes;
  }

  push(link: Link): void {
    const bytes = estimateBytes(link);
    this.#length += 1;
    this.#bytes += bytes;
    this.#tail.push(link);
    this.#tailBytes += bytes;
    const maxLength = this.#fullBlockLength(this.#length);
    if (this.#tail.length < maxLength && this.#tailBytes < this.#maxBlockBytes) return;
    this.#blocks = [...this.#blocks, this.#tail];
    this.#blockBytes.push(this.#tailBytes);
    this.#tail = [];
    this.#tailBytes = 0;
  }

  #fullBlockLength(listLength: number): number {
    return Math.max(this.#maxBlockLength, Math.floor(BLOCK_SHARE_OF_LENGTH * listLength));
  }

  at(index: number): Link | undefined {
    return this.slice(index, 1)[0];
  }

  /** Returns up to `maxCount` links, starting at index `from`. */
  slice(from: number, maxCount: number): readonly Link[] {
    const until = from + maxCount;
    const parts: Block[] = [];
    // Go through the blocks from the newest, because most callers want recent links.
    let start = this.#length;
    for (let index = this.#blocks.length; index >= 0 && start > from; index -= 1) {
      const block = this.#blocks[index] ?? this.#tail;
      start -= block.length;
      if (start < until) parts.push(block.slice(Math.max(0, from - start), until - start));
    }
    return parts.reverse().flat();
  }

  /**
   * Counts the newest links that fit into `maxBytes`. The last, partial block always counts. Each
   * earlier block counts only if all of it fits.
   */
  countNewestWithinBytes(maxBytes: number): number {
    let bytes = this.#tailBytes;
    let count = this.#tail.length;
    for (let index = this.#blocks.length - 1; index >= 0; index -= 1) {
      const block = this.#blocks[index];
      const blockBytes = this.#blockBytes[index];
      if (block === undefined || blockBytes === undefined) {
        throw new Error(`block ${index} of the log, or its size, is missing`);
      }
      bytes += blockBytes;
      if (bytes > maxBytes) break;
      count += block.length;
    }
    return count;
  }

  /** Drops up to `count` of the oldest links, rounded down to whole blocks. */
  dropOldest(count: number): void {
    const minLength = this.#length - count;
    let droppedBlocks = 0;
    for (const { length } of this.#blocks) {
      if (this.#length - length < minLength) break;
      this.#length -= length;
      droppedBlocks += 1;
    }
    this.#blocks = this.#blocks.slice(droppedBlocks);
    this.#bytes -= sum(this.#blockBytes.splice(0, droppedBlocks));
  }

  /** The links in the form in which they are saved. Later changes do not affect the result. */
  get savedForm(): LinkBlocks {
    return { blocks: this.#blocks, links: this.#tail.slice() };
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Estimates the size of a link: the larger of its JSON size and its commands' heap size. */
function estimateBytes(link: Link): number {
  return Math.max(encodedBytes(link), commandBytes(link));
}
