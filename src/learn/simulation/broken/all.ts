/** All that can be broken on purpose, in a story, too. */
import { describeKind, type Kind } from '../../../beyond/kinds.ts';
import { FORGETTING_BREAKS } from './forgetting.ts';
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
  ...FORGETTING_BREAKS,
];

/** The rule of that name; null: there is none. */
export function breakNamed(name: string | undefined): Break | null {
  return ALL_BREAKS.find((known) => known.name === name) ?? null;
}

/** Where a rule can be broken: `stores with leases`, say. */
export function kindOf(kind: Kind): string {
  const isDatabase = kind.store === true || kind.leaderless === true;
  // What is broken of databases shows with any disk.
  return describeKind(isDatabase ? { ...kind, journal: false } : kind);
}
