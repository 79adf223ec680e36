/** `JsonMachine`: adapts a user's machine, a value and a function, to the store's interface. */
import { MAX_ANSWER_LENGTH, type StateMachine } from '../store/state-machine.ts';
import { NodeError } from './api.ts';
import { type FrozenJson, formatHash, freezeJson } from './frozen-json.ts';
import { type MachineDefinition, splitCommand } from './machine-definition.ts';

/**
 * The limit on the JSON text of a state or result. Unlike the store's memory budget, it is the same
 * on every node, so all nodes reject the same commands.
 */
export const MAX_STATE_LENGTH = 16_000_000;
/** The length of a snapshot's pieces. */
const PIECE_LENGTH = 8_000;

// The three answers that are not JSON. An answer is replicated state, so it never holds the message
// of an error, which may differ between versions of Node.js.
const FAILED = '!';
/** Followed by the digest of the result. */
const TOO_LONG = '#';
const NO_RESULT = '';

/** What `apply` did with a command. `length` estimates the memory that the result keeps. */
export type Applied =
  | { readonly result: unknown; readonly length: number }
  | { readonly error: unknown };

const NOTHING_APPLIED: Applied = { result: undefined, length: 0 };

/** Whether the client table's answer holds all that there is to know about a command. */
export function isCompleteAnswer(answer: string): boolean {
  return answer !== FAILED && !answer.startsWith(TOO_LONG);
}

/** Interprets an answer from the client table. Returns null if the result was too long for it. */
export function parseAnswer(answer: string): Applied | null {
  if (answer.startsWith(TOO_LONG)) return null;
  if (answer === FAILED) return { error: new Error('its error is no longer known') };
  if (answer === NO_RESULT) return NOTHING_APPLIED;
  return { result: freezeJson(JSON.parse(answer), 'result').value, length: answer.length };
}

export class JsonMachine implements StateMachine {
  readonly #definition: MachineDefinition;
  #state: FrozenJson;
  /** The text so far of the snapshot that is being restored. */
  #restoredText = '';
  #latest = { answer: NO_RESULT, applied: NOTHING_APPLIED };

  constructor(definition: MachineDefinition) {
    this.#definition = definition;
    this.#state = definition.initial;
  }

  get state(): unknown {
    return this.#state.value;
  }

  /** The answer to the latest command, and what `apply` did with it. */
  get latest(): { readonly answer: string; readonly applied: Applied } {
    return this.#latest;
  }

  get size(): string {
    return `${this.#state.length} characters`;
  }

  get digest(): string {
    return formatHash(this.#state.hash);
  }

  /** Admits every value: only nodes send values, and `apply` ignores one that is no command. */
  validateCommand(): null {
    return null;
  }

  validateQuery(): string {
    return 'a node has no queries';
  }

  query(): null {
    return null;
  }

  /** Throws, which stops the node, if the command is of a version that the machine lacks. */
  apply(line: string): string {
    const command = splitCommand(line);
    const { version } = this.#definition;
    if (command !== null && command.version > version) {
      const why = `the log has a command of version ${command.version}`;
      throw new NodeError('OTHER_MACHINE', `machine.version is ${version}, but ${why}: upgrade it`);
    }
    const applied = command === null ? null : this.#run(command.json, command.version);
    this.#latest = applied ?? { answer: NO_RESULT, applied: NOTHING_APPLIED };
    return this.#latest.answer;
  }

  #run(json: string, version: number): { answer: string; applied: Applied } {
    try {
      const command = freezeJson(JSON.parse(json), 'command').value;
      const { state, result } = checkOutput(this.#definition.apply(this.state, command, version));
      this.#state = state;
      if (result === null) return { answer: NO_RESULT, applied: NOTHING_APPLIED };
      return {
        answer: answerFor(result),
        applied: { result: result.value, length: result.length },
      };
    } catch (error) {
      return { answer: FAILED, applied: { error } };
    }
  }

  snapshot(): Iterable<unknown> {
    return piecesOf(this.state);
  }

  restore(piece: unknown): void {
    if (typeof piece === 'string') {
      this.#restoredText += piece;
      return;
    }
    if (piece !== null) throw new Error('invalid snapshot entry: expected text or null');
    this.#state = freezeJson(JSON.parse(this.#restoredText), 'state');
    this.#restoredText = '';
  }
}

/** Validates and freezes what `apply` has returned. */
function checkOutput(output: unknown): { state: FrozenJson; result: FrozenJson | null } {
  if (output instanceof Promise) {
    output.catch(() => {}); // an unhandled rejection would end the process of every node
    throw new TypeError('apply must not be async');
  }
  if (typeof output !== 'object' || output === null || !('state' in output)) {
    throw new TypeError('apply must return { state, result }');
  }
  const result = 'result' in output ? output.result : undefined;
  return {
    state: freezeWithinLimit(output.state, 'state'),
    result: result === undefined ? null : freezeWithinLimit(result, 'result'),
  };
}

function freezeWithinLimit(value: unknown, name: string): FrozenJson {
  const frozen = freezeJson(value, name);
  if (frozen.length <= MAX_STATE_LENGTH) return frozen;
  throw new RangeError(`the ${name} would exceed ${MAX_STATE_LENGTH} characters of JSON`);
}

function answerFor({ value, length, hash }: FrozenJson): string {
  // Escapes can only add to `length`, so a long result need not be serialized.
  const text = length > MAX_ANSWER_LENGTH ? null : JSON.stringify(value);
  return text !== null && text.length <= MAX_ANSWER_LENGTH ? text : TOO_LONG + formatHash(hash);
}

/** Yields the JSON text of the state in pieces, and null at the end. */
function* piecesOf(state: unknown): Generator<string | null> {
  const text = JSON.stringify(state);
  for (let start = 0; start < text.length; start += PIECE_LENGTH) {
    yield text.slice(start, start + PIECE_LENGTH);
  }
  yield null;
}
