/**
 * The flags that select the kind of cluster, such as `--store` or `--leaderless`. All programs that
 * run servers share them. Each flag turns on one trait; `modes.ts` lists them.
 */

import { UsageError } from '../../io/cli/failure.ts';
import { findTraitConflict, type Kind, TRAITS } from '../../store/modes.ts';
import { type Flag, HEARTBEATS_FLAG, MASTER_FLAG } from './plain-options.ts';

/** One flag per trait. The help text comes from the trait, unless the plain server has it. */
export const KIND_FLAGS: readonly Flag[] = TRAITS.map(({ flag, help = '' }) => {
  if (flag === 'heartbeats') return HEARTBEATS_FLAG;
  return flag === 'master' ? MASTER_FLAG : [`--${flag}`, help];
});

/** Returns `kind` unchanged. Throws a `UsageError` if its traits are incompatible. */
export function validateKind(kind: Kind): Kind {
  const why = findTraitConflict(kind);
  if (why !== null) throw new UsageError(why);
  return kind;
}

/** Returns the command-line flags that select this kind. */
export function flagsForKind(kind: Kind): readonly string[] {
  return TRAITS.filter(({ name }) => kind[name] === true).map(({ flag }) => `--${flag}`);
}
