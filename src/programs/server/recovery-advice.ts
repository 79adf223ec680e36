/**
 * Advice that several of a server's errors share. It names the next step, and the section of the
 * manual that has the whole procedure.
 */
import { readdirSync } from 'node:fs';
import { quorumOf } from '../../composable-paxos.ts';
import { RECOVERY_GUIDE } from '../../io/cli/failure.ts';
import { shellQuote } from '../../io/cli/invocation.ts';
import { isLoopback } from '../../io/cluster.ts';
import { type ExtensionFlags, hasFiles } from '../../io/disk/extension-files.ts';
import type { PlainOptions } from './plain-options.ts';

export interface AdviceOptions extends PlainOptions, ExtensionFlags {
  /** The advice for a lost state, if the server cannot use `--rejoin`. */
  readonly lostStateAdvice?: string | null;
}

/** The sections of the manual to which a server's errors refer. */
export const SECTION = {
  replaceDisk: `"Replace a disk" in ${RECOVERY_GUIDE}`,
  replaceMember: `"Replace a member's disk" in ${RECOVERY_GUIDE}`,
  lostQuorum: `"Recover from a lost quorum" in ${RECOVERY_GUIDE}`,
  exportKeys: `"Export and import keys" in ${RECOVERY_GUIDE}`,
  reset: `"Reset a cluster" in ${RECOVERY_GUIDE}`,
  missingFile: `"A missing file" in ${RECOVERY_GUIDE}`,
  splitBrain: `"Resolve a split brain" in ${RECOVERY_GUIDE}`,
  oldCopy: `"A server has run from an old copy of its state" in ${RECOVERY_GUIDE}`,
  stateDiffers: `"A server's state differs from the others" in ${RECOVERY_GUIDE}`,
} as const;

/** Matches the name of a file that a server has written, such as `A.json`. */
const SERVER_FILE_NAME = /^[A-Z][0-9]*\./;

/** Returns the last resort, which follows the advice that keeps the data. */
export function adviceToStartOver(options: AdviceOptions): string[] {
  const stopAll = 'To start over without any data, stop all servers';
  if (!isSharedDirectory(options)) {
    return [`${stopAll}, and set aside the files of all of them: see ${SECTION.reset}.`];
  }
  return [
    `${stopAll}, and delete every cluster in the directory:`,
    `    rm -r ${shellQuote(options.stateDirectory)}`,
  ];
}

/** Tests whether the servers share a directory that holds nothing but their states. */
function isSharedDirectory({ uid, cluster, stateDirectory }: AdviceOptions): boolean {
  const hasPeer = [...cluster.keys()].some(
    (peer) => peer !== uid && hasFiles(stateDirectory, peer),
  );
  if (!hasPeer || ![...cluster.values()].every(isLoopback)) return false;
  if (stateDirectory === 'state') return true; // the tutorial keeps further clusters in it
  return readdirSync(stateDirectory).every((name) => SERVER_FILE_NAME.test(name));
}

/** Explains how to keep the cluster's data after this server has lost its state. */
export function adviceForLostState({ uid, cluster, lostStateAdvice }: AdviceOptions): string {
  if (lostStateAdvice) return lostStateAdvice;
  if (quorumOf(cluster.size) === cluster.size) {
    return (
      `If the state is lost, a cluster of ${cluster.size} has no quorum without ${uid}: ` +
      `see ${SECTION.lostQuorum}.`
    );
  }
  return (
    `If the state is lost, and a quorum of the others still have theirs, set aside any files ` +
    `${uid}.*, and start ${uid} with --rejoin: see ${SECTION.replaceDisk}.`
  );
}
