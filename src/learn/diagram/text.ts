/**
 * Measures, wraps and escapes text without a browser. The widths are those of DejaVu Sans and
 * Verdana, the widest of the common fonts, so text that fits here also fits in other fonts.
 *
 * A *label* is the `LineText` of an arrow or an event.
 */

import { formatValue, type LineText } from '../../trace/event-text.ts';
import { columnsOf, printable, shorten } from '../../trace/printable.ts';

export const FONT_FAMILY = "'DejaVu Sans', Verdana, 'Bitstream Vera Sans', sans-serif";

export interface TextStyle {
  readonly sizePx: number;
  readonly isBold: boolean;
}

/** The widths of the ASCII characters from space to tilde, in hundredths of the font size. */
const WIDTHS = (
  '32 41 46 84 64 96 78 28 40 40 50 84 32 37 32 34 64 64 64 64 64 64 64 64 ' +
  '64 64 34 34 84 84 84 54 100 69 69 70 78 64 58 78 76 30 30 66 56 87 75 79 ' +
  '61 79 70 64 62 74 69 99 69 62 69 40 34 40 84 50 50 62 64 55 64 62 36 64 ' +
  '64 28 28 58 28 98 64 62 64 64 42 53 40 64 60 82 60 60 53 64 34 64 84'
).split(' ');
const BOLD_WIDTHS = (
  '35 46 53 84 70 101 88 31 46 46 53 84 38 42 38 37 70 70 70 70 70 70 70 70 ' +
  '70 70 40 40 84 84 84 59 100 78 77 74 84 69 69 83 84 38 38 78 64 100 84 86 ' +
  '74 86 78 73 69 82 78 111 78 73 73 46 37 46 84 50 50 68 72 60 72 68 44 72 ' +
  '72 35 35 67 35 105 72 69 72 72 50 60 48 72 66 93 65 66 59 72 37 72 84'
).split(' ');
/** The character code of the space, the first entry of both tables. */
const FIRST_CODE = 32;
const ARROW_OR_ELLIPSIS_WIDTH = 100;
/** The estimate for accented Latin, Greek and Cyrillic. Other scripts count as one em or wider. */
const ACCENTED_WIDTH = 70;
const LAST_ACCENTED = '\u052f';
const ONE_EM_WIDTH = 100;
/** The estimate for characters that take two columns in a terminal, such as Chinese ones. */
const WIDE_WIDTH = 140;

/** Whether the widths of all characters in the text are known, and not just estimated. */
export function hasKnownWidth(text: string): boolean {
  // Printable ASCII, the arrow and the ellipsis.
  return /^[ -~→…]*$/.test(text);
}

/** Returns the width in pixels: an upper bound if `hasKnownWidth(text)`, otherwise an estimate. */
export function measureText(text: string, { sizePx, isBold }: TextStyle): number {
  let hundredths = 0;
  for (const character of text) hundredths += measureCharacter(character, isBold);
  return (hundredths * sizePx) / 100;
}

function measureCharacter(character: string, isBold: boolean): number {
  const width = (isBold ? BOLD_WIDTHS : WIDTHS)[(character.codePointAt(0) ?? 0) - FIRST_CODE];
  if (width !== undefined) return Number(width);
  if (character === '→' || character === '…') return ARROW_OR_ELLIPSIS_WIDTH;
  if (character <= LAST_ACCENTED) return ACCENTED_WIDTH;
  const isDoubleWidthInTerminal = columnsOf(character) > 1;
  return isDoubleWidthInTerminal ? WIDE_WIDTH : ONE_EM_WIDTH;
}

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
