/** Shared code of the command-line programs: argument parsing, help, signals and fatal errors. */
import { type Command, CommanderError, type Option } from 'commander';
import { shorten } from '../../trace/printable.ts';
import { DEFAULT_COLUMNS, proseColumns, wrap } from '../../trace/wrap-columns.ts';
import { normalizeValues } from './argument-values.ts';
import { printFatalError, UsageError } from './failure.ts';
import { commandLine, npmScript, readPackageVersion, rewriteCommandsForNpx } from './invocation.ts';
import { checkNpmFlags } from './npm-flags.ts';
import { exitIfOutputFails } from './redirected.ts';
import { checkFlags, checkOperands } from './typos.ts';
import { keepWhole } from './whole-paths.ts';

/** The help text of the option `--key-file <FILE>`. */
export const KEY_FILE_HELP = 'a private file with the shared key (or set PAXOS_KEY)';

const MAX_REASON_COLUMNS = 200;

/**
 * Runs `main`. If it throws, or its output cannot be written, prints the error on stderr and exits
 * with the error's exit code.
 */
export async function runProgram(main: (args: readonly string[]) => Promise<void>): Promise<void> {
  exitIfOutputFails();
  keepWhole(import.meta.dirname);
  process.stdout.on('error', onStdoutClosed);
  try {
    await main(process.argv.slice(2));
  } catch (error) {
    const code = printFatalError(error);
    await flushOutput();
    process.exit(code);
  }
}

/** Waits until stdout and stderr are flushed. `process.exit` discards output queued for a pipe. */
export async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writableLength === 0) continue;
    await new Promise<void>((resolve) => stream.write('', () => resolve()));
  }
}

/**
 * Handles a closed stdout, as in `… | head`, by raising SIGINT. Does nothing if the program has its
 * own error listener on stdout.
 */
function onStdoutClosed(): void {
  process.stdout.off('error', onStdoutClosed);
  if (process.stdout.listenerCount('error') > 0) return;
  process.stdout.on('error', () => {}); // ignore writes that fail during shutdown
  process.kill(process.pid, 'SIGINT');
}

/** npm forwards a signal within milliseconds; a person takes longer to press Ctrl-C again. */
const NPM_FORWARD_WINDOW_MS = 500;

/**
 * Like `process.on(signal, listener)`, but one Ctrl-C calls the listener once. Under npm the signal
 * can arrive twice, because the terminal signals both npm and this process, and npm forwards it.
 * The second signal arrives only if npm's shell starts the program with `exec`, as bash does.
 * Returns a function that removes the listener.
 */
export function onSignal(signal: string, listener: () => void): () => void {
  const isRunByNpm = npmScript() !== null || process.env['npm_lifecycle_event'] === 'npx';
  let lastMs = Number.NEGATIVE_INFINITY;
  const deduplicatingListener = () => {
    if (isRunByNpm && performance.now() - lastMs < NPM_FORWARD_WINDOW_MS) return;
    listener();
    lastMs = performance.now(); // read the clock last: the listener may block on disk I/O
  };
  process.on(signal, deduplicatingListener);
  return () => process.off(signal, deduplicatingListener);
}

/**
 * Parses `args`, and returns the operands; the options are then in `command`. Resolves the option
 * values that are paths, and trims whitespace from most others. Throws a `UsageError`.
 */
export function parseArguments(command: Command, args: readonly string[]): readonly string[] {
  command.exitOverride().allowExcessArguments(false);
  command.option('--version', 'print the version');
  command.on('option:version', () => {
    process.stdout.write(`${readPackageVersion()}\n`);
    process.exit(0);
  });
  command.configureOutput({
    getOutHelpWidth: () => Number.POSITIVE_INFINITY, // `writeHelp` wraps all of the help
    writeOut: (help) => writeHelp(rewriteCommandsForNpx(help)),
    outputError: () => {}, // `printFatalError` prints these errors, like all others
  });
  checkNpmFlags(command, args);
  // Unlike npm, pnpm passes on the `--` of `run server -- A`.
  const isPnpm = npmScript() !== null && process.env['npm_config_user_agent']?.startsWith('pnpm');
  const words = checkFlags(command, args.slice(isPnpm && args[0] === '--' ? 1 : 0));
  try {
    command.parse(words, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) process.exit(0); // commander has printed the help
    if (error.code === 'commander.excessArguments') checkOperands(command, words);
    throw new UsageError(`${describeParseError(command, error)}; ${formatHelpHint(command)}`);
  }
  checkOperands(command, words);
  return normalizeValues(command);
}

