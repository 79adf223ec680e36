/** Prints a verdict or a report, and wraps it if it goes to a terminal. */

import { printable } from '../../trace/printable.ts';
import { proseColumns, wrap } from '../../trace/wrap-columns.ts';
import { wrapAdvice } from './advice.ts';
import { wordOrPath } from './whole-paths.ts';

/** Matches a line that stays whole: a command, a stack frame, or a quotation of a server. */
const VERBATIM = /^ {4}|^recorded: |^ in both: /;
/** Matches the indentation of a line, and a mark from which its further rows hang. */
const MARGIN = /^ *(?:(?:[✗✓]|--?) )?/;

/** Returns the rows of these lines. To keep a line whole, indent it by four or more. */
export function wrapProse(lines: readonly string[], columns: number): string[] {
  const part = wordOrPath();
  return lines.map(printable).flatMap((line) => {
    if (VERBATIM.test(line)) return [line];
    const [margin = ''] = MARGIN.exec(line) ?? [];
    return wrap(line, columns, { indent: ' '.repeat(margin.length), part });
  });
}

/** Prints lines on standard output, as `wrapProse` lays them out. */
export function printProse(...lines: readonly string[]): void {
  console.log(wrapProse(lines, proseColumns(process.stdout)).join('\n'));
}

/** Like `printProse`, for a program whose standard output is data. */
export function printProseOnStderr(...lines: readonly string[]): void {
  console.error(wrapProse(lines, proseColumns(process.stderr)).join('\n'));
}

/** Returns the rows for a line of a child process, which writes to a pipe and so wraps nothing. */
export function wrapChildOutput(line: string, prefix = ''): string[] {
  // The line of an event begins with its time, or with a colour.
  const isProse = /^[a-z-]/i.test(line);
  const rows = isProse ? wrapAdvice(line, proseColumns(process.stdout) - prefix.length) : [line];
  return rows.map((row) => prefix + row);
}
