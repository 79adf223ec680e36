/** Tests that long input and large searches cost what they need, or end with a clear message. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildDeviationScenario } from '../../src/programs/explore/deviations.ts';
import { searchWithDeviations } from '../../src/simulator/explorer/deviations.ts';
import { findStoreContradiction } from '../../src/trace/checker/store-history.ts';
import { buildDiagram } from '../../src/trace/diagram/diagram.ts';
import { layOut } from '../../src/trace/diagram/layout.ts';
import { buildPageData } from '../../src/trace/diagram/page.ts';
import { Program } from '../support/processes.ts';
import { id, TraceBuilder, update } from '../support/trace-builder.ts';
import { toNdjson, writeFiles } from '../support/trace-files.ts';

const SEARCH = '../../src/simulator/explorer/breadth-first-search.ts';

function runInHeap(megabytes: number, program: string, ...args: readonly string[]) {
  // As on a small machine, the young generation is small too. By default it may exceed this heap.
  const node = [process.execPath, `--max-old-space-size=${megabytes}`, '--max-semi-space-size=1'];
  return new Program(`src/programs/${program}`, args, { node }).exited;
}

test('explore gives up when the heap is nearly full', async () => {
  for (const args of [['--servers', '5', '--proposers', '3'], ['--leaderless']]) {
    const { code, stdout } = await runInHeap(32, 'explore/explore.ts', ...args);
    assert.equal(code, 0);
    assert.match(stdout, /max-old-space-size.*\nnot complete: /);
  }
});

test('a search does not keep the states that it has expanded', () => {
  // The states take 160 MB in total.
  const source = `import { BreadthFirstSearch } from '${new URL(SEARCH, import.meta.url)}';
    const search = new BreadthFirstSearch([0], ([n]) => String(n), 40_000);
    for (const [n] of search) search.add(Array(500).fill(n + 1));
    console.log(search.pathToCurrent(([n]) => [{ to: [n + 1] }]).length);`;
  const args = ['--max-old-space-size=64', '--import=tsx', '--input-type=module', '-e', source];
  assert.match(execFileSync(process.execPath, args, { encoding: 'utf8' }), /39998/);
});

test('a search with deviations is complete only if it had room for all schedules', () => {
  const scenario = buildDeviationScenario({
    deviations: 1,
    maxRuns: 1,
    leases: false,
    isStore: false,
    breakName: null,
  });
  assert.equal(searchWithDeviations(scenario, 1, 1e9, undefined, () => false).completeUpTo, 0);
  assert.equal(searchWithDeviations(scenario, 1, 1).completeUpTo, 0);
});

test('check --store and diagram handle a rotated trace that is larger than the heap', async (t) => {
  const trace = new TraceBuilder().startAll();
  for (const uid of trace.uids) {
    trace.record(uid, {
      event: 'apply',
      instanceNumber: 1,
      digest: '00000000',
      answers: [],
      requests: [],
    });
  }
  for (let count = 0; count < 8_000; count += 1) {
    // The values differ, so that Node cannot share their memory.
    const message = { type: 'propose', value: `${count}`.padEnd(10_000, 'x') } as const;
    trace.wait(10).record('A', { event: 'receive', from: null, seq: 0, message });
  }
  trace.record('A', { event: 'resume', uids: trace.uids, layers: [], state: trace.state('A') });
  const [path = ''] = writeFiles(t, [trace.last]);
  writeFileSync(`${path}.1`, toNdjson(trace.events.slice(0, -1)));
  assert.match((await runInHeap(64, 'check/check.ts', '--store', path)).stdout, /the same log/);
  const draw = (megabytes: number, ...args: string[]) =>
    runInHeap(megabytes, 'diagram/diagram.ts', path, '-o', `${path}.svg`, ...args);
  assert.match((await draw(64)).stderr, /too large to draw in full \(81 MB\)/);
  assert.match((await draw(64, '--from', '0s', '--to', '99s')).stderr, /choose a shorter one/);
  assert.equal((await draw(64, '--from', '0s', '--to', '1s')).code, 0);
  assert.equal((await draw(512, '--to', '9')).code, 0);
});

test('check does not keep the values of old instances', async (t) => {
  const trace = new TraceBuilder(['A']).startAll();
  for (let n = 1; n <= 2_000; n += 1) {
    const link = update(`${n}`.padEnd(10_000, 'x'), 'A', n);
    trace.request('A', link).round(id(2, 'A'), link).recordUpdate('A', 'chosen', link, -1);
  }
  const events = trace.events.filter(({ event }) => event !== 'send'); // A has no peers
  const { stdout, stderr } = await runInHeap(48, 'check/check.ts', ...writeFiles(t, events));
  assert.match(stdout + stderr, /all safety invariants hold/);
});

test('a page with late rows has only the latest earlier state of each server', () => {
  const trace = new TraceBuilder().startAll();
  for (let n = 1; n <= 20; n += 1) {
    const link = update(`${n}`, 'A', n);
    trace.request('A', link).round(id(2, 'A'), link);
  }
  const diagram = buildDiagram(trace.events);
  const to = diagram.rows.length;
  const earlierStates = (from: number) =>
    buildPageData(layOut(diagram, { from, to })).standings.filter(({ row }) => row < to);
  const latest = new Map(earlierStates(1).map((state) => [state.server, state]));
  assert.deepEqual(new Set(earlierStates(to)), new Set(latest.values()));
});

test('a long history of a counter with 64 clients gets a verdict', () => {
  const history = Array.from({ length: 40_000 }, (_, index) => {
    const client = index % 64;
    const call = 2 * (index - client);
    const times = { call, return: call + 64 - client, outcome: 'ok' } as const;
    return { client: `c${client}`, line: 'add n 1', answer: `${index + 1}`, ...times };
  });
  assert.equal(findStoreContradiction(history), null);
});

test('a history of one lock takes about as much processor time as one of many locks', () => {
  const costOf = (locks: number) => {
    const history = Array.from({ length: 50_000 }, (_, call) => {
      const times = { call, return: call, outcome: 'ok' } as const;
      return { client: 'c', line: `lock job${call % locks}`, answer: null, ...times };
    });
    const before = process.cpuUsage();
    assert.equal(findStoreContradiction(history), null);
    return process.cpuUsage(before).user;
  };
  assert.ok(5 * costOf(1_000) > costOf(1));
});

test('check --history refuses a history that is too long for the heap', async (t) => {
  const history = Array.from({ length: 100_000 }, (_, call) => {
    const times = { call, return: call, outcome: 'ok' };
    return { client: 'c', line: 'add n 1', answer: `${call + 1}`, ...times };
  });
  const args = ['check/check.ts', '--history', ...writeFiles(t, history)] as const;
  assert.match((await runInHeap(40, ...args)).stderr, /too long to check; .*max-old-space-size/);
  assert.match((await runInHeap(128, ...args)).stdout, /is linearizable/);
});
