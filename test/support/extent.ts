/**
 * Keeps the `*.test.ts` files quick. They run a sample of each sweep over seeds or cases. The weekly
 * run has every such file that imports this module, in full: see `tools/weekly.ts`.
 */
import { test } from 'node:test';

const IS_SAMPLE = process.env['PAXOS_SAMPLE'] === '1';

/** Returns `quick` in a sample, and `long` everywhere else. */
export function quickOrLong<T>(quick: T, long: T): T {
  return IS_SAMPLE ? quick : long;
}

/** Returns every `step`-th case in a sample, and all cases everywhere else. */
export function quickSample<T>(cases: Iterable<T>, step: number): T[] {
  return [...cases].filter((_, index) => !IS_SAMPLE || index % step === 0);
}

/** Returns a function that declares tests like `test`, but skips them for this reason. */
export function skippingTest(reason: string): typeof test {
  return ((name: string) => test(name, { skip: reason }, () => {})) as typeof test;
}

/** Declares a test that a sample skips, because it is slow and has no smaller form. */
export const longTest = IS_SAMPLE ? skippingTest('slow: name its file to test:long') : test;
