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
  for (const name of new Set(Object.values(renamed))) {
    const oldNames = Object.keys(renamed).filter((oldName) => renamed[oldName] === name);
    const member = Object.getOwnPropertyDescriptor(prototype, name);
    if (member === undefined) {
      // A field, which belongs to each instance and not to the prototype.
      for (const oldName of oldNames) defineForwardingProperty(prototype, oldName, name);
    } else {
      defineUnderAllNames(prototype, member, name, oldNames);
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
    if (name in this) this[name] = value;
    else defineField(this, oldName, value);
  }
  Object.defineProperty(prototype, oldName, { get, set, configurable: true });
}

/** Creates an ordinary field, even if the object inherits an accessor of that name. */
export function defineField(object: object, name: string, value: unknown): void {
  const field = { value, writable: true, enumerable: true, configurable: true };
  Object.defineProperty(object, name, field);
}

/** The functions that `defineUnderAllNames` has installed, which are no reader's overrides. */
const aliases = new WeakSet<object>();
const reported = new Set<string>();

/** Says on standard error, once, that a member with an old name is taken for an override. */
export function reportOverride(
  object: object,
  oldName: string,
  name: string,
  condition = '',
): void {
  const owner = object.constructor.name || 'an unnamed class';
  const notice =
    `note: \`${oldName}\` of ${owner} overrides the hook \`${name}\`${condition}, ` +
    "because that is the hook's old name. " +
    `Rename it: to \`${name}\` if you mean the hook, or else to a new name.`;
  if (!reported.has(notice)) console.warn(notice);
  reported.add(notice);
}

/**
 * Checks whether an object's member `oldName` has the kind of `member`, a method or getter, and so
 * overrides it. If so, reports that.
 */
export function overridesByOldName(
  object: object,
  member: PropertyDescriptor,
  oldName: string,
  name: string,
): boolean {
  const { get, value } = findMember(object, oldName) ?? {};
  if (aliases.has(get ?? value)) return true;
  const isOverride = member.get === undefined ? typeof value === 'function' : get !== undefined;
  if (isOverride) reportOverride(object, oldName, name);
  return isOverride;
}

/** Defines `member` under several names. If a subclass overrides one, all use the override. */
function defineUnderAllNames(
  prototype: object,
  member: PropertyDescriptor,
  currentName: string,
  oldNames: readonly string[],
): void {
  const names = [currentName, ...oldNames];
  const installed = new Map<string, unknown>();
  function isOverridden(object: object, name: string): boolean {
    const { get, value } = findMember(object, name) ?? {};
    if ((get ?? value) === installed.get(name)) return false;
    return name === currentName || overridesByOldName(object, member, name, currentName);
  }

  for (const name of names) {
    function findOverride(object: object): string | undefined {
      // If `name` itself is overridden, the call came through `super`. Forwarding it would loop.
      if (isOverridden(object, name)) return undefined;
      return names.find((other) => isOverridden(object, other));
    }
    function get(this: object): unknown {
      const override = findOverride(this);
      return override === undefined ? member.get?.call(this) : Reflect.get(this, override);
    }
    function value(this: object, ...args: unknown[]): unknown {
      const override = findOverride(this);
      const method = override === undefined ? member.value : Reflect.get(this, override);
      return method.apply(this, args);
    }
    const isMethod = 'value' in member;
    installed.set(name, isMethod ? value : get);
    aliases.add(isMethod ? value : get);
    Object.defineProperty(prototype, name, { ...member, ...(isMethod ? { value } : { get }) });
  }
}

/** Returns the member `name` of an object or its prototype chain. */
export function findMember(object: object | null, name: string): PropertyDescriptor | undefined {
  if (object === null) return undefined;
  const member = Object.getOwnPropertyDescriptor(object, name);
  return member ?? findMember(Object.getPrototypeOf(object), name);
}
