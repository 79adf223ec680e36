/** The list behind `UpdateQueue`, and the limits on its size. There is no Paxos in this file. */

import { type ClientLink, isUpdate, type Link } from '../chain.ts';
import type { Refusal } from '../contracts.ts';
import type { LayerEnvironment } from '../environment.ts';
import { isRequestId, isValue } from '../fields.ts';
import { orMissing, validateFields } from '../validation/shapes.ts';

/** Maximum number of values and reads that wait in one server. Any more are refused. */
export const MAX_WAITING = 10_000;
/** Maximum memory for waiting values: in bytes, and as a share of all available memory. */
export const MAX_WAITING_BYTES = 64 * 1_024 * 1_024;
const MAX_MEMORY_SHARE = 1 / 8;
const BYTES_PER_CHARACTER = 2;

/** Links in the order of their arrival, with running totals. */
export class WaitingLinks {
  readonly #links: ClientLink[] = [];
  #valueCount = 0;
  #bytes = 0;

  get links(): readonly ClientLink[] {
    return this.#links;
  }

  get head(): ClientLink | undefined {
    return this.#links[0];
  }

  get length(): number {
    return this.#links.length;
  }

  /** The number of links that are values, and not reads. */
  get valueCount(): number {
    return this.#valueCount;
  }

  push(link: ClientLink): void {
    this.#links.push(link);
    this.#updateTotals(link, 1);
  }

  removeHead(): ClientLink | undefined {
    const head = this.#links.shift();
    if (head !== undefined) this.#updateTotals(head, -1);
    return head;
  }

  removeAt(index: number): void {
    for (const link of this.#links.splice(index, 1)) this.#updateTotals(link, -1);
  }

  removeAll(): ClientLink[] {
    this.#valueCount = 0;
    this.#bytes = 0;
    return this.#links.splice(0);
  }

  /** Returns a refusal if the list has reached a limit, or else null. */
  refusalIfFull(environment: LayerEnvironment): Refusal | null {
    if (this.length < MAX_WAITING) return checkQueueMemory(this.#bytes, environment);
    return { why: `${MAX_WAITING} requests are already waiting`, master: null };
  }

  #updateTotals(link: ClientLink, sign: 1 | -1): void {
    this.#bytes += sign * bytesOf(link);
    if (isUpdate(link)) this.#valueCount += sign;
  }
}

/** The memory that a link takes while it waits. */
export function bytesOf(link: Link): number {
  return isUpdate(link) ? BYTES_PER_CHARACTER * link.update.length : 0;
}

/** Returns a refusal if a queue of this many bytes is full, or else null. */
export function checkQueueMemory(
  bytes: number,
  { memoryBytes = Infinity }: LayerEnvironment,
): Refusal | null {
  const maxBytes = Math.min(MAX_WAITING_BYTES, Math.floor(memoryBytes * MAX_MEMORY_SHARE));
  return bytes < maxBytes ? null : { why: `${maxBytes} bytes are already waiting`, master: null };
}

/**
 * Refuses a value or request id that no server could load from its disk. `decodeDatagram` rejects
 * them too, but a program with its own I/O may call a replica directly.
 */
export function refusalIfInvalid(value: string, requestId?: string): Refusal | null {
  const why = validateFields({ value, requestId }, WRITE_SCHEMA, []);
  return why === null ? null : { why, master: null, isFinal: true };
}

const WRITE_SCHEMA = { value: isValue, requestId: orMissing(isRequestId) };
