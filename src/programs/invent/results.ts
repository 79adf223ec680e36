/**
 * `npm run invent` model-checks a consensus protocol that the user has written, in a worker thread.
 * This file defines how the worker reports to the main thread. It sends results as messages. It
 * also records its activity in shared memory, so that a watchdog can detect if the user's code
 * hangs.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { ProtocolFunctionName } from '../../learn/invent/own-protocol.ts';

/** The result of one check. */
export interface CheckResult {
  readonly name: string;
  /** The number of states that were searched; 0 for a check that needs no search. */
  readonly states: number;
  /** What the check has established, if it found no violation. */
  readonly summary: string;
  /** A description of the violation, or null if there is none. */
  readonly wrong: string | null;
  /** The schedule that leads to the violation: the lines of text for each step. */
  readonly schedule: readonly (readonly string[])[];
  /** Further lines that explain the violation. */
  readonly notes: readonly string[];
}

/** The result of any check but the last. If it has found no violation, more checks follow. */
interface IntermediateResult extends CheckResult {
  readonly kind: 'tried';
}

/** The result of the last check, which tries every order of message delivery. */
interface FinalResult extends CheckResult {
  readonly kind: 'explored';
  /** The lines of the final verdict. Empty if this check has failed. */
  readonly verdict: readonly string[];
}

/** The reason why the user's code cannot be checked. */
interface ErrorResult {
  readonly kind: 'error';
  /** The line in the user's file, or null if it is unknown. */
  readonly line: number | null;
  readonly why: string;
}

/** A message from the worker. */
export type ProtocolCheckResult = (IntermediateResult | FinalResult | ErrorResult) & {
  /** The user's console output that belongs to this result, if there is any. */
  readonly output?: readonly string[];
};

// The slots of the shared `Int32Array` in which the worker shows the watchdog what it is doing.

/** Holds the index in `PROTOCOL_FUNCTIONS` of the running function, or `IDLE` or `LOADING`. */
export const ACTIVITY_SLOT = 0;
/**
 * Counts the calls of the user's functions, so that the watchdog can tell one long call from many
 * short ones.
 */
export const CALL_COUNT_SLOT = 1;
export const SLOT_COUNT = 2;

/** The activity while none of the user's code is running. */
export const IDLE = -1;
/** The activity while the user's file is being imported. */
export const LOADING = -2;

/** Returns the line where the user's file defines this function, or null if it is not found. */
export function findDefinitionLine(
  functionName: ProtocolFunctionName,
  path: string,
): number | null {
  const definition = new RegExp(`\\b(?:function|const|let|var)\\s+${functionName}\\b`);
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const index = text.split('\n').findIndex((sourceLine) => definition.test(sourceLine));
  return index < 0 ? null : index + 1;
}
