/**
 * Advice for an operator whose server cannot use its saved state: how to keep the cluster's data,
 * and how to start over. Each function returns paragraphs, and indented commands that can be typed
 * as they are. No command deletes a file, because it may be the only copy of the data.
 */
import * as fs from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { RECOVERY_GUIDE } from '../../io/cli/failure.ts';
import { commandLine, shellQuote } from '../../io/cli/invocation.ts';
import { unusedPath } from '../../io/disk/changed-files.ts';
import {
  type ExtensionFlags,
  isReplaced,
  isStub,
  STATE_FILE_ENDINGS,
} from '../../io/disk/extension-files.ts';
import { readRegularFile } from '../../io/disk/state-directory.ts';
import { NO_STAMP, type StorageId } from '../../layers/lost-disk/id-record.ts';
import type { PlainOptions } from './plain-options.ts';

export interface AdviceOptions extends PlainOptions, ExtensionFlags {
  /** Set for a server that cannot use `--rejoin`. `peer` is known to be running. */
  readonly lostStateRemedy?: ((options: AdviceOptions, peer?: Uid) => string[]) | null;
  /** The server named by `--join`. */
  readonly join?: Uid | null;
  /** Whether a symbolic link leads to `stateDirectory`, which must therefore keep its name. */
  readonly isBehindLink?: boolean;
}

/** The endings of the state files of the book's small server, and of its one-file server. */
const BOOK_SERVER_ENDINGS = ['small\\.json', 'one-file\\.json'];
/** Matches the files that a server keeps in its state directory, like `A.json` or `B2.ids.tmp`. */
const SERVER_FILE = new RegExp(
  `^[A-Z][0-9]*\\.(${[...STATE_FILE_ENDINGS, ...BOOK_SERVER_ENDINGS].join('|')}` +
    '|mark|ids|stamp|lock)(\\.older|\\.conflict)?(\\.tmp)?$',
);

/** Explains how to begin an empty cluster in place of the old one. */
export function adviceToStartOver(options: AdviceOptions): string[] {
  return [
    'To start over without any data, stop all servers, and set aside the states of all of them:',
    ...indent(...commandsToEmpty(options), restartCommand(foundingFlags(options))),
  ];
}

function foundingFlags({ hasMembers, join }: AdviceOptions): string[] {
  return hasMembers && !join ? ['--new-cluster'] : [];
}

/** Explains how to run a new cluster beside the data of the old one. */
export function adviceToUseNewDirectory(options: AdviceOptions): string[] {
  const directory = unusedPath(withoutTrailingSlash(options.stateDirectory));
  return [
    'To keep the old data and begin a new cluster, stop all servers, and use a new directory:',
    ...indent(
      restartCommand(['--state-dir', directory, ...foundingFlags(options)], ['--state-dir']),
    ),
  ];
}

/** Explains how to give an intact state the storage id back by which the peers know it. */
export function adviceToRestoreId(id: StorageId, { uid, stateDirectory }: AdviceOptions): string[] {
  const path = join(stateDirectory, `${uid}.ids`);
  const record = {
    id,
    hasState: true,
    predatesId: true,
    olderPeers: [],
    peers: {},
    stamp: NO_STAMP,
  };
  return [
    `To keep the data, put the original ${uid}.ids back at ${path}. If it is gone, write it ` +
      `again, but only if this state belongs to this cluster:`,
    ...indent(
      ...(fs.existsSync(path) ? [renameCommand(path)] : []),
      `echo ${shellQuote(JSON.stringify(record))} > ${shellQuote(path)}`,
      restartCommand([]),
    ),
  ];
}

/** Explains how to go on with the state that is in the directory, after the server has stopped. */
export function adviceToStartAgain({ uid, stateDirectory }: AdviceOptions): string[] {
  return [
    `To keep the data, check that the files of ${uid} in the directory ${stateDirectory} are no ` +
      'older copy. If you have only renamed or moved a folder above it, they are intact. Then ' +
      'start the server again:',
    ...indent(restartCommand([])),
    'If they are older, set them aside, and move the originals back. If those are gone, the ' +
      'other servers must form a quorum. Start this one beside them without the copies, and ' +
      'follow its advice.',
  ];
}

/** Returns the commands that start the server without this file, and keep the file. */
export function adviceToSetAside(path: string): string[] {
  return indent(renameCommand(path), restartCommand([]));
}

/** Explains how to keep the cluster's data after this server has lost its state. */
export function adviceToReplaceLostState(options: AdviceOptions, peer?: Uid): string[] {
  const advice = options.lostStateRemedy?.(options, peer);
  return advice ?? adviceIfQuorumIsLost(options) ?? adviceToRejoin(options);
}

