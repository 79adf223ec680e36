/** Broken on purpose: servers that vote with a state that they cannot trust. */

import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { SmallStoreReplica } from '../world/replicas.ts';
import { BASIC_CLUSTER, defineBugs } from './bug.ts';

const WITH_WIPED_DISKS = {
  invariants: [
    INVARIANT.stability,
    INVARIANT.validity,
    INVARIANT.oneValuePerId,
    INVARIANT.correctReplies,
  ],
  faults: [FAULT.temporarilyEmptyDisks],
};

export const STORAGE_ID_BUGS = defineBugs(BASIC_CLUSTER, {
  'no-storage-ids': {
    description: 'the votes of a server that has started with an empty disk are counted',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['storage ids', 'vouching'],
  },
  'no-vouching': {
    description:
      'a server votes with an empty disk or a copy, before all peers have vouched for it',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['vouching'],
  },
  'no-stamp': {
    description: 'a server takes a copy of its files, or hard links to them, for the original',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['stamp'],
  },
  'no-birth-time': {
    description: 'a server takes an old copy of its state for its own, beside its file of ids',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['birth time'],
  },
  'no-own-count': {
    description: 'a server does not notice that its state has gone back without its file of ids',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['own count'],
  },
  'no-move-count': {
    description: 'the files that a server has left behind in a move can vote again',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['move count'],
  },
  'unread-peer-files': {
    description: 'in a shared directory, a peer that is down vouches whatever its files say',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['peer files'],
    firstSeed: 559, // in the seeds before, an old copy only locks out the latest files
  },
  'any-directory': {
    description: 'files answer for a peer that is down, although no quorum runs in their directory',
    ...WITH_WIPED_DISKS,
    skippedSaveSteps: ['same directory'],
  },
});

export const FOUNDING_BUGS = defineBugs(['store'], {
  'founding-by-quorum': {
    description: 'a quorum that starts in the wrong directory founds a second store',
    ...WITH_WIPED_DISKS,
    replicaClass: SmallStoreReplica,
    skippedSaveSteps: ['all founders'],
  },
});
