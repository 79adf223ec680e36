/** Tests what counts as a harm, on stories of faulty servers and of safe variants. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from '../../../src/chain.ts';
import { type AcceptorState, Learner, PaxosInstance } from '../../../src/composable-paxos.ts';
import type { ReplicaClass } from '../../../src/learn/simulation/machine.ts';
import { executeStory } from '../../../src/learn/simulation/story/story.ts';
import { formatVerdict } from '../../../src/learn/simulation/story/verdict.ts';
import { checkTraces } from '../../../src/programs/check/traces.ts';

const play = (commands: string, addBug?: (Base: ReplicaClass) => ReplicaClass) =>
  executeStory(commands.replaceAll('; ', '\n'), addBug);
const withBug = (bug: string, commands: string) =>
  play(`cluster A B C; break ${bug}; start A B C; deliver all; ${commands}`);
/** A gets a value chosen with C, and only A learns that. */
const ONLY_A_LEARNS = 'deliver A->C prepare; deliver C->A; deliver A->C accept; deliver C->A';

for (const [bug, commands, why] of [
  [
    'forgetful-queue',
    'submit A x; submit B y; deliver all',
    'A reports that "x" is in the chain, but no instance has chosen it: the write is lost',
  ],
  [
    'answers-before-chosen',
    'cut A; request A c1 x; request B c2 y; deliver all',
    'A told a client that "x" is chosen in instance 1, ' +
      'but that instance has chosen "y": the write is lost',
  ],
  [
    'duplicates-take-effect',
    'request A c1 x; deliver all; submit A y; deliver all; request A c1 x; deliver all',
    /^"x" was written once, but it takes effect again at \w, and replaces "y"$/,
  ],
  [
    'stale-reads',
    'submit A x; deliver all; read B c2; cut B; request A c1 y; deliver all; read B c2',
    'client c1 was told that "y" is written. After that, client c2 read the older "x"',
  ],
  [
    'catch-up-without-requests',
    'cut C; request A c1 x; deliver all; mend; crash C; start C; deliver all',
    /^\w reached instance 2 with requests \[.+\], and now C reaches it with requests \[\]$/,
  ],
] as const) {
  test(`a story of the bug ${bug} ends in a harm, which is said in plain words`, () => {
    const result = withBug(bug, commands);
    if (typeof why === 'string') assert.equal(result.harm?.why, why);
    else assert.match(result.harm?.why ?? '', why);
    const verdict = formatVerdict(result).join('\n');
    assert.match(verdict, /^✗ invariant (?:9|11) .*^This is a harm/ms);
  });
}

test('two chosen values are a harm only once both are announced, in a story and its trace', () => {
  const twoChosen = `submit A x; ${ONLY_A_LEARNS}; submit B y; deliver B->C`;
  const uids = ['A', 'B', 'C'];
  for (const [commands, harm] of [
    [`cut C->B; cut B->C; ${twoChosen}`, undefined],
    [`${twoChosen}; deliver C->B accepted 2nd`, 1],
  ] as const) {
    const result = withBug('quorum-of-one', commands);
    assert.equal(result.violations[0]?.invariant, 12);
    assert.equal(result.harm?.invariant, harm);
    const trace = { uids, traced: uids, resumed: [], events: result.events };
    assert.deepEqual(checkTraces(trace, false).harm?.why, result.harm?.why);
  }
});

test('a value that no client has sent is a harm', () => {
  const { harm } = play('cluster A; start A; submit A x', (Base) => {
    return class extends Base {
      override submit(value: string): void {
        super.submit(`${value}!`);
      }
    };
  });
  assert.equal(harm?.why, 'A announces "x!" as chosen, but no client has sent it');
});

test('a value that was sent before a trace began is no harm', () => {
  const { events } = play('cluster A B C; start A B C; submit A x; deliver all; crash A; start A');
  const restart = events.findLastIndex(({ event }) => event === 'start');
  const late = events.filter(({ server }, index) => server !== 'A' || index >= restart);
  const uids = ['A', 'B', 'C'];
  assert.equal(checkTraces({ uids, traced: uids, resumed: [], events: late }, false).harm, null);
});

test('a variant with other quorums breaks a rule, and does no harm', () => {
  const commands = 'cluster A B C D; start A B C D; request A c1 x; deliver A->BC; deliver BC->A';
  const result = play(`${commands}; deliver A->B; deliver B->A; deliver all; read D c2`, (Base) => {
    return class extends Base {
      protected override createInstance(restored: AcceptorState<Link>) {
        const { proposer, acceptor } = super.createInstance(restored);
        return new PaxosInstance(proposer, acceptor, new Learner<Link>(2));
      }
    };
  });
  assert.ok(result.violations.some(({ invariant }) => invariant === 9));
  assert.equal(result.harm, null);
  assert.match(formatVerdict(result).at(-2) ?? '', /^This is a rule/);
});

test('to choose the current value once more is no harm', () => {
  const result = withBug('duplicates-take-effect', 'request A c1 x; request A c1 x; deliver all');
  assert.equal(result.events.filter(({ event }) => event === 'chosen').length, 6);
  assert.equal(result.harm, null);
});
