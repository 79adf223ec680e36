/**
 * Measures text without a browser. The widths are those of DejaVu Sans and Verdana, the widest of
 * the common fonts, so text that fits here also fits in other fonts.
 */
import { columnsOf } from '../printable.ts';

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
