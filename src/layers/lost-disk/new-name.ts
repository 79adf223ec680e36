/** Suggests unused server names. Names are never reused, so a replaced server needs a new one. */
import type { Uid } from '../../composable-paxos.ts';

/** Returns the letter of `uid` followed by the lowest unused number from 2, such as D2 for D. */
export function newNameFor(uid: Uid, used: Iterable<Uid>): Uid {
  const taken = new Set([uid, ...used]);
  for (let number = 2; ; number += 1) {
    const name = `${uid[0]}${number}`;
    if (!taken.has(name)) return name;
  }
}
