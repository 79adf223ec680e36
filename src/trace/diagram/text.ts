/**
 * Wraps and escapes the text of diagrams.
 *
 * A *label* is the `LineText` of an arrow or an event.
 */

import { formatValue } from '../event-text.ts';
import { printable, shorten } from '../printable.ts';
import type { LineText } from '../text-providers.ts';
import { measureText, type TextStyle } from './text-width.ts';

export const FONT_FAMILY = "'DejaVu Sans', Verdana, 'Bitstream Vera Sans', sans-serif";

/** Wraps text into lines of at most `maxPx` pixels, at spaces where possible. */
export function wrapToWidth(text: string, maxPx: number, style: TextStyle): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    const longer = line === '' ? word : `${line} ${word}`;
    if (measureText(longer, style) <= maxPx) {
      line = longer;
      continue;
    }
    if (line !== '') lines.push(line);
    const pieces = splitWord(word, maxPx, style);
    line = pieces.pop() ?? '';
    lines.push(...pieces);
  }
  return [...lines, line];
}

/** Splits a word into pieces that fit, with at least one character each. */
function splitWord(word: string, maxPx: number, style: TextStyle): string[] {
  const pieces: string[] = [];
  let piece = '';
  for (const character of word) {
    if (piece !== '' && measureText(piece + character, style) > maxPx) {
      pieces.push(piece);
      piece = '';
    }
    piece += character;
  }
  return [...pieces, piece];
}

/** The lengths to which a value is truncated, tried in order until the label fits. */
const VALUE_COLUMNS = [32, 20, 12, 8] as const;
const MIN_VALUE_COLUMNS = 8;
/** A label's value is truncated to fit this many lines. If that fails, the label may take more. */
const PREFERRED_MAX_LINES = 2;
const MAX_LINES = 4;

/** Wraps a label into few lines. Truncates its value, and as a last resort the label itself. */
export function fitLabel(label: LineText, maxPx: number, style: TextStyle): readonly string[] {
  for (const columns of label.value === undefined ? [0] : VALUE_COLUMNS) {
    const text = formatLabel(label, columns);
    if (wrapToWidth(text, maxPx, style).length <= PREFERRED_MAX_LINES)
      return balance(text, maxPx, style);
  }
  const lines = wrapToWidth(formatLabel(label, MIN_VALUE_COLUMNS), maxPx, style);
  if (lines.length <= MAX_LINES) return lines;
  const firstLines = lines.slice(0, MAX_LINES);
  return [...firstLines.slice(0, -1), withEllipsis(firstLines.at(-1) ?? '', maxPx, style)];
}

/** Fits a label on one line. Truncates its value, and as a last resort the label itself. */
export function fitLine(label: LineText, maxPx: number, style: TextStyle): string {
  for (let columns: number = VALUE_COLUMNS[0]; columns > 0; columns -= 1) {
    const text = formatLabel(label, columns);
    if (measureText(text, style) <= maxPx) return text;
  }
  return withEllipsis(formatLabel(label, 1), maxPx, style);
}

/** Wraps text into the fewest lines, and makes them similar in length. */
function balance(text: string, maxPx: number, style: TextStyle): readonly string[] {
  const greedy = wrapToWidth(text, maxPx, style);
  for (let px = maxPx / 2; px < maxPx; px += maxPx / 20) {
    const lines = wrapToWidth(text, px, style);
    if (lines.length === greedy.length) return lines;
  }
  return greedy;
}

function withEllipsis(line: string, maxPx: number, style: TextStyle): string {
  const characters = Array.from(line);
  while (characters.length > 0 && measureText(`${characters.join('')}…`, style) > maxPx)
    characters.pop();
  return `${characters.join('')}…`;
}

/** Returns a label as printable text, with values truncated to `valueColumns`. */
export function formatLabel(
  { before = '', value, after = '' }: LineText,
  valueColumns: number,
): string {
  const quote = (text: string) => `"${shorten(printable(text), valueColumns)}"`;
  const middle = value === undefined ? '' : formatValue(value, quote);
  return printable(before) + printable(middle) + printable(after);
}

/** The entities for XML's special characters. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** Escapes text for XML and HTML, in elements and attributes. Replaces forbidden characters. */
export function escapeXml(text: string): string {
  return printable(text).replace(
    /[&<>"'\ufffe\uffff]/g,
    (character) => REPLACEMENTS[character] ?? '\ufffd',
  );
}