function adviceToRejoin({ uid, stateDirectory, rejoins }: AdviceOptions): string[] {
  const ownFiles = listFiles(stateDirectory).filter((name) => isStateFileOf(uid, name));
  return [
    `If the state is lost, ${uid} needs a quorum of servers that still have theirs (without ` +
      `one, see "Recover from a lost quorum" in ${RECOVERY_GUIDE}). Start the others, ` +
      `and let ${uid} rejoin them:`,
    ...indent(
      ...ownFiles.map((name) => renameCommand(join(stateDirectory, name))),
      restartCommand(rejoins ? [] : ['--rejoin']),
    ),
  ];
}

/** Returns the other servers, except those whose state is known to be lost. */
export function survivorsOf(options: AdviceOptions): Uid[] {
  const { uid, cluster } = options;
  return [...cluster.keys()].filter((other) => other !== uid && !hasLostState(options, other));
}

/** Returns null if enough other servers may still have their state. */
export function adviceIfQuorumIsLost(options: AdviceOptions): string[] | null {
  const { uid, cluster } = options;
  if (survivorsOf(options).length >= quorumOf(cluster.size)) return null;
  return [
    `If the state is lost, ${uid} cannot rejoin: too few other servers still have theirs.`,
    ...adviceForLostQuorum(),
  ];
}

/** Points to the last resort when a quorum has lost its state. */
export function adviceForLostQuorum(): string[] {
  return [`To save the remaining data, see "Recover from a lost quorum" in ${RECOVERY_GUIDE}.`];
}

/**
 * Formats the command that started this server. Removes the flags in `replaced`, and
 * appends the arguments in `added`.
 */
function restartCommand(added: readonly string[], replaced: readonly string[] = []): string {
  return commandLine('server.ts', [...argumentsWithout(replaced), ...added]);
}

/** Returns this server's arguments without these flags and their values, and `--new-cluster`. */
export function argumentsWithout(flags: readonly string[]): string[] {
  const { others } = selectFlags(process.argv.slice(2), flags);
  return others.filter((arg) => arg !== '--new-cluster');
}

/** Separates the given flags, each with its value, from all other arguments. */
export function selectFlags(args: readonly string[], flags: readonly string[]) {
  const isSelected = (arg: string, index: number) =>
    flags.includes(arg.split('=')[0] ?? '') || flags.includes(args[index - 1] ?? '');
  const others = args.filter((arg, index) => !isSelected(arg, index));
  return { selected: args.filter(isSelected), others };
}

/** Tests whether the state directory shows that server `uid` had a state and has lost it. */
function hasLostState({ stateDirectory }: AdviceOptions, uid: Uid): boolean {
  const path = join(stateDirectory, uid);
  return (
    fs.existsSync(`${path}.mark`) &&
    !isReplaced(stateDirectory, uid) &&
    !hasJsonState(`${path}.json`)
  );
}

/** Tests whether a JSON state file exists and is not a stub. */
export function hasJsonState(path: string): boolean {
  try {
    const bytes = readRegularFile(path, fs);
    return bytes !== null && !isStub(JSON.parse(String(bytes)));
  } catch {
    return true; // it exists, but is damaged
  }
}

/** Formats a command that sets a file or directory aside, under a name that is not in use. */
function renameCommand(path: string): string {
  return `mv ${shellQuote(path)} ${shellQuote(unusedPath(`${path}.old`))}`;
}

function isStateFileOf(uid: Uid, name: string): boolean {
  return STATE_FILE_ENDINGS.some((ending) => name === `${uid}.${ending}`);
}

/** Returns no names if the directory cannot be read: advice must not hide the error it follows. */
function listFiles(directory: string): string[] {
  try {
    return fs.readdirSync(directory).sort();
  } catch {
    return [];
  }
}

/** Formats the commands that set aside the files of all servers in a directory, and no others. */
function commandsToEmpty({ stateDirectory, isBehindLink }: AdviceOptions): string[] {
  const directory = withoutTrailingSlash(stateDirectory);
  const names = listFiles(directory);
  const stateFiles = names.filter((name) => SERVER_FILE.test(name));
  if (stateFiles.length === 0) return [];
  const hasOnlyStateFiles = stateFiles.length === names.length;
  if (hasOnlyStateFiles && !isBehindLink && canRename(directory)) return [renameCommand(directory)];
  const target = shellQuote(unusedPath(join(directory, 'old')));
  const paths = stateFiles.map((name) => shellQuote(join(directory, name)));
  // PowerShell's `mv` takes one source.
  const sources = process.platform === 'win32' ? paths : [paths.join(' ')];
  return [`mkdir ${target}`, ...sources.map((source) => `mv ${source} ${target}`)];
}

/** Returns false for the working directory, a mount point, or if the parent is read-only. */
function canRename(directory: string): boolean {
  const parent = dirname(resolve(directory));
  try {
    fs.accessSync(parent, fs.constants.W_OK);
    return relative('', directory) !== '' && fs.statSync(parent).dev === fs.statSync(directory).dev;
  } catch {
    return false;
  }
}

/** Keeps a lone `/`. */
function withoutTrailingSlash(path: string): string {
  return path.replace(/(?<=.)[\\/]+$/, '');
}

export function indent(...commands: readonly string[]): string[] {
  return commands.map((command) => `    ${command}`);
}
