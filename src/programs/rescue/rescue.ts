/**
 * `npm run rescue`: disaster recovery after the permanent loss of a quorum. Builds a new cluster
 * from the surviving state files, or exports their keys.
 */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, normalize, resolve } from 'node:path';
import { Command } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import { isLeaderlessState } from '../../epaxos/instances.ts';
import { checkLeaderlessState, rescueLeaderlessKeys } from '../../epaxos/rescue.ts';
import { printAdvice, wrapAdvice } from '../../io/cli/advice.ts';
import { describeError, Failure, UsageError } from '../../io/cli/failure.ts';
import { warnAboutIgnoredFlags } from '../../io/cli/ignored-flags.ts';
import { makePrivate } from '../../io/cli/private-file.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { readClusterFile } from '../../io/cluster-file.ts';
import { followLinks, resolveStateDirectory } from '../../io/disk/directories.ts';
import { hasFiles } from '../../io/disk/extension-files.ts';
import { lockFiles } from '../../io/disk/file-lock.ts';
import { JournalFile } from '../../io/disk/journal-file.ts';
import { JsonStateFile } from '../../io/disk/json-state-file.ts';
import { readStateInBackup } from '../../io/disk/read-state.ts';
import { StorageIdFile } from '../../io/disk/storage-id-file.ts';
import { createRecord, randomId } from '../../layers/lost-disk/id-record.ts';
import type { ServerState } from '../../state.ts';
import { JournalCutError, type JournalGapError } from '../../store/journal/journal-lines.ts';
import { floorAt } from '../../store/log/first-instance.ts';
import { quoteWord, splitWords } from '../../store/machine/state-machine.ts';
import { RecoveredCluster } from '../../store/rescue.ts';
import { printable } from '../../trace/printable.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { isRecord } from '../../validation/shapes.ts';
import { toAsciiJson } from '../client/format.ts';
import { readRecord, refuseMixedClusters } from './mixed-clusters.ts';

const HELP = `
Pass the state files of all surviving servers of the old cluster, or their directories. The \
command uses the newest state, and changes none of these files. Unpack each machine's backup into \
a directory of its own, or one may overwrite another.

It fails if confirmed writes may be missing: with less than a quorum, states that differ, a gap in \
a journal, or keys in doubt. With --accept-loss it only warns.

With --to it writes a state file for each server of a new cluster. These servers need new names, \
like A2. Start them all from these files alone, with the old flags. Stop all other servers first, \
since clients would still trust them.

Examples:
  npm run rescue -- backup/A backup/B --to new.json --state-dir new-state

To export the keys, and to import them into another cluster:
  npm run --silent rescue -- state --export > keys.txt
  node --import tsx client.ts A2 --cluster new.json - < keys.txt`;

const ADVICE_FOR_NODES =
  'it belongs to a node of startNode, and only your state machine can replay it. Keep the files. ' +
  'Start that node alone in your program, call readStale(), and begin a new cluster with that ' +
  'state as its initial: see "Back up and recover nodes" in src/docs/recovery.adoc';

const KEYS_IN_DOUBT =
  'the disks do not show which writes of these keys were confirmed, so their values are a guess. ' +
  'Check them after the import:';
/** An old copy looks like the state of a server that has saved nothing since. */
const STATES_OF_QUORUM =
  'these are the states of a quorum, but an old copy cannot be recognised: ' +
  'if you gave one, confirmed changes may be missing';
const LAST_VALUE_KEPT = 'the last accepted value is kept, but may never have been chosen';
const LOSS_NOT_ACCEPTED =
  'confirmed writes may be missing, so nothing was written: use a better backup, or pass ' +
  '--accept-loss';

interface Flags {
  readonly to?: string;
  readonly stateDir: string;
  readonly export?: true;
  readonly externalLock?: true;
  readonly acceptLoss?: true;
}

/** Matches `A.json` or `B2.journal`, and captures the server's name. */
const STATE_FILE_NAME = /^([A-Z][0-9]*)\.(?:json|journal)$/;

