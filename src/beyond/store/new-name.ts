/** Suggests unused server names. Names are never reused, so a replaced server needs a new one. */
import type { Uid } from '../../composable-paxos.ts';

/** Returns the first unused name with the same letter, such as D2 for D. */
export function newNameFor(uid: Uid, used: Iterable<Uid>): Uid {
  const taken = new Set([uid, ...used]);
  for (let number = 2; ; number += 1) {
    const name = `${uid[0]}${number}`;
    if (!taken.has(name)) return name;
  }
}

/** Returns a number above those of all used names, and at least 2. D counts as D1. */
export function freeNumber(used: Iterable<Uid>): number {
  return 1 + Math.max(1, ...[...used].map((uid) => Number(uid.slice(1) || 1)));
}
