/**
 * Finds the parts of a value that `freezeJson` accepts, but that a node does not keep as they are.
 * A machine that depends on such a part behaves otherwise on a node than in a direct call, or
 * otherwise after a snapshot. `freezeJson` cannot refuse these values, because saved logs have them.
 * A *fault* changes what ordinary code does, so it fails a new command. A *loss* gets a warning.
 *
 * Like freezing, the search costs time only for the objects that a command replaces.
 */
import type { Path } from '../../validation/json-data.ts';
import { freezeJson, isFrozenJson } from './frozen-json.ts';

/** The kinds of loss. Each text continues a sentence that begins with the path of the part. */
const LOSSES = {
  undefined: 'is undefined, so a node drops the property: use null, or leave it out',
  negativeZero: 'is -0, which a node turns into 0: add 0 to it',
  hiddenProperty: 'has a property that JSON omits, so a node drops it: use a plain object or array',
};

const PROTOTYPE_FAULT =
  'has no ordinary prototype, but its copy on a node would have: use a plain object or array';
const TWO_PLACES_FAULT =
  'is one object at two places, but a node makes it two, at the latest in a snapshot, and ' +
  'then ===, includes and indexOf tell them apart: store an id or a copy at one of the places';

/** A description of the first loss of each kind. */
export type Losses = ReadonlyMap<keyof typeof LOSSES, string>;

type Container = Readonly<Record<string | number, unknown>>;

type Visitor = (key: string | number, child: unknown, counterpart: unknown) => void;

const EMPTY: Container = {};
const NO_LOSSES: Losses = new Map();

/** Finds the losses of a value. Skips the parts that are at the same place in `previous`. */
export function findLosses(value: unknown, name: string, previous?: unknown): Losses {
  if (!isContainer(value) && !Object.is(value, -0)) return NO_LOSSES;
  return new Search(value, name, previous).losses;
}

/** Describes a fault of a command or result, or returns null. These may hold an object twice. */
export function findFault(value: unknown, name: string): string | null {
  return isContainer(value) ? new Search(value, name, undefined).fault : null;
}

/**
 * Describes a fault of a state, or returns null. `previous` and `command` are the frozen arguments
 * from which `apply` has made it, and are taken to have no fault themselves.
 */
export function findFaultOfState(
  state: unknown,
  name: string,
  previous?: unknown,
  command?: unknown,
): string | null {
  if (!isContainer(state)) return null;
  const { fault, moved, hasRepeat } = new Search(state, name, previous);
  if (fault !== null) return fault;
  // An object that has moved is at one place only if nothing still holds it at its old place.
  let released = countReleased(moved, command, undefined);
  if (released < moved.size) released += countReleased(moved, previous, state);
  return hasRepeat || released < moved.size ? findObjectAtTwoPlaces(state, name) : null;
}

/**
 * Searches a whole value for an object that it holds twice. Returns a description, or null. By
 * default it skips empty objects and arrays: programs share those, and rarely compare them.
 */
export function findObjectAtTwoPlaces(
  root: unknown,
  name: string,
  mayBeShared: (part: object) => boolean = isEmpty,
): string | null {
  const paths = new Map<unknown, string>([[root, name]]);
  for (const [parent, parentPath] of paths) {
    for (const [key, child] of Object.entries(asContainer(parent))) {
      if (!isContainer(child) || mayBeShared(child)) continue;
      const [path, firstPath] = [`${parentPath}.${key}`, paths.get(child)];
      if (firstPath !== undefined)
        return `${firstPath}, which is also ${path}, ${TWO_PLACES_FAULT}`;
      paths.set(child, path);
    }
  }
  return null;
}

function isEmpty(value: object): boolean {
  // The `length` of frozen JSON counts only one bracket of an empty value.
  if (isFrozenJson(value)) return freezeJson(value, 'value').length === 1;
  return Object.keys(value).length === 0;
}

/** Visits the parts of a value that differ from those of `previous` at the same place. */
class Search {
  readonly losses = new Map<keyof typeof LOSSES, string>();
  /** A description of the first object without an ordinary prototype. */
  fault: string | null = null;
  /** The frozen objects that were not at their place before, except empty ones. */
  readonly moved = new Set<unknown>();
  /** Whether the search has met an object twice that is not empty. */
  hasRepeat = false;
  readonly #created = new Set<unknown>();
  readonly #path: Path = [];

