/** Fits errors, warnings and advice to a terminal, and keeps their paths and commands whole. */
import { sep } from 'node:path';
import { printable } from '../../trace/printable.ts';
import {
  proseColumns,
  WORD_OR_QUOTATION,
  type WrapOptions,
  wrapColumns,
} from '../../trace/wrap-columns.ts';

/** Matches the beginning of a command. */
export const COMMAND =
  /\b(?:npm (?:run|start|ci|test)\b|npx |node --|git [a-z]|(?:client|server)\.ts [A-Z-])/;
/** Matches a command that ends a sentence, as in "unknown option; try: npm start". */
const FINAL_COMMAND =
  /(?<=try:|as in:) .+|(?<=:|see) (?:npm (?:run|start|ci)|npx|node --|chmod \d).*/;
/** Matches a flag with its value at the end of a sentence, as in "clients need --cluster FILE". */
const FINAL_FLAG = / --[a-z-]+ (?:"[^"]*"|'[^']*'|\S+)$/;
/** Matches the absolute path, which may have spaces, that ends a server's first line. */
const FINAL_PATH = /(?<=and keeps) (?:[A-Z]:)?[/\\].*/;
/** Matches a word with the spaces before it. Text in backticks or a short quotation is one word. */
const WORD = /\s*(?:`[^`]*`|"[^"]{0,40}"|\S)+/;
const UNBROKEN_PART = new RegExp(
  [FINAL_COMMAND, FINAL_FLAG, FINAL_PATH, WORD].map(({ source }) => source).join('|'),
  'g',
);
/** Shows where the next paragraph begins, without the cost of an empty row. */
const HANGING_INDENT = '  ';

/** The files and folders with a space in their names that this program may mention. */
const namesWithSpaces = new Set<string>();

/** Tells `wrapSafely` of paths, because the text alone does not show that a space is within one. */
export function keepPathsWhole(...paths: readonly string[]): void {
  const names = printable(paths.join('/')).replaceAll(sep, '/').split('/');
  for (const name of names) if (/\S\s|\s\S/.test(name)) namesWithSpaces.add(name);
}

/**
 * Like `wrapColumns`, but leaves the line whole if a break could fall within a path or a command.
 * The terminal then continues the line on its next row, and the reader can still copy it.
 */
export function wrapSafely(line: string, columns: number, options: WrapOptions = {}): string[] {
  const rows = wrapColumns(line, columns, options);
  if (rows.length === 1) return rows;
  // A part of several words, such as a quotation, is safe already.
  const { part = WORD_OR_QUOTATION } = options;
  const breakable = line.replace(part, (text) => (/\S\s/.test(text) ? ' …' : text));
  const hasPath = [...namesWithSpaces].some((name) => breakable.includes(name));
  return hasPath || COMMAND.test(breakable) ? [line] : rows;
}

/**
 * Breaks a paragraph into rows of at most `columns`. An indented line is a command or an item of a
 * list, and stays as it is.
 */
export function wrapAdvice(paragraph: string, columns: number): string[] {
  if (paragraph.startsWith(' ')) return [paragraph];
  return wrapSafely(paragraph, columns, { indent: HANGING_INDENT, part: UNBROKEN_PART });
}

/** Prints paragraphs and indented commands on stderr. Escapes any control characters. */
export function printAdvice(...paragraphs: readonly string[]): void {
  const columns = proseColumns(process.stderr);
  for (const text of paragraphs) console.error(wrapAdvice(printable(text), columns).join('\n'));
}
