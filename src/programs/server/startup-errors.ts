/**
 * Error messages and advice for a server that cannot start from its state, or must stop. Discarding
 * a state discards its promises, which can lose a chosen value. So the advice names harmless causes
 * first: a missing flag, the file of another server, another version. It gives the next step, and
 * leaves procedures to the manual.
 *
 * A state is *intact* if its checksum is valid.
 *
 * The messages are about the server that prints them, so "its state file" is that server's.
 */

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { describeError, Failure, FailureWithAdvice } from '../../io/cli/failure.ts';
import { DEFAULT_ORIGIN, formatAddress, isLoopback, originOf } from '../../io/cluster.ts';
import {
  describeMissingFlag,
  isReplaced,
  isStub,
  statePathsOf,
} from '../../io/disk/extension-files.ts';
import { readJsonState } from '../../io/disk/json-state-file.ts';
import { FilesTakenError } from '../../io/disk/own-files.ts';
import { readRegularFile, type StateFile } from '../../io/disk/state-directory.ts';
import type { ServerWarning } from '../../io/host/warnings.ts';
import { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import { MissingStateError } from '../../state.ts';
import { printable } from '../../trace/printable.ts';
import { FatalStateError, OtherClusterError } from '../../validation/cluster-check.ts';
import {
  NEWER_VERSION_MESSAGE,
  NewerVersionError,
  UpgradeNeededError,
} from '../../validation/format-version.ts';
import { isRecord, UID } from '../../validation/shapes.ts';
import {
  type AdviceOptions,
  adviceForLostState,
  adviceToStartOver,
  SECTION,
} from './recovery-advice.ts';
import { adviceWhileWaiting } from './wait-advice.ts';

const MAX_QUOTED_NAME_LENGTH = 20;

const ADVICE_FOR_NEW_CLUSTER =
  'Only if you want an empty cluster, stop all servers, and give each a new --state-dir.';

/** Explains why the server cannot start from its state file, and what to do. */
export function explainUnusableState(
  error: unknown,
  file: StateFile,
  options: AdviceOptions,
): Failure {
  if (error instanceof Failure) return error;
  const path = existingPath(file, options);
  const failure = (why: string, ...advice: string[]) =>
    new FailureWithAdvice(`its state file ${path} cannot be used: ${why}`, advice);
  const why = describeError(error);
  if (error instanceof NewerVersionError) return failure(why);

  const state = readIntactState(file, options);
  if (typeof state?.['uid'] === 'string' && state['uid'] !== options.uid)
    return failure(describeWrongOwner(state['uid']));
  const missingFlag = state === null ? null : describeMissingFlag(state, options);
  const runAsBefore = (settings: string) =>
    `To keep the data, start the server with the ${settings} that it had before.`;
  // A member's state is often intact although it fits neither the flags nor the cluster file.
  const isMember = options.hasMembers || state?.['membership'] !== undefined;
  const lastResort = isMember ? [] : [ADVICE_FOR_NEW_CLUSTER];
  if (missingFlag !== null) return failure(missingFlag, runAsBefore('flags'), ...lastResort);
  if (error instanceof OtherClusterError) {
    const origin = originOf(options.cluster);
    const fix = `To keep the data, list exactly the servers ${error.members} in ${origin} again.`;
    return failure(why, fix, ...lastResort);
  }
  if (error instanceof FatalStateError)
    return failure(why, runAsBefore('flags and layers'), ...lastResort);
  if (file.isIntact) {
    const writer = `either an edit of the code has saved it, or ${NEWER_VERSION_MESSAGE}`;
    return failure(`${why}; its checksum is valid, so ${writer}`);
  }
  if (isIrregularFile(options)) {
    return failure(
      `${why}; move the real state file to that path, or pass its directory with --state-dir`,
    );
  }
  const keepDataAdvice =
    error instanceof MissingStateError
      ? 'To keep the data, move the file back, but never an older copy of it.'
      : 'To keep the data, undo any edit that you have made to the file.';
  return failure(why, keepDataAdvice, adviceForLostState(options), ...adviceToStartOver(options));
}

/** Explains why the server cannot start from its file of storage ids, and what to do. */
export function explainUnusableStorageIds(
  error: unknown,
  path: string,
  options: AdviceOptions,
): Failure {
  if (error instanceof Failure) return error;
  const why = `its file of storage ids ${path} cannot be used: ${describeError(error)}`;
  if (error instanceof NewerVersionError) return new Failure(why);
  return new FailureWithAdvice(why, [
    'To keep the data, undo any edit that you have made to the file, or set it aside. ' +
      `The state of ${options.uid} has its ids too.`,
  ]);
}

/**
 * Returns the advice after an error has stopped a running server. The list is empty if the error is
 * unrelated to the saved state.
 */
export function adviceAfterStop(error: unknown, options: AdviceOptions): string[] {
  if (error instanceof WrongStorageError) return adviceForRefusal(error, options);
  if (error instanceof UpgradeNeededError) return [];
  if (error instanceof FatalStateError) {
    return [
      'To keep the data, stop the others, and move no files: this state may be the right one. ' +
        `See ${SECTION.stateDiffers}.`,
      ...adviceToStartOver(options),
    ];
  }
  if (!(error instanceof FilesTakenError) && fs.existsSync(options.stateDirectory)) return [];
  return [
    `To keep the data, start ${options.uid} again with its latest files: move them back, or give ` +
      `their new place with --state-dir. Never use an older copy. See ${SECTION.missingFile}.`,
  ];
}

/** Returns the advice for a problem that does not stop the server. */
export function adviceForWarning(warning: ServerWarning, options: AdviceOptions): string[] {
  switch (warning.kind) {
    case 'other cluster':
      return adviceForOtherCluster(warning.source, options);
    case 'other key':
      return [
        `${options.uid} and ${warning.peer} ignore each other: they do not have the same key.`,
        'Restart all servers with the same key in --key-file or PAXOS_KEY.',
      ];
    case 'lookup failed':
      return []; // a trace event says why, and when the lookup is retried
    case 'loopback':
      if (adviceForDefaultCluster(options).length > 0) return [`${warning.why}.`];
      return [
        `${warning.why}.`,
        "If /etc/hosts gives this machine's name that address, write its network address there.",
        `Or restart ${options.uid} with --listen ${warning.wildcard}, to listen on all networks.`,
        'Either way, give all servers and clients the same key with --key-file.',
      ];
    case 'storage ids differ':
      return [
        `${options.uid} and ${warning.peer} ignore each other: ` +
          `${warning.uid} has voted with two different states.`,
        `To keep the data of one of them, see ${SECTION.splitBrain}.`,
        ...adviceToStartOver(options),
      ];
    case 'still waiting':
      return adviceWhileWaiting(warning, options);
    case 'rejoins':
      return [`${options.uid} starts again to rejoin, because ${warning.why}`];
    case 'invalid message': {
      const { peer, type, why } = warning;
      return [
        `${options.uid} rejects a message ${type === null ? '' : `"${type}" `}from ${peer}: ${printable(why)}`,
        type === null
          ? `${peer} runs code that ${options.uid} lacks, such as a layer or a later release.`
          : `Correct the layer that sends it at ${peer}, or its schema. Give all servers the same code.`,
      ];
    }
    case 'keeps rejecting':
      return [
        `${options.uid} ignores every message from ${warning.source}: ${printable(warning.why)}`,
        `Check that all servers have the same list in ${originOf(options.cluster)}, and that ` +
          'each has the state directory that it used before.',
      ];
    case 'lease lapses': {
      const { windowMs, renewalMs, advisedMs } = warning;
      return [
        `The lease of ${windowMs} ms keeps lapsing: a renewal took up to ${renewalMs} ms.`,
        `For slow disks or distant servers, restart each server with --lease ${advisedMs}.`,
      ];
    }
    case 'rejoin stuck':
      return [
        'To keep the data, start every server that still has its state from that state: look ' +
          'for it in the directory that the server used before.',
        'This server then rejoins by itself. If too few servers have their state, ' +
          `see ${SECTION.lostQuorum}.`,
        ...adviceToStartOver(options),
      ];
    case 'rejoin waiting':
      return adviceWhileRejoining(options);
  }
}

/** Returns a warning if the flags are those for a network, but the addresses are the defaults. */
export function adviceForDefaultCluster({ uid, cluster, protection }: AdviceOptions): string[] {
  const address = cluster.get(uid);
  if (address?.origin !== DEFAULT_ORIGIN || !isLoopback(address)) return [];
  if (protection.key === null && !protection.trustsNetwork) return [];
  const where = formatAddress(address);
  return [
    `${DEFAULT_ORIGIN} lists ${uid} at ${where}, which other machines cannot reach.`,
    `If the other servers are on other machines, restart ${uid} with --cluster.`,
  ];
}

/** Returns the advice for a message from a server with other flags or another server list. */
function adviceForOtherCluster(source: string, { uid, cluster }: AdviceOptions): string[] {
  const sender = UID.test(source) ? `Server ${source}` : `The server at ${source}`;
  return [
    `${sender} was started with other flags or another server list, so ${uid} ignores it.`,
    `Restart all servers with the same list in ${originOf(cluster)}, and with the same ` +
      'choice of --master, --heartbeats, --store, --members and --leaderless.',
  ];
}

/** Returns the advice for a server that lost its state, once it knows when it may vote again. */
function adviceWhileRejoining(options: AdviceOptions): string[] {
  const { uid, isMaster, hasHeartbeats } = options;
  if (isMaster) {
    const delay = hasHeartbeats ? 'a second' : 'ten seconds';
    return [`${uid} votes again in about ${delay}. Keep the other servers running until then.`];
  }
  return [
    `${uid} votes again after two more values are chosen. Keep the other servers running, and ` +
      'if the cluster is idle, send two values to one of them, or use --read twice.',
  ];
}

/** Returns the path to name in an error: the JSON file, unless a migration has replaced it. */
function existingPath({ path }: StateFile, { stateDirectory, uid }: AdviceOptions): string {
  const jsonPath = join(stateDirectory, `${uid}.json`);
  return !fs.existsSync(path) && hasJsonState(jsonPath)
    ? jsonPath
    : join(stateDirectory, basename(path));
}

/** Returns the state on disk, or null if it cannot be read or its checksum is not verified. */
function readIntactState(
  file: StateFile,
  { stateDirectory, uid }: AdviceOptions,
): Record<string, unknown> | null {
  let state: unknown;
  try {
    if (file.peek !== undefined) state = file.peek();
    else if (!isReplaced(stateDirectory, uid)) state = readJsonState(stateDirectory, uid);
  } catch {
    return null; // a damaged file must not prevent the advice about it
  }
  return isRecord(state) && (file.isIntact || !('checksum' in state)) ? state : null;
}

function describeWrongOwner(uid: string): string {
  const owner = JSON.stringify(uid.slice(0, MAX_QUOTED_NAME_LENGTH));
  return (
    `it belongs to server ${owner}: choose another --state-dir or, if that server has no state ` +
    'file, rename the file after it and start that server'
  );
}

/** Tests whether a JSON state file exists and is not a stub. */
function hasJsonState(path: string): boolean {
  try {
    const bytes = readRegularFile(path, fs);
    return bytes !== null && !isStub(JSON.parse(String(bytes)));
  } catch {
    return true; // it exists, but is damaged
  }
}

/** Whether the state's path holds something other than a regular file, such as a symbolic link. */
function isIrregularFile({ stateDirectory, uid }: AdviceOptions): boolean {
  const paths = statePathsOf(stateDirectory, uid);
  return paths.some((path) => fs.lstatSync(path, { throwIfNoEntry: false })?.isFile() === false);
}

/** Lists the remedies if a peer remembers what the server's state lacks, the mildest first. */
function adviceForRefusal(error: WrongStorageError, options: AdviceOptions): string[] {
  const { problem, witness, mayHaveVoted } = error;
  const { uid } = options;
  const findState =
    `To keep the data, start ${uid} with its latest state: from the same working directory as ` +
    `before, or with a --state-dir that has all its files (${uid}.*).`;
  const missedReset =
    `If you have reset the cluster but missed ${witness}, or if no write was ever confirmed, ` +
    'start over with all servers.';
  const section = ['old copy', 'left behind'].includes(problem)
    ? SECTION.oldCopy
    : SECTION.splitBrain;
  // If such a server rejoined, others would catch up through it, and lose their own history.
  const splitBrain =
    `If ${uid} has voted with this state, there may be a split brain. The steps below would then ` +
    `lose confirmed writes. First see ${section}.`;
  return [
    ...(mayHaveVoted ? [splitBrain] : []),
    findState,
    adviceForLostState(options),
    ...(problem === 'empty' ? [missedReset] : []),
    ...adviceToStartOver(options),
  ];
}
