/** Wraps text for a terminal. */
import { columnsOf } from '../../trace/printable.ts';

/** Wraps text at `columns`, at the spaces that `separator` matches. A longer part is not split. */
export function wrapColumns(text: string, columns: number, separator = /\s+/): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(separator)) {
    const extendedLine = line === '' ? word : `${line} ${word}`;
    const displayWidth = columnsOf(extendedLine);
    const isTooWide = line !== '' && displayWidth > columns;
    if (isTooWide) lines.push(line);
    line = isTooWide ? word : extendedLine;
  }
  return [...lines, line];
}