/** Returns commander's message, with the operands that it expected if those are the problem. */
function describeParseError(command: Command, { code, message }: CommanderError): string {
  const operands = command.registeredArguments;
  if (code === 'commander.excessArguments') {
    const excess = command.args.slice(operands.length);
    const quoted = excess.map((word) => JSON.stringify(word)).join(' ');
    const names = operands.map((operand) => operand.name().toUpperCase()).join(' ');
    const expected =
      names === '' ? 'only flags' : `${names} (an argument with spaces needs quotes)`;
    return `too many arguments: ${shorten(quoted, MAX_REASON_COLUMNS)}; expected ${expected}`;
  }
  // Strip the `error: ` prefix and the final period.
  const reason = message.replace(/^error: |\.$/g, '').replaceAll('\n', ' ');
  const missing = code === 'commander.missingArgument' ? operands[command.args.length] : undefined;
  if (missing?.description) return `${reason} (${missing.description})`;
  // Any text can be a value. With a suggestion, commander has found a likelier explanation.
  const takesValue = operands.some((operand) => operand.name() === 'value');
  if (takesValue && code === 'commander.unknownOption' && !message.includes('\n')) {
    return `${shorten(reason, MAX_REASON_COLUMNS)}: if this is the value, put it last, after --`;
  }
  return shorten(reason, MAX_REASON_COLUMNS);
}

/**
 * Returns a hint on how to see the help. Under npm it also says to put flags after `--`: otherwise
 * npm answers `--help` itself, and silently drops some other flags.
 */
function formatHelpHint(command: Command): string {
  if (npmScript() === null) return 'see --help';
  return `flags go after --, see \`${commandLine(command.name(), ['--help'])}\``;
}

/** Matches the start of a list's item: its number, or its term and the gap after it. */
const TERM = /^ +\d+\. |^ *\S.*? {2,}/;
/** Matches a word, or a command that follows a colon and ends the line. */
const WORD_OR_COMMAND = /(?<=:) (?:node|npm|npx) .*|\s*(?:"[^"]{0,40}"|\S)+/g;
/** A longer term does not widen its list. */
const MAX_TERM_COLUMNS = 29;
/** A description that has less room beside its term goes below it. */
const MIN_DESCRIPTION_COLUMNS = 20;

/** Formats a line for each item of a list: its term, and its description in a second column. */
export function formatHelpList(
  items: readonly (readonly [term: string, description: string])[],
): string[] {
  const lengths = items.map(([term]) => term.length).filter((length) => length <= MAX_TERM_COLUMNS);
  const width = Math.max(...lengths);
  return items.map(([term, description]) => `${term.padEnd(width)}  ${description}`);
}

/**
 * Breaks a line of help into rows of at most `columns`. The line is a paragraph, an item of a list,
 * or an indented example, which stays whole. Help is wrapped in a pipe too, which leads to a pager.
 */
export function wrapHelp(line: string, columns: number): string[] {
  if (columns === Number.POSITIVE_INFINITY) return wrapHelp(line, DEFAULT_COLUMNS);
  if (line.length <= columns) return [line];
  const [term] = TERM.exec(line) ?? [];
  if (term === undefined) {
    return line.startsWith(' ') ? [line] : wrap(line, columns, { part: WORD_OR_COMMAND });
  }
  const description = line.slice(term.length);
  const room = columns - term.length;
  if (room < MIN_DESCRIPTION_COLUMNS) {
    return [term.trimEnd(), ...wrap(`      ${description}`, columns)];
  }
  const indent = ' '.repeat(term.length);
  return wrap(description, room).map((row, index) => (index === 0 ? term : indent) + row);
}

/** Writes a help text to stdout, as `wrapHelp` lays out its lines. */
export function writeHelp(text: string): void {
  const columns = proseColumns(process.stdout);
  const rows = text.split('\n').flatMap((line) => wrapHelp(line, columns));
  process.stdout.write(rows.join('\n'));
}

/**
 * Replaces a command's help with one that fits on one screen: the description, an optional example,
 * a line for each option that `isShown` accepts, and the additional lines in `extraRows`.
 */
export function useShortHelp(
  command: Command,
  extraRows: readonly (readonly [flags: string, help: string])[],
  isShown: (option: Option) => boolean = () => true,
  example?: string,
): void {
  const optionRows = command.options.filter(isShown).map(({ flags, description }) => {
    return [flags, description] as const;
  });
  const columns = Math.max(...[...optionRows, ...extraRows].map(([flags]) => flags.length));
  const formatRows = (rows: typeof extraRows) =>
    rows.map(([flags, help]) => `  ${flags.padEnd(columns)}  ${help}\n`).join('');
  const intro = `${command.description()}\n${example === undefined ? '' : `Example: ${example}\n`}`;
  const table = `${formatRows(optionRows)}\n${formatRows(extraRows)}`;
  command.configureHelp({
    formatHelp: (_, help) => `Usage: ${help.commandUsage(command)}\n${intro}\n${table}`,
  });
}

/**
 * Parses an option's integer value. Throws a `UsageError` unless it is in `min` to `max`. For a
 * duration or a size, pass the `unit`, which the error names.
 */
export function parseWholeNumber(
  option: string,
  text: string,
  min: number,
  max: number,
  unit?: 'milliseconds' | 'seconds' | 'megabytes' | 'characters',
): number {
  const number = Number(text);
  if (/^[0-9]+$/.test(text) && number >= min && number <= max) return number;
  const expected = unit === undefined ? 'a whole number' : `a whole number of ${unit}`;
  throw new UsageError(
    `${option} must be ${expected} from ${min} to ${max}, not ${JSON.stringify(text)}`,
  );
}
