/** Fits errors, warnings and advice to a terminal, and keeps their commands whole. */
import { printable } from '../../trace/printable.ts';
import { proseColumns, wrapColumns } from '../../trace/wrap-columns.ts';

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

/**
 * Breaks a paragraph into rows of at most `columns`. An indented line is a command or an item of a
 * list, and stays as it is.
 */
export function wrapAdvice(paragraph: string, columns: number): string[] {
  if (paragraph.startsWith(' ')) return [paragraph];
  return wrapColumns(paragraph, columns, { indent: HANGING_INDENT, part: UNBROKEN_PART });
}

/** Prints paragraphs and indented commands on stderr. Escapes any control characters. */
export function printAdvice(...paragraphs: readonly string[]): void {
  const columns = proseColumns(process.stderr);
  for (const text of paragraphs) console.error(wrapAdvice(printable(text), columns).join('\n'));
}
