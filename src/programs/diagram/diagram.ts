/**
 * `npm run diagram`: draws the recorded traces of a run as a space-time diagram. Each server is a
 * vertical line, and time runs downwards in numbered rows.
 */
import { statSync } from 'node:fs';
import { Command } from 'commander';
import { Failure, UsageError } from '../../io/cli/failure.ts';
import { printProse, printProseOnStderr } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { type TraceStream, withTraceStream } from '../../io/trace-files/read-traces.ts';
import { listTraceFiles } from '../../io/trace-files/trace.ts';
import { checkDiagramFile, writeDiagram } from '../../io/trace-files/write-diagram.ts';
import {
  formatFinding,
  formatFindingInTrace,
  otherCausesOf,
} from '../../trace/checker/violation.ts';
import { buildDiagram, type Diagram } from '../../trace/diagram/diagram.ts';
import type { RowRange } from '../../trace/diagram/layout.ts';
import { RunWindow } from '../../trace/diagram/live-run.ts';
import { MAX_MERMAID_CHARACTERS, renderMermaid } from '../../trace/diagram/mermaid.ts';
import type { ThemeName } from '../../trace/diagram/palette.ts';
import { defaultWindow, MAX_DIAGRAM_ROWS } from '../../trace/diagram/picture.ts';
import { extractTimeRange, hasRoomToDraw } from './time-range.ts';

const HELP = `
Pass the traces of all servers of one run ("server.ts --trace FILE"), each with all its restarts.

--from and --to are row numbers, as shown in the diagram, or times since the first row such as \
1500ms or 2.5s. Without them at most ${MAX_DIAGRAM_ROWS} rows are drawn: the first ones, or those \
around the first violation of an invariant. If the traces exceed 64 MB or the memory, only a time \
range is drawn: give its start and end with --from and --to.

Examples:
  npm run diagram -- a.ndjson b.ndjson c.ndjson
  npm run diagram -- a.ndjson b.ndjson c.ndjson -o run.svg --theme dark
  npm run diagram -- a.ndjson b.ndjson c.ndjson --from 2s --to 3.5s
  npm run --silent diagram -- a.ndjson b.ndjson c.ndjson --mermaid >> notes.md`;

/** Traces above this total size, without rotated files, are not loaded into memory as a whole. */
const MAX_BYTES = 64_000_000;
const BYTES_PER_MB = 1_000_000;

const UNITS_MS = { ms: 1, s: 1_000 } as const;

/**
 * Converts an argument to a row number. A time selects the first row at or after that time for
 * `--from`, and the last row at or before it for `--to`. The result may be out of range.
 */
function parseRowArgument(option: '--from' | '--to', text: string, { rows }: Diagram): number {
  // A decimal number, with an optional unit.
  const [, digits = '', unit] = /^([0-9]+(?:\.[0-9]+)?)(ms|s)?$/.exec(text) ?? [];
  if (digits === '' || (unit === undefined && digits.includes('.'))) {
    const expected = 'a row number, or a time like 1500ms or 2.5s';
    throw new UsageError(`${option} must be ${expected}, not ${JSON.stringify(text)}`);
  }
  if (unit === undefined) return Number(digits);
  const atMs = Number(digits) * UNITS_MS[unit as keyof typeof UNITS_MS];
  if (option === '--to') return rows.filter((row) => row.atMs <= atMs).length;
  const before = rows.filter((row) => row.atMs < atMs).length;
  return before + 1;
}

/** Reads whole traces, with their rotated files. Returns null if they do not fit into the heap. */
function readAll(stream: TraceStream): Parameters<typeof buildDiagram> | null {
  const { uids, tracedUids: traced } = stream;
  const run = new RunWindow(uids, traced, stream.resumedStates);
  for (const event of stream.events()) {
    if (event === stream.firstOrphanEvent) run.checksInvariants = false;
    run.observe(event);
    if (!hasRoomToDraw(run.events.length)) return null;
  }
  for (const remark of [...stream.remarks, ...run.skippedChecks]) printNote(`note: ${remark}`);
  if (run.events.length === 0)
    throw new Failure('these traces are empty: there is nothing to draw');
  return [run.events, { uids, traced, violations: run.options.violations ?? [] }];
}

/** Draws a time range of long traces, and keeps only that range in memory. */
function drawTimeRange(paths: readonly string[], from = '', to = ''): Diagram {
  const fromMs = parseTime(from);
  const toMs = parseTime(to);
  if (fromMs === undefined || toMs === undefined) {
    const size = `${Math.round(totalFileSize(paths.flatMap(listTraceFiles)) / BYTES_PER_MB)} MB`;
    const advice = 'choose a time range, like --from 20s --to 25s';
    throw new UsageError(`the traces are too large to draw in full (${size}): ${advice}`);
  }
  const { range, remarks } = withTraceStream(paths, (stream) => {
    return { range: extractTimeRange(stream, fromMs, toMs), remarks: stream.remarks };
  });
  const { events, options, droppedViolations, skippedChecks } = range;
  for (const remark of [...remarks, ...skippedChecks]) printNote(`note: ${remark}`);
  for (const violation of droppedViolations) {
    const [claim, ...details] = formatFindingInTrace(violation);
    printNote(`Before this time range, ${claim}`, ...details);
    for (const cause of otherCausesOf(violation)) printNote(`note: ${cause}`);
  }
  if (events.length === 0)
    throw new UsageError(
      `the traces have no events from ${from} to ${to}: choose another time range`,
    );
  return buildDiagram(events, options);
}

