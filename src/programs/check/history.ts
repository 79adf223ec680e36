/** Checks that a client history is linearizable, and formats the result. */

import { findHistoryContradiction, type History } from '../../trace/checker/history.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { Operation } from '../../trace/checker/register-history.ts';
import { formatClaim } from '../../trace/checker/violation.ts';
import { readHistory } from './read-history.ts';

/** A history and its verdict. */
export interface CheckedHistory extends History {
  /** Whether the history is linearizable. */
  readonly isRight: boolean;
  /** The report to print, line by line. */
  readonly lines: readonly string[];
}

/**
 * Checks the files together, as one history. Throws a `Failure` that names the file and line if the
 * input is invalid.
 */
export function checkHistory(paths: readonly string[]): CheckedHistory {
  const { operations, ofStore, remarks } = readHistory(paths);
  const contradiction = findHistoryContradiction({ operations, ofStore });
  const isRight = contradiction === null;
  const dataType = ofStore.length > 0 ? 'store' : 'register';
  const verdict = `the ${dataType}'s history is ${isRight ? '' : 'not '}linearizable`;
  const lines = [
    ...remarks.map((remark) => `note: ${remark}`),
    `${summarizeHistory([...operations, ...ofStore])}: ${verdict}`,
  ];
  if (!isRight) lines.push(`${formatClaim(INVARIANT.correctReplies)}:`, `  ${contradiction}`);
  return { operations, ofStore, isRight, lines };
}

/** Summarizes a history: "12 operations of 3 clients (10 answered, 2 unknown)". */
function summarizeHistory(operations: readonly Pick<Operation, 'client' | 'outcome'>[]): string {
  const clients = new Set(operations.map(({ client }) => client)).size;
  const count = (expected: Operation['outcome']) =>
    operations.filter(({ outcome }) => outcome === expected).length;
  const refused = count('refused');
  const outcomes = [`${count('ok')} answered`, `${count('unknown')} unknown`];
  if (refused > 0) outcomes.push(`${refused} refused`);
  return `${operations.length} operations of ${clients} clients (${outcomes.join(', ')})`;
}
