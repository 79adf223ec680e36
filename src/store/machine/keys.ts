/**
 * The keys of the replicated key-value store, with their values and versions.
 *
 * The *version* of a key is the number of the instance that last changed it. A key may return to an
 * earlier value, but never to an earlier version. If instance 17 changes a key several times, the
 * versions are 17, 17.2, 17.3 and so on. After an import they are higher: see `numbering.ts`.
 *
 * The entries are in a persistent (immutable) map. Each command creates a new map that shares
 * nearly all nodes with the old one. So a snapshot is just a reference, and can be serialized
 * later.
 */
import { detachString, entryBytes } from './memory.ts';
import type { Numbering } from './numbering.ts';
import { formatResult, KEY_VERSION_PATTERN } from './results.ts';
import {
  countWithPrefix,
  entriesFrom,
  getValue,
  sizeOf,
  type Tree,
  withKey,
  withoutKey,
} from './sorted-map.ts';
import { type Change, type IncrementalDigest, quoteWord } from './state-machine.ts';

/** Maximum length of a list of keys, so that it fits into a datagram. */
const MAX_LIST_LENGTH = 5_000;
/** The marker at the end of a truncated list of entries. */
export const TRUNCATION_MARKER = '…';

/** The value of a key, and its version. */
export interface KeyEntry {
  readonly value: string;
  readonly version: string;
  /** What the entry adds to the digest. */
  readonly hash: number;
  /** What the entry adds to the estimated memory use. */
  readonly bytes: number;
}

export class Keys {
  /** The changes made by the latest command. `KeyValue` resets the list before each command. */
  changes: Change[] = [];
  #entries: Tree<KeyEntry> = null;
  #bytes = 0;
  readonly #digest: IncrementalDigest;
  readonly #numbering: Numbering;
  /** The latest instance that changed a key, and how often that instance changed each key. */
  #changeCounts = { instanceNumber: 0, counts: new Map<string, number>() };

  /** `digest` covers the whole store. This class updates it whenever an entry changes. */
  constructor(digest: IncrementalDigest, numbering: Numbering) {
    this.#digest = digest;
    this.#numbering = numbering;
  }