await runProgram(async (args) => {
  const command = new Command('rescue')
    .description('Builds a new cluster from a backup or the remaining disks, or exports its keys.')
    .argument('<files...>', 'state files of servers, or directories that contain them')
    .option('--to <FILE>', 'write a state for each server of this cluster file')
    .option('--state-dir <DIR>', 'with --to: where to write them', 'new-state')
    .option('--external-lock', 'with --to: go on if the system cannot lock files')
    .option('--export', 'print commands that set all keys in another key-value store')
    .option('--accept-loss', 'go on even if confirmed writes may be missing')
    .addHelpText('after', HELP);
  const paths = parseArguments(command, args);
  const flags = command.opts<Flags>();
  if ((flags.to === undefined) === (flags.export === undefined)) {
    throw new UsageError('give either --to (make a new cluster) or --export (print the keys)');
  }
  if (flags.to === undefined) warnAboutIgnoredFlags(command, ['--state-dir'], 'without --to');
  const { states, gaps } = loadStates(paths.flatMap(listFiles));
  if (states.every(isLeaderlessState))
    return runOrFail(() => exportLeaderlessKeys(states, gaps, flags));
  const recovery = runOrFail(() => new RecoveredCluster(states));
  reportLosses(recovery.newestServer, [...gaps, ...recovery.losses], [], flags);
  if (recovery.keepsLastAccepted) printAdvice(LAST_VALUE_KEPT);
  if (flags.to === undefined) return runOrFail(() => printExport(recovery));
  const uids = runOrFail(() => [...readClusterFile(flags.to ?? '').keys()]);
  const nowMs = Date.now();
  const newStates = runOrFail(() => uids.map((uid) => recovery.stateFor(uid, uids, nowMs)));
  const directory = await lockNewFiles(flags, uids);
  runOrFail(() => writeStates(newStates, directory));
  const start = `the cluster ${uids.join(' ')} starts at instance ${newStates[0]?.instanceNumber}`;
  const ownFiles = `each server's own files (such as ${join(flags.stateDir, `${uids[0]}.*`)})`;
  for (const paragraph of [
    `${start}; its state files are in ${normalize(flags.stateDir)}`,
    `before you start any server, copy ${ownFiles} and ${flags.to} to its machine`,
  ]) {
    console.log(wrapAdvice(paragraph, proseColumns(process.stdout)).join('\n'));
  }
});

/** Returns the file `path`, or the state files in it. Resolves the directory as a server does. */
function listFiles(path: string): readonly string[] {
  try {
    const absolutePath = resolve(path);
    if (!statSync(absolutePath).isDirectory()) {
      return [join(followLinks(dirname(absolutePath)), basename(absolutePath))];
    }
    const directory = followLinks(absolutePath);
    const names = readdirSync(directory).filter((name) => STATE_FILE_NAME.test(name));
    if (names.length === 0)
      throw new Failure(`the directory ${path} has no state file, such as A.json or A.journal`);
    return names.sort().map((name) => join(directory, name));
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure(`${path} cannot be read: ${describeError(error)}`);
  }
}

/** Returns the usable states in these files, and a description of each gap in a journal. */
function loadStates(files: readonly string[]): { states: ServerState[]; gaps: string[] } {
  const gaps: string[] = [];
  // If a server has both a JSON file and a journal, the journal holds its state.
  const paths = files.map((path) => {
    const journal = join(dirname(path), `${parseUid(path)}.journal`);
    return existsSync(journal) ? journal : join(dirname(path), `${parseUid(path)}.json`);
  });
  const saved = [...new Set(paths)].flatMap((path) => {
    try {
      if (existsSync(`${path}.conflict`)) throw new Error(adviceForConflict(basename(path)));
      const { state, gap } = readStateInBackup(dirname(path), parseUid(path));
      if (gap !== null) gaps.push(describeGap(path, gap));
      const hasNeverVoted = readRecord(dirname(path), parseUid(path))?.isNew === true;
      if (state === null || hasLostItsData(state) || hasNeverVoted) return [];
      if (isStateOfNode(state)) throw new Error(ADVICE_FOR_NODES);
      if (isLeaderlessState(state)) checkLeaderlessState(state);
      else new RecoveredCluster([state]); // the constructor throws if the state is unusable
      return [{ path, state }];
    } catch (error) {
      throw new Failure(`${path} cannot be used: ${describeError(error)}`);
    }
  });
  refuseMixedClusters(saved);
  if (saved.length > 0) return { states: saved.map(({ state }) => state), gaps };
  const why = 'each file is missing, or is from a server that has had no vote with it';
  throw new Failure(`no usable state in ${files.join(' ')}: ${why}`);
}

/** Either file may have the only copy of the data, so the advice overwrites neither. */
function adviceForConflict(name: string): string {
  return (
    `its server has kept a different state in ${name}.conflict. Copy each of the two files into ` +
    `a directory of its own, as ${name}. Then run rescue on the copy that has your data, ` +
    'together with the files of all other surviving servers'
  );
}

/** Whether `startNode` has written the state: only a node's log names a machine. */
function isStateOfNode(state: ServerState): boolean {
  return 'kept' in state && isRecord(state.kept) && 'machine' in state.kept;
}

