/**
 * Checks a watcher's notifications against the log. The watcher must receive every change after its
 * starting point exactly once and in order, even if it switches servers.
 *
 * The expected changes come from replaying all links on one state machine, skipping duplicate
 * requests. None of the servers' watch code is used.
 */

import type { Link } from '../../chain.ts';
import { ClientTable, MAX_CLIENT_TABLE_SIZE } from '../../store/client-table.ts';
import { KeyValue } from '../../store/machine/key-value.ts';
import type { Change } from '../../store/machine/state-machine.ts';
import { applyNewWrites } from './deduplicate.ts';

/** One change of the log, and the id of its notification. */
export interface LoggedChange extends Change {
  /** `17` for the last change of instance 17, and `17:2` for its second change if more follow. */
  readonly id: string;
  readonly instanceNumber: number;
}

/** A key with its value and version. */
export interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly version: string;
}

/** One thing that a watcher observed. The field `note` gives its kind. */
export type WatchEntry =
  /** The watcher read all keys with its prefix as of instance `upTo`, and watches from there. */
  | { readonly note: 'read'; readonly upTo: number; readonly keys: readonly StoredKey[] }
  | { readonly note: 'change'; readonly change: LoggedChange }
  /** A progress notification: the server has delivered all changes up to instance `upTo`. */
  | { readonly note: 'all told'; readonly upTo: number };

/** Everything that one watcher observed. The watcher starts from the empty store. */
export interface WatcherRecord {
  readonly name: string;
  readonly prefix: string;
  /** The watcher's reads and notifications, in order. */
  readonly notes: readonly WatchEntry[];
}

/** Replays the links and returns all changes, in order. Throws if a link is missing. */
export function replayChanges(links: ReadonlyMap<number, Link>): LoggedChange[] {
  const machine = new KeyValue();
  const clientTable = new ClientTable(MAX_CLIENT_TABLE_SIZE);
  const logged: LoggedChange[] = [];
  for (let instanceNumber = 1; instanceNumber <= links.size; instanceNumber += 1) {
    const link = links.get(instanceNumber);
    if (link === undefined)
      throw new Error(
        `cannot replay the log: no trace shows what instance ${instanceNumber} chose`,
      );
    const changes: Change[] = [];
    applyNewWrites(link, instanceNumber, clientTable, ({ update }) => {
      const answer = machine.apply(update, instanceNumber);
      changes.push(...machine.changes);
      return answer;
    });
    for (const [index, change] of changes.entries()) {
      const isLast = index === changes.length - 1;
      const id = isLast ? `${instanceNumber}` : `${instanceNumber}:${index + 1}`;
      logged.push({ ...change, id, instanceNumber });
    }
  }
  return logged;
}

/**
 * Describes the first notification that disagrees with the log, or returns null. The watcher need
 * not have reached the end of the log: see `findUndeliveredChange`.
 */
export function findWatchContradiction(
  record: WatcherRecord,
  changes: readonly LoggedChange[],
): string | null {
  return compareWithLog(record, changes).problem;
}

/**
 * Returns the next undelivered change; null if there is none, or the record contradicts the log.
 */
export function findUndeliveredChange(
  record: WatcherRecord,
  changes: readonly LoggedChange[],
): LoggedChange | null {
  return compareWithLog(record, changes).next;
}

interface ComparisonResult {
  readonly problem: string | null;
  readonly next: LoggedChange | null;
}

function compareWithLog(
  { name, prefix, notes }: WatcherRecord,
  changes: readonly LoggedChange[],
): ComparisonResult {
  const expected = filterByPrefix(prefix, changes);
  let deliveredCount = 0;
  for (const entry of notes) {
    const problem = checkEntry(entry, expected, deliveredCount);
    if (problem !== null) return { problem: `watcher ${name} ${problem}`, next: null };
    if (entry.note === 'change') deliveredCount += 1;
    if (entry.note === 'read') deliveredCount = countUpTo(expected, entry.upTo);
  }
  return { problem: null, next: expected[deliveredCount] ?? null };
}

/**
 * Returns the changes to keys with this prefix. The last such change in an instance gets the plain
 * instance number as its id.
 */
function filterByPrefix(prefix: string, changes: readonly LoggedChange[]): readonly LoggedChange[] {
  const expected = changes.filter(({ key }) => key.startsWith(prefix));
  return expected.map((change, index) => {
    const { instanceNumber } = change;
    const isLast = expected[index + 1]?.instanceNumber !== instanceNumber;
    return isLast ? { ...change, id: `${instanceNumber}` } : change;
  });
}

/** Checks one entry against the expected changes. Returns the problem, or null. */
function checkEntry(
  entry: WatchEntry,
  expected: readonly LoggedChange[],
  deliveredCount: number,
): string | null {
  const next = expected[deliveredCount];
  if (entry.note === 'change') {
    const { change } = entry;
    if (next !== undefined && isSameChange(change, next)) return null;
    const index = expected.findIndex((candidate) => isSameChange(candidate, change));
    if (index < 0) return `received ${formatChange(change)}, which is not in the log`;
    if (index < deliveredCount) return `received ${formatChange(change)} twice, or too late`;
    const skipped = formatChange(next as LoggedChange);
    return `received ${formatChange(change)} before the earlier change ${skipped}`;
  }
  const { upTo } = entry;
  if (entry.note === 'all told') {
    const isMissing = next !== undefined && next.instanceNumber <= upTo;
    return isMissing
      ? `never received ${formatChange(next)}, although the server reported that it had sent ` +
          `all changes up to instance ${upTo}`
      : null;
  }
  const lastDelivered = expected[deliveredCount - 1];
  if (lastDelivered !== undefined && lastDelivered.instanceNumber > upTo) {
    const laterChange = formatChange(lastDelivered);
    return `read the keys as of instance ${upTo} after it had received ${laterChange}`;
  }
  return checkKeys(entry.keys, expected.slice(0, countUpTo(expected, upTo)), upTo);
}

function checkKeys(
  keys: readonly StoredKey[],
  expected: readonly LoggedChange[],
  upTo: number,
): string | null {
  const latestByKey = new Map(expected.map((change) => [change.key, change]));
  for (const { key, value, version } of keys) {
    const latest = latestByKey.get(key);
    if (latest?.value !== value || latest.version !== version) {
      const actual = `${JSON.stringify(value)} (version ${version})`;
      const logged =
        latest === undefined || latest.value === null
          ? 'no such key'
          : `${JSON.stringify(latest.value)} (version ${latest.version})`;
      return `read ${actual} from key ${key} as of instance ${upTo}, but the log has ${logged}`;
    }
    latestByKey.delete(key);
  }
  const unread = [...latestByKey.values()].find(({ value }) => value !== null);
  if (unread === undefined) return null;
  return `did not find key ${unread.key} as of instance ${upTo}, but the log has that key`;
}

/** Counts the changes in the instances up to and including `upTo`. */
function countUpTo(expected: readonly LoggedChange[], upTo: number): number {
  const firstLater = expected.findIndex(({ instanceNumber }) => instanceNumber > upTo);
  return firstLater < 0 ? expected.length : firstLater;
}

function isSameChange(a: LoggedChange, b: LoggedChange): boolean {
  return (
    a.id === b.id &&
    a.instanceNumber === b.instanceNumber &&
    a.key === b.key &&
    a.value === b.value &&
    a.version === b.version
  );
}

function formatChange({ id, key, value, version }: LoggedChange): string {
  const command = value === null ? `delete ${key}` : `set ${key} ${JSON.stringify(value)}`;
  return `"${command}" (notification ${id}, version ${version})`;
}
