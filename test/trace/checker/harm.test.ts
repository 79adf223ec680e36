/** Tests what counts as a harm, on stories of faulty servers and of safe variants. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from '../../../src/chain.ts';
import { type AcceptorState, Learner, PaxosInstance } from '../../../src/composable-paxos.ts';
import { checkTraces } from '../../../src/programs/check/traces.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { formatVerdict } from '../../../src/simulator/stories/verdict.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { HarmCheck } from '../../../src/trace/checker/harm.ts';
import { WriteCheck } from '../../../src/trace/checker/writes.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { id, TraceBuilder, UIDS, update } from '../../support/trace-builder.ts';

const play = (commands: string, addBug?: (Base: ReplicaClass) => ReplicaClass) =>
  executeStory(commands.replaceAll('; ', '\n'), addBug);
const withBug = (bug: string, commands: string) =>
  play(`cluster A B C; break ${bug}; start A B C; deliver all; ${commands}`);
const check = (events: readonly TraceEvent[], traced = UIDS) =>
  checkTraces({ uids: UIDS, traced, resumed: [], events }, false);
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
    / instance 2 with one record of the clients’ requests, and now C reaches it with another$/,
  ],
] as const) {
  test(`a story of the bug ${bug} ends in a harm, which is said in plain words`, () => {
    const result = withBug(bug, commands);
    if (typeof why === 'string') assert.equal(result.harm?.why, why);
    else assert.match(result.harm?.why ?? '', why);
    const verdict = formatVerdict(result).join('\n');
    assert.ok([9, 11].includes(result.harm?.invariant ?? 0));
    assert.match(verdict, /invariant \d+ is violated.*^This is a harm/ms);
    assert.doesNotMatch(verdict, /[0-9a-f]{8}|[{}]/, 'no id, digest or JSON');
  });
}

test('two chosen values are a harm only once both are announced, in a story and its trace', () => {
  const twoChosen = `submit A x; ${ONLY_A_LEARNS}; submit B y; deliver B->C`;
  for (const [commands, harm] of [
    [`cut C->B; cut B->C; ${twoChosen}`, undefined],
    [`${twoChosen}; deliver C->B accepted 2nd`, 1],
  ] as const) {
    const result = withBug('quorum-of-one', commands);
    assert.equal(result.violations[0]?.invariant, 12);
    assert.equal(result.harm?.invariant, harm);
    assert.deepEqual(check(result.events).harm?.why, result.harm?.why);
  }
});

test('the reason for a lost write lists the commands of the batch that was chosen instead', () => {
  const batch = ['y', 'z'].map((value) => ({ update: value, id: `B-${value}` }));
  const writes = new WriteCheck(() => ({ batch, id: 'B-y' }));
  const stamp = { at: 0, server: 'A', turn: 1, seq: 0 };
  const request = { type: 'request', requestId: 'r', value: 'x' } as const;
  const reply = { type: 'chosen', requestId: 'r', instanceNumber: 1 } as const;
  writes.observe({ ...stamp, event: 'receive', from: null, message: request });
  const [, why = ''] = writes.observe({ ...stamp, event: 'reply', to: 'c1', message: reply }) ?? [];
  assert.match(why, /has chosen a batch of 2: "y" and "z": the write is lost$/);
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

test('a value that was sent in a run without a trace is no harm, and check warns of that', () => {
  const run = (value: string) => `submit A ${value}; deliver all; crash A; start A`;
  const { events } = play(`cluster A B C; start A B C; ${run('x')}; ${run('y')}; read A c1`);
  const starts = events.filter(({ event, server }) => event === 'start' && server === 'A');
  for (const untraced of [0, 1]) {
    const [from = 0, to = 0] = starts.slice(untraced).map((start) => events.indexOf(start));
    const rest = events.filter(
      ({ server }, index) => server !== 'A' || index < from || index >= to,
    );
    const { harm, remarks } = check(rest);
    assert.equal(harm, null);
    assert.match(remarks.join(), /run without --trace/);
  }
});

test('a snapshot of commands that no trace shows violates nothing', () => {
  const trace = new TraceBuilder().start('A', ['Store']);
  const apply = { event: 'apply', instanceNumber: 1, answers: ['ok'], requests: [null] } as const;
  trace.record('A', { ...apply, digest: '00000001' });
  const install = (instanceNumber: number) => {
    const snapshot = { event: 'snapshot', what: 'installed', from: 'B' } as const;
    trace.record('A', { ...snapshot, instanceNumber, digest: '00000002' });
    return check(trace.events, ['A']).violation;
  };
  assert.equal(install(9), null);
  assert.equal(install(2)?.isHarm, true);
});

test('one request id with two values is no harm, in a trace or in a simulation', () => {
  const requestId = `${'0'.repeat(16)}-1-1`;
  const trace = new TraceBuilder();
  for (const uid of UIDS) {
    const state = trace.state(uid);
    trace.record(uid, { event: 'start', uids: UIDS, layers: [], restored: false, state });
    const message = { type: 'request', requestId, value: `for ${uid}` } as const;
    trace.record(uid, { event: 'receive', from: null, seq: 0, message });
  }
  trace.round(id(2, 'B'), { ...update('for B', 'B'), request: requestId });
  const message = { type: 'chosen', requestId, instanceNumber: 1 } as const;
  trace.record('B', { event: 'reply', to: 'client', seq: 1, message });
  for (const harmCheck of [new HarmCheck(UIDS), new HarmCheck(UIDS, UIDS)]) {
    for (const event of trace.events) assert.equal(harmCheck.observe(event), null);
  }
});

test('an EPaxos server that dies while it saves a commit may confirm the write later', () => {
  const { violations, events } = play(
    'cluster A B C without a leader with journals; start A B C; deliver all; ' +
      'request A c1 set a 1; deliver all; request B c2 set b 2; deliver B->AC; ' +
      'crash B at sync; deliver all; start B; request B c2 set b 2',
  );
  assert.ok(events.some(({ event, server }) => event === 'reply' && server === 'B'));
  assert.deepEqual(violations, []);
});

test('check compares an announcement with one whose value it has forgotten', () => {
  const trace = new TraceBuilder().startAll();
  for (let n = 1; n <= 100; n += 1) {
    const link = update(`${n}`, 'A', n);
    trace.request('A', link).round(id(2, 'A'), link);
  }
  const chosen = trace.events.find((event) => event.event === 'chosen') ?? assert.fail();
  assert.equal(check([...trace.events, chosen]).harm, null);
  const { harm } = check([...trace.events, { ...chosen, value: update('other') }]);
  assert.match(harm?.why ?? '', /announced another value .* instance 1, .* announces "other"$/);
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
  assert.match(formatVerdict(result).at(-1) ?? '', /^This is a rule/);
});

test('to choose the current value once more is no harm', () => {
  const result = withBug('duplicates-take-effect', 'request A c1 x; request A c1 x; deliver all');
  assert.equal(result.events.filter(({ event }) => event === 'chosen').length, 6);
  assert.equal(result.harm, null);
});