  get size(): number {
    return sizeOf(this.#entries);
  }

  /** The estimated memory use of all entries. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): KeyEntry | undefined {
    return getValue(this.#entries, key);
  }

  /**
   * Sets a key. Returns the answer, which includes the key's new version if that differs from the
   * instance number.
   */
  set(parsedKey: string, parsedValue: string, instanceNumber: number): string {
    // The arguments are substrings of the command. Copies do not keep the whole command in memory.
    const key = detachString(parsedKey);
    const value = detachString(parsedValue);
    const version = this.#nextVersion(key, instanceNumber);
    const didExist = this.#removeFromTotals(key);
    this.#put(key, value, version);
    this.changes.push({ key, value, version, isNew: !didExist });
    return version === `${instanceNumber}`
      ? formatResult('done')
      : formatResult('doneAs', { version });
  }

  delete(parsedKey: string, instanceNumber: number): string {
    const key = detachString(parsedKey);
    const version = this.#nextVersion(key, instanceNumber);
    this.#removeFromTotals(key);
    this.#entries = withoutKey(this.#entries, key);
    this.changes.push({ key, value: null, version });
    return formatResult('done');
  }

  /** Returns one piece for each entry. Later changes do not affect the result. */
  snapshot(): Iterable<unknown> {
    return toSnapshotEntries(this.#entries);
  }

  /**
   * Adds an entry from a snapshot. Throws, and changes nothing, if the piece is invalid. A snapshot
   * also contains the store's locks, which the caller restores separately.
   */
  restore(piece: unknown): void {
    if (!isSnapshotEntry(piece))
      throw new Error('invalid store entry: expected [key, value, version] or a lock');
    const [key, value, version] = piece;
    if (this.get(key) !== undefined) throw new Error('duplicate key in the snapshot');
    this.#put(key, value, version);
  }

  /**
   * Lists up to `limit` entries with this prefix as `KEY VERSION VALUE`, starting after the key
   * `after`. A truncated list ends with `TRUNCATION_MARKER`.
   */
  listEntries(prefix: string, limit: number, after: string | null): string {
    const listed: string[] = [];
    let length = 0;
    for (const [key, { value, version }] of this.#scanPrefix(prefix, after)) {
      const entry = `${quoteWord(key)} ${version} ${quoteWord(value)}`;
      length += entry.length + 1;
      const isTooLong = length > MAX_LIST_LENGTH && listed.length > 0;
      if (isTooLong || listed.length === limit) return [...listed, TRUNCATION_MARKER].join(' ');
      listed.push(entry);
    }
    return listed.join(' ');
  }

  /**
   * Lists the keys with this prefix in order, as many as fit into a datagram. A truncated list ends
   * with the total, like `… of 900`.
   */
  listKeys(prefix: string): string {
    const listed: string[] = [];
    let length = 0;
    for (const [key] of this.#scanPrefix(prefix, null)) {
      const word = quoteWord(key);
      length += word.length + 1;
      if (length > MAX_LIST_LENGTH) {
        return `${listed.join(' ')} … of ${countWithPrefix(this.#entries, prefix)}`;
      }
      listed.push(word);
    }
    return listed.join(' ');
  }

  /**
   * Yields the entries with this prefix in order, starting after the key `after` if it is given.
   */
  *#scanPrefix(prefix: string, after: string | null): Generator<readonly [string, KeyEntry]> {
    const first = after === null || after < prefix ? prefix : after;
    for (const [key, entry] of entriesFrom(this.#entries, first)) {
      if (!key.startsWith(prefix)) return;
      if (key !== after) yield [key, entry];
    }
  }

  /** Allocates the version for a change of this key in this instance. */
  #nextVersion(key: string, instanceNumber: number): string {
    if (this.#changeCounts.instanceNumber !== instanceNumber) {
      this.#changeCounts = { instanceNumber, counts: new Map() };
    }
    const { counts } = this.#changeCounts;
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    const number = this.#numbering.numberOf(instanceNumber);
    return count === 1 ? `${number}` : `${number}.${count}`;
  }

  #put(key: string, value: string, version: string): void {
    const hash = this.#digest.add(key, version, ' ', value);
    const bytes = entryBytes(key, value);
    this.#entries = withKey(this.#entries, key, { value, version, hash, bytes });
    this.#bytes += bytes;
  }

  /**
   * Subtracts a key from the digest and the byte count, but leaves it in the map. Returns whether
   * the key exists.
   */
  #removeFromTotals(key: string): boolean {
    const entry = this.get(key);
    if (entry === undefined) return false;
    this.#digest.subtract(entry.hash);
    this.#bytes -= entry.bytes;
    return true;
  }
}

function* toSnapshotEntries(entries: Tree<KeyEntry>): Generator<[string, string, string]> {
  for (const [key, { value, version }] of entriesFrom(entries)) yield [key, value, version];
}

/** Returns the `set` command that recreates a snapshot piece; null if the piece is not a key. */
export function toSetCommand(piece: unknown): string | null {
  return isSnapshotEntry(piece) ? `set ${quoteWord(piece[0])} ${quoteWord(piece[1])}` : null;
}

const VERSION_PATTERN = new RegExp(`^${KEY_VERSION_PATTERN}$`);

/** Checks the syntax of a version, like `17` or `17.2`. */
export function isVersion(text: string): boolean {
  return VERSION_PATTERN.test(text);
}

function isSnapshotEntry(entry: unknown): entry is [key: string, value: string, version: string] {
  if (!Array.isArray(entry) || entry.length !== 3) return false;
  const [key, value, version] = entry;
  const isText = typeof key === 'string' && typeof value === 'string';
  return isText && typeof version === 'string' && isVersion(version);
}
