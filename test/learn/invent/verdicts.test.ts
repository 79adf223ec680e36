/** Tests the verdicts of `npm run invent` that need no long search. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import type { Protocol } from '../../../src/learn/invent/checker.ts';
import { compareWithPaxos } from '../../../src/learn/invent/compare-with-paxos.ts';
import { buildProtocol, PAXOS_DESIGN } from '../../../src/learn/invent/designs.ts';
import { findQuorumProblem } from '../../../src/learn/invent/quorums.ts';
import { runScenario, TWO_DIGIT_IDS } from '../../../src/learn/invent/scenarios.ts';
import {
  counterexampleTranscript,
  describeCounterexample,
} from '../../../src/learn/invent/transcript.ts';
import { formatVerdict } from '../../../src/learn/invent/verdict.ts';
import { checkText, paxosWith, type VerdictCase } from '../../support/learner-protocols.ts';
import { PROJECT } from '../../support/project.ts';

const paxos = buildProtocol(PAXOS_DESIGN);

const UNCHECKABLE: readonly VerdictCase[] = [
  [
    'an acceptor that keeps its promised id in a module-level variable',
    {
      top: 'let promised = 0;',
      prepare: 'if (id < promised) return null; promised = id; return memory;',
      accept: 'return id < promised ? null : { ...memory, accepted: { id, value } };',
      quorum: 'return 1;',
      propose: 'return own;',
    },
    /^mine\.ts:[23]: (prepare|accept) keeps hidden state/,
  ],
  [
    'an acceptor that hides the first value in a closure',
    {
      top: 'const isFirst = ((first) => (value) => value === (first ??= value))();',
      accept: 'return isFirst(value) ? { ...memory, accepted: { id, value } } : null;',
    },
    /^mine\.ts:3: accept keeps hidden state/,
  ],
  [
    'a proposer that keeps its first value in a global variable',
    { top: 'let first;', propose: 'return (first ??= own);' },
    /^mine\.ts:5: propose keeps hidden state/,
  ],
  [
    'a state object that all acceptors share',
    {
      top: 'const shared = { promised: 0, accepted: null };',
      prepare: 'return id < shared.promised ? null : Object.assign(shared, { promised: id });',
    },
    /^mine\.ts:2: prepare keeps hidden state/,
  ],
  [
    'a quorum size that depends on Math.random()',
    { quorum: 'return Math.random() < 1e-12 ? 1 : 2;' },
    /^mine\.ts:4: quorum is not deterministic: it reads Math\.random\(\)\n.*quorum\(3, [12]\)/,
  ],
  [
    'an acceptor that reads the clock to expire its promise',
    {
      top: 'const start = Date.now();',
      prepare: `const hasExpired = new Date().getTime() - start > 3_600_000;
        return id < memory.promised && !hasExpired ? null : { ...memory, promised: id };`,
    },
    /^mine\.ts:2: prepare is not deterministic: it reads the clock/,
  ],
  [
    'acceptor state that contains a Set, which JSON cannot store',
    { prepare: 'return { ...memory, seen: new Set([id]) };' },
    /^mine\.ts:2: prepare returns a memory whose field seen cannot be saved as JSON/,
  ],
  [
    'a proposer that reads a field that promise messages do not carry',
    {
      accept: 'return { promised: id, accepted: { id, value, ballot: id } };',
      propose: 'return accepted.find((proposal) => proposal.ballot > 0)?.value ?? own;',
    },
    /^mine\.ts:5: propose reads the field ballot, but a promise reports only id and value$/,
  ],
  ['a fractional quorum size', { quorum: 'return servers / 2 + 1;' }, /2\.5, not a whole number/],
];

suite('npm run invent gives no verdict, and names the cause, for', () => {
  for (const [title, changes, ...expected] of UNCHECKABLE) {
    test(title, async (t) => {
      const output = await checkText(t, paxosWith(changes));
      for (const pattern of expected) assert.match(output, pattern);
      assert.doesNotMatch(output, /[✓✗]/);
    });
  }
});

test('a protocol file created by version 1.2 still gets the same verdict', async (t) => {
  const text = readFileSync(join(PROJECT, 'test/stored-data/1.2/my-paxos.ts.txt'), 'utf8');
  assert.match(
    await checkText(t, text),
    /^✗ two rounds: "plum" is chosen, and then "pear"\n\n 1\./,
  );
});

test('npm run invent reports a global variable in a CommonJS protocol file', async (t) => {
  const text = paxosWith({ top: 'let first;', propose: 'return (first ??= own);' });
  assert.match(await checkText(t, text, 'mine.cts'), /propose keeps hidden state/);
});

test('npm run invent prints the console output of a counterexample once, and last', async (t) => {
  const text = paxosWith({
    top: 'console.log("loaded");',
    prepare: 'console.log("id", id); return memory;',
    accept: 'console.error({ value }); return { ...memory, accepted: { id, value } };',
    quorum: 'console.log(phase); return 1;',
    propose: 'return own;',
  });
  assert.deepEqual((await checkText(t, text)).split('\n').slice(-10), [
    'Which of your four functions let it happen?',
    '',
    'Your console output:',
    '  on loading: loaded',
    '  quorum: 1',
    '  quorum: 2',
    '  step 1, prepare: id 2',
    "  step 2, accept: { value: 'plum' }",
    '  step 3, prepare: id 3',
    "  step 4, accept: { value: 'pear' }",
  ]);
});

test("npm run invent prints a protocol's console output before its exception", async (t) => {
  const text = paxosWith({ accept: 'console.log("id", id); throw new Error("oops");' });
  assert.equal(await checkText(t, text), 'id 2\nmine.ts:3: oops');
});

test('npm run invent reports a liveness failure if phase 1 needs every server', async (t) => {
  const text = paxosWith({
    prepare: 'console.log(id); return id < memory.promised ? null : { ...memory, promised: id };',
    quorum: 'return phase === 1 ? servers : 1;',
  });
  const output = await checkText(t, text);
  assert.match(output, /^✓ two rounds.*\n✗ a server is/);
  assert.match(output, /\nYour console output:(\n {2}step 1, prepare: 4){2}$/);
  assert.match(output, /2 said yes, 3 must/);
  assert.match(output, /intersect \(3 \+ 1 > 3\).*\nBut phase 1 needs all 3 servers/);
});

const DISJOINT_QUORUMS: readonly (readonly [string, Protocol['quorum'], number])[] = [
  ['half of the servers, rounded up', (servers) => Math.ceil(servers / 2), 4],
  ['always two servers', () => 2, 4],
  ['a majority, but at most four', (servers) => Math.min(4, paxos.quorum(servers)), 8],
  [
    'a majority in phase 1 and two servers in phase 2',
    (servers, phase) => (phase === 1 ? paxos.quorum(servers) : 2),
    5,
  ],
];

for (const [title, quorum, servers] of DISJOINT_QUORUMS) {
  test(`${servers} servers can choose two values if a quorum is ${title}`, () => {
    const problem = findQuorumProblem({ ...paxos, quorum });
    assert.equal(problem?.description, `with ${servers} servers, two quorums need not intersect`);
    assert.deepEqual(problem.counterexample?.chosen, ['plum', 'pear']);
  });
}

test('findQuorumProblem reports a quorum that needs all servers in clusters of 4 or more', () => {
  const problem = findQuorumProblem({ ...paxos, quorum: (n) => (n === 3 ? 2 : n) });
  assert.equal(problem?.description, 'with 4 servers, one crash blocks the others');
});

test('formatVerdict says that a protocol with two-thirds quorums is safe, but is not Paxos', () => {
  const protocol: Protocol = { ...paxos, quorum: (n) => Math.ceil((2 * n) / 3) };
  assert.equal(findQuorumProblem(protocol), null);
  const verdict = formatVerdict(protocol, { kind: 'same' }).join('\n');
  assert.match(verdict, /no violation found.*larger than a majority/s);
  assert.doesNotMatch(verdict, /This is/);
});

test('sorting proposal ids as text lets two values be chosen once an id has two digits', () => {
  const propose: Protocol['propose'] = (own, accepted) => {
    const ids = accepted.map(({ id }) => id).sort();
    return accepted.find(({ id }) => id === ids.at(-1))?.value ?? own;
  };
  const { counterexample } = runScenario({ ...paxos, propose }, TWO_DIGIT_IDS);
  assert.ok(counterexample !== null);
  assert.equal(describeCounterexample(counterexample), '"pear" is chosen, and then "plum"');
  const words = counterexampleTranscript(counterexample).flatMap((lines) =>
    lines.map((line) => line.words),
  );
  assert.ok(words.includes('yes: I have accepted "plum" under 9.A'));
});

suite('compareWithPaxos', () => {
  test('allows an acceptor to refuse a repeated prepare', () => {
    const prepare: Protocol['prepare'] = (memory, id) =>
      id > memory.promised ? { ...memory, promised: id } : null;
    assert.deepEqual(compareWithPaxos({ ...paxos, prepare }), { kind: 'same' });
  });

  test('shows the requests to which an acceptor answers differently', () => {
    const accept: Protocol['accept'] = (memory, id, value) =>
      id === memory.promised ? paxos.accept(memory, id, value) : null;
    const lines = ['A server receives accept 2 "plum".', 'Your rules: no', 'Paxos:      yes'];
    assert.deepEqual(compareWithPaxos({ ...paxos, accept }), { kind: 'different', lines });
  });

  test('reports a difference if a proposer considers only the first four promises', () => {
    const propose: Protocol['propose'] = (own, all) => paxos.propose(own, all.slice(0, 4));
    assert.equal(compareWithPaxos({ ...paxos, propose }).kind, 'different');
  });

  test('stops after 2,000 states if acceptor state is unbounded, and the verdict says so', () => {
    const prepare: Protocol['prepare'] = (memory, id) => {
      const next = paxos.prepare(memory, id);
      const { count = 0 } = memory as { count?: number };
      return next && { ...next, count: count + 1 };
    };
    const comparison = compareWithPaxos({ ...paxos, prepare });
    const verdict = formatVerdict(paxos, comparison).join('\n');
    assert.match(verdict, /no violation found.*stopped after 2,000 states/s);
  });
});
