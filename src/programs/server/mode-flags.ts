/**
 * Converts between a kind of cluster and its flags, such as `--store` or `--leaderless`. Each flag
 * turns on one trait: `modes.ts` lists the traits, and `flags.ts` defines the flags.
 */

import { UsageError } from '../../io/cli/failure.ts';
import { findTraitConflict, flagOf, type Kind, TRAITS } from '../../store/modes.ts';

/** Returns `kind` unchanged. Throws a `UsageError` if its traits are incompatible. */
export function validateKind(kind: Kind): Kind {
  const why = findTraitConflict(kind);
  if (why !== null) throw new UsageError(why);
  return kind;
}

/** Returns the command-line flags that select this kind. */
export function flagsForKind(kind: Kind): readonly string[] {
  return TRAITS.filter(({ name }) => kind[name] === true).map(({ name }) => flagOf(name));
}