/** Whether the server has lost its disk, and has not yet learned when it may vote again. */
function hasLostItsData(state: ServerState): boolean {
  return state.votesFrom === null;
}

/**
 * Describes a gap or a cut in a journal. Either comes from copying the file while the server was
 * writing it, or from damage. Only the user knows which of the two happened.
 */
function describeGap(path: string, gap: JournalGapError): string {
  const damage = gap instanceof JournalCutError ? 'has lost its end at' : 'has a gap in';
  return (
    `${path} ${damage} line ${gap.lineNumber}, so only the lines before it are used. ` +
    'If the file was copied in full while its server ran, it has all changes from before the ' +
    'copy. Otherwise it is damaged, and is like a stale backup: confirmed changes may be missing.'
  );
}

/** Prints what may be missing. If anything may be, throws unless the user accepts the loss. */
function reportLosses(
  newest: Uid,
  losses: readonly string[],
  keysInDoubt: readonly string[],
  { acceptLoss }: Flags,
): void {
  printAdvice(`the state of ${newest} is the newest`);
  if (losses.length === 0 && keysInDoubt.length === 0) return printAdvice(STATES_OF_QUORUM);
  for (const loss of losses) printAdvice(`warning: ${loss}`);
  if (keysInDoubt.length > 0) printAdvice(`warning: ${KEYS_IN_DOUBT}`);
  for (const key of keysInDoubt) console.error(`  ${escapeForTerminal(quoteWord(key))}`);
  if (!acceptLoss) throw new Failure(LOSS_NOT_ACCEPTED);
}

function exportLeaderlessKeys(
  states: readonly ServerState[],
  gaps: readonly string[],
  flags: Flags,
): void {
  if (flags.to !== undefined) {
    throw new Failure('--to does not support leaderless servers: export their keys with --export');
  }
  const rescued = rescueLeaderlessKeys(states);
  reportLosses(rescued.newest, [...gaps, ...rescued.losses], rescued.keysInDoubt, flags);
  printExport(rescued);
}

function parseUid(path: string): Uid {
  const [, uid] = STATE_FILE_NAME.exec(basename(path)) ?? [];
  if (uid !== undefined) return uid;
  throw new UsageError(`${path} is not named like a state file: expected A.json or A.journal`);
}

function printExport({
  commands,
  highestNumber,
}: Pick<RecoveredCluster, 'commands' | 'highestNumber'>): void {
  makePrivate(process.stdout.fd); // the shell may have created a file for the export
  console.log(`import ${floorAt(Date.now(), highestNumber + 1)}`);
  for (const command of commands) {
    console.log(process.stdout.isTTY ? escapeForTerminal(command) : command);
  }
}

/**
 * Writes unprintable words with JSON escapes, so the command still sets the same value. A file gets
 * no such escapes, because they could make a command too long to import.
 */
function escapeForTerminal(command: string): string {
  const quote = (word: string) => (printable(word) === word ? quoteWord(word) : toAsciiJson(word));
  return splitWords(command)?.map(quote).join(' ') ?? printable(command);
}

/**
 * Locks the files of the new servers, because one may already run there without a file. Returns the
 * locked directory. The locks end with this process.
 */
async function lockNewFiles(flags: Flags, uids: readonly Uid[]): Promise<string> {
  const directory = resolveStateDirectory(flags.stateDir);
  for (const uid of uids) await lockFiles(directory, uid, flags.externalLock);
  return directory;
}

/** Writes the state of each new server, and the ids of all. Never overwrites a file. */
function writeStates(states: readonly ServerState[], directory: string): void {
  const taken = states.find(({ uid }) => hasFiles(directory, uid));
  if (taken !== undefined) {
    throw new Failure(`${join(directory, taken.uid)}.* already exists: choose another --state-dir`);
  }
  const ids = states.map(({ uid }) => [uid, randomId(Math.random)] as const);
  for (const [uid, id] of ids) {
    const peers = Object.fromEntries(ids.filter(([peer]) => peer !== uid));
    // The files are yet to be copied to their machines, and could be copied again later.
    const fields = { isNew: false, hasState: true, peers };
    new StorageIdFile(directory, uid).save(createRecord(id, fields));
  }
  for (const state of states) {
    // Only a key-value server has the field `kept`.
    const StateFile = 'kept' in state ? JournalFile : JsonStateFile;
    new StateFile(directory, state.uid).save(state);
  }
}

/** Runs the action, and converts any error to a `Failure`. */
function runOrFail<Result>(action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    throw error instanceof Failure ? error : new Failure(describeError(error));
  }
}
