/** Tests the trace checker: it reports the violations in trace files, and no false ones. */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { readTraces, TraceStream } from '../../../src/io/trace-files/read-traces.ts';
import { TraceFile } from '../../../src/io/trace-files/trace-file.ts';
import { checkHistory } from '../../../src/programs/check/history.ts';
import { readHistory } from '../../../src/programs/check/read-history.ts';
import { checkTraceFiles, checkTraces } from '../../../src/programs/check/traces.ts';
import { run as runSchedule } from '../../../src/simulator/run.ts';
import { generateScheduleFor } from '../../../src/simulator/schedules/generate-schedule.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { Invariants } from '../../../src/trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../../src/trace/checker/invariants/numbers.ts';
import { Merge, mergeTraces } from '../../../src/trace/checker/merge.ts';
import type { EventOf, TraceEvent } from '../../../src/trace/events.ts';
import { ResumeTracker } from '../../../src/trace/fold.ts';
import { quickOrLong } from '../../support/extent.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { storedData } from '../../support/stored-data.ts';
import { id, TraceBuilder, UIDS, update } from '../../support/trace-builder.ts';
import { splitByServer, toNdjson, writeFiles } from '../../support/trace-files.ts';

const SAFETY_HOLDS =
  'all safety invariants hold, as far as a trace shows; liveness was not checked';
const SOME_SKIPPED = 'no violation found, but some checks were skipped; liveness was not checked';
const X = update('x');

function runWithXChosen(): TraceBuilder {
  return new TraceBuilder().startAll().request('A', X).round(id(2, 'A'), X);
}

/** The events that each server of a simulated run has traced, with crashes, losses and leases. */
function simulatedTraces(): TraceEvent[][] {
  const faults = ['loss', 'delay', 'duplication', 'crashes', 'stops'] as const;
  const events: TraceEvent[] = [];
  const schedule = generateSchedule(7, UIDS.length, 30, faults);
  const { violation } = runSchedule(schedule, { leases: true }, (event) => events.push(event));
  assert.equal(violation, null);
  return splitByServer(events);
}

test('a correct run passes the trace checker even if a trace is truncated anywhere', () => {
  const traces = simulatedTraces();
  let cuts = 0;
  for (const [index, trace] of traces.entries()) {
    for (let end = 1; end < trace.length; end += quickOrLong(49, 7)) {
      const merge = new Merge(
        traces.with(index, trace.slice(0, end)).map((events) => events.values()),
      );
      const run = {
        uids: UIDS,
        traced: UIDS,
        resumed: [],
        events: merge.all(),
        get cutAt() {
          return merge.firstReceiveWithoutSend;
        },
      };
      const { violation } = checkTraces(run, false);
      assert.equal(violation, null, `${UIDS[index]} after ${end} events: ${violation?.why}`);
      if (merge.firstReceiveWithoutSend !== null) cuts += 1;
    }
  }
  assert.ok(cuts > quickOrLong(5, 50), `${cuts}`);
});

/** Asserts the program's exit code, and that `remark` matches its whole output. */
async function assertOutput(args: readonly string[], code: number, pattern: string): Promise<void> {
  const exit = await run('src/programs/check/check.ts', ...args);
  assert.match(exit.stdout + exit.stderr, new RegExp(`^${pattern}\n$`));
  assert.equal(exit.code, code);
}

/** Returns a pattern that matches exactly this text. */
function escapeRegExp(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}

