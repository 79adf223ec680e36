/** Finds out whether a machine's `apply` runs in strict mode, where a mutation throws by itself. */

import { callersOf } from '../io/callers.ts';
import { isPromise } from '../validation/built-ins.ts';
import type { MachineDefinition } from './layers/machine-definition.ts';

/** Each use of an argument costs a stack trace. */
const MAX_PROBED_USES = 100;

/**
 * Returns true only if `apply` is strict, and so is each helper that it has called until then.
 *
 * JavaScript does not tell the mode of a function, but V8 tells that of a running one. So this
 * calls `apply` with the initial state and an empty command, and ends the call with an exception
 * when `apply` itself uses one of them. A class in the same file is strict, and proves nothing.
 */
export function isKnownAsStrict({ apply, initial, version }: MachineDefinition): boolean {
  let verdict: boolean | null = null;
  let uses = 0;
  const trap = (target: object, key: PropertyKey) => {
    if (verdict !== null) return Reflect.get(target, key); // `apply` has caught the exception
    const frames = callersOf(trap);
    const user = skipBuiltIn(frames[0]);
    const own = frames[frames.findIndex((frame) => frame.getFunctionName() === probe.name) - 1];
    uses += 1;
    // V8 reveals the function of a stack frame only outside strict mode.
    if (user === undefined || user.getFunction() !== undefined || uses > MAX_PROBED_USES)
      verdict = false;
    else if (user.getFileName() === own?.getFileName() && user.getPosition() === own?.getPosition())
      verdict = true;
    else return Reflect.get(target, key);
    throw new Error('this call of machine.apply has only tested for strict mode');
  };
  const watch = (value: object) => new Proxy(value, { get: trap, set: trap, deleteProperty: trap });
  const { value: state } = initial;
  const probe = () =>
    apply(typeof state === 'object' ? watch(state ?? {}) : state, watch({}), version);
  try {
    const output = probe();
    if (isPromise(output)) output.catch(() => {}); // an unhandled rejection would end the process
  } catch {
    // The trap has ended the call, or `apply` cannot work on these arguments.
  }
  verdict ??= false;
  return verdict;
}

/**
 * Replaces the frame of a built-in function, such as `Object.assign`, with its caller's. That takes
 * a new stack trace, because a strict frame makes all frames below it look strict.
 */
function skipBuiltIn(frame: NodeJS.CallSite | undefined): NodeJS.CallSite | undefined {
  if (frame?.getLineNumber() !== null) return frame;
  const name = frame.getFunctionName() ?? '';
  return [Object, JSON, Reflect, Array, Array.prototype]
    .map((owner) => Reflect.get(owner, name))
    .filter((builtIn) => typeof builtIn === 'function')
    .map((builtIn) => callersOf(builtIn)[0])
    .find((caller) => caller !== undefined);
}
