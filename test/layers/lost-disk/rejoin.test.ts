/** Model-checks that a server that lost its disk never votes twice in an instance. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { safeInstance } from '../../../src/layers/lost-disk/rejoin-strategy.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { exploreRejoin, type RejoinModelOptions } from '../../tools/rejoin-explorer.ts';

const SMALL: RejoinModelOptions = { servers: 3, instances: 3, losses: 1 };
const earlierRule =
  (instances: number) =>
  (openInstances: readonly number[], quorum: number): number | null => {
    const safe = safeInstance(openInstances, quorum);
    return safe === null ? null : safe - instances;
  };

suite('Model checking a server that rejoins after losing its disk', () => {
  test('finds no double vote in any instance if the rejoin protocol is followed', () => {
    const { returns, violation } = exploreRejoin({ ...SMALL, instances: 2 });
    assert.equal(violation, null);
    assert.ok(returns > 1_000);
  });

  const broken: readonly [string, Partial<RejoinModelOptions>, number][] = [
    ['resumes voting in the highest instance open at its peers', { safe: earlierRule(2) }, 4],
    ['resumes voting just after its peers’ highest open instance', { safe: earlierRule(1) }, 7],
    [
      'collects rejoin answers from one peer too few',
      { safe: (openInstances, quorum) => safeInstance(openInstances, quorum - 1) },
      10,
    ],
    ['counts its own answer to its rejoin request', { asksItself: true }, 11],
  ];
  for (const [description, change, steps] of broken) {
    test(`finds a double vote in ${steps} steps if the server ${description}`, (t) => {
      const { violation } = exploreRejoin({ ...SMALL, ...change });
      t.diagnostic(`${violation?.join(', ')}`);
      assert.equal(violation?.length, steps);
    });
  }
});

suite('A simulated server that loses its disk before any save', () => {
  const SETUP = ['cluster A B C', 'start A B C', 'deliver all', 'lose disk B'];
  /** Returns the start event when B is started again after these commands. */
  function rejoinAfter(...commands: string[]) {
    const story = [...SETUP, ...commands, 'rejoin B', 'wait 1000', 'deliver all'];
    const { events, violations } = executeStory(story.join('\n'));
    assert.deepEqual(violations, []);
    assert.ok(!events.some(({ event }) => event === 'fail' || event === 'reject'));
    return events.findLast((event) => event.event === 'start');
  }

  test('starts as a new server, because it had nothing to lose', () => {
    assert.equal(rejoinAfter()?.restored, false);
  });

  test('starts as a new server if a crash has interrupted its next save', () => {
    const commands = ['save takes 500 at B', 'start B', 'submit B y', 'wait 100', 'crash B'];
    assert.equal(rejoinAfter(...commands, 'save takes 0 at B')?.restored, false);
  });

  test('keeps a state that it has saved since the loss', () => {
    const commands = ['start B', 'crash B at sync directory', 'submit B y', 'start B', 'crash B'];
    assert.deepEqual(rejoinAfter(...commands)?.state.promisedId, { number: 2, uid: 'B' });
  });
});
