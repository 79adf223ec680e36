/** The default state machine: a key-value store with locks. */
import {
  applyCommand,
  estimateGrowth,
  isAllowedWhenFull,
  isKnownCommand,
  type ParsedCommand,
  parseChosenCommand,
  requiredRelease,
  stampImport,
  validateCommand,
} from './commands.ts';
import { explainCommand, explainQuery } from './corrections.ts';
import { Keys } from './keys.ts';
import { isLockPiece, Locks } from './locks.ts';
import { isNumberingPiece, Numbering } from './numbering.ts';
import { answerQuery, validateQuery } from './queries.ts';
import { formatResult, parseResult } from './results.ts';
import type { Tree } from './sorted-map.ts';
import { type Change, IncrementalDigest, type Lock, type StateMachine } from './state-machine.ts';

/** The answer to a successful command that has no other result. */
export const DONE = formatResult('done');
/** The answer if the command needs an existing key, and there is none. */
export const NO_KEY = formatResult('noKey');

/**
 * Applies the commands of `commands.ts` and answers the queries of `queries.ts`.
 *
 * `swap KEY OLD NEW` is compare-and-swap: it sets the key only if its value is still OLD.
 * `add KEY N` increments a counter, starting from 0 if the key is missing, and answers with the
 * sum.
 *
 * `set KEY VALUE if 17` changes the key only if its version is 17. The condition may list several
 * versions, separated by commas. `if none` requires that the key does not exist, and `if any` that
 * it does. Unlike `swap`, a version detects that a value was changed and then changed back (the ABA
 * problem).
 *
 * The condition `if-token NAME TOKEN` requires that the lock NAME is held with that fencing token.
 * For several atomic changes, see `transactions.ts`.
 */
export class KeyValue implements StateMachine<ParsedCommand> {
  readonly #digest = new IncrementalDigest();
  readonly numbering = new Numbering(this.#digest);
  readonly #state = {
    keys: new Keys(this.#digest, this.numbering),
    locks: new Locks(this.#digest, this.numbering),
    numbering: this.numbering,
  };

  parse(line: string): ParsedCommand {
    return parseChosenCommand(line);
  }

  stamp(line: string, wallNowMs: number): string {
    return stampImport(line, wallNowMs);
  }

  validateCommand(line: string, parsed = this.parse(line)): string | null {
    return validateCommand(line, parsed);
  }

  knows(line: string, parsed = this.parse(line)): boolean {
    return isKnownCommand(parsed);
  }

  releaseOf(line: string, parsed = this.parse(line)): number {
    return requiredRelease(parsed);
  }

  validateQuery(line: string): string | null {
    return validateQuery(line);
  }

  explain(kind: 'command' | 'query', line: string, why: string): string {
    return kind === 'command' ? explainCommand(line, why) : explainQuery(line, why);
  }

  apply(line: string, instanceNumber: number, parsed = this.parse(line)): string {
    this.#state.keys.changes = [];
    return applyCommand(parsed, this.#state, instanceNumber);
  }

  get changes(): readonly Change[] {
    return this.#state.keys.changes;
  }

  get locks(): Tree<Lock> {
    return this.#state.locks.held;
  }

  query(line: string): string | null {
    return answerQuery(line, this.#state);
  }

  snapshot(): Iterable<unknown> {
    const { keys, locks } = this.#state;
    return concatPieces(this.numbering.snapshot(), keys.snapshot(), locks.snapshot());
  }

  restore(piece: unknown): void {
    const { keys, locks } = this.#state;
    if (isLockPiece(piece)) locks.restore(piece);
    else if (isNumberingPiece(piece)) this.numbering.restore(piece);
    else keys.restore(piece);
  }

  /** The estimated memory use of the keys and values. */
  get bytes(): number {
    return this.#state.keys.bytes;
  }

  needsNoRoom(line: string): boolean {
    return isAllowedWhenFull(line, this.#state);
  }

  estimateGrowth(line: string, parsed = this.parse(line)): number {
    return estimateGrowth(line, parsed, this.#state);
  }

  /** A command adds the most to an empty store. */
  canGrow(line: string): boolean {
    return new KeyValue().estimateGrowth(line) > 0;
  }

  get size(): string {
    const { size } = this.#state.keys;
    return `${size} ${size === 1 ? 'key' : 'keys'}`;
  }

  get digest(): string {
    return this.#digest.toString();
  }
}

/**
 * Yields the pieces of all parts. The parts are immutable, so the caller may keep iterating while
 * later commands are applied.
 */
function* concatPieces(...parts: readonly Iterable<unknown>[]): Generator<unknown> {
  for (const part of parts) yield* part;
}

/**
 * Returns the version of a key after a `set` command, or null if the command failed. `answer` is
 * the command's answer, and `instanceNumber` is the instance in which the command was chosen.
 */
export function versionAfter(answer: string, instanceNumber: number): string | null {
  if (answer === DONE) return `${instanceNumber}`;
  const { code, data } = parseResult(answer) ?? {};
  return code === 'doneAs' ? (data?.version ?? null) : null;
}
