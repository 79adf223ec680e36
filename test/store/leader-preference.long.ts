/** Simulates clusters with a preferred master, on more seeds than `leader-preference.test.ts`. */
import { test } from 'node:test';
import { assertPreferenceIsSafe } from '../support/preferred-master.ts';

for (const isStore of [false, true]) {
  const kind = isStore ? 'store' : 'single-value';
  test(`a simulated ${kind} cluster with a preferred master violates no invariant`, () => {
    assertPreferenceIsSafe(isStore, isStore ? 20 : 60);
  });
}
