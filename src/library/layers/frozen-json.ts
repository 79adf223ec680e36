/**
 * Frozen JSON data with a hash. A node that restores a state from a snapshot must get exactly what
 * the other nodes hold in memory, so only data that survives `JSON.stringify` is accepted.
 *
 * Frozen objects are remembered. A new state usually shares most of its objects with the previous
 * one, and only the new objects are checked, copied and hashed.
 */

import { FNV_OFFSET, mixNumber, mixText } from '../../helpers/digest.ts';
import {
  checkDepth,
  checkJsonContainer,
  isJsonPrimitive,
  type JsonContainer,
  type Path,
} from '../../validation/json-data.ts';
import { createHiddenField } from './hidden-field.ts';

export interface FrozenJson {
  readonly value: unknown;
  /** A 32-bit hash. It depends on the order of keys, because `apply` can see that order. */
  readonly hash: number;
  /** The length of the JSON text, without escapes. */
  readonly length: number;
  /** The number of nested objects and arrays. */
  readonly depth: number;
}

/** The error for a value whose `length` would exceed the limit. */
export class TooLongError extends RangeError {}

const frozenObjects = createHiddenField<FrozenJson>();

/**
 * Returns a frozen copy. Like JSON, it omits properties that are `undefined`, and turns -0 into 0.
 * Throws a `TypeError`, whose message starts with `name`, for anything else that JSON would change.
 * Throws a `TooLongError` as soon as the copy exceeds `maxLength`, and leaves the rest unread.
 */
export function freezeJson(value: unknown, name: string, maxLength = Infinity): FrozenJson {
  try {
    return freeze(value, [name], maxLength);
  } catch (error) {
    if (error instanceof TooLongError) {
      throw new TooLongError(`${name} would exceed ${maxLength} characters of JSON`);
    }
    throw error;
  }
}

/** Whether `freezeJson` has made this object. */
export function isFrozenJson(value: object): boolean {
  return frozenObjects.get(value) !== undefined;
}

/** Formats a hash as a digest: eight hexadecimal digits. */
export function formatHash(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}

/** `room` is the length that the value may have. */
function freeze(value: unknown, path: Path, room: number): FrozenJson {
  if (typeof value === 'string') return primitive(value, `"${value}"`, room);
  if (isJsonPrimitive(value)) return primitive(value === 0 ? 0 : value, `${value}`, room);
  const known = typeof value === 'object' ? frozenObjects.get(value) : undefined;
  const frozen = known ?? copy(value, path, room);
  checkDepth(path, frozen.depth);
  if (frozen.length > room) throw new TooLongError();
  return frozen;
}

function primitive(value: unknown, text: string, room: number): FrozenJson {
  if (text.length > room) throw new TooLongError();
  return { value, hash: mixText(FNV_OFFSET, text), length: text.length, depth: 0 };
}

function copy(source: unknown, path: Path, room: number): FrozenJson {
  checkJsonContainer(source, path);
  checkDepth(path, 1);
  const frozen = Array.isArray(source)
    ? copyArray(source, path, room)
    : copyObject(source, path, room);
  frozenObjects.add(frozen.value as object, frozen);
  Object.freeze(frozen.value);
  return frozen;
}

function copyArray(source: readonly unknown[], path: Path, room: number): FrozenJson {
  const value: unknown[] = [];
  let hash = mixText(FNV_OFFSET, '[]');
  let length = 1;
  let depth = 0;
  for (let index = 0; index < source.length; index += 1) {
    const child = freezeChild(source[index], path, index, room - length);
    value.push(child.value);
    hash = mixNumber(mixText(hash, ''), child.hash);
    length += child.length + 1;
    depth = Math.max(depth, child.depth);
  }
  return { value, hash, length, depth: depth + 1 };
}

function copyObject(source: JsonContainer, path: Path, room: number): FrozenJson {
  const value: Record<string, unknown> = {};
  let hash = mixText(FNV_OFFSET, '{}');
  let length = 1;
  let depth = 0;
  for (const key of Object.keys(source)) {
    const original = source[key];
    if (original === undefined) continue;
    const label = `"${key}":`;
    const child = freezeChild(original, path, key, room - length - label.length);
    // An assignment fails for `__proto__`, and for the names of a frozen prototype.
    if (key in value) Object.defineProperty(value, key, { value: child.value, enumerable: true });
    else value[key] = child.value;
    hash = mixNumber(mixText(hash, label), child.hash);
    length += label.length + child.length + 1;
    depth = Math.max(depth, child.depth);
  }
  return { value, hash, length, depth: depth + 1 };
}

function freezeChild(value: unknown, path: Path, key: string | number, room: number): FrozenJson {
  path.push(key);
  const frozen = freeze(value, path, room);
  path.pop();
  return frozen;
}
