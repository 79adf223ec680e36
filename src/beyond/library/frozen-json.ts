/**
 * Frozen JSON data with a hash. A node that restores a state from a snapshot must get exactly what
 * the other nodes hold in memory, so only data that survives `JSON.stringify` is accepted.
 *
 * Frozen objects are remembered. A new state usually shares most of its objects with the previous
 * one, and only the new objects are checked, copied and hashed.
 */
import { FNV_OFFSET, mixNumber, mixText } from '../../digest.ts';

/** Deeper data could overflow the stack on one node and not on another. This also ends cycles. */
const MAX_DEPTH = 100;

export interface FrozenJson {
  readonly value: unknown;
  /** A 32-bit hash. It depends on the order of keys, because `apply` can see that order. */
  readonly hash: number;
  /** The length of the JSON text, without escapes. */
  readonly length: number;
  /** The number of nested objects and arrays. */
  readonly depth: number;
}

/** The name of a value, and the keys that lead to a part of it. */
export type Path = (string | number)[];

const frozenObjects = new WeakMap<object, FrozenJson>();

/**
 * Returns a frozen copy. Like JSON, it omits properties that are `undefined`, and turns -0 into 0.
 * Throws a `TypeError`, whose message starts with `name`, for anything else that JSON would change.
 */
export function freezeJson(value: unknown, name: string): FrozenJson {
  return freeze(value, [name]);
}

/** Whether `freezeJson` has made this object. */
export function isFrozenJson(value: object): boolean {
  return frozenObjects.has(value);
}

/** Formats a hash as a digest: eight hexadecimal digits. */
export function formatHash(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}

function freeze(value: unknown, path: Path): FrozenJson {
  if (typeof value === 'string') return primitive(value, `"${value}"`);
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) {
    return primitive(value === 0 ? 0 : value, `${value}`);
  }
  if (typeof value !== 'object') {
    const isPrintable = typeof value === 'number' || value === undefined;
    throw notJson(path, isPrintable ? `${value}` : `a ${typeof value}`);
  }
  const frozen = frozenObjects.get(value) ?? (path.length > MAX_DEPTH ? null : copy(value, path));
  if (frozen !== null && path.length - 1 + frozen.depth <= MAX_DEPTH) return frozen;
  throw new TypeError(`${path[0]} has a cycle, or more than ${MAX_DEPTH} levels`);
}

function primitive(value: unknown, text: string): FrozenJson {
  return { value, hash: mixText(FNV_OFFSET, text), length: text.length, depth: 0 };
}

function copy(source: object, path: Path): FrozenJson {
  const frozen = Array.isArray(source) ? copyArray(source, path) : copyObject(source, path);
  frozenObjects.set(Object.freeze(frozen.value as object), frozen);
  return frozen;
}

function copyArray(source: readonly unknown[], path: Path): FrozenJson {
  const value: unknown[] = [];
  let hash = mixText(FNV_OFFSET, '[]');
  let length = 1;
  let depth = 0;
  for (let index = 0; index < source.length; index += 1) {
    const child = freezeChild(source[index], path, index);
    value.push(child.value);
    hash = mixNumber(mixText(hash, ''), child.hash);
    length += child.length + 1;
    depth = Math.max(depth, child.depth);
  }
  return { value, hash, length, depth: depth + 1 };
}

function copyObject(source: object, path: Path): FrozenJson {
  if (!isPlainObject(source)) throw notJson(path, `an instance of ${source.constructor?.name}`);
  const value: Record<string, unknown> = {};
  let hash = mixText(FNV_OFFSET, '{}');
  let length = 1;
  let depth = 0;
  for (const key of Object.keys(source)) {
    const original = source[key];
    if (original === undefined) continue;
    const child = freezeChild(original, path, key);
    // An assignment fails for `__proto__`, and for the names of a frozen prototype.
    if (key in value) Object.defineProperty(value, key, { value: child.value, enumerable: true });
    else value[key] = child.value;
    const label = `"${key}":`;
    hash = mixNumber(mixText(hash, label), child.hash);
    length += label.length + child.length + 1;
    depth = Math.max(depth, child.depth);
  }
  return { value, hash, length, depth: depth + 1 };
}

function freezeChild(value: unknown, path: Path, key: string | number): FrozenJson {
  path.push(key);
  const frozen = freeze(value, path);
  path.pop();
  return frozen;
}

/** Does not compare with `Object.prototype`, because some test runners have several of those. */
function isPlainObject(value: object): value is Record<string, unknown> {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function notJson(path: Path, what: string): TypeError {
  return new TypeError(`${path.join('.')} is ${what}, which JSON cannot hold`);
}
