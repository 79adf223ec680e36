/**
 * Checks that a client history of a register or a store is linearizable, and formats the result.
 *
 * A *history* lists the operations of clients, each with its result and its start and end time.
 */

import { findHistoryContradiction, type History } from '../../learn/checker/history.ts';
import type { Operation } from '../../learn/checker/register-history.ts';
import { formatViolationHeadline } from '../../learn/checker/violation.ts';
import { readHistory } from '../common/read-history.ts';

/** The number of the invariant that a false or stale answer violates. */
const INVARIANT = 9;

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
  const { operations, ofStore: storeOperations, remarks } = readHistory(paths);
  const contradiction = findHistoryContradiction({ operations, ofStore: storeOperations });
  const isLinearizable = contradiction === null;
  const kind = storeOperations.length > 0 ? 'store' : 'register';
  const verdict = `the answers are ${isLinearizable ? '' : 'not '}those of one ${kind}`;
  const lines = [
    ...remarks.map((remark) => `note: ${remark}`),
    `${summarizeHistory([...operations, ...storeOperations])}: ${verdict}`,
  ];
  if (!isLinearizable) lines.push(formatViolationHeadline(INVARIANT), `  ${contradiction}`);
  return { operations, ofStore: storeOperations, isRight: isLinearizable, lines };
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
