/**
 * One directory is one disk. In the tutorial, all servers run on one machine, and keep their files
 * side by side. To wait for a peer that is down would tell a server nothing that the peer's files
 * do not. So **if a quorum shares the directory, a peer that is down answers by its files.** A peer
 * that has no files there, and that no file there knows, has never run.
 *
 * To lose that directory is to lose a majority of the disks, which Paxos never survives.
 */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { findRecord, type IdRecord, type StateOutline } from './id-record.ts';
import { type RecordHost, StampedState } from './stamped-state.ts';
import { type Claim, StorageIdCheck, type Voter, whyOutdated } from './storage-ids.ts';

/** The files that other servers have in this server's directory. No method throws. */
export interface PeerFiles {
  /** Whether all servers are on this machine. Otherwise a peer's files here are only leftovers. */
  readonly isLocal: boolean;
  has(uid: Uid): boolean;
  /** Returns null if the record is missing or unusable. */
  recordOf(uid: Uid): IdRecord | null;
  /** Returns null if the state is missing or unusable. `uids` are the voters that it names. */
  stateOf(uid: Uid): (StateOutline & Pick<Voter, 'uids'>) | null;
}

/** What a peer that is down says by its files. */
export type FileAnswer =
  | { readonly claim: Claim; readonly voters: Pick<Voter, 'uids' | 'instanceNumber'> }
  | 'never ran'
  | 'no answer';

/** Only the owner of a record writes it. */
const READ_ONLY: RecordHost = {
  clock: { now: () => 0, after: () => ({ cancel() {} }) },
  saveRecord() {},
};

/** Returns the answer that `peer` would give to the claim of a waiting server, if it ran. */
export function answerByFiles(
  files: PeerFiles,
  uids: readonly Uid[],
  peer: Uid,
  query: Claim,
): FileAnswer {
  const present = uids.filter((uid) => files.has(uid));
  const quorum = quorumOf(uids.length);
  if (!files.isLocal || present.length < quorum) return 'no answer';
  const records = present.flatMap((uid) => files.recordOf(uid) ?? []);
  if (!present.includes(peer)) {
    // A peer that is known has lost its files, or keeps them elsewhere.
    const isKnown = records.some(({ peers, newPeers }) => peer in peers || peer in newPeers);
    return isKnown ? 'no answer' : 'never ran';
  }

  const [found, state] = [files.recordOf(peer), files.stateOf(peer)];
  if (found === null && state === null) return 'no answer';
  const record = findRecord(peer, found, state, () => 0);
  const stamped = new StampedState(peer, record, state, READ_ONLY);
  // A copy needs the counts that the peer has heard, and only the peer's latest state has them.
  const hasLatestState = state === null ? !record.hasState : stamped.counts.own >= record.saves;
  if (!query.isNew && !hasLatestState) return 'no answer';

  const voters = { uids: state?.uids ?? uids, instanceNumber: state?.instanceNumber ?? 1 };
  const votesFrom = state === null ? 1 : state.votesFrom;
  const voter = { uid: peer, ...voters, quorum, votesFrom, isAllowedToVote: true };
  const claim = new StorageIdCheck(voter, stamped).vouchFor(query);
  const isLeftover = records.some((other) => whyOutdated(other, claim) !== null);
  return isLeftover ? 'no answer' : { claim, voters };
}
