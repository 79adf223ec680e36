/** `npm run journal`: prints a server's journal as a table, and reports damage. */

import '../../trace/all-modes.ts'; // registers the fields and links of all kinds of server
import * as nodeFs from 'node:fs';
import { Command } from 'commander';
import { isLeaderlessState } from '../../epaxos/instances.ts';
import { describeError, errorCodeOf, Failure } from '../../io/cli/failure.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { readChunks } from '../../io/cli/text-file.ts';
import { chunkReader } from '../../io/disk/file-chunks.ts';
import { refuseOtherKind } from '../../io/trace-files/file-kind.ts';
import { readServerState, type ServerState } from '../../state.ts';
import { applyJournalEntry, invalidLineError } from '../../store/journal/journal.ts';
import {
  JournalCutError,
  type JournalEntry,
  JournalGapError,
  lengthWithoutBlanks,
  type ReadChunk,
  readJournalEntries,
} from '../../store/journal/journal-lines.ts';
import { formatValue } from '../../trace/event-text.ts';
import { printable } from '../../trace/printable.ts';
import { formatId } from '../../trace/text-providers.ts';
import { proseColumns, wrap } from '../../trace/wrap-columns.ts';
import { ANY_UID, isRecord } from '../../validation/shapes.ts';
import {
  describeChange,
  describeVote,
  formatLinkRange,
  isStoreData,
  listInstances,
} from './journal-text.ts';

const HELP = `
Each line of a journal records what one save changed. After the table, the command prints the \
resulting state, from which the server continues. The exit code is 1 if a line is damaged, or the \
journal has lost its end: a server refuses to start from such a journal.

Examples:
  npm run journal -- state/A.journal
  npm run journal -- state/A.journal | tail -20`;

const DAMAGE_ADVICE =
  'no server will start from this file; do not restore a backup, which may lack later promises';
const OTHER_FILE_ADVICE = 'it may not be a journal: expected a file like state/A.journal';
const GAP_ADVICE =
  'no server will start from this file; ' +
  'if it was copied while its server ran, `npm run rescue` can use it';
const CUT_ADVICE =
  'no server will start from this file, which may lack later promises; ' +
  'if a quorum is lost, `npm run rescue` can use the lines above';

/** The widths of the first two columns. Rows are printed as they are read, so these are fixed. */
const LINE_NUMBER_COLUMNS = 6;
const SIZE_COLUMNS = 15;
/** The width of the names in the summary, with their indentation. */
const NAME_COLUMNS = 12;
/** A journal from a pipe is held in memory. A regular file may have any size. */
const MAX_PIPED_BYTES = 2_048 * 2 ** 20;

/** What a journal's intact lines amount to. */
interface Contents {
  readonly state: object;
  readonly intactBytes: number;
  readonly checkpointBytes: number;
  /** The number of lines after the checkpoint. */
  readonly changeCount: number;
}

/** Opens the journal, and leaves it open. Returns a function that reads from an offset. */
function openJournal(path: string): ReadChunk {
  try {
    const file = nodeFs.openSync(path, 'r');
    if (nodeFs.fstatSync(file).isFile()) return chunkReader(file, nodeFs);
    // A pipe cannot be read at an offset.
    const bytes = readPipe(file);
    return (offset) => bytes.subarray(offset);
  } catch (error) {
    throw unreadableError(path, error);
  }
}

function readPipe(file: number): Buffer {
  const chunks: Buffer[] = [];
  for (const chunk of readChunks(file, MAX_PIPED_BYTES)) {
    chunks.push(chunk);
    if (chunks[0]?.indexOf('{') !== 0) break; // line 1 is corrupt, whatever follows
  }
  return Buffer.concat(chunks);
}

function unreadableError(path: string, error: unknown): Failure {
  return new Failure(`the journal ${path} cannot be read: ${describeError(error)}`);
}

/** Returns the length of the torn line at this offset, without the filler after it. */
function countTornBytes(read: ReadChunk, offset: number): number {
  let end = offset;
  let at = offset;
  for (let chunk = read(at); chunk.length > 0; chunk = read(at)) {
    const length = lengthWithoutBlanks(chunk);
    if (length > 0) end = at + length;
    at += chunk.length;
  }
  return end - offset;
}

/** Prints each intact line. Throws a `Failure` at a damaged line, or if the journal is empty. */
function printLines(path: string, read: ReadChunk): Contents {
  let state: object | null = null;
  let [intactBytes, checkpointBytes, changeCount] = [0, 0, 0];
  let isCheckpoint = true;
  try {
    for (const line of readJournalEntries(read)) {
      state = applyJournalEntry(state, line);
      const text = describeLine(line, state as ServerState, isCheckpoint);
      printRow(`${line.entry}`, formatBytes(line.endsAt - intactBytes), text);
      intactBytes = line.endsAt;
      if (isCheckpoint) checkpointBytes = intactBytes;
      else changeCount += 1;
      isCheckpoint &&= line.isPart;
    }
    if (state !== null) return { state, intactBytes, checkpointBytes, changeCount };
  } catch (error) {
    if (errorCodeOf(error) !== null) throw unreadableError(path, error);
    const mayBeOtherFile = state === null && !path.includes('.journal');
    const advice = mayBeOtherFile ? OTHER_FILE_ADVICE : adviceForDamage(error);
    throw new Failure(`the journal ${path} cannot be used: ${describeError(error)}; ${advice}`);
  }
  throw new Failure(`the journal ${path} is empty: expected at least one complete line`);
}

