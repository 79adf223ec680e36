/**
 * One directory is one disk. In the tutorial, all servers run on one machine, and keep their files
 * side by side. To wait for a peer that is down would tell a server nothing that the peer's files
 * do not. So **if a quorum uses the directory, a peer that is down answers by its files.** A peer
 * that has no files there, and that no file there knows, has never run.
 *
 * A backup of the directory has the files of a quorum too. So a server counts as a user of a copy
 * only once it has started from it. To lose the directory, or to start a quorum from its backup, is
 * to lose a majority of the disks, which Paxos never survives.
 */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { findRecord, type IdRecord, type StateOutline } from './id-record.ts';
import { type RecordHost, StampedState } from './stamped-state.ts';
import { type Claim, StorageIdCheck, type Voter, whyOutdated } from './storage-ids.ts';

/** The state of a peer. `uids` are the voters that it names. */
export interface PeerState extends StateOutline, Pick<Voter, 'uids'> {
  /** Whether the state names other founders than this server's cluster has. */
  readonly isOfOtherCluster?: boolean;
}

/** The files that other servers have in this server's directory. No method throws. */
export interface PeerFiles {
  /** Whether all servers are on this machine. Otherwise a peer's files here are only leftovers. */
  readonly isLocal: boolean;
  has(uid: Uid): boolean;
  /** Returns null if the record is missing or unusable. */
  recordOf(uid: Uid): IdRecord | null;
  /** Returns null if the state is missing or unusable. */
  stateOf(uid: Uid): PeerState | null;
}

/** What a peer says by its files. */
export type FileAnswer =
  | { readonly claim: Claim; readonly voters: Pick<Voter, 'uids' | 'instanceNumber'> }
  | 'never ran'
  | 'no answer';

/** Only the owner of a record writes it. */
const READ_ONLY: RecordHost = {
  clock: { now: () => 0, after: () => ({ cancel() {} }) },
  saveRecord() {},
};

/**
 * Returns how many more of the voters `uids` must use the directory until a quorum does. The
 * `waiting` servers are known to run. Returns null if the servers are not all on this machine.
 */
export function countMissingUsers(
  files: PeerFiles,
  uids: readonly Uid[],
  waiting: ReadonlySet<Uid>,
): number | null {
  if (!files.isLocal) return null;
  const users = uids.filter((uid) => {
    const record = files.recordOf(uid);
    return record !== null && (record.isOriginal || record.isNew || waiting.has(uid));
  });
  return Math.max(0, quorumOf(uids.length) - users.length);
}

/** Tests whether a peer has no files here, although a file here knows it. */
export function isElsewhere(files: PeerFiles, uids: readonly Uid[], peer: Uid): boolean {
  const knowsPeer = ({ peers, newPeers }: IdRecord) => peer in peers || peer in newPeers;
  return !files.has(peer) && recordsOf(files, uids).some(knowsPeer);
}

/** Returns the answer that `peer` would give to the claim of a waiting server, if it ran. */
export function answerByFiles(
  files: PeerFiles,
  uids: readonly Uid[],
  peer: Uid,
  query: Claim,
): FileAnswer {
  if (!files.has(peer)) return isElsewhere(files, uids, peer) ? 'no answer' : 'never ran';
  const [found, state] = [files.recordOf(peer), files.stateOf(peer)];
  if ((found === null && state === null) || state?.isOfOtherCluster) return 'no answer';
  const record = findRecord(peer, found, state, () => 0);
  const stamped = new StampedState(peer, record, state, READ_ONLY);
  // A copy needs the counts that the peer has heard, and only the peer's latest state has them.
  const hasLatestState = state === null ? !record.hasState : stamped.counts.own >= record.saves;
  if (!query.isNew && !hasLatestState) return 'no answer';

  const voters = { uids: state?.uids ?? uids, instanceNumber: state?.instanceNumber ?? 1 };
  const votesFrom = state === null ? 1 : state.votesFrom;
  const voter = { uid: peer, ...voters, quorum: 0, votesFrom, isAllowedToVote: true };
  const claim = new StorageIdCheck(voter, stamped).vouchFor(query);
  const isLeftover = recordsOf(files, uids).some((other) => whyOutdated(other, claim) !== null);
  return isLeftover ? 'no answer' : { claim, voters };
}

function recordsOf(files: PeerFiles, uids: readonly Uid[]): IdRecord[] {
  return uids.flatMap((uid) => files.recordOf(uid) ?? []);
}
