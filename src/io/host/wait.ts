/** The options that shorten the wait of `layers/lost-disk/vouching.ts`, and reports of the wait. */
import type { Uid } from '../../composable-paxos.ts';
import type { Doubt, Vouching } from '../../layers/lost-disk/vouching.ts';
import { Failure } from '../cli/failure.ts';
import type { Turns } from '../turns.ts';
import type { PeerCheck } from '../udp/peer-check.ts';

/** How often a waiting server looks whether it has something new to say. */
const WAIT_REPORT_MS = 1_000;
/** A server that has waited this long for its peers gives advice. */
const WAIT_ADVICE_MS = 10_000;

export interface WaitOptions {
  readonly uid: Uid;
  /** The operator says that this server has never voted. */
  readonly isNewCluster: boolean;
  /** The operator says that this server's files are the latest. */
  readonly isMoved: boolean;
  /** Whether the members can change. Every founder then has `isNewCluster`. */
  readonly hasMembers?: boolean;
  /** Whether a quorum in one directory founds a cluster with no flag, as it does in part I. */
  readonly mayFoundWithQuorum?: boolean;
}

/** What a server waits for. */
export interface Wait {
  readonly doubt: Doubt;
  readonly peers: readonly Uid[];
  /** If a quorum in this server's directory is enough, how many of the `peers` must start there. */
  readonly missingStarts: number | null;
}

/** Tests whether an option can lower the wait to a quorum. One that all founders need cannot. */
export function canShortenWait({ hasMembers }: WaitOptions, doubt: Doubt): boolean {
  return doubt === 'copy' || hasMembers !== true;
}

/** Tests whether an option has lowered the wait to a quorum. */
export function isQuorumEnough(options: WaitOptions, doubt: Doubt): boolean {
  const isGiven = doubt === 'new' ? options.isNewCluster : options.isMoved;
  return isGiven && canShortenWait(options, doubt);
}

/**
 * Throws a `Failure` for an option that the files do not need. If it stayed in a service file, it
 * would one day let an empty disk or a backup vote.
 */
export function checkWaitOptions(
  options: WaitOptions,
  doubt: Doubt | null,
  directory: string,
): void {
  const { uid, isNewCluster, isMoved } = options;
  if (isNewCluster && doubt !== 'new') {
    const why = `${uid} already belongs to a cluster, as its files in ${directory} show`;
    throw new Failure(why, { settingProblem: 'cluster not new' });
  }
  if (isMoved && doubt !== 'copy') {
    const why = `${uid} has no copied files in ${directory}`;
    throw new Failure(why, { settingProblem: 'not moved' });
  }
}

interface WaitingServer {
  readonly vouching: Vouching;
  readonly peerCheck: PeerCheck;
  readonly turns: Turns;
  readonly host: { onWaiting?(wait: Wait): void };
  onWarning(warning: Wait & { readonly kind: 'still waiting' }): void;
}

/**
 * Tells the host what the server waits for, until the wait ends. One server has to start first, so
 * one that only lacks a quorum says nothing until a client needs it, or until it is time for advice.
 */
export function reportWait(server: WaitingServer, waitedMs = WAIT_REPORT_MS): void {
  const { vouching, peerCheck, turns, host } = server;
  if (vouching.doubt === null) return;
  turns.after(WAIT_REPORT_MS, () => {
    const { doubt, waitsFor: peers, missingStarts } = vouching;
    if (doubt === null || peers.length === 0) return;
    const wait = { doubt, peers, missingStarts };
    const isLong = waitedMs >= WAIT_ADVICE_MS;
    if (missingStarts === null || isLong || peerCheck.hasKeptClientWaiting) host.onWaiting?.(wait);
    if (isLong) server.onWarning({ kind: 'still waiting', ...wait });
    reportWait(server, waitedMs + WAIT_REPORT_MS);
  });
}
