/** Loads the user's protocol, checks its purity, and collects its console output. */
import nodeModule from 'node:module';
import { pathToFileURL } from 'node:url';
import { tsImport } from 'tsx/esm/api';
import type { Protocol } from '../../learn/invent/checker.ts';
import {
  ownProtocol,
  PROTOCOL_FUNCTIONS,
  type ProtocolFunctionName,
} from '../../learn/invent/own-protocol.ts';
import {
  type Inconsistency,
  RecordedProtocol,
  repeatCall,
} from '../../learn/invent/recorded-protocol.ts';
import { PROGRESS } from './results.ts';
import type { Capture, FakeInputs, UserGlobals } from './user-globals.ts';

/** An offset of about 400 days that changes every field of a date, and the parity of the time. */
const CLOCK_OFFSET_MS = 34_567_891_235;
const LOW_INPUTS: FakeInputs = { random: 0, clockOffsetMs: -CLOCK_OFFSET_MS };
const HIGH_INPUTS: FakeInputs = { random: 1 - Number.EPSILON, clockOffsetMs: CLOCK_OFFSET_MS };

/** The error for a function whose answer depends on more than its arguments. */
export class ImpureFunctionError extends Error {
  readonly functionName: ProtocolFunctionName;

  constructor(
    { functionName: decision, call, first, second }: Inconsistency,
    input: Capture['nondeterministicSource'],
  ) {
    const cause =
      input === null
        ? `${decision} keeps hidden state, or is not deterministic`
        : `${decision} is not deterministic: it reads ${input}`;
    const lines = [
      cause,
      `  The call       ${call}`,
      `  first gave     ${first}`,
      `  and then gave  ${second}`,
      'There is no verdict, because an answer must depend only on the arguments. All servers and',
      'all schedules share the variables of your file. Keep state in the argument `memory`.',
    ];
    super(lines.join('\n'));
    this.functionName = decision;
  }
}

export class UserFile {
  /** The protocol to check. */
  readonly protocol: RecordedProtocol;
  readonly #globals: UserGlobals;
  readonly #original: Protocol;
  /** A second instance of the module, whose variables have not seen the checker's calls. */
  readonly #copy: Protocol;
  /** Receives the console output of each call while a schedule is replayed. */
  #onOutput: ((decision: ProtocolFunctionName, lines: readonly string[]) => void) | null = null;

  /** `modules` are two instances of the user's file. Throws if a function is missing. */
  constructor(modules: Modules, globals: UserGlobals, progress: Int32Array) {
    const wrapCall = <T>(decision: ProtocolFunctionName, decide: () => T): T => {
      progress[PROGRESS.doing] = PROTOCOL_FUNCTIONS.indexOf(decision);
      progress[PROGRESS.calls] = (progress[PROGRESS.calls] ?? 0) + 1;
      const { lines } = globals.startCapture();
      const answer = decide();
      progress[PROGRESS.doing] = PROGRESS.nothing;
      this.#onOutput?.(decision, lines);
      return answer;
    };
    this.#globals = globals;
    this.#original = ownProtocol(modules.first, wrapCall);
    this.#copy = ownProtocol(modules.second, wrapCall);
    this.protocol = new RecordedProtocol(this.#original);
  }

  /**
   * Repeats every call that has not been repeated yet: in another order, on both instances of the
   * module, and with other random numbers and times. Throws an `ImpureFunctionError` if an answer
   * changes.
   */
  assertPure(): void {
    const calls = this.protocol.takeNewCalls();
    const repetitions = [
      [this.#copy, LOW_INPUTS],
      [this.#original, HIGH_INPUTS],
    ] as const;
    try {
      for (const [protocol, inputs] of repetitions) {
        this.#globals.fakeInputs = inputs;
        for (const call of calls) {
          const inconsistency = repeatCall(protocol, call);
          if (inconsistency === null) continue;
          throw new ImpureFunctionError(
            inconsistency,
            this.#globals.currentCapture.nondeterministicSource,
          );
        }
      }
    } finally {
      this.#globals.fakeInputs = null;
    }
  }

  /**
   * Returns the console output of a schedule, with each line's step and function. `replay` must
   * call the protocol as the schedule does, and yield after each step.
   */
  outputOf(replay: (protocol: Protocol) => Iterable<void>): string[] {
    const output: string[] = [];
    let step = 1;
    this.#onOutput = (decision, lines) => {
      const label = decision === 'quorum' ? decision : `step ${step}, ${decision}`;
      output.push(...lines.map((line) => `  ${label}: ${line}`));
    };
    // Quorum sizes belong to no step. Recording them shows their output only once.
    const recorded = new RecordedProtocol(this.#original);
    const quorum: Protocol['quorum'] = (...args) => recorded.quorum(...args);
    for (const _ of replay({ ...this.#original, quorum })) step += 1;
    this.#onOutput = null;
    return output;
  }
}

type Module = Readonly<Record<string, unknown>>;

export interface Modules {
  readonly first: Module;
  readonly second: Module;
}

/** Evaluates the file twice, along with the files that it imports. Calls back in between. */
export async function importTwice(path: string, onFirstLoaded: () => void): Promise<Modules> {
  const url = pathToFileURL(path).href;
  const { cache } = nodeModule.createRequire(url);
  const loadedBefore = new Set(Object.keys(cache));
  const first = await import(url);
  onFirstLoaded();
  // A file outside this project may be loaded as CommonJS, which has a cache of its own.
  for (const file of Object.keys(cache)) if (!loadedBefore.has(file)) delete cache[file];
  // Unlike `import`, `tsImport` bypasses the cache of ES modules, also for the file's imports.
  return { first, second: await tsImport(url, import.meta.url) };
}
