/**
 * Makes renamed *hooks* (methods and getters that subclasses override) available under their old
 * names, for *layers* (mixin classes of the server) that were written for earlier releases.
 * Importing this file is enough: every server program and simulator program imports it.
 *
 * Forwarding calls is not enough, because each layer may override a hook and then call `super`. So
 * every class that has a hook under one name also gets it under the other, and `super` reaches the
 * next layer by either name.
 *
 * There are two groups of old names:
 *
 *   - The keys of `RENAMED` were replaced before version 1.2, so a layer may use such a name for an
 *     unrelated member. Such a member counts as a hook only if it calls `super` under the same
 *     name, or if the program has opted in by importing `old-hooks.ts`.
 *   - The names in `old-replica-members.ts` were renamed after 1.2, and always count as hooks.
 */
import { Hooks } from '../../hooks.ts';
import { ReplicatedValue } from '../../replicated-value.ts';
import { defineForwardingProperty } from './alias-members.ts';
import { RENAMED_REPLICA_MEMBERS } from './old-replica-members.ts';

/** Maps the old name of each hook that was renamed before version 1.2 to its current name. */
export const RENAMED = {
  refuse: 'turnAway',
  refused: 'preempted',
  everybody: 'listeners',
  names: 'knownServers',
  isBeingTold: 'isCatchingUp',
  leapsTooFar: 'isImplausible',
  whyLetGo: 'reasonToDrop',
  inChain: 'countDone',
};

/** The hooks that are getters, by their current names. The others are methods. */
const GETTERS = new Set(['listeners', 'knownServers', 'isCatchingUp']);

/** Pairs of an old and a current name. */
const RENAMED_AFTER_1_2 = Object.values(RENAMED_REPLICA_MEMBERS).flatMap(Object.entries<string>);

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** For each prototype with aliases: the old names that it or its parents use for something else. */
const unrelatedNamesByPrototype = new WeakMap<object, ReadonlySet<string>>();

/** The arguments of each hook that is running, by its current name. */
const runningArguments = new Map<string, readonly unknown[]>();

let areOldNamesReserved = false;

/** Makes a method or getter with an old name count as a hook even if it never calls `super`. */
export function reserveOldNames(): void {
  areOldNamesReserved = true;
}

/** Adds the aliases to a prototype and its parents. Returns the names that are not aliased. */
export function addAliases(prototype: object): ReadonlySet<string> {
  if (prototype === Object.prototype) return new Set();
  const cached = unrelatedNamesByPrototype.get(prototype);
  if (cached !== undefined) return cached;
  const unrelatedNames = new Set(addAliases(Object.getPrototypeOf(prototype)));
  for (const [oldName, name] of Object.entries(RENAMED)) {
    if (hasUnrelatedMember(prototype, oldName, name)) unrelatedNames.add(oldName);
    if (!unrelatedNames.has(oldName)) addAlias(prototype, oldName, name);
  }
  if (prototype !== Hooks.prototype) {
    for (const [oldName, name] of RENAMED_AFTER_1_2) addUnwrappedAlias(prototype, oldName, name);
  }
  unrelatedNamesByPrototype.set(prototype, unrelatedNames);
  return unrelatedNames;
}

/** Checks whether a class uses `oldName` for something that is not the hook. */
function hasUnrelatedMember(prototype: object, oldName: string, name: string): boolean {
  const member = Object.getOwnPropertyDescriptor(prototype, oldName);
  if (member === undefined) return false;
  const code: unknown = GETTERS.has(name) ? member.get : member.value;
  if (typeof code !== 'function') return true;
  // A member whose source calls `super` under the old name overrides the hook.
  if (new RegExp(`\\bsuper\\.${oldName}\\b`).test(String(code))) return false;
  return !areOldNamesReserved || Object.hasOwn(prototype, name);
}

