/**
 * Keeps a store's state within its memory budget, so that its keys always fit another store with
 * the same budget. Only the server that proposes a command checks this: see `memory.ts`.
 */
import type { Link } from '../chain.ts';
import type { Refusal } from '../contracts.ts';
import { writesOf } from './groups.ts';
import { formatUsage, MAX_LINK_GROWTH } from './machine/memory.ts';
import type { StateMachine } from './machine/state-machine.ts';
import { isBatch } from './messages/links.ts';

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

  /** The reason to refuse a command that does not fit. */
  get fullMessage(): string {
    const usage = formatUsage(this.usedBytes, this.allowedBytes);
    const remedy = 'delete keys, or give all servers a larger --max-old-space-size';
    return `the store is full: it uses ${usage}: ${remedy}`;
  }

  get hasRoomForAnyLink(): boolean {
    return this.#freeBytes >= MAX_LINK_GROWTH;
  }

  /** Returns whether there is room for all commands of a group, beside the reserved bytes. */
  fitsAll(commands: readonly string[], reservedBytes: number): boolean {
    const bytes = this.#freeBytes - reservedBytes;
    // Parse no command while there is room for any link.
    return bytes >= MAX_LINK_GROWTH || this.growthOf(commands) <= bytes;
  }

  /** Returns whether there is room for this command, if it is applied next. */
  fits(command: string): boolean {
    return this.fitsAll([command], 0) || !!this.#machine.needsNoRoom?.(command);
  }

  /** Refuses a command if it does not fit, or if its room is reserved for waiting commands. */
  checkAdmission(command: string, reservedBytes: number): Refusal | null {
    if (this.fitsAll([command], reservedBytes)) return null;
    if (!this.fits(command)) return { why: this.fullMessage, master: null, isFull: true };
    // A full store still admits an overwrite that needs no extra memory. But a queued transaction
    // may first delete that key and fill the freed space, so that the overwrite grows the store.
    // So while memory is reserved, admit only commands that can never grow the store.
    const isSafe = reservedBytes === 0 || this.#machine.canGrow?.(command) === false;
    return isSafe ? null : { why: MEMORY_RESERVED_MESSAGE, master: null };
  }

  /**
   * Ends a batch before the first command that may not fit together with the earlier ones. The
   * caller must have checked that the first command `fits`.
   */
  trim(link: Link): Link {
    if (!isBatch(link) || this.hasRoomForAnyLink) return link;
    let growth = 0;
    const end = link.batch.findIndex((innerLink, index) => {
      growth += this.growthOf(writesOf(innerLink).map(({ update }) => update));
      return index > 0 && growth > Math.max(0, this.#freeBytes);
    });
    if (end === -1) return link;
    return end === 1 ? (link.batch[0] as Link) : { ...link, batch: link.batch.slice(0, end) };
  }

  /** Returns an upper bound on the bytes that these commands add to the state. */
  growthOf(commands: readonly string[]): number {
    return commands.reduce((sum, line) => sum + (this.#machine.estimateGrowth?.(line) ?? 0), 0);
  }
}
