/** The flags that select a cluster's kind, shared by all programs that run servers. */

import { type Flag, MASTER } from '../../shell/plain-options.ts';
import { UsageError } from '../../shell/runtime/failure.ts';
import { type Kind, TRAITS, whyNoKind } from '../kinds.ts';

/** One flag per trait. `--master` is defined by part I. */
export const KIND_FLAGS: readonly Flag[] = TRAITS.map(({ flag, help }) => {
  return help === undefined ? MASTER : [`--${flag}`, help];
});

/** Returns `kind` unchanged. Throws a `UsageError` if its traits are incompatible. */
export function checkedKind(kind: Kind): Kind {
  const why = whyNoKind(kind);
  if (why !== null) throw new UsageError(why);
  return kind;
}

/** Returns the command-line flags that select this kind. */
export function flagsOf(kind: Kind): readonly string[] {
  return TRAITS.filter(({ name }) => kind[name] === true).map(({ flag }) => `--${flag}`);
}
