/**
 * The flags that select a cluster's kind, shared by all programs that run servers.
 *
 * A *kind* is a cluster's mode: a set of *traits*, such as leases or a journal (see `kinds.ts`).
 */

import { type Flag, MASTER_FLAG } from '../../shell/plain-options.ts';
import { UsageError } from '../../shell/runtime/failure.ts';
import { findTraitConflict, type Kind, TRAITS } from '../kinds.ts';

/** One flag per trait. `--master` is defined by part I. */
export const KIND_FLAGS: readonly Flag[] = TRAITS.map(({ flag, help }) => {
  return help === undefined ? MASTER_FLAG : [`--${flag}`, help];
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
