/** A layer that changes nothing but the identity of the data that passes through its hooks. */
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';

/** Copies arrays and plain data. An object with methods or getters stays as it is. */
function deepCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(deepCopy);
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const fields = Object.values(Object.getOwnPropertyDescriptors(value));
  if (fields.some((field) => field.get || typeof field.value === 'function')) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, deepCopy(field)]));
}

/** Returns a prototype and its parents, the outermost first. */
function stackOf(prototype: object): object[] {
  if (prototype === Object.prototype) return [];
  return [prototype, ...stackOf(Object.getPrototypeOf(prototype))];
}

/** Returns a prototype that overrides every method below it, and copies arguments and results. */
function copyingLayerOn(below: object): object {
  const layer = Object.create(below);
  for (const prototype of stackOf(below).reverse()) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      if (name === 'constructor' || typeof value !== 'function') continue;
      function method(this: object, ...args: unknown[]) {
        return deepCopy(value.apply(this, args.map(deepCopy)));
      }
      Object.defineProperty(layer, name, { value: method, configurable: true });
    }
  }
  return layer;
}

/** Calls `action` while the copying layer lies between each two layers of a stack. */
export function withCopyingLayers<Result>(Replica: ReplicaClass, action: () => Result): Result {
  const stack = stackOf(Replica.prototype);
  const joints = stack.slice(1).map((below, index) => {
    return { above: stack[index], below, between: copyingLayerOn(below) };
  });
  for (const { above, between } of joints) Object.setPrototypeOf(above, between);
  try {
    return action();
  } finally {
    for (const { above, below } of joints) Object.setPrototypeOf(above, below);
  }
}
