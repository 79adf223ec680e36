/**
 * Keeps a store's state within its memory budget, so that its keys always fit another store with
 * the same budget. Only the server that proposes a command checks this: see `memory.ts`.
 */
import { isUpdate, type Link } from '../chain.ts';
import type { Refusal } from '../contracts.ts';
import { formatUsage, MAX_LINK_GROWTH } from './machine/memory.ts';
import type { StateMachine } from './machine/state-machine.ts';
import { isBatch } from './messages/links.ts';
import type { ParsedLine, ParsedValue, ParsedValues } from './parsed-values.ts';

export const FULL_ADVICE = 'delete keys, or give all servers a larger --max-old-space-size';
const MEMORY_RESERVED_MESSAGE =
  'the free memory of the store is reserved for waiting commands: try again';

/** What a machine's current state leaves of a budget. Create a new one after the state changes. */
export class MemoryLimit {
  readonly usedBytes: number;
  readonly allowedBytes: number;
  readonly #machine: StateMachine;
  /** Negative if the server has restarted with less memory. */
  readonly #freeBytes: number;

  constructor(machine: StateMachine, allowedBytes: number) {
    this.#machine = machine;
    this.usedBytes = machine.bytes ?? 0;
    this.allowedBytes = allowedBytes;
    this.#freeBytes = allowedBytes - this.usedBytes;
  }

  /** The refusal of a command that does not fit. */
  get refusal(): Refusal {
    const usage = formatUsage(this.usedBytes, this.allowedBytes);
    return {
      why: `the store is full: it uses ${usage}: ${FULL_ADVICE}`,
      master: null,
      isFull: true,
    };
  }

  /** Returns whether there is room for this value, if it is applied next. */
  fits(value: ParsedValue): boolean {
    if (this.#fitsInto(this.#freeBytes, value)) return true;
    return !value.isGroup && !!this.#machine.needsNoRoom?.(value.text);
  }

  /** Refuses a value if it does not fit, or if its room is reserved for waiting commands. */
  checkAdmission(value: ParsedValue, reservedBytes: number): Refusal | null {
    if (this.#fitsInto(this.#freeBytes - reservedBytes, value)) return null;
    if (!this.fits(value)) return this.refusal;
    // A full store still admits an overwrite that needs no extra memory. But a queued transaction
    // may first delete that key and fill the freed space, so that the overwrite grows the store.
    // So while memory is reserved, admit only commands that can never grow the store.
    const cannotGrow = ({ line }: ParsedLine) => this.#machine.canGrow?.(line) === false;
    const isSafe = reservedBytes === 0 || value.commands.every(cannotGrow);
    return isSafe ? null : { why: MEMORY_RESERVED_MESSAGE, master: null };
  }

  /**
   * Ends a batch before the first value that may not fit together with the earlier ones. The
   * caller must have checked that the first value `fits`.
   */
  trim(link: Link, values: ParsedValues): Link {
    if (!isBatch(link) || this.#freeBytes >= MAX_LINK_GROWTH) return link;
    let growth = 0;
    const end = link.batch.findIndex((innerLink, index) => {
      if (isUpdate(innerLink)) growth += this.growthOf(values.of(innerLink));
      return index > 0 && growth > Math.max(0, this.#freeBytes);
    });
    if (end === -1) return link;
    return end === 1 ? (link.batch[0] as Link) : { ...link, batch: link.batch.slice(0, end) };
  }

  /** Returns an upper bound on the bytes that a value adds to the state. */
  growthOf({ commands }: ParsedValue): number {
    const machine = this.#machine;
    return commands.reduce(
      (sum, { line, parsed }) => sum + (machine.estimateGrowth?.(line, parsed) ?? 0),
      0,
    );
  }

  /** Estimates nothing while there is room for any link. */
  #fitsInto(bytes: number, value: ParsedValue): boolean {
    return bytes >= MAX_LINK_GROWTH || this.growthOf(value) <= bytes;
  }
}
