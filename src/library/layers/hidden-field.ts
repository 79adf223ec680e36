/**
 * Attaches data to objects, like a `WeakMap`. In Node 20, a `WeakMap` gets slower with each key
 * beyond two million, because V8 has only 21 bits for an object's hash. A private field has no such
 * limit, and is just as invisible to JSON, to reflection and to copies.
 */

/** A field that only the holder of this object can see. */
export interface HiddenField<Value> {
  get(target: object): Value | undefined;
  /** Adds the field. `target` must not have it yet, and must not be frozen yet. */
  add(target: object, value: Value): void;
}

/** A base class that makes its argument the `this` of a subclass, which adds its fields to it. */
class Existing {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: see above
    return target;
  }
}

/** Creates a field that no object has yet. */
export function createHiddenField<Value>(): HiddenField<Value> {
  return class Field extends Existing {
    #value: Value | undefined;

    static get(target: object): Value | undefined {
      return #value in target ? target.#value : undefined;
    }

    static add(target: object, value: Value): void {
      new Field(target).#value = value;
    }
  };
}
