/**
 * Splits a checkpoint into short lines.
 *
 * A large state in one line would block the server while it is encoded, and could exceed V8's
 * maximum string length. So the first line holds the state with its large lists and records
 * emptied, and the following lines fill them in. These lines have the same format as the changes
 * that later saves append to the journal.
 */
import { isRecord } from '../../validation/shapes.ts';

/** The target number of lines per `JournalPiece`. */
const LINES_PER_PIECE = 4;
/** The assumed size of a list entry, for deciding whether a list needs lines of its own. */
const BYTES_PER_ENTRY = 2_000;
/** A list or record with more characters of JSON than this is never written in one line. */
const MAX_UNSPLIT_LENGTH = 16_000;
/** The estimated JSON length of a number, a boolean or null. */
const SCALAR_LENGTH = 6;
/** The length of the quotes around a string, or of the brackets around a list or record. */
const DELIMITERS_LENGTH = 2;
/** The length of the punctuation of a field: the key's quotes, the colon and the comma. */
const FIELD_PUNCTUATION_LENGTH = 4;

/** A list or record that the first line leaves empty, and the keys that lead to it. */
type Deferred = readonly [path: readonly string[], value: object];

/** Yields the contents of the lines of a checkpoint. */
export function* checkpointLines(state: object, pieceBytes: number): Generator<object, void> {
  const deferred: Deferred[] = [];
  const maxEntriesPerList = pieceBytes / BYTES_PER_ENTRY;
  let line: object = { state: stripLargeValues(state, [], maxEntriesPerList, deferred) };
  for (const [path, value] of deferred) {
    for (const change of changesToFill(value, pieceBytes / LINES_PER_PIECE)) {
      yield { isPart: true, ...line }; // not the last line, since `change` follows
      // Wraps the change in one `in` for each key of its path.
      line = path.reduceRight((inner, key) => ({ in: { [key]: inner } }), change);
    }
  }
  yield line;
}

/** Returns the value with its long lists and large records emptied; adds these to `deferred`. */
function stripLargeValues(
  value: unknown,
  path: readonly string[],
  maxEntries: number,
  deferred: Deferred[],
): unknown {
  const stripChild = (key: string | number, child: unknown) =>
    stripLargeValues(child, [...path, `${key}`], maxEntries, deferred);
  const defer = (container: object) => {
    deferred.push([path, container]);
    return emptyLike(container);
  };
  if (path.length > 0 && isLarge(value)) return defer(value);
  if (isRecord(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, child]) => [key, stripChild(key, child)]),
    );
  }
  if (!Array.isArray(value)) return value;
  const hasLongInnerList = value.some((child) => Array.isArray(child) && child.length > maxEntries);
  if (hasLongInnerList) {
    // Keep the outer list in the first line, and defer only the long lists inside it.
    return value.map((child, index) => (Array.isArray(child) ? stripChild(index, child) : child));
  }
  return value.length + countNestedEntries(value) <= maxEntries ? value : defer(value);
}

/** Counts the entries of all lists that are direct elements of `list`. */
export function countNestedEntries(list: readonly unknown[]): number {
  return list.reduce((sum: number, child) => sum + (Array.isArray(child) ? child.length : 0), 0);
}

/** Yields the changes that turn an empty list or record into this one. */
function* changesToFill(container: object, maxLength: number): Generator<object, void> {
  const isList = Array.isArray(container);
  let batch: [key: string, value: unknown][] = [];
  let length = 0;
  const flush = () => {
    const change = isList
      ? { add: batch.map(([, value]) => value) }
      : { set: Object.fromEntries(batch) };
    batch = [];
    length = 0;
    return change;
  };
  for (const [key, value] of isList ? container.entries() : Object.entries(container)) {
    const isSplit = isLarge(value);
    const entry = isSplit ? emptyLike(value) : value;
    batch.push([`${key}`, entry]);
    length += (isList ? 0 : `${key}`.length) + estimatedLength(entry, maxLength);
    if (isSplit || length >= maxLength) yield flush();
    if (!isSplit) continue;
    for (const change of changesToFill(value, maxLength)) yield { in: { [key]: change } };
  }
  if (batch.length > 0) yield flush();
}

function isLarge(value: unknown): value is object {
  return (
    typeof value === 'object' && estimatedLength(value, MAX_UNSPLIT_LENGTH) > MAX_UNSPLIT_LENGTH
  );
}

function emptyLike(value: object): object {
  return Array.isArray(value) ? [] : {};
}

/**
 * Estimates the length of a value as JSON, without escapes. Stops counting above `limit`, so a
 * large value takes no longer than a small one.
 */
export function estimatedLength(value: unknown, limit: number): number {
  if (typeof value === 'string') return value.length + DELIMITERS_LENGTH;
  let length = DELIMITERS_LENGTH;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length && length <= limit; index += 1) {
      length += estimatedLength(value[index], limit - length) + 1;
    }
  } else if (isRecord(value)) {
    for (const key in value) {
      if (length > limit) break;
      length += key.length + estimatedLength(value[key], limit - length) + FIELD_PUNCTUATION_LENGTH;
    }
  } else return SCALAR_LENGTH;
  return length;
}
