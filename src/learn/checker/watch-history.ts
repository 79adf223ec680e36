/**
 * Checks a watcher's notifications against the log. The watcher must receive every change after its
 * starting point exactly once and in order, even if it switches servers.
 *
 * The expected changes come from replaying all links on one state machine, each request once. None
 * of the servers' watch code is used.
 */

import { Answers, MAX_ANSWERED_CLIENTS } from '../../beyond/store/client-table.ts';
import { KeyValue } from '../../beyond/store/key-value.ts';
import { singlesOf } from '../../beyond/store/links.ts';
import type { Change } from '../../beyond/store/state-machine.ts';
import { isUpdate, type Link } from '../../chain.ts';

/** One change of the log, and the id of its event. */
export interface LoggedChange extends Change {
  /**
   * The event id: `17` for the last change of instance 17, `17:2` for its second if more follow.
   */
  readonly id: string;
  readonly instanceNumber: number;
}

/** A key with its value and version. */
export interface KeptKey {
  readonly key: string;
  readonly value: string;
  readonly version: string;
}

/** One entry in a watcher's record. */
export type WatchNote =
  /** The watcher read all its keys as of instance `upTo`, and watches from there. */
  | { readonly note: 'read'; readonly upTo: number; readonly keys: readonly KeptKey[] }
  | { readonly note: 'change'; readonly change: LoggedChange }
  /** The server reported that all changes up to instance `upTo` are delivered. */
  | { readonly note: 'all told'; readonly upTo: number };

/** A watcher's record. It starts from the empty store. */
export interface Watched {
  readonly name: string;
  readonly prefix: string;
  readonly notes: readonly WatchNote[];
}

/** Replays the links and returns all changes, in order. Throws if a link is missing. */
export function changesOf(links: ReadonlyMap<number, Link>): LoggedChange[] {
  const machine = new KeyValue();
  const answers = new Answers(MAX_ANSWERED_CLIENTS);
  const all: LoggedChange[] = [];
  for (let instanceNumber = 1; instanceNumber <= links.size; instanceNumber += 1) {
    const link = links.get(instanceNumber);
    if (link === undefined)
      throw new Error(`no trace contains the link of instance ${instanceNumber}`);
    const changes: Change[] = [];
    for (const one of singlesOf(link).filter(isUpdate)) {
      const request = 'request' in one ? one.request : null;
      if (request !== null && answers.standingOf(request) !== 'new') continue;
      const answer = machine.apply(one.update, instanceNumber);
      changes.push(...machine.changes);
      if (request !== null) answers.remember(request, instanceNumber, answer);
    }
    for (const [index, change] of changes.entries()) {
      const isLast = index === changes.length - 1;
      const id = isLast ? `${instanceNumber}` : `${instanceNumber}:${index + 1}`;
      all.push({ ...change, id, instanceNumber });
    }
  }
  return all;
}

/**
 * Describes the first notification that disagrees with the log, or returns null. The watcher need
 * not have reached the end of the log: see `missingIn`.
 */
export function findWatchContradiction(
  watched: Watched,
  changes: readonly LoggedChange[],
): string | null {
  return followed(watched, changes).wrong;
}

/**
 * Returns the next undelivered change; null if there is none, or the record contradicts the log.
 */
export function missingIn(watched: Watched, changes: readonly LoggedChange[]): LoggedChange | null {
  return followed(watched, changes).next;
}

interface Followed {
  readonly wrong: string | null;
  readonly next: LoggedChange | null;
}

function followed({ name, prefix, notes }: Watched, changes: readonly LoggedChange[]): Followed {
  const its = changesUnder(prefix, changes);
  let told = 0; // the number of changes delivered so far
  for (const note of notes) {
    const wrong = whatIsWrong(note, its, told);
    if (wrong !== null) return { wrong: `${name} ${wrong}`, next: null };
    if (note.note === 'change') told += 1;
    if (note.note === 'read') told = countUpTo(its, note.upTo);
  }
  return { wrong: null, next: its[told] ?? null };
}

/** The changes of these keys. The last of them in an instance has the id of the whole instance. */
function changesUnder(prefix: string, changes: readonly LoggedChange[]): readonly LoggedChange[] {
  const its = changes.filter(({ key }) => key.startsWith(prefix));
  return its.map((change, index) => {
    const { instanceNumber } = change;
    const isLast = its[index + 1]?.instanceNumber !== instanceNumber;
    return isLast ? { ...change, id: `${instanceNumber}` } : change;
  });
}

function whatIsWrong(note: WatchNote, its: readonly LoggedChange[], told: number): string | null {
  const next = its[told];
  if (note.note === 'change') {
    const { change } = note;
    if (next !== undefined && isSame(change, next)) return null;
    const place = its.findIndex((one) => isSame(one, change));
    if (place < 0) return `was told ${nameOf(change)}, which is not in the log`;
    if (place < told) return `was told ${nameOf(change)} twice, or too late`;
    return `was told ${nameOf(change)} before ${nameOf(next as LoggedChange)}`;
  }
  const { upTo } = note;
  if (note.note === 'all told') {
    const isMissing = next !== undefined && next.instanceNumber <= upTo;
    return isMissing ? `was never told ${nameOf(next)}, despite progress up to ${upTo}` : null;
  }
  const known = its[told - 1];
  if (known !== undefined && known.instanceNumber > upTo) {
    return `read the keys of ${upTo} after it was told ${nameOf(known)}`;
  }
  return wrongInKeys(note.keys, its.slice(0, countUpTo(its, upTo)), upTo);
}

function wrongInKeys(
  keys: readonly KeptKey[],
  its: readonly LoggedChange[],
  upTo: number,
): string | null {
  const held = new Map(its.map((change) => [change.key, change]));
  for (const { key, value, version } of keys) {
    const right = held.get(key);
    if (right?.value !== value || right.version !== version) {
      return `read that ${key} is ${JSON.stringify(value)} after ${upTo}, but the log disagrees`;
    }
    held.delete(key);
  }
  const left = [...held.values()].find(({ value }) => value !== null);
  return left === undefined ? null : `did not find ${left.key} after ${upTo}, but it exists`;
}

function countUpTo(its: readonly LoggedChange[], upTo: number): number {
  const after = its.findIndex(({ instanceNumber }) => instanceNumber > upTo);
  return after < 0 ? its.length : after;
}

function isSame(one: LoggedChange, other: LoggedChange): boolean {
  return (
    one.id === other.id &&
    one.instanceNumber === other.instanceNumber &&
    one.key === other.key &&
    one.value === other.value &&
    one.version === other.version
  );
}

function nameOf({ id, key, value, version }: LoggedChange): string {
  const what = value === null ? `delete ${key}` : `set ${key} ${JSON.stringify(value)}`;
  return `"${what}" (${id}, version ${version})`;
}
