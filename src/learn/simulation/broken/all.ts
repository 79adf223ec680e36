/** All deliberate bugs (*breaks*) that a simulation or a story can enable. */
import { describeKind, type Kind } from '../../../beyond/kinds.ts';
import { COMPACTION_BREAKS } from './compaction.ts';
import { JOURNAL_BREAKS } from './journals.ts';
import { BREAKS, type Break } from './layers.ts';
import { LEADERLESS_BREAKS } from './leaderless.ts';
import { LOCK_BREAKS } from './locks.ts';
import { MEMBERS_BREAKS } from './members.ts';
import { LEARNER_BREAKS } from './one-learner.ts';
import { STORAGE_ID_BREAKS } from './storage-ids.ts';
import { STORE_BREAKS } from './stores.ts';

export const ALL_BREAKS: readonly Break[] = [
  ...BREAKS,
  ...STORAGE_ID_BREAKS,
  ...STORE_BREAKS,
  ...LEARNER_BREAKS,
  ...LOCK_BREAKS,
  ...JOURNAL_BREAKS,
  ...MEMBERS_BREAKS,
  ...LEADERLESS_BREAKS,
  ...COMPACTION_BREAKS,
];

/** Returns the break with this name, or null. */
export function findBreak(name: string | undefined): Break | null {
  return ALL_BREAKS.find((candidate) => candidate.name === name) ?? null;
}

/** Describes the kind of cluster that a break applies to, such as `stores with leases`. */
export function describeBreakKind(kind: Kind): string {
  const isDatabase = kind.store === true || kind.leaderless === true;
  // Breaks of stores and leaderless servers show with or without a journal.
  return describeKind(isDatabase ? { ...kind, journal: false } : kind);
}
