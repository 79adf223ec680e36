/** Tests that a verdict says what was skipped, and what else can have caused a violation. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { compareLogs, TracedLog } from '../../src/trace/checker/compare-logs.ts';
import { Invariants } from '../../src/trace/checker/invariants/checker.ts';
import { MAX_REMEMBERED_ENTRIES } from '../../src/trace/checker/invariants/observed-run.ts';
import { ResumeTracker } from '../../src/trace/fold.ts';
import { Program, run } from '../support/processes.ts';
import { id, LEASE_LAYERS, TraceBuilder, update } from '../support/trace-builder.ts';
import { writeFiles } from '../support/trace-files.ts';

const CHECK = 'src/programs/check/check.ts';

function skippedChecksOf({ events, uids }: TraceBuilder): string {
  const invariants = new Invariants(uids);
  for (const event of events) assert.equal(invariants.observe(event), null);
  return invariants.skippedChecks.join('\n');
}

test('check says what it has not checked in an EPaxos trace', async (t) => {
  const trace = new TraceBuilder().startAll(['Leaderless']);
  const check = async (events: readonly unknown[]) =>
    (await run(CHECK, '--healed', ...writeFiles(t, events))).stdout;
  assert.match(await check(trace.events), /^3 events .* EPaxos .*; liveness was not checked\n$/);
  assert.match(await check(trace.events.slice(1)), /quorums are not checked/);
  for (let instanceNumber = 1; instanceNumber < 50_100; instanceNumber += 1) {
    trace.record('A', { event: 'promise', to: 'B', instanceNumber, proposalId: id(2, 'B') });
  }
  assert.match(await check(trace.events), /^note: .* forgets .*\n.* some checks were skipped/);
});

test('the checker notes a value that is reported in a forgotten instance', () => {
  const trace = new TraceBuilder().startAll();
  for (let n = 1; n <= 1_000; n += 1) {
    const link = update(`${n}`, 'A', n);
    trace.request('A', link).round(id(2, 'A'), link);
  }
  assert.equal(skippedChecksOf(trace), '');
  const chosen = trace.events.find((event) => event.event === 'chosen');
  assert.ok(chosen);
  trace.events.push({ ...chosen, value: update('other') });
  assert.match(skippedChecksOf(trace), /had forgotten/);
});

test('the checker notes that it has forgotten requests', () => {
  const trace = new TraceBuilder().startAll();
  for (let n = 0; n <= MAX_REMEMBERED_ENTRIES; n += 1) trace.request('A', update(`${n}`, 'A', n));
  assert.match(skippedChecksOf(trace), /remembers only/);
});

test('the checker notes an answer to a request from before the trace of a store', () => {
  const trace = new TraceBuilder();
  const { uids } = trace;
  for (const uid of uids) {
    const state = { ...trace.state(uid), instanceNumber: 5 };
    trace.record(uid, { event: 'resume', uids, layers: ['Store'], state });
  }
  const message = {
    type: 'chosen',
    requestId: `${'0'.repeat(16)}-1-1`,
    instanceNumber: 2,
  } as const;
  trace.record('A', { event: 'reply', to: 'client', seq: 1, message });
  assert.match(skippedChecksOf(trace), /a confirmed request may be older/);
});

test('the checker notes a gap in the middle of a trace', () => {
  const trace = new TraceBuilder().startAll();
  const state = { ...trace.state('A'), promisedId: id(2, 'B') };
  trace.record('A', { event: 'resume', uids: trace.uids, layers: [], state });
  assert.match(skippedChecksOf(trace), /the trace of A has a gap/);
});

test('the checker sees no gap if a trace is rotated between an advance and the next save', () => {
  const link = update('x');
  const trace = new TraceBuilder().startAll().request('A', link).round(id(2, 'A'), link);
  assert.equal(trace.events.pop()?.event, 'save');
  const tracker = new ResumeTracker();
  for (const event of trace.events) if (event.server === 'C') tracker.observe(event);
  trace.record('C', tracker.resumeEvent() ?? assert.fail());
  assert.equal(skippedChecksOf(trace), '');
});

test('compareLogs does not call a state the same if it is unknown', () => {
  const known = new TracedLog('A');
  known.digests.set(1, '00000000');
  assert.match(compareLogs([known, new TracedLog('B')]).sentence, /state of B is unknown/);
});

test('check and diagram name the clocks when they report two masters', async (t) => {
  const trace = new TraceBuilder().wait(Date.UTC(2024, 0)).startAll(LEASE_LAYERS);
  trace.recordLease('A', 'ours', 9_000).recordLease('B', 'ours', 9_000);
  const [path = ''] = writeFiles(t, trace.events);
  const note = /both act as master.*\nnote: if the clocks/;
  assert.match((await run(CHECK, path)).stdout, note);
  assert.match(
    (await run('src/programs/diagram/diagram.ts', path, '-o', `${path}.html`)).stdout,
    note,
  );
  assert.match(readFileSync(`${path}.html`, 'utf8'), /; if the clocks/);
});

test('a story says so if its history is undecided', async (t) => {
  // Two separate clusters answer concurrent reads with values that were submitted many times.
  const lines = ['cluster A B C D E', 'start E', 'cut E'];
  for (let n = 0; n < 64; n += 1) lines.push(`submit E ${n < 32 ? 'a' : 'b'}${n % 8}`);
  const start = ['start A B of the cluster A B', 'start C D of the cluster C D'];
  lines.push(...start, 'submit A x', 'submit C x', 'deliver all');
  for (let round = 0; round < 48; round += 1) {
    for (const uid of 'ABCD') {
      lines.push(`stop ${uid}`, `edit ${uid} ${uid < 'C' ? 'a' : 'b'}${Math.floor(round / 2) % 8}`);
    }
    lines.push(...start, 'read A c1', 'read C c2', 'deliver all');
  }
  const story = new Program('src/programs/story/story.ts', writeFiles(t, lines.join('\n')));
  assert.match((await story.exited).stderr, /note: cannot decide whether the history/);
});
