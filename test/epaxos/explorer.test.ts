/** Tests the EPaxos model checker on two commands, where the state space is small. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEADERLESS_BUG_MIXINS } from '../../src/simulator/bugs/leaderless.ts';
import { exploreLeaderless } from '../../src/simulator/explorer/leaderless.ts';
import { run } from '../support/processes.ts';

/** The key that each of the three servers writes; null if it proposes nothing. */
const KEYS = ['a', 'a', null];
const RECOVERED = { by: ['C'], instances: [1] };

test('EPaxos orders two conflicting commands consistently under every delivery order', () => {
  const { states, isComplete, violation, carriedOut } = exploreLeaderless({ keys: KEYS });
  assert.deepEqual([states, isComplete, violation], [947, true, null]);
  assert.ok(carriedOut > 0);
});

for (const [name, expectedMessage] of [
  ['names-nothing', /^#1 and #2 write the same key, but neither depends on the other$/],
  ['proposes-what-it-saw', /^two values are chosen in #1: first "set a A", and now a no-op$/],
] as const) {
  const bug = LEADERLESS_BUG_MIXINS.find((rule) => rule.name === name);
  test(`the EPaxos model checker finds a short counterexample if ${bug?.description}`, () => {
    const breaking = bug?.breaking;
    assert.ok(breaking !== undefined);
    const { violation } = exploreLeaderless({ keys: KEYS, recovered: RECOVERED, breaking });
    assert.match(violation?.why ?? '', expectedMessage);
    assert.ok((violation?.steps.length ?? 0) <= 8);
  });
}

test('explore --leaderless rejects --servers, since its scenarios are fixed', async () => {
  const { code, stderr } = await run(
    'src/programs/explore/explore.ts',
    '--leaderless',
    '--servers',
    '5',
  );
  assert.equal(code, 2);
  assert.match(stderr, /^error: --leaderless cannot be combined with --servers: /);
});
