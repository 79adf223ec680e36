/** Wraps prose for a terminal. */
import { columnsOf } from './printable.ts';

/** Matches a word with the spaces before it. A short quotation counts as one word. */
const WORD_OR_QUOTATION = /\s*(?:"[^"]{0,40}"|\S)+/g;
/** Matches a word, or code in backticks, or a quotation that fits a row. */
export const WORD_OR_CODE = /\s*(?:`[^`]*`|"[^"]{0,70}"|\S)+/g;

/** The width to assume if it is unknown. A terminal whose size was never set reports 0 columns. */
export const DEFAULT_COLUMNS = 80;
/** Longer rows are hard to read, even if they fit. */
const MAX_COLUMNS = 100;

/** Returns the width for `wrap`. It is `Infinity` for a pipe or a file. */
export function proseColumns({ isTTY, columns }: { isTTY?: boolean; columns?: number }): number {
  return isTTY ? Math.min(columns || DEFAULT_COLUMNS, MAX_COLUMNS) : Number.POSITIVE_INFINITY;
}

export interface WrapOptions {
  /** The beginning of each row after the first. The default is the indentation of the text. */
  readonly indent?: string;
  /** Matches each part that stays on one row, with the spaces before it. The default is a word. */
  readonly part?: RegExp;
}

/**
 * Breaks a line between words into rows of at most `columns`, which may be `Infinity`. A longer
 * word is not split.
 */
export function wrap(text: string, columns: number, options: WrapOptions = {}): string[] {
  const { indent = /^ */.exec(text)?.[0] ?? '', part = WORD_OR_QUOTATION } = options;
  if (columns === Number.POSITIVE_INFINITY) return [text];
  const rows: string[] = [];
  let row = '';
  for (const word of text.match(part) ?? []) {
    const isTooWide = row !== '' && columnsOf(row + word) > columns;
    if (isTooWide) rows.push(row);
    row = isTooWide ? indent + word.trimStart() : row + word;
  }
  return [...rows, row];
}