  constructor(value: unknown, name: string, previous: unknown) {
    this.#visit(name, value, previous);
  }

  #visit(key: string | number, value: unknown, previous: unknown): void {
    if (value === undefined) return this.#note('undefined', key);
    if (Object.is(value, -0)) return this.#note('negativeZero', key);
    if (!isContainer(value) || value === previous) return;
    const met = isFrozenJson(value) ? this.moved : this.#created;
    if (met === this.moved && isEmpty(value)) return;
    const { size } = met;
    if (met.add(value).size === size) this.hasRepeat ||= !isEmpty(value);
    else if (met === this.#created) this.#visitCreated(key, value, asContainer(previous));
  }

  #visitCreated(key: string | number, value: Container, previous: Container): void {
    if (!hasOrdinaryPrototype(value)) this.fault ??= this.#describe(key, PROTOTYPE_FAULT);
    this.#path.push(key);
    const count = forEachChild(value, previous, shiftOf(previous, value), this.#visit.bind(this));
    this.#path.pop();
    if (countProperties(value) > count) this.#note('hiddenProperty', key);
  }

  #note(kind: keyof typeof LOSSES, key: string | number): void {
    if (!this.losses.has(kind)) this.losses.set(kind, this.#describe(key, LOSSES[kind]));
  }

  #describe(key: string | number, text: string): string {
    return `${[...this.#path, key].join('.')} ${text}`;
  }
}

/** Counts the `moved` objects in `previous` that `current` does not hold at their old place. */
function countReleased(moved: ReadonlySet<unknown>, previous: unknown, current: unknown): number {
  if (previous === current || !isContainer(previous)) return 0;
  if (moved.has(previous)) return keepsPartOf(previous, current) ? 0 : 1;
  let count = 0;
  forEachChild(previous, asContainer(current), -shiftOf(previous, current), (_key, child, now) => {
    count += countReleased(moved, child, now);
  });
  return count;
}

/** Whether `current` holds `previous`, or a part of it, at the old place. */
function keepsPartOf(previous: unknown, current: unknown): boolean {
  if (!isContainer(previous) || !isContainer(current)) return false;
  if (isFrozenJson(current)) return current === previous;
  let isKept = false;
  forEachChild(current, previous, shiftOf(previous, current), (_key, child, before) => {
    isKept ||= keepsPartOf(before, child);
  });
  return isKept;
}

/** Does not compare with `Object.prototype`, because some test runners have several of those. */
function hasOrdinaryPrototype(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  if (Array.isArray(value)) return Array.isArray(prototype);
  return prototype !== null && Object.hasOwn(prototype, 'isPrototypeOf');
}

/** Also counts symbols, the named properties of an array, and those that are not enumerable. */
function countProperties(value: object): number {
  // The names of a long array's indexes would be expensive.
  const named = Array.isArray(value) ? Object.values(value) : Object.getOwnPropertyNames(value);
  return named.length + Object.getOwnPropertySymbols(value).length;
}

/**
 * Visits each child that JSON keeps, with the child of `other` that has the same key, or an index
 * that is higher by `shift`. Returns their number.
 */
function forEachChild(parent: Container, other: Container, shift: number, visit: Visitor): number {
  if (Array.isArray(parent)) {
    for (let index = 0; index < parent.length; index += 1) {
      visit(index, parent[index], other[index + shift]);
    }
    return parent.length;
  }
  const keys = Object.keys(parent);
  for (const key of keys) visit(key, parent[key], other[key]);
  return keys.length;
}

/**
 * Guesses how many entries an array has lost at its front; negative if it has gained some. The
 * other entries then count as being at their old place, which keeps a long queue cheap.
 */
function shiftOf(previous: unknown, current: unknown): number {
  if (!Array.isArray(previous) || !Array.isArray(current)) return 0;
  const lost = previous.indexOf(current[0]);
  return lost >= 0 ? lost : -Math.max(0, current.indexOf(previous[0]));
}

function asContainer(value: unknown): Container {
  return isContainer(value) ? value : EMPTY;
}

function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null;
}