suite('npm run check', () => {
  test('reports no violation for a correct run', async (t) => {
    const pattern = '[0-9]+ events of A, B, C: all invariants hold, as far as a trace shows';
    await assertOutput(['--healed', ...writeFiles(t, ...simulatedTraces())], 0, pattern);
  });

  test('reports a violation with its invariant, location and offending event', async (t) => {
    const y = update('y\u202e', 'B');
    const builder = runWithXChosen().request('B', y).recordUpdate('B', 'chosen', y, -1);
    const chosen = builder.events.find((event) => event.event === 'chosen') ?? assert.fail();
    builder.events.push({ ...chosen, at: builder.last.at, server: 'B', value: y });
    const traces = splitByServer(builder.events);
    const line = (traces[1]?.length ?? 0) - 1;
    const pattern = `invariant 14 is violated, "Bookkeeping":
  .+b.ndjson:${line}: server B, instance 2, at [0-9:.]+: update
  "y.u202e" leaves the queue as chosen, but its link is not in the chain\\.
This is a rule .*
The trace goes on to a harm:
invariant 1 is violated, "Agreement":
.*
  A announced "x" as chosen in instance 1, and now B announces "y.u202e"\\.
This is a harm: .*`;
    await assertOutput(writeFiles(t, ...traces), 1, pattern);
  });

  test('with --healed, fails if a running server still lags at the end of the run', async (t) => {
    const builder = new TraceBuilder().startAll().request('A', X).round(id(2, 'A'), X, ['A', 'B']);
    const paths = writeFiles(t, ...splitByServer(builder.events));
    await assertOutput(paths, 0, `.*: ${SAFETY_HOLDS}`);
    const why = 'The servers have not converged .*: A is at instance 2, and C at instance 1.';
    const report = `note: .*\ninvariant 10 is violated.*\n  ${why}\nThis is a lack of progress.*`;
    await assertOutput(['--healed', ...paths], 1, report);
  });

  test('reports which checks it skips if a trace is empty', async (t) => {
    const paths = writeFiles(t, ...simulatedTraces().with(1, []));
    const empty = 'note: there is no event in .*b.ndjson';
    const note = 'note: no trace of B: invariants 1, 2, 3 and 9 are only partly checked';
    await assertOutput(paths, 0, `${empty}\n${note}\n[0-9]+ events of A, C: ${SOME_SKIPPED}`);
  });

  test("skips events that depend on a trace's missing tail, and reports that", async (t) => {
    const [a = [], b = [], c = []] = simulatedTraces();
    const paths = writeFiles(t, a, b.slice(0, b.length / 2), c);
    const note =
      'note: .*b.ndjson ends before its server stopped: .*[ac].ndjson:[0-9]+ has a later';
    await assertOutput(['--healed', ...paths], 0, `${note}.*\n.*: ${SOME_SKIPPED}`);
  });

  test('skips the truncated last line of a killed server, and reports that', async (t) => {
    const [a = [], b = [], c = []] = splitByServer(runWithXChosen().events);
    const paths = writeFiles(t, a, b, `${toNdjson(c)}{"at":99,"server":"C","tu`);
    const note = 'note: .*c.ndjson:[0-9]+ is not a whole line, and is skipped: its server .*';
    await assertOutput(paths, 0, `${note}\n.*: ${SAFETY_HOLDS}`);
  });

  test('checks the client history for linearizability', async (t) => {
    const schedule = generateSchedule(3, UIDS.length, 30, []);
    const { history } = runSchedule(schedule, { leases: false });
    const afterLastMs =
      1 + Math.max(...history.map((operation) => operation.return ?? operation.call));
    const ok = { outcome: 'ok', call: afterLastMs, return: afterLastMs + 1 } as const;
    const staleRead = { client: 'c\u202e', op: 'read', value: null, ...ok } as const;
    const [path = '', stalePath = ''] = writeFiles(t, `${toNdjson(history)}{"client":`, [
      staleRead,
    ]);
    const note = 'note: .*a.ndjson:[0-9]+ is not a whole line, and is skipped: its client .*\n';
    const size = '[0-9]+ operations of [0-9]+ clients \\([0-9]+ answered, [0-9]+ unknown\\): ';
    await assertOutput(
      ['--history', path],
      0,
      `${note}${size}the register's history is linearizable`,
    );
    const why =
      'invariant 9 is violated, "No answer is a lie":\n' +
      '  client .* After that, client c\\\\u202e \\[.* no value\nThis is a harm.*';
    const failureOutput = `${note}${size}the register's history is not linearizable\n${why}`;
    await assertOutput(['--history', path, stalePath], 1, failureOutput);
  });

  const incompleteSave = '{"at":99,"server":"A","turn":9,"event":"save"}\n';
  for (const [what, flags, content, why] of [
    ['a trace that is not JSON', [], '{"at":1\n{}\n', '1 is not JSON: .*'],
    [
      'an event without a required field',
      [],
      toNdjson(new TraceBuilder(['A']).startAll().events) + incompleteSave,
      '2 is not an event of a trace: in "save", instanceNumber is missing: expected .*',
    ],
    ['a history that is not JSON', ['--history'], '{"client":\n{}\n', '1 is not JSON: .*'],
    [
      'an invalid operation',
      ['--history'],
      '{"client":"c"}\n',
      '1 is not an operation of a history: "op" must be "write" or "read"',
    ],
  ] as const) {
    test(`exits with a one-line error for ${what}`, async (t) => {
      const [path = ''] = writeFiles(t, content);
      await assertOutput([...flags, path], 1, `error: ${escapeRegExp(path)}:${why}`);
    });
  }

  test('fails if there is nothing to check', async (t) => {
    const [path = ''] = writeFiles(t, '\n');
    const nothing = (what: string) =>
      `error: nothing was checked: there is no ${what} in ${escapeRegExp(path)}; .*`;
    await assertOutput([path], 1, nothing('event'));
    await assertOutput(['--history', path], 1, nothing('operation'));
  });

  test('exits with a usage error if no trace is given', async () => {
    await assertOutput([], 2, "error: missing required argument 'traces'; see --help");
  });
});