function totalFileSize(paths: readonly string[]): number {
  return paths.reduce(
    (sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Parses a time like 1500ms or 2.5s into milliseconds. Returns undefined if it is invalid. */
function parseTime(text: string): number | undefined {
  const [, digits, unit] = /^([0-9]+(?:\.[0-9]+)?)(ms|s)$/.exec(text) ?? [];
  return digits === undefined
    ? undefined
    : Number(digits) * UNITS_MS[unit as keyof typeof UNITS_MS];
}

/** Returns the rows that `--from` and `--to` select. Throws a `UsageError` if there are none. */
function selectRows(diagram: Diagram, from: string | undefined, to: string | undefined): RowRange {
  if (from === undefined && to === undefined) return defaultWindow(diagram);
  const last = diagram.rows.length;
  const first = from === undefined ? 1 : Math.max(1, parseRowArgument('--from', from, diagram));
  const end = to === undefined ? last : Math.min(last, parseRowArgument('--to', to, diagram));
  if (first > end) {
    const run = `the run has ${last} rows in ${Math.round(diagram.durationMs)} ms`;
    throw new UsageError(
      `there is no row from ${from ?? 'the first'} to ${to ?? 'the last'}: ${run}`,
    );
  }
  // The row limit does not apply if the user gave both ends.
  const isOpenEnded = from === undefined || to === undefined;
  if (!isOpenEnded || end - first < MAX_DIAGRAM_ROWS) return { from: first, to: end };
  return from === undefined
    ? { from: end - MAX_DIAGRAM_ROWS + 1, to: end }
    : { from: first, to: first + MAX_DIAGRAM_ROWS - 1 };
}

function parseTheme(name: string | undefined): ThemeName | null {
  if (name === undefined) return null;
  if (name === 'light' || name === 'dark') return name;
  throw new UsageError(`--theme must be light or dark, not ${JSON.stringify(name)}`);
}

/** Prints notes. With `--mermaid` they go to stderr, because stdout carries the diagram. */
let printNote = printProse;

await runProgram(async (args) => {
  const command = new Command('diagram')
    .description('Draws the space-time diagram of a run from its traces.')
    .argument('<traces...>', 'trace files, with one JSON event per line')
    .option('-o, --output <FILE>', 'a page (.html) or a picture (.svg)', 'diagram.html')
    .option('--from <ROW|TIME>', 'the first row to draw')
    .option('--to <ROW|TIME>', 'the last row to draw')
    .option('--mermaid', 'print the diagram as Mermaid text, for a Markdown page')
    .option('--theme <NAME>', 'light or dark (default: .html follows the browser, .svg is light)')
    .addHelpText('after', HELP);
  const paths = parseArguments(command, args);
  const { output, from, to, theme, mermaid = false } = command.opts();
  if (mermaid && (theme !== undefined || command.getOptionValueSource('output') === 'cli')) {
    throw new UsageError('--mermaid prints text, so it cannot be used with --output or --theme');
  }
  if (mermaid) printNote = printProseOnStderr;
  checkDiagramFile('--output', output);
  const themeName = parseTheme(theme);

  const whole = totalFileSize(paths) > MAX_BYTES ? null : withTraceStream(paths, readAll);
  const diagram = whole === null ? drawTimeRange(paths, from, to) : buildDiagram(...whole);
  for (const { row, violation } of diagram.violations) {
    printNote(...formatFinding(`In row ${row}`, violation));
    for (const cause of otherCausesOf(violation)) printNote(`note: ${cause}`);
  }
  const window = selectRows(diagram, from, to);
  if (mermaid) return printMermaid(renderMermaid(diagram, window));
  printNote(writeDiagram(output, diagram, themeName, window));
  if (window.to - window.from + 1 < diagram.rows.length && from === undefined && to === undefined) {
    printNote(
      `note: at most ${MAX_DIAGRAM_ROWS} rows are drawn, unless --from and --to ask for more`,
    );
  }
});

function printMermaid(text: string): void {
  process.stdout.write(text);
  if (text.length <= MAX_MERMAID_CHARACTERS) return;
  const limit = `GitHub renders up to ${MAX_MERMAID_CHARACTERS}`;
  const size = `the text has ${text.length} characters; ${limit}`;
  printNote(`note: ${size}: choose rows with --from and --to`);
}
