/** A terminal's screen of unlimited height, with the escape sequences that `readline` writes. */
import { columnsOf } from '../../src/trace/printable.ts';

/** Marks the cursor in the text of a screen. */
export const CURSOR = '‸';
// biome-ignore lint/suspicious/noControlCharactersInRegex: an escape sequence, or one character
const TOKEN = /\x1b\[([\d;]*)([A-Za-z])|./gsu;

/** Returns the text that `output` leaves on the screen. A line that has wrapped stays one line. */
export function renderScreen(output: string, columns: number): string {
  const rows: { cells: string[]; wraps: boolean }[] = [];
  let [x, y] = [0, 0];
  const row = () => (rows[y] ??= { cells: [], wraps: false });
  const put = (character: string) => {
    const width = columnsOf(character);
    if (x + width > columns) {
      row().wraps = true;
      [x, y] = [0, y + 1];
    }
    for (const cell of [character, ''].slice(0, width)) row().cells[x++] = cell;
  };
  const controls: Record<string, (count: number) => unknown> = {
    '\r': () => (x = 0),
    '\n': () => ([x, y] = [0, y + 1]),
    '\b': () => (x = Math.max(0, x - 1)),
    '[A': (count) => (y = Math.max(0, y - count)),
    '[C': (count) => (x += count),
    '[D': (count) => (x -= count),
    '[G': (count) => (x = count - 1),
    '[J': () => rows.splice(y, Infinity, { cells: row().cells.slice(0, x), wraps: false }),
    '[K': () => row().cells.splice(0),
    '[m': () => {},
  };
  for (const [token, count, letter] of output.matchAll(TOKEN)) {
    const control = controls[letter === undefined ? token : `[${letter}`];
    if (control === undefined) put(token);
    else control(Number(count));
  }
  row().cells[x] = CURSOR + (row().cells[x] ?? '');
  const texts = Array.from(rows, (at) => `${at?.cells.join('') ?? ''}${at?.wraps ? '' : '\n'}`);
  return texts.join('').replaceAll(/ +$/gm, '').trimEnd();
}
