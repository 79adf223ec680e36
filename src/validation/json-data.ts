/** Checks that data survives a trip through JSON text, and keeps it from changing afterwards. */
import { isRecord } from './shapes.ts';

/** Deeper data could overflow the stack on one server and not on another. It also ends cycles. */
export const MAX_DEPTH = 100;

/** The name of a value, and the keys that lead to a part of it. */
export type Path = (string | number)[];

/**
 * Freezes a value and all its parts. Throws a `TypeError` that names a part that JSON would change.
 * A property that is `undefined` counts as missing. `previous` must have passed this function: the
 * parts that are at the same place there cost no time, however large they are.
 */
export function freezeInPlace(value: unknown, previous: unknown, path: Path): void {
  if (isJsonPrimitive(value)) return;
  checkJsonContainer(value, path);
  if (value === previous) return;
  checkDepth(path, 1);
  if (Array.isArray(value)) freezeItems(value, Array.isArray(previous) ? previous : [], path);
  else freezeFields(value, isRecord(previous) ? previous : {}, path);
  Object.freeze(value);
}

function freezeItems(items: readonly unknown[], previous: readonly unknown[], path: Path): void {
  const dropped = Math.max(0, previous.indexOf(items[0])); // a log loses items at its front
  for (let index = 0; index < items.length; index += 1) {
    const item = items[index];
    const before = previous[index + dropped];
    if (item !== before || item === undefined) freezeInPlace(item, before, [...path, index]);
  }
}

function freezeFields(fields: JsonContainer, previous: JsonContainer, path: Path): void {
  for (const key of Object.keys(fields)) {
    const field = fields[key];
    if (field === undefined || isJsonPrimitive(field)) continue;
    const before = Object.hasOwn(previous, key) ? previous[key] : undefined;
    if (field !== before) freezeInPlace(field, before, [...path, key]);
  }
}

/** An array or a plain object. */
export type JsonContainer = Readonly<Record<string | number, unknown>>;

export function isJsonPrimitive(value: unknown): value is string | number | boolean | null {
  const type = typeof value;
  return type === 'string' || type === 'boolean' || value === null || Number.isFinite(value);
}

/** Throws a `TypeError` unless the value at `path`, which is no JSON primitive, is a container. */
export function checkJsonContainer(value: unknown, path: Path): asserts value is JsonContainer {
  let what = typeof value === 'number' || value === undefined ? `${value}` : null;
  if (typeof value === 'object' && value !== null) {
    if (Array.isArray(value) || isPlainObject(value)) return;
    what = `an instance of ${value.constructor?.name}`;
  }
  throw new TypeError(
    `${path.join('.')} is ${what ?? `a ${typeof value}`}, which JSON cannot hold`,
  );
}

/** Throws a `TypeError` if a part with `depth` levels is too deep for its place. */
export function checkDepth(path: Path, depth: number): void {
  if (path.length - 1 + depth <= MAX_DEPTH) return;
  throw new TypeError(`${path[0]} has a cycle, or more than ${MAX_DEPTH} levels`);
}

/** Does not compare with `Object.prototype`, because some test runners have several of those. */
function isPlainObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** The limit for a file. A journal needs two levels for each level of the data that changes. */
export const MAX_TEXT_DEPTH = 500;

/** The end of the error for a text that `isNestedTooDeeply`. */
export const TOO_DEEP = `is nested deeper than the limit of ${MAX_TEXT_DEPTH} levels`;

/**
 * Tests JSON text before it is parsed. `JSON.parse` takes any depth, but `JSON.stringify` and other
 * recursive code would then overflow the stack.
 */
export function isNestedTooDeeply(text: string): boolean {
  if (text.length <= MAX_TEXT_DEPTH) return false;
  let depth = 0;
  for (let index = 0; index < text.length && depth <= MAX_TEXT_DEPTH; index += 1) {
    const character = text[index];
    if (character === '"') index = endOfString(text, index);
    else if (character === '[' || character === '{') depth += 1;
    else if (character === ']' || character === '}') depth -= 1;
  }
  return depth > MAX_TEXT_DEPTH;
}

/** Matches a part of a JSON string. The bound keeps a long string from overflowing the stack. */
const STRING_PART = /[^"\\]*(?:\\.[^"\\]*){0,1000}/sy;

/** Returns the index of the quote that closes the string at `start`, or else the text's end. */
function endOfString(text: string, start: number): number {
  let end = start + 1;
  while (end < text.length - 1 && text[end] !== '"') {
    STRING_PART.lastIndex = end;
    STRING_PART.test(text);
    end = STRING_PART.lastIndex;
  }
  return end;
}