function adviceForDamage(error: unknown): string {
  if (error instanceof JournalCutError) return CUT_ADVICE;
  return error instanceof JournalGapError ? GAP_ADVICE : DAMAGE_ADVICE;
}

function printRow(lineNumber: string, size: string, text: string): void {
  printWrapped(
    `${lineNumber.padStart(LINE_NUMBER_COLUMNS)} ${size.padStart(SIZE_COLUMNS)}  `,
    text,
  );
}

/** Prints a text after `head`. In a terminal, a long text continues below its beginning. */
function printWrapped(head: string, text: string): void {
  const rows = wrap(printable(text), proseColumns(process.stdout) - head.length);
  console.log(head + rows.join(`\n${' '.repeat(head.length)}`));
}

function formatBytes(bytes: number): string {
  return `${bytes.toLocaleString('en')} bytes`;
}

/** Says what a line has saved. `state` is the state after it. Throws if that is malformed. */
function describeLine(line: JournalEntry, state: ServerState, isCheckpoint: boolean): string {
  try {
    if (!isCheckpoint) return describeChange(line.change, state);
    if (line.isPart || line.entry > 1) return 'a part of the checkpoint';
    const vote = describeVote(state);
    return `a checkpoint of the whole state${vote === null ? '' : `; ${vote}`}`;
  } catch {
    throw invalidLineError(line.entry);
  }
}

/** A row of the summary. */
type Row = readonly [name: string, text: string];

/** Prints the final state. Throws a `Failure` if the state is not a valid server state. */
function printSummary(
  path: string,
  { state: stored, checkpointBytes, changeCount }: Contents,
): void {
  const { uid, members, kept } = stored as ServerState;
  let state: ServerState;
  try {
    // The members may have changed.
    state = { ...readServerState(stored, uid, members, ANY_UID), kept };
  } catch (error) {
    throw new Failure(`the state in ${path} cannot be used: ${describeError(error)}`);
  }
  const isLeaderless = isLeaderlessState(state);
  const changes = `${changeCount} ${changeCount === 1 ? 'line' : 'lines'} of changes`;
  const rows: readonly Row[] = [
    ['journal', `a checkpoint of ${formatBytes(checkpointBytes)}, then ${changes}`],
    ...(isLeaderless ? summarizeInstances(state) : summarizeChain(state)),
  ];
  console.log(
    `server ${uid} of cluster ${members.join(' ')}${isLeaderless ? ', without a leader' : ''}`,
  );
  for (const [name, text] of rows) printWrapped(`  ${name}`.padEnd(NAME_COLUMNS), text);
}

/** Summarizes the state of a server that has one open instance. */
function summarizeChain(state: ServerState): Row[] {
  const { promisedId, acceptedId, acceptedValue, votesFrom, lease, membership, kept } = state;
  const mayVote =
    votesFrom === null ? 'no, the server has lost its state' : `from instance ${votesFrom}`;
  const accepted =
    acceptedId === null || acceptedValue === null
      ? 'nothing'
      : `${formatId(acceptedId)} ${formatValue(acceptedValue, JSON.stringify)}`;
  const rows: Row[] = membership ? [['members', Object.keys(membership.members).join(' ')]] : [];
  rows.push(['instance', `${state.instanceNumber} is open`]);
  // A store's value is only its last command, and its clients are in its snapshot and log.
  const isStore = isStoreData(kept);
  const value = state.currentValue === null ? 'none' : JSON.stringify(state.currentValue);
  if (!isStore) rows.push(['value', value]);
  rows.push(
    ['promised', promisedId === null ? 'nothing' : formatId(promisedId)],
    ['accepted', accepted],
    ['lease', lease === null ? 'none' : `held by ${lease.holder}`],
    ['may vote', mayVote],
  );
  if (!isStore) rows.push(['clients', `${state.requests.length} remembered for deduplication`]);
  else if (isRecord(kept['snapshot'])) {
    const covered = `everything before instance ${kept['snapshot']['instanceNumber']}`;
    rows.push(['log', `a snapshot of ${covered}, ${formatLinkRange(kept)}`]);
  }
  return rows;
}

/** Summarizes the state of an EPaxos server, which has many instances and no log. */
function summarizeInstances(state: ServerState): Row[] {
  const instances = listInstances(state);
  const open = instances.filter(([, instance]) => instance?.chosen === null).length;
  const snapshot = isStoreData(state.kept) ? state.kept['snapshot'] : null;
  const barrier = isRecord(snapshot) ? snapshot['instanceNumber'] : null;
  return [
    ['snapshot', barrier === null ? 'none yet' : `at the barrier in instance ${barrier}`],
    ['instances', `${instances.length - open} chosen, ${open} open`],
  ];
}

await runProgram(async (args) => {
  const command = new Command('journal')
    .description('Prints the journal of a server that has --journal or --store, line by line.')
    .argument('<file>', 'the journal, <state-dir>/<uid>.journal')
    .addHelpText('after', HELP);
  const [path = ''] = parseArguments(command, args);
  refuseOtherKind(path, 'journal');
  const read = openJournal(path);
  printRow('line', 'size', 'what was saved');
  const contents = printLines(path, read);
  const tornBytes = countTornBytes(read, contents.intactBytes);
  printSummary(path, contents);
  if (tornBytes === 0) return;
  printWrapped('', `note: ${tornBytes} more bytes belong to a line that was only partly written.`);
  printWrapped(
    '',
    'The server sent no message that depends on that line, and removes it at startup.',
  );
});
