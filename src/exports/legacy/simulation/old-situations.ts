/**
 * Keeps the simulator's former coverage labels working, for backward compatibility. A *coverage
 * point* is a situation that a run may reach, such as a retransmission. Importing this file patches
 * `SituationCounter` to count each occurrence under both its current label and its old one.
 */
import { SituationCounter } from '../../../learn/simulation/situations.ts';

/**
 * The old label of each reworded coverage point, keyed by its current label. The old labels are
 * kept verbatim for callers that still look them up.
 */
export const OLD_LABELS: Readonly<Record<string, string>> = {
  'a nack after phase 1 succeeded': 'a nack at quorum',
  'a nack to a master that skipped phase 1': 'a nack to the reserved number',
  'a retransmission': 'a question asked again',
  'a takeover from a silent proposer': 'a silence that another server ends',
  'a value adopted by another server': 'a value finished by another server',
  'a proposer adopts its own earlier value': 'a value of our own found again',
  'nothing to propose after phase 1': 'nothing to propose at quorum',
  'a catch-up over ten or more links': 'a catch-up over ten links and more',
  'a restart with an undecided accepted value': 'a restart with an open accepted value',
  'a restart with leases switched on or off': 'a restart with other layers',
  'a second disk loss before rejoining': 'a lost disk lost again',
  'a rejoined server votes again': 'a vote that has come back',
  'a request dropped: already chosen through another server':
    'a request let go of, chosen by way of another server',
  'a request dropped: too old to deduplicate':
    'a request let go of, of which nobody knows any more',
  'a request dropped: abandoned by its client':
    'a request let go of, for which nobody asks any more',
  'a retried request found in the chain': 'a request found in the chain when asked again',
  'a possibly stale read': 'a read of what may be old',
  'a change of master': 'another master than before',
  'a master re-elected after its restart': 'a master that is one again after a restart',
  'a lease released': 'a lease handed back',
  'a lease that expires at its holder': 'a lease that runs out at its holder',
  "a master's proposal that lost to a later round": 'a reserved number that did not win',
  'a request refused during a lease release': 'a lease handed over',
  'a client redirected to the master': 'a client sent on to the master',
  'a duplicate request answered from the client table': 'an answer remembered',
  'a snapshot installed from a peer': 'a snapshot for a laggard',
  'a snapshot download restarted': 'the reading of a snapshot started again',
  'a snapshot installed after a catch-up by links': 'a snapshot after links',
  'links received to catch up': 'links for a laggard',
  'links received after installing a snapshot': 'links after a snapshot',
  'a batch among the links of a catch-up': 'a batch among the links for a laggard',
  'an unexpected snapshot chunk': 'a part of a snapshot that no one waits for',
  'a batch of five or more': 'a batch of five and more',
  'a full batch that leaves commands queued': 'a batch with no room for all',
  'a batch adopted by another server': 'a batch finished by another server',
  'a successful compare-and-swap': 'a change of what still was as it had been read',
  'a successful add': 'a sum',
  // The rest concerns leaderless mode (EPaxos). An instance's *owner* is its command leader.
  'a no-op chosen': 'an instance closed with nothing',
  'a snapshot installed after an absence': 'a snapshot for a server that was away',
  'a crash after installing a snapshot': 'a crash after a snapshot of another server',
  'a request for a compacted instance': 'a question about a forgotten instance',
  'a late reply for a compacted instance': 'a late answer in a forgotten instance',
  'a late reply to the owner of a compacted instance':
    'a late answer to the owner of a forgotten instance',
  // Snapshots are taken at a *barrier*, a command that conflicts with all others. Here the server
  // knows of a chosen no-op that is not among that barrier's dependencies.
  'a snapshot taken while a no-op outside its barrier is known':
    'a snapshot beside an instance that was closed with nothing after its moment',
};

// `reached` is the protected method that counts one occurrence.
const prototype: SituationCounter<string> = SituationCounter.prototype;
const countOccurrence = prototype['reached'];
prototype['reached'] = function (label) {
  countOccurrence.call(this, label);
  const oldLabel = OLD_LABELS[label];
  if (oldLabel !== undefined) countOccurrence.call(this, oldLabel);
};
