/**
 * Keeps `npm test` quick. It runs a sample of each sweep over seeds or cases. The weekly run
 * has every `*.test.ts` file that imports this module, in full: see `tools/weekly.ts`.
 */
import { test } from 'node:test';

const IS_QUICK = process.env['PAXOS_TESTS'] === 'npm test';

/** Returns `quick` in `npm test`, and `long` everywhere else. */
export function quickOrLong<T>(quick: T, long: T): T {
  return IS_QUICK ? quick : long;
}

/** Returns every `step`-th case in `npm test`, and all cases everywhere else. */
export function quickSample<T>(cases: Iterable<T>, step: number): T[] {
  return [...cases].filter((_, index) => !IS_QUICK || index % step === 0);
}

/** Declares a test that `npm test` leaves out, because it is slow and has no smaller form. */
export const longTest = (IS_QUICK ? async () => {} : test) as typeof test;
