/** Lets a store run a state machine whose methods have the names of version 1.3 and earlier. */
import { defineField } from '../alias-members.ts';

/** The current name of each renamed method of `StateMachine`, by its old name. */
export const RENAMED_MACHINE_METHODS = {
  whyNoCommand: 'validateCommand',
  whyNoQuery: 'validateQuery',
};

/** If the replica is a store, converts every state machine that it creates. */
export function convertMachines(replica: object): void {
  const create: unknown = Reflect.get(replica, 'createMachine');
  if (typeof create !== 'function') return;
  Object.defineProperty(replica, 'createMachine', {
    value: (...args: unknown[]) => withCurrentNames(create.apply(replica, args)),
    writable: true,
    configurable: true,
  });
}

function withCurrentNames(machine: object): object {
  for (const [oldName, name] of Object.entries(RENAMED_MACHINE_METHODS)) {
    if (!prefersOldName(machine, oldName, name)) continue;
    defineField(machine, name, Reflect.get(machine, oldName));
    addOldName(Object.getPrototypeOf(machine), oldName, name);
  }
  return machine;
}

/** Lets a subclass of one of our machines call `super` under the old name. */
function addOldName(prototype: object | null, oldName: string, name: string): void {
  if (prototype === null) return;
  const method = Object.getOwnPropertyDescriptor(prototype, name);
  if (method !== undefined && !Object.hasOwn(prototype, oldName)) {
    Object.defineProperty(prototype, oldName, method);
  }
  addOldName(Object.getPrototypeOf(prototype), oldName, name);
}

/** Checks whether `oldName` comes before `name` in the prototype chain. */
function prefersOldName(object: object | null, oldName: string, name: string): boolean {
  if (object === null || Object.hasOwn(object, name)) return false;
  if (Object.hasOwn(object, oldName)) return true;
  return prefersOldName(Object.getPrototypeOf(object), oldName, name);
}
