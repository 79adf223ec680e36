/** All deliberate bugs that a simulation or a story can enable by name. */
import { describeKind, type Kind } from '../../store/modes.ts';
import type { Bug } from './bug.ts';
import { COMPACTION_BUGS } from './compaction.ts';
import { HEARTBEAT_BUGS } from './heartbeats.ts';
import { JOURNAL_BUGS } from './journals.ts';
import { BASIC_SERVER_BUGS } from './layers.ts';
import { LEADERLESS_BUGS } from './leaderless.ts';
import { LOCK_BUGS } from './locks.ts';
import { MEMBERSHIP_BUGS } from './members.ts';
import { SINGLE_LEARNER_BUGS } from './one-learner.ts';
import { READ_ROUND_BUGS } from './read-rounds.ts';
import { FOUNDING_BUGS, STORAGE_ID_BUGS } from './storage-ids.ts';
import { STORE_BUGS } from './stores.ts';

export const ALL_BUGS: readonly Bug[] = [
  ...BASIC_SERVER_BUGS,
  ...HEARTBEAT_BUGS,
  ...STORAGE_ID_BUGS,
  ...STORE_BUGS,
  ...FOUNDING_BUGS,
  ...SINGLE_LEARNER_BUGS,
  ...READ_ROUND_BUGS,
  ...LOCK_BUGS,
  ...JOURNAL_BUGS,
  ...MEMBERSHIP_BUGS,
  ...LEADERLESS_BUGS,
  ...COMPACTION_BUGS,
];

/** Returns the bug with this name, or null. */
export function findBug(name: string | undefined): Bug | null {
  return ALL_BUGS.find((candidate) => candidate.name === name) ?? null;
}

/**
 * Describes the kind of cluster that a bug applies to, such as `stores with leases` for key-value
 * servers with master leases.
 */
export function describeClusterKind(kind: Kind): string {
  const isKeyValueStore = kind.store === true || kind.leaderless === true;
  // The bugs of key-value stores occur with or without a journal, and all bugs with or without
  // lease reads, so the description mentions neither.
  return describeKind({ ...kind, leaseReads: false, ...(isKeyValueStore && { journal: false }) });
}
