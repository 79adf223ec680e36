/**
 * Fits errors, warnings and advice to a terminal. A command to copy gets an indented line of its
 * own, which is never broken. Within a sentence, put a command in backticks to keep it on one row.
 */
import { printable } from '../../trace/printable.ts';
import { proseColumns, wrap } from '../../trace/wrap-columns.ts';
import { wordOrPath } from './whole-paths.ts';

/** Shows where the next paragraph begins, without the cost of an empty row. */
const HANGING_INDENT = '  ';

/**
 * Breaks a paragraph into rows of at most `columns`. An indented line is a command or an item of a
 * list, and stays as it is.
 */
export function wrapAdvice(paragraph: string, columns: number): string[] {
  if (paragraph.startsWith(' ') || columns === Number.POSITIVE_INFINITY) return [paragraph];
  return wrap(paragraph, columns, { indent: HANGING_INDENT, part: wordOrPath() });
}

/** Prints paragraphs and indented commands on stderr. Escapes any control characters. */
export function printAdvice(...paragraphs: readonly string[]): void {
  const columns = proseColumns(process.stderr);
  for (const text of paragraphs) console.error(wrapAdvice(printable(text), columns).join('\n'));
}
