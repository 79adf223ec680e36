/**
 * The extent of the long tests. By default they use fixed seeds, so that a commit always gets the
 * same verdict. With `NEW_SEEDS=1` they add new seeds, and run every case.
 */
import { test } from 'node:test';
import { skippingTest } from './extent.ts';

export const hasNewSeeds = process.env['NEW_SEEDS'] === '1';

/** Above the seeds that other tests use. */
const FIXED_FIRST_SEED = 10_001;
const MAX_FIRST_SEED = 1e9;
/** The new seeds for each fixed one. The workflow `new-seeds.yml` must end within its timeout. */
const NEW_SEEDS_FACTOR = 1;

export const FIRST_SEED = hasNewSeeds
  ? Math.floor(Math.random() * MAX_FIRST_SEED)
  : FIXED_FIRST_SEED;

/**
 * Returns `count` seeds from `fixedFirst` on. `NEW_SEEDS=1` adds new ones. The fixed ones stay,
 * because a test may require a rare situation, which random seeds can miss.
 */
export function seeds(count: number, fixedFirst = FIXED_FIRST_SEED): number[] {
  const range = (first: number, length: number) => Array.from({ length }, (_, i) => first + i);
  const added = hasNewSeeds ? range(FIRST_SEED, count * NEW_SEEDS_FACTOR) : [];
  return [...range(fixedFirst, count), ...added];
}

/** Returns every `step`-th of many similar cases, or all of them with `NEW_SEEDS=1`. */
export function sample<T>(cases: Iterable<T>, step: number): T[] {
  return [...cases].filter((_, index) => hasNewSeeds || index % step === 0);
}

/** Returns the cases that always run, or all cases with `NEW_SEEDS=1`. */
export function onlyWeeklyUnless<T>(cases: Iterable<T>, runsAlways: (one: T) => boolean): T[] {
  return [...cases].filter((one) => hasNewSeeds || runsAlways(one));
}

/** Declares a slow test that runs only with `NEW_SEEDS=1`. */
export const weeklyTest = hasNewSeeds ? test : skippingTest('slow: set NEW_SEEDS=1');
