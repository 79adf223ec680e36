/** The slow explorer tests: exhaustive model checking of configurations with many states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BROKEN_RULES } from '../../../src/simulator/bugs/roles.ts';
import { explore } from '../../support/explore.ts';

const OPTIONS = { servers: 3, proposers: 2, proposals: 1, crashes: 1 };

test('the explorer finds as many histories with pruning as without (3 servers, 1 crash)', () => {
  const pruned = explore(OPTIONS);
  const unpruned = explore({ ...OPTIONS, isTidy: false });
  assert.ok(unpruned.states > 10 * pruned.states);
  assert.equal(unpruned.histories, pruned.histories);
  assert.equal(unpruned.violation, null);
});

test('the explorer finds two chosen values if accepting does not raise the promise', () => {
  const rules = BROKEN_RULES.find(({ name }) => name === 'lax-acceptor');
  assert.ok(rules !== undefined);
  const exploration = explore({ ...OPTIONS, proposals: 2, crashes: 0, rules, invariants: [1] });
  assert.equal(exploration.violation?.schedule.length, 12);
});
