/** Checks that a program's output fits a terminal of 80 columns. */
import assert from 'node:assert/strict';
import { stripVTControlCharacters } from 'node:util';
import { columnsOf } from '../../src/trace/printable.ts';
import { type Exit, Program } from './processes.ts';

const COLUMNS = 80;
const PRELOAD = `for (const stream of [process.stdout, process.stderr])
  Object.assign(stream, { isTTY: true, columns: ${COLUMNS} })`;

/** The option `node` of a `Program` that takes its pipes for a terminal, on any platform. */
export const AS_IF_IN_TERMINAL = [
  process.execPath,
  `--import=data:text/javascript,${encodeURIComponent(PRELOAD)}`,
];

/** Runs a program, which lays its output out as for a terminal. */
export function runAsIfInTerminal(file: string, ...args: readonly string[]): Promise<Exit> {
  return new Program(file, args, { node: AS_IF_IN_TERMINAL }).end();
}

/** Asserts that the terminal has to break no line, unless it is a command. */
export function assertFitsTerminal(
  output: string,
  isCommand = (line: string) => /^ +(?:npm|node|npx) /.test(line),
): void {
  const lines = stripVTControlCharacters(output).split(/[\r\n]/);
  const tooWide = lines.filter((line) => columnsOf(line) > COLUMNS && !isCommand(line));
  assert.deepEqual(tooWide, []);
}
