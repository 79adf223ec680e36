/** The numbers in server names. */
import type { Uid } from '../../composable-paxos.ts';

/**
 * Returns a number above those of all used names, and at least 2. A name is a letter with an
 * optional number, such as D2. A bare D counts as D1.
 */
export function firstFreeNameNumber(used: Iterable<Uid>): number {
  return 1 + Math.max(1, ...[...used].map((uid) => Number(uid.slice(1) || 1)));
}
