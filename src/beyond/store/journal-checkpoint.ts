/**
 * A checkpoint: the whole state with which a journal begins, split into short lines.
 *
 * One line for a large state would block the server while it is encoded, and could be longer than
 * V8's longest string. So the first line holds the state with its large lists and records emptied,
 * and the following lines fill them, as ordinary changes.
 */
import { isRecord } from '../../wire/shapes.ts';

/** A line is this many times shorter than a piece of a new journal. */
const LINES_PER_PIECE = 4;
/** The estimate for a number, a boolean or null. */
const SCALAR_LENGTH = 6;

/** Yields the contents of the lines of a checkpoint. All but the last one have `isPart`. */
export function* checkpointLines(state: object, pieceBytes: number): Generator<object, void> {
  const maxLength = pieceBytes / LINES_PER_PIECE;
  if (!isLarge(state, maxLength)) return yield { state };
  let line: object = { state: {} };
  for (const change of changesToFill(state, maxLength)) {
    yield { isPart: true, ...line };
    line = change;
  }
  yield line;
}

/** Yields the changes that turn an empty list or record into this one. */
function* changesToFill(whole: object, maxLength: number): Generator<object, void> {
  const isList = Array.isArray(whole);
  let batch: [key: string, value: unknown][] = [];
  let length = 0;
  const flush = () => {
    const change = isList
      ? { add: batch.map(([, value]) => value) }
      : { set: Object.fromEntries(batch) };
    [batch, length] = [[], 0];
    return change;
  };
  for (const [key, value] of isList ? whole.entries() : Object.entries(whole)) {
    const isSplit = isLarge(value, maxLength);
    const entry = isSplit ? (Array.isArray(value) ? [] : {}) : value;
    batch.push([`${key}`, entry]);
    length += (isList ? 0 : `${key}`.length) + estimatedLength(entry, maxLength) + 1;
    if (isSplit || length >= maxLength) yield flush();
    if (!isSplit) continue;
    for (const change of changesToFill(value, maxLength)) yield { in: { [key]: change } };
  }
  if (batch.length > 0) yield flush();
}

function isLarge(value: unknown, maxLength: number): value is object {
  return typeof value === 'object' && estimatedLength(value, maxLength) > maxLength;
}

/**
 * Estimates the length of a value as JSON, without escapes. Stops counting above `limit`, so a
 * large value takes no longer than a small one.
 */
export function estimatedLength(value: unknown, limit: number): number {
  if (typeof value === 'string') return value.length + 2;
  let length = 2;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length && length <= limit; index += 1) {
      length += estimatedLength(value[index], limit - length) + 1;
    }
  } else if (isRecord(value)) {
    for (const key in value) {
      if (length > limit) break;
      length += key.length + estimatedLength(value[key], limit - length) + 4;
    }
  } else return SCALAR_LENGTH;
  return length;
}