suite('readTraces', () => {
  const start = toNdjson(new TraceBuilder(['A']).startAll().events);

  const invalidTraces: readonly [string, string, RegExp][] = [
    ['a line that is not JSON', `${start}\nhello\n`, /a\.ndjson:3 is not JSON: /],
    ['a truncated line in the middle', `${start}{"at":\n${start}x\n`, /a\.ndjson:4 is not JSON: /],
    ['a truncated line that no start event follows', `{"at":\n{"at":2}\n`, /:1 is not JSON: /],
    [
      'a line that is not an object',
      'null\n',
      /:1 is not an event of a trace: expected a JSON object, got \S+$/,
    ],
    [
      'an event without a time',
      '{"at":"1"}\n',
      /:1 .*: invalid "at": expected a time in milliseconds, /,
    ],
    [
      'an event without a server',
      '{"at":1}\n',
      /:1 .*: invalid "server": expected a server name, but the field is missing$/,
    ],
    [
      'an event without a turn number',
      '{"at":1,"server":"A"}\n',
      /:1 .*: invalid "turn": expected a whole number, /,
    ],
    [
      'an event without a kind',
      '{"at":1,"server":"A","turn":1}\n',
      /:1 .*: invalid "event": expected an event name, /,
    ],
    [
      'a send event without recipients',
      `${start}{"at":1,"server":"A","turn":1,"event":"send"}\n`,
      /:2 .*: in "send", to is missing: expected an array of one or more distinct servers; /,
    ],
    [
      'a trace without a start event',
      '{"at":1,"server":"A","turn":1,"event":"stop"}\n',
      /:1: the start of server A is missing before this event$/,
    ],
  ];
  for (const [what, text, pattern] of invalidTraces) {
    test(`refuses ${what}`, (t) => {
      assert.throws(() => readTraces(writeFiles(t, text)), pattern);
    });
  }

  test('refuses a trace without its beginning before it yields the events of others', (t) => {
    const paths = writeFiles(t, start, '{"at":9e12,"server":"B","turn":1,"event":"stop"}\n');
    assert.throws(() => new TraceStream(paths), /b\.ndjson:1: the start of server B is missing/);
  });

  test('reads a trace once that is given twice', (t) => {
    const paths = writeFiles(t, start);
    assert.equal(readTraces([...paths, ...paths]).events.length, 1);
  });

  test('refuses two traces of one server', (t) => {
    const paths = writeFiles(t, start, start);
    assert.throws(
      () => readTraces(paths),
      /b\.ndjson:1: server A already has events in another file/,
    );
  });

  test('refuses a file that does not exist', (t) => {
    const missing = join(temporaryDirectory(t), 'none.ndjson');
    assert.throws(() => readTraces([missing]), /the trace .*none\.ndjson cannot be read: no such/);
  });

  test('warns if a trace does not overlap any other trace in time', (t) => {
    const [a = [], b = [], c = []] = simulatedTraces();
    const remarksOn = (...traces: readonly TraceEvent[][]) =>
      readTraces(writeFiles(t, ...traces)).remarks.map((remark) =>
        remark.replaceAll(/(?<=overlaps |, )[^,]+[/\\]/g, ''),
      );
    const dayLater = b.map((event) => ({ ...event, at: event.at + 86_400_000 }));
    const warning = (files: string) => [
      `no other trace overlaps ${files} in time: are all traces from the same run?`,
    ];
    assert.deepEqual(remarksOn(a, b, c), []);
    assert.deepEqual(remarksOn(a, dayLater, c), warning('b.ndjson'));
    assert.deepEqual(remarksOn(a, dayLater, []), warning('a.ndjson, b.ndjson'));
    assert.deepEqual(remarksOn(a, []), []);
  });

  test('skips a truncated line if the server restarts right after it', (t) => {
    const { events, remarks } = readTraces(writeFiles(t, `${start}{"at":\n${start}`));
    assert.equal(events.length, 2);
    assert.equal(remarks.length, 1);
  });

  /** The reader looks ahead to find the servers. This puts all but the start out of its sight. */
  function pad([start, ...rest]: readonly TraceEvent[]) {
    const { at, server } = start ?? assert.fail();
    const idle = { at, server, turn: 0, event: 'ignore', instanceNumber: 1, why: 'idle' };
    return [start, ...Array.from({ length: 1_000 }, () => idle), ...rest];
  }

  test('accepts servers that join late, with or without their traces', (t) => {
    const variant = { members: true, leases: false };
    const events: TraceEvent[] = [];
    const schedule = { ...generateScheduleFor(variant, 1, UIDS.length, 20), endsIdle: false };
    runSchedule(schedule, variant, (event) => events.push(event));
    const isNewVoter = (uid: string) => !UIDS.includes(uid);
    const hasNewVoter = (event: TraceEvent) => 'voters' in event && event.voters.some(isNewVoter);
    assert.ok(events.some(hasNewVoter), 'no server has joined');
    const padded = splitByServer(events).map(pad);
    for (const paths of [writeFiles(t, ...padded), writeFiles(t, events)]) {
      const { traces, result } = checkTraceFiles(paths, false);
      assert.ok(traces.uids.some(isNewVoter));
      assert.equal(result.violation, null);
    }
    const concatenated = writeFiles(t, padded.flat());
    assert.throws(() => readTraces(concatenated), /server B first appears in the middle/);
  });

  test('counts the votes until a server without a trace takes part', (t) => {
    const message = { type: 'sync_request', instanceNumber: 1, digest: '00000000' } as const;
    const sendToD = (run: TraceBuilder) =>
      run.record('A', { event: 'send', to: ['D'], seq: 99, message });
    const learnWithoutVotes = (run: TraceBuilder) => run.request('A', X).learn('A', id(2, 'A'), X);
    for (const [first, second, invariant] of [
      [learnWithoutVotes, sendToD, INVARIANT.stability],
      [sendToD, learnWithoutVotes, undefined],
    ] as const) {
      const traces = splitByServer(second(first(new TraceBuilder().startAll(['Members']))).events);
      for (const paths of [writeFiles(t, ...traces), writeFiles(t, ...traces.map(pad))]) {
        const { traces: stream, result } = checkTraceFiles(paths, false);
        assert.deepEqual([result.violation?.invariant, stream.uids], [invariant, [...UIDS, 'D']]);
      }
    }
  });

  test('accepts the value of a new member that only a change of members names', (t) => {
    const run = new TraceBuilder().start('A', ['Members']);
    const voters = [...UIDS, 'D'];
    run.record('A', { event: 'members', what: 'changed', instanceNumber: 1, voters, others: [] });
    run.learn('A', id(2, 'D'), update('y', 'D'));
    assert.equal(checkTraceFiles(writeFiles(t, pad(run.events)), false).result.violation, null);
  });

  test('refuses a server that is not in the cluster', (t) => {
    const twoServerRun = new TraceBuilder(['A', 'B']).startAll().sendPrepare('A', id(2, 'A'));
    const [a = '', b = ''] = splitByServer(twoServerRun.events).map(toNdjson);
    const singleServerTrace = a.replaceAll('"uids":["A","B"]', '"uids":["A"]');
    assert.throws(
      () => readTraces(writeFiles(t, singleServerTrace)),
      /:2 mentions server B, but the cluster is A$/,
    );
    assert.equal(readTraces(writeFiles(t, singleServerTrace, b)).events.length, 3);
  });
});

