/**
 * The memory budget of a key-value store, and estimates of memory use.
 *
 * The state is in memory up to three times: as keys and values, as the text of the current
 * snapshot, and as the text of the next one while that is written. Memory is also needed for links,
 * for queued commands, and for the recent changes that are sent to clients who watch keys. So each
 * large consumer gets a share of the process's memory, and the shares are small enough for
 * everything to fit. Only the server that receives a command checks the budget. Once a command is
 * chosen, every server applies it regardless of memory, or their states would diverge.
 *
 * The estimates follow V8. It stores a string with one byte per character, or with two if any
 * character is outside Latin-1. A substring is only a view that keeps its whole source string
 * alive. So a store never keeps a substring of a command: see `detachString`.
 */
import { isUpdate, type Link, unbatchLink } from '../../chain.ts';
import type { LayerEnvironment } from '../../environment.ts';
import { MAX_VALUE_BYTES } from '../../fields.ts';
import { borrowUtf8, NEEDS_ESCAPE, sumOfWidths } from '../../validation/encoded-bytes.ts';
import { MAX_BATCH_BYTES } from '../messages/messages.ts';

/** A share of the process's memory. */
interface Share {
  readonly fraction: number;
  /** The upper limit, however much memory there is. */
  readonly maxBytes: number;
}

export const MEMORY_BUDGETS = {
  /** The keys and values. Above `maxBytes`, a snapshot could not be sent to another server. */
  state: { fraction: 1 / 8, maxBytes: 500_000_000 },
  /** The links that compaction keeps. The log grows to twice this size, or more. */
  links: { fraction: 1 / 16, maxBytes: 4_000_000 },
  /** The size to which a log of long writes may grow in any case, so that snapshots stay rare. */
  spareLinks: { fraction: 1 / 32, maxBytes: 48_000_000 },
  /** Replaces the budget `links` if the user sets the number of links with `--keep-links`. */
  requestedLinks: { fraction: 1 / 6, maxBytes: Number.POSITIVE_INFINITY },
  /** One batch. A lagging server buffers dozens of them. */
  batch: { fraction: 1 / 1_000, maxBytes: MAX_BATCH_BYTES },
  /** The recent changes that are kept for clients who watch keys. */
  changes: { fraction: 1 / 16, maxBytes: 50_000_000 },
} as const satisfies Record<string, Share>;

/** Returns a budget in bytes for this server; the upper limit if its memory is unknown. */
export function budgetBytes(share: Share, { memoryBytes }: LayerEnvironment): number {
  return memoryBytes === undefined
    ? share.maxBytes
    : Math.min(share.maxBytes, share.fraction * memoryBytes);
}

/** Formats used and allowed bytes, like "1.2 of 6.6 MB". */
export function formatUsage(usedBytes: number, allowedBytes: number): string {
  return `${(usedBytes / 1e6).toFixed(1)} of ${(allowedBytes / 1e6).toFixed(1)} MB`;
}

/** The overhead of a key-value entry besides its text: its objects and its map node. */
const ENTRY_BYTES = 250;
/**
 * An upper bound on the bytes that one link adds to the state. The worst link is a batch of groups of
 * tiny commands: each has 9 bytes of JSON, and adds an entry.
 */
export const MAX_LINK_GROWTH = (MAX_BATCH_BYTES / 8) * ENTRY_BYTES;
/** The same without a master, where a batch is no larger than a value. */
export const MAX_SMALL_LINK_GROWTH = (MAX_VALUE_BYTES / 8) * ENTRY_BYTES;
/** The overhead of a link besides its command: its object and its ids. */
export const LINK_BYTES = 150;
/** In a snapshot, a UTF-16 unit outside of printable ASCII is written like `\u00e9`. */
const ESCAPED_BYTES = 6;
/** For each byte of UTF-8, the bytes that it takes in a snapshot. */
const SNAPSHOT_WIDTHS = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (byte >= 0xf0) return 2 * ESCAPED_BYTES; // it begins a character of two units
  if (byte >= 0x80 && byte < 0xc0) return 0; // it continues a character
  if (byte < 0x20 || byte > 0x7e) return ESCAPED_BYTES;
  return '"\\'.includes(String.fromCharCode(byte)) ? 2 : 1;
});
/** V8 copies a shorter substring instead of making it a view. */
const MIN_VIEW_LENGTH = 13;
/** From this length on, `detachString` avoids JSON. */
const MIN_LONG_LENGTH = 500;
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;
const decoder = new TextDecoder();

/**
 * Estimates the bytes of a key-value entry. Each text counts as the larger of its size in the heap
 * and its size in a snapshot.
 */
export function entryBytes(key: string, value = ''): number {
  return ENTRY_BYTES + textBytes(key) + textBytes(value);
}

function textBytes(text: string): number {
  if (!NEEDS_ESCAPE.test(text)) return text.length;
  return Math.max(heapBytes(text), sumOfWidths(text, SNAPSHOT_WIDTHS));
}

/** Estimates the bytes of a link in the heap. */
export function linkBytes(link: Link): number {
  return unbatchLink(link).length * LINK_BYTES + commandBytes(link);
}

/** Returns the bytes that the text of a link's commands takes in the heap. */
export function commandBytes(link: Link): number {
  return unbatchLink(link).reduce(
    (sum, innerLink) => sum + (isUpdate(innerLink) ? heapBytes(innerLink.update) : 0),
    0,
  );
}

/**
 * Returns how many bytes a string's characters take. The string must come from `detachString`: a
 * substring may keep more memory alive.
 */
export function heapBytes(text: string): number {
  return BEYOND_LATIN_1.test(text) ? 2 * text.length : text.length;
}

/**
 * Returns a copy of a string. Unlike a substring, the copy keeps no larger string alive, and takes
 * one byte per character if it can. JavaScript has no function for that. `JSON.parse` returns such
 * a copy, but is slow for a long text.
 */
export function detachString(text: string): string {
  if (text.length < MIN_VIEW_LENGTH) return text;
  if (text.length < MIN_LONG_LENGTH) return JSON.parse(JSON.stringify(text));
  return BEYOND_LATIN_1.test(text) ? structuredClone(text) : decoder.decode(borrowUtf8(text));
}
