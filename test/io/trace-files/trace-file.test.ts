/** Tests trace files: appending, rotation, and staying readable if the writer is killed. */
import assert from 'node:assert/strict';
import fs, {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { readTraces, TraceStream } from '../../../src/io/trace-files/read-traces.ts';
import { appendCrashEvent, TraceFile } from '../../../src/io/trace-files/trace-file.ts';
import { checkTraces } from '../../../src/programs/check/traces.ts';
import { TraceReader } from '../../../src/programs/cluster/trace-reader.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { eventsOfStory } from '../../support/diagram-inputs.ts';
import { quickOrLong } from '../../support/extent.ts';
import { skipOnWindows } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { readServerOptions } from '../../support/server-options.ts';
import { UIDS } from '../../support/trace-builder.ts';

const EVENT: TraceEvent = { at: 1, server: 'A', turn: 1, event: 'stop' };
const LINE = `${JSON.stringify(EVENT)}\n`;

function temporaryTracePath(t: TestContext): string {
  return join(temporaryDirectory(t), 'a.ndjson');
}

test('TraceFile appends events, and starts a new line after a truncated one', (t) => {
  const path = temporaryTracePath(t);
  for (const [before, after] of [
    ['', LINE],
    [LINE, LINE + LINE],
    [`${LINE}{"at":2,"ser`, `${LINE}{"at":2,"ser\n${LINE}`],
  ] as const) {
    writeFileSync(path, before);
    new TraceFile(path).show(EVENT);
    assert.equal(readFileSync(path, 'utf8'), after);
  }
});

test('appendCrashEvent appends one crash event to the trace of a killed server', (t) => {
  const path = temporaryTracePath(t);
  appendCrashEvent(path, 'A', 5);
  assert.ok(!existsSync(path));
  const rejectEvent = { at: 9, server: 'A', turn: 7, event: 'reject', from: 'ü', why: '' };
  const line = `${JSON.stringify(rejectEvent)}\n`;
  const crash = '{"at":9,"server":"A","turn":8,"event":"crash","where":"now","lost":null}\n';
  for (const [before, after] of [
    ['', ''],
    ['{"at":2,"ser', '{"at":2,"ser'],
    [LINE, LINE],
    [line, line + crash],
    [`${LINE}${line}{"at":9,"ser`, `${LINE}${line}{"at":9,"ser\n${crash}`],
    [line + crash, line + crash],
  ] as const) {
    writeFileSync(path, before);
    appendCrashEvent(path, 'A', 5);
    assert.equal(readFileSync(path, 'utf8'), after);
    const { length } = new TraceReader(path).read();
    assert.equal(length, after.split('\n').filter((text) => text.endsWith('}')).length);
  }
});

test('all trace readers return the same events after two writer crashes at any byte', (t) => {
  const path = temporaryTracePath(t);
  const state = stateAfterDiskLoss('A', ['A']);
  const startFields = { uids: ['A'], layers: ['Base'], restored: false, state };
  const start: TraceEvent = { at: 1, server: 'A', turn: 1, event: 'start', ...startFields };
  const rejectFields = { event: 'reject', from: 'ü', why: '"\n' } as const;
  const rejectEvent: TraceEvent = { at: 2, server: 'A', turn: 2, ...rejectFields };
  const write = () => {
    const file = new TraceFile(path);
    for (const event of [start, rejectEvent]) file.show(event);
    file.close();
  };
  write();
  const bytes = readFileSync(path);
  const wholeLines = (length: number) =>
    bytes.subarray(0, length).toString().split('\n').length - 1;
  for (let killOffset = 0; killOffset <= bytes.length; killOffset += quickOrLong(17, 1)) {
    writeFileSync(path, bytes.subarray(0, killOffset));
    const endsMidLine = killOffset > 0 && bytes[killOffset - 1] !== 10;
    // The last line counts if it lacks only its newline.
    const before = wholeLines(endsMidLine ? killOffset + 1 : killOffset);
    // The next run is killed too: before its first line, or in the middle of it.
    const repairedLength = readFileSync(path).length + (endsMidLine ? 1 : 0);
    for (const extraBytes of [0, 1, 40]) {
      writeFileSync(path, bytes.subarray(0, killOffset));
      write();
      truncateSync(path, repairedLength + extraBytes);
      write();
      const expected: readonly TraceEvent[] = [
        ...[start, rejectEvent].slice(0, before),
        start,
        rejectEvent,
      ];
      assert.deepEqual(new TraceReader(path).read(), expected, `${killOffset} and ${extraBytes}`);
      assert.deepEqual(readTraces([path]).events, expected, `${killOffset} and ${extraBytes}`);
    }
  }
});

test('TraceReader continues after the truncated line of a killed server', (t) => {
  const path = temporaryTracePath(t);
  new TraceFile(path).show({ ...EVENT, event: 'fail', why: 'first' });
  const reader = new TraceReader(path);
  assert.equal(reader.read().length, 1);
  writeFileSync(path, `${readFileSync(path, 'utf8')}{"at":7,"se`);
  assert.equal(reader.read().length, 1);
  new TraceFile(path).show({ ...EVENT, event: 'fail', why: 'again' });
  assert.equal(reader.read().length, 2);
});

test('a trace is rotated at its size limit, and the result can still be checked', (t) => {
  const directory = temporaryDirectory(t);
  const paths = UIDS.map((uid) => join(directory, `${uid}.ndjson`));
  const maxBytes = 20_000;
  const files = paths.map((path) => new TraceFile(path, maxBytes));
  const allEvents: TraceEvent[] = [];
  const schedule = generateSchedule(7, UIDS.length, 120, ['loss', 'delay', 'crashes']);
  run(schedule, { leases: true }, (event) => {
    const file = files[UIDS.indexOf(event.server)];
    const last = allEvents.findLast(({ server }) => server === event.server);
    if (last !== undefined && last.turn !== event.turn) file?.endTurn();
    allEvents.push(event);
    file?.show(event);
  });
  const stream = new TraceStream(paths);
  const { uids, tracedUids, resumedStates } = stream;
  const recorded = { uids, traced: tracedUids, resumed: resumedStates, events: stream.events() };
  const { events, violation } = checkTraces(recorded, true);
  assert.ok(resumedStates.length > 0);
  assert.equal(violation, null);
  assert.ok(events < allEvents.length / 2 && events > 100, `${events} of ${allEvents.length}`);
  for (const path of paths) {
    assert.ok(existsSync(`${path}.1`));
    assert.ok(statSync(path).size < 2 * maxBytes);
    assert.equal(JSON.parse(readFileSync(path, 'utf8').split('\n')[0] ?? '').event, 'resume');
  }
  // The rotated file is read first. If it is empty, reading starts with the current file.
  const countWithRotated = readTraces([paths[0] ?? '']).events.length;
  writeFileSync(`${paths[0]}.1`, '');
  assert.ok(readTraces([paths[0] ?? '']).events.length < countWithRotated);
});

test('TraceFile closes its file before it rotates it, because WSL would lose track of it', (t) => {
  const file = new TraceFile(join(temporaryDirectory(t), 'A.ndjson'), 1);
  for (const event of eventsOfStory('05-laggard')) if (event.server === 'A') file.show(event);
  const close = t.mock.method(fs, 'closeSync');
  const closedAtRename: number[] = [];
  t.mock.method(fs, 'renameSync', () => closedAtRename.push(close.mock.callCount()));
  syncBuiltinESMExports();
  try {
    file.endTurn();
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    file.close();
  }
  assert.deepEqual(closedAtRename, [1]);
});

/** Writes the traces of a story, calling `disturb` with A's file before each of A's turns. */
function traceStory(directory: string, disturb: (path: string, turn: number) => void) {
  const paths = UIDS.map((uid) => join(directory, `${uid}.ndjson`));
  const warnings: string[] = [];
  const files = paths.map((path) => new TraceFile(path, Infinity, (why) => warnings.push(why)));
  let turn = 0;
  for (const event of eventsOfStory('05-laggard')) {
    if (event.server === 'A' && event.turn !== turn) {
      turn = event.turn;
      disturb(paths[0] ?? '', turn);
    }
    files[UIDS.indexOf(event.server)]?.show(event);
  }
  for (const file of files) file.close();
  return { paths, warnings };
}

test('TraceFile warns and starts a new trace if its file is deleted, moved or emptied', (t) => {
  const move = (path: string) => renameSync(path, `${path}.old`);
  for (const disturb of [unlinkSync, move, truncateSync]) {
    const { paths, warnings } = traceStory(temporaryDirectory(t), (path, turn) => {
      if (turn === 5) disturb(path);
    });
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? '', /A\.ndjson was deleted, replaced or truncated/);
    const [first, second] = readTraces(paths.slice(0, 1)).events;
    assert.deepEqual([first?.event, second?.turn], ['resume', 5], 'no later event is lost');
    assert.equal(checkTraces(readTraces(paths), false).violation, null);
  }
});

