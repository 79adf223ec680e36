/** The messages and shared memory through which the checking worker reports to the main thread. */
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

export type ProtocolCheckResult = (
  | ({ readonly kind: 'tried' } & CheckResult)
  | ({
      /** The last check, which explores single messages, has finished. */
      readonly kind: 'explored';
      /** The lines of the final verdict. Empty if this check has failed. */
      readonly verdict: readonly string[];
    } & CheckResult)
  | {
      /** The user's code cannot be checked. `line` is null if the location is unknown. */
      readonly kind: 'error';
      readonly line: number | null;
      readonly why: string;
    }
) & {
  /** The user's console output that belongs to this result, if there is any. */
  readonly output?: readonly string[];
};

/**
 * The layout of the shared `Int32Array`. `doing` and `calls` are indexes. The `doing` slot holds
 * the running function's index in `DECISIONS`, or `nothing` or `loading`.
 */
export const PROGRESS = { doing: 0, calls: 1, length: 2, nothing: -1, loading: -2 } as const;

/** Returns the line where the user's file defines this function, or null if it is not found. */
export function findDefinitionLine(decision: ProtocolFunctionName, path: string): number | null {
  const definition = new RegExp(`\\b(?:function|const|let|var)\\s+${decision}\\b`);
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const index = text.split('\n').findIndex((sourceLine) => definition.test(sourceLine));
  return index < 0 ? null : index + 1;
}
