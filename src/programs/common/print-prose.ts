/** Prints a verdict or a report, and wraps it if it goes to a terminal. */

import { printable } from '../../trace/printable.ts';
import { proseColumns, wrapColumns } from '../../trace/wrap-columns.ts';

/** Matches a line that stays whole: a command, a stack frame, or a quotation of a server. */
const VERBATIM = /^ {4}/;

/** Returns the rows of these lines. A line with an indentation of four or more is not wrapped. */
export function wrapProse(lines: readonly string[], columns: number): string[] {
  return lines.map(printable).flatMap((line) => {
    if (VERBATIM.test(line)) return [line];
    return wrapColumns(line, columns, line.startsWith('✗ ') ? { indent: '  ' } : {});
  });
}

/** Prints lines on standard output, as `wrapProse` lays them out. */
export function printProse(...lines: readonly string[]): void {
  console.log(wrapProse(lines, proseColumns(process.stdout)).join('\n'));
}
