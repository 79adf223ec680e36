/**
 * Finds out whether `apply` mutates its arguments. In strict mode, a frozen object throws at a
 * mutation. Outside it, the object ignores the mutation, and the command would succeed without its
 * effect. So such an `apply` first runs on mutable copies, which are then compared.
 *
 * An object is copied only when `apply` reads it, so the rest of a large state costs no time.
 */
import type { JsonContainer } from '../../checks/json-data.ts';

/** A mutable copy of a frozen object, without copies of the objects in it. */
interface Copy {
  readonly value: JsonContainer;
  readonly path: string;
}

/** Calls `apply` on copies of frozen arguments. Throws a `TypeError` if it has changed them. */
export function checkForMutation(
  apply: (state: unknown, command: unknown) => void,
  state: unknown,
  command: unknown,
): void {
  const copies = new Copies();
  apply(copies.of(state, 'state'), copies.of(command, 'command'));
  const path = copies.findMutation();
  if (path !== null) throw new TypeError(`apply mutates ${path}: it must return a changed copy`);
}

class Copies {
  readonly #byOriginal = new Map<JsonContainer, Copy>();

  /** Returns a primitive as it is, and otherwise the copy. */
  of(original: unknown, path: string): unknown {
    if (!isContainer(original)) return original;
    const copy = this.#byOriginal.get(original) ?? { value: this.#copy(original, path), path };
    this.#byOriginal.set(original, copy);
    return copy.value;
  }

  #copy(original: JsonContainer, path: string): JsonContainer {
    const value = (Array.isArray(original) ? [...original] : { ...original }) as JsonContainer;
    for (const key of Object.keys(original)) {
      const child = original[key];
      if (!isContainer(child)) continue;
      Object.defineProperty(value, key, {
        get: () => this.of(child, `${path}.${key}`),
        set: (other: unknown) =>
          Object.defineProperty(value, key, { value: other, writable: true }),
      });
    }
    return value;
  }

  /** Returns the path of a property that was changed, added or deleted, or null. */
  findMutation(): string | null {
    for (const [original, { value, path }] of this.#byOriginal) {
      for (const key of Object.keys(original)) {
        if (!this.#isUnchanged(original[key], value, key)) return `${path}.${key}`;
      }
      const added = Object.keys(value).find((key) => !Object.hasOwn(original, key));
      if (added !== undefined) return `${path}.${added}`;
    }
    return null;
  }

  #isUnchanged(child: unknown, copy: JsonContainer, key: string): boolean {
    if (!isContainer(child)) return copy[key] === child;
    const property = Object.getOwnPropertyDescriptor(copy, key);
    if (property === undefined) return false;
    return property.get !== undefined || property.value === this.of(child, key);
  }
}

function isContainer(value: unknown): value is JsonContainer {
  return typeof value === 'object' && value !== null;
}
