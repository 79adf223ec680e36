/**
 * A *dry run* applies a command several times, compares the outputs, and keeps none of them. It
 * finds an `apply` whose output another node, or a restart, would not get again.
 *
 *   1. The first call is an ordinary one, on the frozen arguments.
 *   2. The second is on proxies, which notice a mutation. Its clock shows 1970, and its
 *      `Math.random` gives 0: two calls in a row would see the same time, and could agree by luck.
 *   3. If `apply` has used one of those, a third call gets the other extreme. The use itself is no
 *      fault, because `apply` may log the time.
 *
 * A comparison skips the parts that both outputs share with the old state.
 */
import type { JsonContainer, Path } from '../../validation/json-data.ts';
import { type Fakes, withFakeGlobals } from './fake-globals.ts';
import { findFault, findFaultOfState } from './json-losses.ts';
import { checkOutput, freezeOutput } from './json-machine.ts';
import type { AppliedStep, MachineDefinition } from './machine-definition.ts';
import { mutationError, originalOf, runOnProxies } from './mutation-check.ts';

/** What a fake clock and a fake `Math.random` return at first. */
interface Extreme {
  readonly nowMs: number;
  readonly random: number;
}

const LOW: Extreme = { nowMs: 0, random: 0 };
/** A Sunday afternoon. It differs from `LOW` in every field of a date. */
const HIGH: Extreme = { nowMs: Date.UTC(2222, 6, 28, 13, 37, 59, 999), random: 1 - Number.EPSILON };
/** Later random numbers are real, so that a loop that waits for a new number ends. */
const MAX_FAKE_RANDOMS = 100;
/** How many more calls must agree with the first, before a difference is blamed on the proxies. */
const CONFIRMATIONS = 8;
/** Ends a pause if a test has stopped the clock. This many reads take several milliseconds. */
const MAX_CLOCK_READS = 200_000;

/** What a call of `apply` has returned; null if it has thrown. */
type Outcome = AppliedStep['output'] | null;

/**
 * Returns the frozen state after a frozen command. Throws an error for the caller of `propose` if
 * the command must not be applied. An `apply` that throws each time passes: it will throw again,
 * and the caller then gets that very error.
 *
 * No fake reaches an `apply` that holds `Date.now` in a variable. To find that too, `mayPause` lets
 * the second call wait for the next millisecond.
 */
export function dryRun(
  { apply }: MachineDefinition,
  state: unknown,
  command: unknown,
  version: number,
  mayPause = false,
): unknown {
  const call = (...args: [unknown, unknown]) => attempt(() => apply(...args, version));
  const first = validate(call(state, command), state, command);
  const fakes = new ExtremeFakes();
  const callAt = (extreme: Extreme) => fakes.run(extreme, () => call(state, command));

  if (mayPause) waitForNextMillisecond();
  const watched = fakes.run(LOW, () => runOnProxies(call, state, command));
  const { mutatedPath, isConclusive } = watched;
  if (isConclusive && mutatedPath !== null) throw mutationError(mutatedPath);
  if (!isConclusive || findDifference(first, watched.output) !== null) {
    // `apply` may have told a proxy from an object, as `util.inspect` does.
    const count = isConclusive ? CONFIRMATIONS : 1;
    for (let index = 0; index < count; index += 1) checkSame(first, callAt(LOW));
    checkOnCopies(first, call, state, command);
  }
  if (fakes.wereUsed) checkSame(first, callAt(HIGH));
  return first === null ? state : first.state;
}

function waitForNextMillisecond(): void {
  const { now } = Date;
  const startMs = now();
  let reads = 0;
  while (reads < MAX_CLOCK_READS && now() === startMs) reads += 1;
}

function attempt(action: () => unknown): Outcome {
  try {
    return checkOutput(action());
  } catch {
    return null;
  }
}

/** Returns a frozen copy of an outcome. Throws if a node cannot keep it as it is. */
function validate(outcome: Outcome, previous: unknown, command: unknown): Outcome {
  if (outcome === null) return null;
  const { state, result } = freezeOutput(outcome);
  const fault =
    findFaultOfState(outcome.state, 'state', previous, command) ??
    findFault(outcome.result, 'result');
  if (fault !== null) throw new TypeError(fault);
  return { state: state.value, result: result?.value };
}

/**
 * Throws if `apply` changes mutable copies of its arguments, and so gets another outcome. A change
 * alone proves nothing: `apply` may copy only what is frozen. Copies the whole state.
 */
function checkOnCopies(
  first: Outcome,
  call: (state: unknown, command: unknown) => Outcome,
  state: unknown,
  command: unknown,
): void {
  const [stateText, commandText] = [JSON.stringify(state), JSON.stringify(command)];
  const [stateCopy, commandCopy] = [JSON.parse(stateText), JSON.parse(commandText)];
  if (findDifference(first, call(stateCopy, commandCopy)) === null) return;
  if (JSON.stringify(stateCopy) !== stateText) throw mutationError('state');
  if (JSON.stringify(commandCopy) !== commandText) throw mutationError('command');
}

function checkSame(first: Outcome, later: Outcome): void {
  const difference = findDifference(first, later);
  if (difference === null) return;
  throw new TypeError(
    `apply is not deterministic: ${difference}. It must not depend on chance, a clock or an ` +
      'outer variable: put such a value into the command',
  );
}

/** Describes how two outcomes differ; null if they do not. `first` must be valid. */
function findDifference(first: Outcome, later: Outcome): string | null {
  if (first === null || later === null) return first === later ? null : 'only some calls throw';
  for (const part of ['state', 'result'] as const) {
    const path = pathOfDifference(first[part], later[part]);
    if (path !== null) return `${[part, ...path].join('.')} differs between two calls`;
  }
  return null;
}

/** Returns where the JSON of `other`, which may hold proxies, first differs from that of `valid`. */
function pathOfDifference(valid: unknown, other: unknown): Path | null {
  if (valid === other) return null;
  if (!isContainer(valid) || !isContainer(other)) return [];
  const actual = originalOf(other) ?? other;
  if (valid === actual) return null;
  const keys = keysOf(valid);
  const otherKeys = keysOf(actual);
  if (Array.isArray(valid) !== Array.isArray(actual) || keys.length !== otherKeys.length) return [];
  for (const [index, key] of keys.entries()) {
    if (key !== otherKeys[index]) return [];
    const path = pathOfDifference(valid[key], Reflect.get(actual, key));
    if (path !== null) return [key, ...path];
  }
  return null;
}

/** Returns the indexes of an array, or the keys that JSON keeps of an object. */
function keysOf(container: object): Path {
  if (Array.isArray(container)) return Array.from(container, (_item, index) => index);
  return Object.keys(container).filter((key) => Reflect.get(container, key) !== undefined);
}

function isContainer(value: unknown): value is JsonContainer {
  return typeof value === 'object' && value !== null;
}

/** Runs code with a fake clock and a fake `Math.random`, and notes whether it uses them. */
class ExtremeFakes {
  wereUsed = false;

  run<T>({ nowMs, random }: Extreme, action: () => T): T {
    const realRandom = Math.random;
    let [clockReads, randomCount] = [0, 0];
    const fakes: Fakes = {
      now: () => {
        this.wereUsed = true;
        return nowMs + 1_000 * clockReads++; // time also passes within a call
      },
      random: () => {
        this.wereUsed = true;
        return randomCount++ < MAX_FAKE_RANDOMS ? random : realRandom();
      },
    };
    return withFakeGlobals(fakes, action);
  }
}