const NEEDS_EISDIR = skipOnWindows('Windows opens a directory for appending without an error');

test(
  'TraceFile warns once if its file cannot be created again, and keeps trying',
  NEEDS_EISDIR,
  (t) => {
    const { paths, warnings } = traceStory(temporaryDirectory(t), (path, turn) => {
      if (turn === 3 || turn === 6) removeTree(path);
      if (turn === 3) mkdirSync(path);
    });
    assert.equal(warnings.length, 2);
    assert.match(warnings[0] ?? '', /A\.ndjson is gone, and cannot be opened again/);
    assert.equal(readTraces(paths.slice(0, 1)).events[1]?.turn, 6);
  },
);

test('--trace-limit is the maximum size of the trace in megabytes', () => {
  const options = (...args: readonly string[]) => readServerOptions(['A', ...args]);
  assert.equal(options('--trace', 'a.ndjson').traceLimitBytes, Number.POSITIVE_INFINITY);
  assert.equal(options('--trace', 'a.ndjson', '--trace-limit', '5').traceLimitBytes, 5_000_000);
  assert.throws(() => options('--trace-limit', '5'), /^Error: --trace-limit requires --trace/);
  assert.throws(() => options('--trace', 'a', '--trace-limit', '0'), /must be a whole number/);
});
