/**
 * Backward compatibility: makes the renamed members of a class available under their old names.
 * `old-members.json` lists them, and the package's generated files call `aliasMembers`. The members
 * of replicas are handled by `hook-aliases.ts`, because their classes are composed at run time.
 */

/**
 * Adds an alias to `prototype` for each entry of `renamed`, which maps old names to current ones.
 * A subclass may override a method or getter under either name.
 */
export function aliasMembers(prototype: object, renamed: Readonly<Record<string, string>>): void {
  for (const [oldName, name] of Object.entries(renamed)) {
    const member = Object.getOwnPropertyDescriptor(prototype, name);
    if (member === undefined) {
      // A field, which belongs to each instance and not to the prototype.
      defineForwardingProperty(prototype, oldName, name);
    } else {
      defineOverridable(prototype, member, name, oldName);
      defineOverridable(prototype, member, oldName, name);
    }
  }
}

/**
 * Defines a property `oldName` that reads and writes the property `name`. On an object without
 * `name`, an assignment creates an ordinary field instead.
 */
export function defineForwardingProperty(prototype: object, oldName: string, name: string): void {
  function get(this: object): unknown {
    return Reflect.get(this, name);
  }
  function set(this: Record<string, unknown>, value: unknown): void {
    const field = { value, writable: true, enumerable: true, configurable: true };
    if (name in this) this[name] = value;
    else Object.defineProperty(this, oldName, field);
  }
  Object.defineProperty(prototype, oldName, { get, set, configurable: true });
}

/**
 * Defines the method or getter `member` under `name`. If a subclass overrides only `otherName`, a
 * call of `name` runs that override instead.
 */
function defineOverridable(
  prototype: object,
  member: PropertyDescriptor,
  name: string,
  otherName: string,
): void {
  // If `name` itself is overridden, the call came through `super`. Forwarding it would loop.
  const shouldForward = (object: object) =>
    findOwner(object, name) === prototype && findOwner(object, otherName) !== prototype;

  function get(this: object): unknown {
    return shouldForward(this) ? Reflect.get(this, otherName) : member.get?.call(this);
  }
  function value(this: object, ...args: unknown[]): unknown {
    const method = shouldForward(this) ? Reflect.get(this, otherName) : member.value;
    return method.apply(this, args);
  }
  const replacement = 'value' in member ? { value } : { get };
  Object.defineProperty(prototype, name, { ...member, ...replacement });
}

/** Returns the first object in the prototype chain that has `name` as its own property. */
function findOwner(object: object | null, name: string): object | null {
  if (object === null || Object.hasOwn(object, name)) return object;
  return findOwner(Object.getPrototypeOf(object), name);
}