/** Defines the hook's other name on a prototype that has only one of the two. */
function addAlias(prototype: object, oldName: string, name: string): void {
  const oldHook = Object.getOwnPropertyDescriptor(prototype, oldName);
  const newHook = Object.getOwnPropertyDescriptor(prototype, name);
  if (oldHook !== undefined && newHook !== undefined) return;
  const hook = oldHook ?? newHook;
  if (hook === undefined) return;
  const alias = hook === oldHook ? name : oldName;
  if (hook.get !== undefined) defineGetter(prototype, alias, hook.get);
  else
    Object.defineProperty(prototype, alias, { ...hook, value: withAllArguments(hook.value, name) });
}

/** Like `addAlias`, but does not add the wrapper that fills in missing arguments. */
function addUnwrappedAlias(prototype: object, oldName: string, name: string): void {
  const oldMember = Object.getOwnPropertyDescriptor(prototype, oldName);
  const member = Object.getOwnPropertyDescriptor(prototype, name);
  if (member === undefined) {
    if (oldMember !== undefined) Object.defineProperty(prototype, name, oldMember);
    return;
  }
  const isMethod = 'value' in member;
  if (isMethod) checkHidesNoGetter(prototype, name);
  if (oldMember !== undefined) return;
  // Assigning a function to `replica[oldName]` must replace `replica[name]`.
  function set(this: object, value: unknown): void {
    Reflect.set(this, name, value);
  }
  const alias = isMethod ? { get: () => member.value, set, configurable: true } : member;
  Object.defineProperty(prototype, oldName, alias);
}

/**
 * Throws if an old layer has a method whose name has since been given to a getter. The server would
 * read the function as the getter's value. For example, `isAllowedToVote` would always be truthy,
 * so a server that has lost its state could vote.
 */
function checkHidesNoGetter(prototype: object, name: string): void {
  for (let parent = prototype; parent !== null; parent = Object.getPrototypeOf(parent)) {
    if (Object.getOwnPropertyDescriptor(parent, name)?.get === undefined) continue;
    const layer = prototype.constructor.name;
    throw new Error(`the method ${name} of layer ${layer} hides a getter of that name: rename it`);
  }
}

/** Defines a getter. If a layer assigns to the same name, the assigned value hides the getter. */
export function defineGetter(prototype: object, name: string, get: (this: never) => unknown): void {
  function set(this: object, value: unknown): void {
    const field = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(this, name, field);
  }
  Object.defineProperty(prototype, name, { get, set, configurable: true });
}

/**
 * Wraps a hook so that it gets all its arguments. An old layer does not pass on to `super` the
 * parameters that were added later, so the wrapper takes them from the enclosing call of the hook.
 */
function withAllArguments(method: Method, name: string): Method {
  return function (...args) {
    const outerArguments = runningArguments.get(name) ?? [];
    const allArguments = [...args, ...outerArguments.slice(args.length)];
    runningArguments.set(name, allArguments);
    try {
      return method.apply(this, allArguments);
    } finally {
      runningArguments.set(name, outerArguments);
    }
  };
}

/**
 * Defines two getters that only old layers still read: `members` (the cluster's membership, null by
 * default) and `founders` (the servers in the configuration file).
 */
export function addRemovedGetters(prototype: object): void {
  defineGetter(prototype, 'members', () => null);
  defineGetter(prototype, 'founders', function (this: { readonly configuredServers: unknown }) {
    return this.configuredServers;
  });
}

/**
 * Inserted as the superclass of `ReplicatedValue`, only so that this constructor runs. Every
 * replica thus gets the aliases when it is constructed, without a special subclass.
 */
abstract class AliasingHooks extends Hooks {
  constructor(...args: ConstructorParameters<typeof Hooks>) {
    super(...args);
    addAliases(new.target.prototype);
  }
}
Object.setPrototypeOf(ReplicatedValue, AliasingHooks);
addRemovedGetters(Hooks.prototype);
// `addAliases` runs in the constructor and changes only prototypes. It does not cover instance
// fields, or code that uses a prototype before any instance exists. For those cases, the base class
// forwards each old name to the current name.
for (const [oldName, name] of RENAMED_AFTER_1_2) {
  if (Object.hasOwn(Hooks.prototype, name)) addUnwrappedAlias(Hooks.prototype, oldName, name);
  else defineForwardingProperty(Hooks.prototype, oldName, name);
}
