/**
 * `MachineCheck`: makes every call of a user's code in one simulated run, and judges that code.
 *
 * A *step* is a state and a command. `apply` must return the same for a step whenever it is called:
 * at any node, in a replay, and whatever the clock and `Math.random` say. Those two are fakes that
 * follow the seed, so a failure does not depend on the real time. Calling them is no failure in
 * itself, because a correct `apply` may time its work or pick a random pivot.
 *
 * Each step also gets a master's dry run, so a command that real nodes would reject fails here too.
 */

import { isPositiveInteger } from '../../fields.ts';
import { Random } from '../../simulator/world/random.ts';
import { NodeError } from '../layers/api.ts';
import { dryRun } from '../layers/dry-run.ts';
import { type Fakes, withFakeGlobals } from '../layers/fake-globals.ts';
import { type FrozenJson, freezeJson } from '../layers/frozen-json.ts';
import { findObjectAtTwoPlaces } from '../layers/json-losses.ts';
import { JsonMachine } from '../layers/json-machine.ts';
import {
  encodeCommand,
  isThenable,
  type MachineDefinition,
  messageOf,
} from '../layers/machine-definition.ts';
import { DirectCalls, isEquivalent } from './direct-calls.ts';

/** What the fake clock shows when a run begins: January 1, 2030. */
const START_MS = 1_893_456_000_000;
/**
 * The clock of `command` jumps ahead, so that whatever a machine holds expires. This is the range
 * of a run's jumps per command, as exponents: 0.02 to 0.5. Rare jumps leave room for bursts.
 */
const JUMP_RATE_EXPONENTS = [-1.7, -0.3] as const;
/** The range of a jump, as exponents: 10 s to three years. */
const JUMP_EXPONENTS = [4, 11] as const;
/** How often a step is repeated if `apply` has called a fake. */
const TRIALS = 40;
/** How many characters of a command, state or result an error message shows. */
const MAX_QUOTED_LENGTH = 300;
/** Without the mark, the master proposes the very text that was requested, as the checker expects. */
const CHECKS_MUTATION = false;

/** The user's options that are functions, and the machine's `initial` as the user wrote it. */
export interface UserInput {
  readonly initial: unknown;
  readonly command: (below: (limit: number) => number) => unknown;
  readonly invariant: (state: unknown) => unknown;
}

/** What `apply` has returned, validated and frozen. */
export interface Output {
  readonly state: unknown;
  readonly result: unknown;
}

interface Step {
  readonly state: FrozenJson;
  readonly command: unknown;
}

/** A failure that earlier runs in the same process may have prepared. */
export class OuterVariableError extends Error {}

export class MachineCheck {
  /** The first failure of the user's code. Nothing is checked after it. */
  failure: Error | null = null;
  readonly #definition: MachineDefinition;
  readonly #input: UserInput;
  readonly #commandRandom: Random;
  readonly #fakeRandom: Random;
  readonly #jumpRandom: Random;
  readonly #jumpRate: number;
  readonly #direct: DirectCalls;
  /** The first output of each step, by the command and the hash of the state. */
  readonly #steps = new Map<string, Step & { readonly output: Output }>();
  /** The fakes that `apply` has called in the current step. */
  readonly #calledFakes = new Set<string>();
  /** Whether `apply` changes its arguments if they are not frozen, and copies them if they are. */
  #needsFrozenArguments = false;
  /** The simulated time of the latest command. */
  #nowMs = START_MS;
  /** The sum of the jumps so far. `command` and `invariant` see it added to the time. */
  #skippedMs = 0;

