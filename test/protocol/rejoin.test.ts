/** Model-checks that a server that lost its disk never votes twice in an instance. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { MasterReplica } from '../../src/learn/simulation/replicas.ts';
import { executeStory } from '../../src/learn/simulation/story/story.ts';
import { safeInstance } from '../../src/trouble/rejoin-strategy.ts';
import { exploreRejoin, type RejoinModelOptions } from '../lab/rejoin-explorer.ts';
import { projectUrl } from '../support/project.ts';

const SMALL: RejoinModelOptions = { servers: 3, instances: 3, losses: 1 };
const earlierRule =
  (instances: number) =>
  (openInstances: readonly number[], quorum: number): number | null => {
    const safe = safeInstance(openInstances, quorum);
    return safe === null ? null : safe - instances;
  };

suite('Exhaustive exploration of rejoining', () => {
  test('finds no double vote with the correct rule', () => {
    const { returns, violation } = exploreRejoin({ ...SMALL, instances: 2 });
    assert.equal(violation, null);
    assert.ok(returns > 1_000);
  });

  const broken: readonly [string, Partial<RejoinModelOptions>, number][] = [
    ['votes in the highest instance that others have open', { safe: earlierRule(2) }, 4],
    ['votes one instance after the highest open one', { safe: earlierRule(1) }, 7],
    [
      'asks one server too few',
      { safe: (openInstances, quorum) => safeInstance(openInstances, quorum - 1) },
      10,
    ],
    ['asks itself', { asksItself: true }, 11],
  ];
  for (const [description, change, steps] of broken) {
    test(`finds a double vote in ${steps} steps if the server ${description}`, (t) => {
      const { violation } = exploreRejoin({ ...SMALL, ...change });
      t.diagnostic(`${violation?.join(', ')}`);
      assert.equal(violation?.length, steps);
    });
  }
});

test('rejoining one instance too early leads to two chosen values', () => {
  const file = projectUrl('test/stories/36-the-instance-after-the-next.txt');
  const story = readFileSync(file, 'utf8');
  class TooSoon extends MasterReplica {
    protected override safeInstance(openInstances: readonly number[]): number | null {
      return earlierRule(1)(openInstances, this.quorum);
    }
  }
  const { violations } = executeStory(story, () => TooSoon);
  assert.deepEqual(
    violations.map(({ invariant }) => invariant),
    [5, 1, 2, 11],
  );
});
