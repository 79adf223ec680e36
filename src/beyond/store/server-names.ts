/** Suggests unused server names. Names are never reused, so a replaced server needs a new one. */
import type { Uid } from '../../composable-paxos.ts';

export { newNameFor } from '../../trouble/new-name.ts';

/**
 * Returns a number above those of all used names, and at least 2. A name is a letter with an
 * optional number, such as D2. A bare D counts as D1.
 */
export function firstFreeNameNumber(usedNames: Iterable<Uid>): number {
  return 1 + Math.max(1, ...[...usedNames].map((uid) => Number(uid.slice(1) || 1)));
}
