/** Simulates clusters with a preferred master, on more seeds than `leader-preference.test.ts`. */
import { test } from 'node:test';
import { assertPreferenceIsSafe } from '../support/preferred-master.ts';

for (const isStore of [false, true]) {
  test(`no violation with a preferred master (store: ${isStore})`, () => {
    assertPreferenceIsSafe(isStore, isStore ? 20 : 60);
  });
}
