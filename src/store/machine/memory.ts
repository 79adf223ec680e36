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
import { MAX_VALUE_BYTES, NEEDS_ESCAPE } from '../../fields.ts';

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
  /** Replaces the budget `links` if the user sets the number of links with `--keep-links`. */
  requestedLinks: { fraction: 1 / 6, maxBytes: Number.POSITIVE_INFINITY },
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
export const MAX_LINK_GROWTH = (MAX_VALUE_BYTES / 8) * ENTRY_BYTES;
/** The overhead of a link besides its command: its object and its ids. */
export const LINK_BYTES = 150;
/** In a snapshot, a character outside of ASCII is written like `\u00e9`. */
const ESCAPED_BYTES = 6;
/** V8 copies a shorter substring instead of making it a view. */
const MIN_VIEW_LENGTH = 13;
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;
const FIRST_PRINTABLE = 0x20;
const LAST_PRINTABLE = 0x7e;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/**
 * Estimates the bytes of a key-value entry. Each text counts as the larger of its size in the heap
 * and its size in a snapshot.
 */
export function entryBytes(key: string, value = ''): number {
  return ENTRY_BYTES + textBytes(key) + textBytes(value);
}

function textBytes(text: string): number {
  return NEEDS_ESCAPE.test(text) ? Math.max(heapBytes(text), snapshotBytes(text)) : text.length;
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

function snapshotBytes(text: string): number {
  let bytes = text.length;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    if (code < FIRST_PRINTABLE || code > LAST_PRINTABLE) bytes += ESCAPED_BYTES - 1;
    else if (code === QUOTE || code === BACKSLASH) bytes += 1;
  }
  return bytes;
}

/**
 * Returns a copy of a string. Unlike a substring, the copy keeps no larger string alive. JavaScript
 * has no function to copy a string, but `JSON.parse` returns such a copy.
 */
export function detachString(text: string): string {
  return text.length < MIN_VIEW_LENGTH ? text : JSON.parse(JSON.stringify(text));
}