function earlierReleaseFiles(version: string, ...names: readonly string[]): string[] {
  return names.map((name) => storedData(version, `${name}.ndjson`));
}

suite('Traces and histories written by other releases:', () => {
  for (const [version, what] of [
    ['preview', 'the preview release'],
    ['1.0', 'version 1.0'],
    ['1.1', 'version 1.1 in leaderless mode'],
    ['1.3', 'version 1.3 with a store'],
    ['1.22', 'version 1.22 with a change of members'],
  ] as const) {
    test(`traces of ${what} are read completely`, () => {
      const traces = readTraces(earlierReleaseFiles(version, ...UIDS));
      const { violation, events } = checkTraces(traces, true);
      assert.equal(violation, null);
      assert.ok(events > 200, `${events}`);
      assert.deepEqual([traces.uids, traces.traced, traces.remarks], [UIDS, UIDS, []]);
    });
  }

  test('a violation in a trace of the preview release is still found', () => {
    const { violation } = checkTraces(
      readTraces(earlierReleaseFiles('preview', 'forgotten-promise')),
      false,
    );
    assert.equal(violation?.invariant, 5);
    assert.match(
      violation.why,
      /^the server had saved the promise 2\.C, but now remembers no promise$/,
    );
  });

  test('a server may append to a trace of the preview release', (t) => {
    const path = join(temporaryDirectory(t), 'A.ndjson');
    const [previewTrace = '', ...others] = earlierReleaseFiles('preview', ...UIDS);
    copyFileSync(previewTrace, path);
    const before = readTraces([previewTrace]).events;
    const last = before.at(-1) as TraceEvent;
    const beginning = new ResumeTracker();
    for (const event of before) beginning.observe(event);
    const resumeEvent = beginning.resumeEvent() as EventOf<'resume'>;
    const start = { ...last, ...resumeEvent, turn: 1, event: 'start', restored: true } as const;
    const file = new TraceFile(path);
    file.show(start);
    file.close();
    const traces = readTraces([path, ...others]);
    const eventsOfA = traces.events.filter(({ server }) => server === 'A');
    assert.deepEqual(eventsOfA, [...before, start]);
    assert.equal(checkTraces(traces, false).violation, null);
  });

  test('a trace or history in a newer format is rejected with an error that says so', (t) => {
    const [event] = new TraceBuilder(['A']).startAll().events;
    const trace = [{ ...event, version: 4, more: 1 }];
    const history = [{ client: 'c1', op: 'append', version: 2 }];
    const message = /:1 is from a newer version of this program: read it with that version$/;
    assert.throws(() => readTraces(writeFiles(t, trace)), { message });
    assert.throws(() => readHistory(writeFiles(t, history)), { message });
  });

  test('histories of version 1.0 are read completely', () => {
    const [history = '', storeHistory = ''] = earlierReleaseFiles(
      '1.0',
      'history',
      'store-history',
    );
    const [summary] = checkHistory([history]).lines;
    assert.match(summary ?? '', /^41 .*: the register's history is linearizable/);
    const [storeSummary] = checkHistory([storeHistory]).lines;
    assert.match(storeSummary ?? '', /^55 .*: the store's history is linearizable/);
  });
});

suite('Merging traces', () => {
  const assertKeepsTraces = (
    merged: readonly TraceEvent[],
    traces: readonly (readonly TraceEvent[])[],
  ) => assert.deepEqual(splitByServer(merged), traces);

  test('orders events by time, and keeps the order of each trace', () => {
    const traces = simulatedTraces();
    const merged = mergeTraces(traces);
    assertKeepsTraces(merged, traces);
    for (const [index, { at }] of merged.entries()) assert.ok(at >= (merged[index - 1]?.at ?? 0));
  });

  test('puts no receive before its send, even if a clock is wrong', () => {
    const traces = simulatedTraces().map((trace, index) =>
      trace.map((event) => ({ ...event, at: event.at + 300 * index })),
    );
    const merged = mergeTraces(traces);
    assertKeepsTraces(merged, traces);
    const invariants = new Invariants(UIDS);
    for (const event of merged) assert.equal(invariants.observe(event), null);
  });

  test('terminates even if each trace receives messages before the other has sent them', () => {
    const [a = [], b = []] = splitByServer(runWithXChosen().events);
    const message = { type: 'sync_request', instanceNumber: 2, digest: '01234567' } as const;
    const receive = { event: 'receive', from: 'B', seq: 99, message } as const;
    const send = { event: 'send', to: ['B'], seq: 99, message } as const;
    const stamp = { at: 99, turn: 99 };
    // Each server receives the message of the other before it sends its own, so no order is right.
    const traceA = [
      ...a,
      { ...stamp, server: 'A', ...receive },
      { ...stamp, server: 'A', ...send },
    ];
    const traceB: TraceEvent[] = [
      ...b,
      { ...stamp, server: 'B', ...receive, from: 'A' },
      { ...stamp, server: 'B', ...send, to: ['A'] },
    ];
    assert.equal(mergeTraces([traceA, traceB]).length, traceA.length + traceB.length);
  });
});
