/**
 * Advice that several of a server's errors share. It names the next step, and the section of the
 * manual that has the whole procedure.
 */
import { quorumOf } from '../../composable-paxos.ts';
import { RECOVERY_GUIDE, SPLIT_BRAIN_GUIDE, TROUBLESHOOTING_GUIDE } from '../../io/cli/failure.ts';
import type { ExtensionFlags } from '../../io/disk/extension-files.ts';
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
  missingId: `"A storage id is missing" in ${TROUBLESHOOTING_GUIDE}`,
  missingFile: `"A missing file" in ${TROUBLESHOOTING_GUIDE}`,
  splitBrain: `"Resolve a split brain" in ${SPLIT_BRAIN_GUIDE}`,
  oldCopy: `"A server has run from an old copy of its state" in ${SPLIT_BRAIN_GUIDE}`,
  stateDiffers: `"A server's state differs from the others" in ${SPLIT_BRAIN_GUIDE}`,
} as const;

/** The last resort, so it follows the advice that keeps the data. */
export const ADVICE_TO_START_OVER =
  'To start over without any data, stop all servers, and set aside the files of all of them: ' +
  `see ${SECTION.reset}.`;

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
