/**
 * Backward compatibility: makes the renamed members of a class available under their old names.
 * `old-members.json` lists the names, and the package's generated files call `aliasMembers`.
 * Replica classes are composed from mixins at run time, so `hook-aliases.ts` handles them
 * separately.
 */

/**
 * Adds an alias to `prototype` for each entry of `renamed`, which maps old names to current ones.
 * A subclass may override a method or getter under either name. For static members, pass the class.
 */
export function aliasMembers(prototype: object, renamed: Readonly<Record<string, string>>): void {
  for (const [oldName, name] of Object.entries(renamed)) {
    const member = Object.getOwnPropertyDescriptor(prototype, name);
    if (member === undefined) {
      // A field, which belongs to each instance and not to the prototype.
      defineForwardingProperty(prototype, oldName, name);
    } else {
      defineUnderBothNames(prototype, member, name, oldName);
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

/** Defines `member` under two names. If a subclass overrides one, both names use the override. */
function defineUnderBothNames(
  prototype: object,
  member: PropertyDescriptor,
  ...names: readonly [string, string]
): void {
  const installed = new Map<string, unknown>();
  const isOverridden = (object: object, name: string) =>
    findImplementation(object, name) !== installed.get(name);

  for (const [name, otherName] of [names, [names[1], names[0]] as const]) {
    // If `name` itself is overridden, the call came through `super`. Forwarding it would loop.
    const shouldForward = (object: object) =>
      !isOverridden(object, name) && isOverridden(object, otherName);

    function get(this: object): unknown {
      return shouldForward(this) ? Reflect.get(this, otherName) : member.get?.call(this);
    }
    function value(this: object, ...args: unknown[]): unknown {
      const method = shouldForward(this) ? Reflect.get(this, otherName) : member.value;
      return method.apply(this, args);
    }
    const isMethod = 'value' in member;
    installed.set(name, isMethod ? value : get);
    Object.defineProperty(prototype, name, { ...member, ...(isMethod ? { value } : { get }) });
  }
}

/** Returns the getter or the value that `name` has in an object or its prototype chain. */
function findImplementation(object: object | null, name: string): unknown {
  if (object === null) return undefined;
  const member = Object.getOwnPropertyDescriptor(object, name);
  if (member === undefined) return findImplementation(Object.getPrototypeOf(object), name);
  return member.get ?? member.value;
}
