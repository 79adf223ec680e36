/**
 * The extent of the long tests. By default they use fixed seeds, so that a commit always gets the
 * same verdict. With `NEW_SEEDS=1` they draw new seeds, and run every case.
 */

export const hasNewSeeds = process.env['NEW_SEEDS'] === '1';

/** Above the seeds that other tests use. */
const FIXED_FIRST_SEED = 10_001;
const MAX_FIRST_SEED = 1e9;
/** A search for new failures may take longer than a run with fixed seeds. */
const NEW_SEEDS_FACTOR = 10;

export const FIRST_SEED = hasNewSeeds
  ? Math.floor(Math.random() * MAX_FIRST_SEED)
  : FIXED_FIRST_SEED;

/** Returns `count` seeds from `fixedFirst` on. With `NEW_SEEDS=1`, ten times as many new ones. */
export function seeds(count: number, fixedFirst = FIXED_FIRST_SEED): number[] {
  const length = hasNewSeeds ? count * NEW_SEEDS_FACTOR : count;
  return Array.from({ length }, (_, index) => (hasNewSeeds ? FIRST_SEED : fixedFirst) + index);
}

/** Returns every `step`-th of many similar cases, or all of them with `NEW_SEEDS=1`. */
export function sample<T>(cases: Iterable<T>, step: number): T[] {
  return [...cases].filter((_, index) => hasNewSeeds || index % step === 0);
}

/** Returns the cases that always run, or all cases with `NEW_SEEDS=1`. */
export function onlyWeeklyUnless<T>(cases: Iterable<T>, runsAlways: (one: T) => boolean): T[] {
  return [...cases].filter((one) => hasNewSeeds || runsAlways(one));
}
