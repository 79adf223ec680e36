/** The messages and shared memory through which the checking worker reports to the main thread. */
import { existsSync, readFileSync } from 'node:fs';
import type { DecisionName } from '../../learn/invent/own-protocol.ts';

/** A schedule: the lines of text for each step. */
type Schedule = readonly (readonly string[])[];

export type ProtocolCheckResult =
  | {
      /** One small scenario was searched. `wrong` describes the violation, or is null. */
      readonly kind: 'tried';
      readonly name: string;
      readonly states: number;
      readonly wrong: string | null;
      readonly schedule: Schedule;
    }
  | {
      /** The final, exhaustive search over all messages, losses and crashes has finished. */
      readonly kind: 'explored';
      readonly states: number;
      readonly wrong: string | null;
      readonly schedule: Schedule;
    }
  | {
      /** The user's code cannot be checked. `line` is null if the location is unknown. */
      readonly kind: 'error';
      readonly line: number | null;
      readonly why: string;
    };

/**
 * The layout of the shared `Int32Array`. `doing` and `calls` are indexes. The `doing` slot holds
 * the running function's index in `DECISIONS`, or `nothing` or `loading`.
 */
export const PROGRESS = { doing: 0, calls: 1, length: 2, nothing: -1, loading: -2 } as const;

/** Returns the line where the user's file defines this function, or null if it is not found. */
export function findDefinitionLine(decision: DecisionName, path: string): number | null {
  const definition = new RegExp(`\\b(?:function|const|let|var)\\s+${decision}\\b`);
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const index = text.split('\n').findIndex((sourceLine) => definition.test(sourceLine));
  return index < 0 ? null : index + 1;
}
