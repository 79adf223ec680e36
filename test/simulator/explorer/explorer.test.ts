/**
 * Tests the explorer, which checks every schedule of a small cluster, with correct and broken
 * rules.
 */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { BROKEN_RULES } from '../../../src/simulator/bugs/roles.ts';
import {
  type Exploration,
  Explorer,
  type ExplorerOptions,
} from '../../../src/simulator/explorer/explorer.ts';
import { explore } from '../../support/explore.ts';
import { quickSample } from '../../support/extent.ts';

const SMALL = { servers: 3, proposers: 2, proposals: 1, crashes: 0 };

function logExploration(t: TestContext, { states, violation }: Exploration): void {
  t.diagnostic(`${states} states; ${violation?.why}`);
  for (const [i, [first, ...others]] of (violation?.schedule ?? []).entries()) {
    t.diagnostic([`${i + 1}. ${first}`, ...others].join(', '));
  }
}

/** [options, expected states, expected states with a chosen value] for complete explorations. */
const CONFIGURATIONS: readonly [ExplorerOptions, number, number][] = [
  [SMALL, 431, 241],
  [{ ...SMALL, crashes: 1 }, 1_626, 736],
  [{ ...SMALL, crashes: 2 }, 3_067, 1_268],
];

describe('The state-space explorer, on correct Paxos', () => {
  for (const [options, states, chosen] of quickSample(CONFIGURATIONS, 3)) {
    const { proposers, proposals, crashes } = options;
    it(`finds no bug (proposers: ${proposers}, rounds: ${proposals}, crashes: ${crashes})`, () => {
      const exploration = explore(options);
      assert.equal(exploration.violation, null);
      assert.equal(exploration.isComplete, true);
      assert.equal(exploration.states, states);
      assert.equal(exploration.chosen, chosen);
    });
  }

  it('reaches every coverage point', () => {
    const { sights } = explore({ ...SMALL, crashes: 1 });
    for (const [point, steps] of Object.entries(sights)) assert.ok(steps > 0, point);
  });

  it('finds the same number of histories with and without pruning', () => {
    const pruned = explore(SMALL);
    const unpruned = explore({ ...SMALL, isTidy: false });
    assert.ok(unpruned.states > 10 * pruned.states);
    assert.equal(unpruned.histories, pruned.histories);
    assert.equal(unpruned.violation, null);
  });

  it('stops at maxStates, and reports an incomplete search', () => {
    const exploration = explore({ ...SMALL, maxStates: 100 });
    assert.equal(exploration.isComplete, false);
    assert.equal(exploration.violation, null);
    assert.ok(exploration.states >= 100 && exploration.frontier > 0);
  });

  it('throws a RangeError for invalid options', () => {
    assert.throws(() => new Explorer({ ...SMALL, proposers: 4 }), RangeError);
    assert.throws(() => new Explorer({ ...SMALL, crashes: Number.NaN }), RangeError);
  });
});

/** The broken rules that cause a violation only if a proposer may start a second round. */
const TWO_ROUNDS = ['reused-id'];

describe('The state-space explorer, on Paxos with an injected bug', () => {
  for (const rules of BROKEN_RULES) {
    // This one needs many states: see `explore.long.ts`.
    if (rules.name === 'first-value') continue;
    it(`finds a violation if ${rules.description}`, (t) => {
      const proposals = TWO_ROUNDS.includes(rules.name) ? 2 : 1;
      const exploration = explore({ ...SMALL, proposals, crashes: 1, rules });
      logExploration(t, exploration);
      assert.equal(exploration.violation?.invariant, rules.invariant);
    });
  }
});

/**
 * [rule, rounds per proposer, crashes, steps until two values are chosen]. `lax-acceptor` is tested
 * in `explorer.long.ts`, because its 12 steps take the explorer about ten seconds.
 */
const DISAGREEMENTS: readonly [string, number, number, number][] = [
  ['careless-acceptor', 1, 0, 8],
  ['forgotten-promise', 1, 1, 9],
  ['reused-id', 2, 1, 6],
  ['save-after-sending', 1, 1, 8],
];

describe('The state-space explorer finds two chosen values', () => {
  for (const [name, proposals, crashes, steps] of quickSample(DISAGREEMENTS, 4)) {
    it(`in ${steps} steps with the injected bug "${name}"`, (t) => {
      const rules = BROKEN_RULES.find((candidate) => candidate.name === name);
      assert.ok(rules !== undefined);
      const exploration = explore({ ...SMALL, proposals, crashes, rules, invariants: [1] });
      logExploration(t, exploration);
      assert.equal(exploration.violation?.schedule.length, steps);
    });
  }
});