  constructor(definition: MachineDefinition, input: UserInput, seed: number) {
    this.#definition = definition;
    this.#input = input;
    this.#commandRandom = new Random(seed, 'commands');
    this.#fakeRandom = new Random(seed, 'fakes');
    this.#jumpRandom = new Random(seed, 'jumps');
    this.#jumpRate = this.#jumpRandom.powerOfTen(...JUMP_RATE_EXPONENTS);
    this.#direct = new DirectCalls(input.initial);
    if (definition.initialFault !== null) throw new Error(definition.initialFault);
    this.#checkInvariant(definition.initial.value, () => ({
      'initial state': definition.initial.value,
    }));
  }

  /** Returns an encoded command for this simulated time. Throws `INVALID_OPTIONS`. */
  nextCommand(atMs: number): string {
    this.#nowMs = START_MS + Math.floor(atMs);
    const jumps = this.#jumpRandom.chance(this.#jumpRate);
    if (jumps) this.#skippedMs += Math.floor(this.#jumpRandom.powerOfTen(...JUMP_EXPONENTS));
    const below = (limit: number) => {
      if (isPositiveInteger(limit)) return this.#commandRandom.below(limit);
      throw new RangeError(`below(${limit}) needs an integer from 1 up`);
    };
    try {
      const command = this.#call(this.#input.command, below);
      const encoded = encodeCommand(command, this.#definition.version, CHECKS_MUTATION);
      this.#direct.addCommand(command);
      return encoded;
    } catch (cause) {
      throw new NodeError('INVALID_OPTIONS', `command failed: ${messageOf(cause)}`, { cause });
    }
  }

  /** Applies a frozen command to a frozen state. Sets `failure` instead of throwing. */
  apply(state: unknown, command: unknown): Output {
    const unchanged = { state, result: undefined };
    if (this.failure !== null) return unchanged;
    const step = { state: freezeJson(state, 'state'), command };
    const key = `${step.state.hash} ${JSON.stringify(command)}`;
    const known = this.#steps.get(key);
    this.#calledFakes.clear();
    try {
      if (known !== undefined && isSameJson(known.state.value, state)) {
        return this.#repeat(step, known.output);
      }
      const output = this.#checkNewStep(step);
      this.#steps.set(key, { ...step, output });
      return output;
    } catch (failure) {
      this.failure = failure as Error;
      return unchanged;
    }
  }

  /** Like `apply`, for each command of the agreed order in turn. Also calls `apply` directly. */
  applyNext(state: unknown, command: unknown): Output {
    const output = this.apply(state, command);
    if (this.failure !== null || this.#needsFrozenArguments) return output;
    const { apply, version } = this.#definition;
    const args = this.#direct.argumentsFor(state, command);
    const facts = { state, command };
    try {
      const direct = withFakeGlobals(this.#erraticFakes(), () => apply(...args, version)) as Output;
      this.#direct.state = direct.state;
      const part = PARTS.find((key) => !isEquivalent(direct[key], output[key]));
      if (part === undefined) return output;
      const both = { [`${nameOf(part)} on a node`]: output[part], 'and directly': direct[part] };
      this.failure = new Error(explain(DIFFERS, { ...facts, ...both }, DIRECT_ADVICE));
    } catch (cause) {
      const thrown = { 'directly, it throws': messageOf(cause) };
      this.failure = new Error(explain(DIFFERS, { ...facts, ...thrown }, DIRECT_ADVICE), { cause });
    }
    return output;
  }

  /** Repeats all steps, latest first, so that an outer variable has another value than it had. */
  repeatAllSteps(): void {
    for (const { state, command } of [...this.#steps.values()].reverse()) {
      this.apply(state.value, command);
    }
  }

  #checkNewStep(step: Step): Output {
    // The frozen arguments give the output to keep, because it shares their unchanged parts.
    const output = this.#repeat(step, this.#evaluateOnCopies(step));
    for (let trial = 0; trial < TRIALS && this.#calledFakes.size > 0; trial += 1) {
      this.#repeat(step, output);
    }
    this.#dryRun(step, (why) => explain(`machine.apply failed: ${why}`, factsOf(step)));
    this.#checkInvariant(output.state, () => ({ ...factsOf(step), 'new state': output.state }));
    return output;
  }

  /** Finds mutation also outside strict mode, where a frozen object silently ignores it. */
  #evaluateOnCopies(step: Step): Output {
    const text = JSON.stringify([step.state.value, step.command]);
    const copies: [unknown, unknown] = JSON.parse(text);
    const output = this.#evaluate(step, copies);
    if (JSON.stringify(copies) === text) return output;
    const argument = isSameJson(copies[1], step.command) ? 'state' : 'command';
    const advice = 'Leave the arguments as they are, and return a changed copy.';
    this.#dryRun(step, () =>
      explain(`machine.apply mutates its ${argument}`, factsOf(step), advice),
    );
    this.#needsFrozenArguments = true;
    return output;
  }

  /** Throws an error with the text from `describe` if a master would reject the step. */
  #dryRun({ state, command }: Step, describe: (why: string) => string): void {
    const definition = this.#definition;
    const run = () => dryRun(definition, state.value, command, definition.version);
    try {
      withFakeGlobals(this.#erraticFakes(), run);
    } catch (cause) {
      throw new Error(describe(messageOf(cause)), { cause });
    }
  }

  /** Evaluates a step again, and returns its output. Throws if that differs from `first`. */
  #repeat(step: Step, first: Output): Output {
    const later = this.#evaluate(step);
    const part = findDifference(first, later);
    if (part === undefined) return later;
    const facts = { ...factsOf(step), [nameOf(part)]: first[part], 'and then': later[part] };
    const twoPlaces = findObjectAtTwoPlaces(step.state.value, 'state', () => false);
    const isRepeatable = () =>
      findDifference(first, this.#evaluateOnCopies(step)) === undefined &&
      findDifference(later, this.#evaluate(step)) === undefined;
    if (twoPlaces !== null && this.#calledFakes.size === 0 && isRepeatable()) {
      throw new Error(explain('machine.apply depends on identity', facts, `${twoPlaces}.`));
    }
    const calls = [...this.#calledFakes].join(' and ');
    const what = 'machine.apply is not deterministic';
    if (calls === '') throw new OuterVariableError(explain(what, facts, OUTER_VARIABLE_ADVICE));
    const advice = `It calls ${calls}. Call that before propose, and put the value in the command.`;
    throw new Error(explain(what, facts, advice));
  }

  /** Calls `apply`, and validates its output as a node does. */
  #evaluate(step: Step, [state, command] = [step.state.value, step.command]): Output {
    const { apply, version } = this.#definition;
    const machine = new JsonMachine({
      ...this.#definition,
      apply: () => withFakeGlobals(this.#erraticFakes(), () => apply(state, command, version)),
    });
    machine.apply(encodeCommand(null, version, CHECKS_MUTATION), 1);
    const { applied } = machine.latest;
    if ('result' in applied) return { state: machine.state, result: applied.result };
    const what = `machine.apply failed: ${messageOf(applied.error)}`;
    throw new Error(explain(what, factsOf(step), FAILED_ADVICE), { cause: applied.error });
  }

  /** Favours extreme values, so that even a comparison with a far threshold goes both ways. */
  #erraticFakes(): Fakes {
    const random = this.#fakeRandom;
    let nowMs = random.pick([0, this.#nowMs, random.below(2 * START_MS), 10 * START_MS]);
    return {
      now: (name) => {
        this.#calledFakes.add(name);
        nowMs += Math.floor(random.powerOfTen(-1, 4)); // time also passes within a call
        return nowMs;
      },
      random: (name) => {
        this.#calledFakes.add(name);
        return random.pick([0, random.next(), random.next(), 1 - Number.EPSILON]);
      },
    };
  }

  #checkInvariant(state: unknown, facts: () => Facts): void {
    let verdict: unknown;
    try {
      verdict = this.#call(this.#input.invariant, state);
    } catch (cause) {
      if (cause instanceof NodeError) throw cause;
      throw new Error(explain(`the invariant failed: ${messageOf(cause)}`, facts()), { cause });
    }
    if (verdict === undefined || verdict) return;
    throw new Error(explain(`the invariant returned ${quote(verdict)}`, facts()));
  }

  /** Calls `command` or `invariant`. They may use the clock and `Math.random`, and still repeat. */
  #call<T>(userFunction: (argument: T) => unknown, argument: T): unknown {
    const nowMs = this.#nowMs + this.#skippedMs;
    const fakes = { now: () => nowMs, random: () => this.#commandRandom.next() };
    const value = withFakeGlobals(fakes, () => userFunction(argument));
    if (!isThenable(value)) return value;
    Promise.resolve(value).catch(() => {}); // an unhandled rejection would end the process
    throw new NodeError('INVALID_OPTIONS', 'command and invariant must not be async');
  }
}

const PARTS = ['result', 'state'] as const;

function findDifference(a: Output, b: Output): keyof Output | undefined {
  return PARTS.find((key) => hashOf(a[key]) !== hashOf(b[key]));
}

function nameOf(part: keyof Output): string {
  return part === 'state' ? 'new state' : part;
}

/** Hashes JSON data, or the `undefined` of a missing result. */
export function hashOf(value: unknown): number | null {
  return value === undefined ? null : freezeJson(value, 'value').hash;
}

function isSameJson(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/** The values that an error message shows, by their labels. */
type Facts = Readonly<Record<string, unknown>>;

function factsOf({ state, command }: Step): Facts {
  return { state: state.value, command };
}

function explain(what: string, facts: Facts, ...advice: string[]): string {
  const lines = Object.entries(facts).map(([label, value]) => `  ${label}: ${quote(value)}`);
  return [what, ...lines, ...advice].join('\n');
}

function quote(value: unknown): string {
  const text =
    typeof value === 'object' || typeof value === 'string' ? JSON.stringify(value) : `${value}`;
  return text.length > MAX_QUOTED_LENGTH ? `${text.slice(0, MAX_QUOTED_LENGTH)}…` : text;
}

const OUTER_VARIABLE_ADVICE =
  'It depends on more than the JSON of its arguments, such as a random id or an outer variable. ' +
  'Keep that in the state, or put it in the command.';

const DIFFERS = 'machine.apply behaves otherwise on a node than when it is called directly';

const DIRECT_ADVICE =
  'A node keeps copies, as JSON does. So compare objects by an id, never with === or includes, ' +
  'and do not rely on properties that are undefined or symbols, on -0, or on a missing prototype.';

const FAILED_ADVICE =
  'Return { state, result } as JSON data. To reject a command, return the same state, and say ' +
  'why in the result.';
