/**
 * The instance at which a restored store starts, and the floor of any other new cluster.
 *
 * Clients keep instance numbers: as fencing tokens, as versions, and in request ids. So the new
 * cluster must not repeat any number of the old one. A backup does not show how far the old cluster
 * went on, or whether the same backup was used before. So the number comes from the clock, which
 * counts faster than any cluster: each instance needs a round of Paxos and a save.
 */

/** The start of the year 2020. */
const EPOCH_MS = 1_577_836_800_000;
const INSTANCES_PER_MS = 100;

/** The highest instance at which a chain can start. The clock reaches it in the year 2109. */
export const MAX_FIRST_INSTANCE = 2 ** 48;

/**
 * Returns an instance that no cluster has reached at the time `wallNowMs`. Throws if the clock must
 * be wrong, given that the old cluster has reached the instance `reached`.
 */
export function firstInstanceAfterRestore(wallNowMs: number, reached: number): number {
  const first = instanceOfClock(wallNowMs);
  if (first > reached && first <= MAX_FIRST_INSTANCE) return first;
  throw new Error(
    `this machine's clock is wrong: it gives the new cluster the first instance ${first}, but ` +
      `that must be from ${reached + 1} to ${MAX_FIRST_INSTANCE}. Set the clock`,
  );
}

/**
 * Returns a *floor*: a number above all that any cluster has handed out at the time `wallNowMs`. If
 * the clock is behind, that is `atLeast`.
 */
export function floorAt(wallNowMs: number, atLeast = 1): number {
  return Math.max(instanceOfClock(wallNowMs), atLeast);
}

function instanceOfClock(wallNowMs: number): number {
  return Math.floor((wallNowMs - EPOCH_MS) * INSTANCES_PER_MS);
}
