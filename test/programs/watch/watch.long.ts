/** Tests `npm run watch`: following growing trace files, the live diagram, and its HTTP server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite, type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { isOwnHost } from '../../../src/io/browser/page-server.ts';
import { TraceFile } from '../../../src/io/trace-files/trace-file.ts';
import { FollowedTraces, type TraceFollower } from '../../../src/programs/watch/followed-traces.ts';
import { LiveDiagram } from '../../../src/programs/watch/live-diagram.ts';
import { LiveServer } from '../../../src/programs/watch/live-server.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { mergeTraces } from '../../../src/trace/checker/merge.ts';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { LiveRun } from '../../../src/trace/diagram/live-run.ts';
import { NO_RUN, renderDiagramPage, renderLivePage } from '../../../src/trace/diagram/page.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { eventsOfStory, simulatedEvents } from '../../support/diagram-inputs.ts';
import { NEEDS_SIGNALS, NEEDS_UNLINK } from '../../support/platform.ts';
import { Program, run, temporaryDirectory } from '../../support/processes.ts';
import { runWithTwoValues, TraceBuilder, UIDS, update } from '../../support/trace-builder.ts';
import { splitByServer, toNdjson, writeFiles } from '../../support/trace-files.ts';

const NOT_JSON = 'is not JSON: expected one whole object on each line';
const WATCH = 'src/programs/watch/watch.ts';

/** A follower of trace files that records all notes, and the events since the last `begin`. */
class RecordingFollower implements TraceFollower {
  events: TraceEvent[] = [];
  /** All servers, and those with a trace. */
  servers: readonly (readonly Uid[])[] = [];
  beginCount = 0;
  readonly notes: string[] = [];
  readonly leftOut: string[] = [];
  readonly traces: FollowedTraces;

  constructor(t: TestContext, paths: readonly string[], now?: () => number) {
    this.traces = new FollowedTraces(paths, this, now);
    t.after(() => this.traces.close());
  }

  begin(...[uids, traced]: Parameters<TraceFollower['begin']>): void {
    this.beginCount += 1;
    this.events = [];
    this.servers = [uids, traced];
  }

  take(event: TraceEvent): void {
    this.events.push(event);
  }

  note(message: string): void {
    this.notes.push(message);
  }

  leaveOut(message: string): void {
    this.leftOut.push(message);
  }

  readOn(): this {
    while (this.traces.readBatch(100));
    return this;
  }
}

/** Returns paths for the traces of A, B and C. The files do not exist yet. */
function tracePaths(t: TestContext): readonly [string, string, string] {
  const directory = temporaryDirectory(t);
  return [join(directory, 'A.ndjson'), join(directory, 'B.ndjson'), join(directory, 'C.ndjson')];
}

/** The events of a run in which A starts, and a client asks it to set the value x. */
const EVENTS_OF_A = new TraceBuilder(['A']).startAll().request('A', update('x')).events;

suite('Followed trace files', () => {
  test('are merged in event order, even if a line is read while half written', (t) => {
    const events = simulatedEvents(3, 10);
    const paths = tracePaths(t);
    let nowMs = 0;
    const reader = new RecordingFollower(t, paths, () => nowMs);
    const random = new Random(1, 'watch');
    for (const event of events) {
      const path = paths[UIDS.indexOf(event.server)] ?? '';
      const line = toNdjson([event]);
      const half = random.below(line.length);
      nowMs = event.at;
      appendFileSync(path, line.slice(0, half));
      if (random.chance(0.3)) reader.readOn();
      appendFileSync(path, line.slice(half));
    }
    nowMs += 1_000;
    assert.deepEqual(reader.readOn().events, mergeTraces(splitByServer(events)));
    assert.deepEqual(reader.servers, [UIDS, UIDS]);
  });

  test('hold an event back briefly, in case another trace has an earlier one', (t) => {
    const [first, second] = new TraceBuilder(['A', 'B']).startAll().events;
    const [a, b] = tracePaths(t);
    let nowMs = 10_000;
    const reader = new RecordingFollower(t, [a, b], () => nowMs);
    writeFileSync(b, toNdjson([{ ...second, at: nowMs }]));
    assert.deepEqual(reader.readOn().events, []);
    writeFileSync(a, toNdjson([{ ...first, at: nowMs - 1 }]));
    nowMs += 500;
    const servers = reader.readOn().events.map(({ server }) => server);
    assert.deepEqual(servers, ['A', 'B']);
  });

  test('may be missing at first, or end with a partial line', (t) => {
    const [path] = tracePaths(t);
    const reader = new RecordingFollower(t, [path]).readOn();
    const trace = toNdjson(EVENTS_OF_A);
    writeFileSync(path, trace.slice(0, 20));
    assert.equal(reader.readOn().beginCount, 0);
    appendFileSync(path, trace.slice(20, -10));
    assert.deepEqual(reader.readOn().events, EVENTS_OF_A.slice(0, -1));
    appendFileSync(path, trace.slice(-10));
    assert.deepEqual(reader.readOn().events, EVENTS_OF_A);
    assert.deepEqual([reader.beginCount, reader.notes], [1, []]);
  });

  test('are each reported once if they still contain no event after one second', (t) => {
    const [a, b] = tracePaths(t);
    let nowMs = 0;
    const reader = new RecordingFollower(t, [a, b], () => nowMs);
    writeFileSync(a, toNdjson(EVENTS_OF_A));
    for (const [ms, notes] of [
      [0, []],
      [1_000, []],
      [1_001, [`waiting for the first event in ${b}`]],
      [2_002, [`waiting for the first event in ${b}`]],
    ] as const) {
      nowMs = ms;
      assert.deepEqual(reader.readOn().notes, notes);
    }
  });

  test('are read again if a file is truncated, and a note says so', (t) => {
    const [path] = tracePaths(t);
    writeFileSync(path, toNdjson(EVENTS_OF_A));
    const reader = new RecordingFollower(t, [path]).readOn();
    writeFileSync(path, toNdjson(EVENTS_OF_A.slice(0, 2)));
    assert.deepEqual(reader.readOn().events, EVENTS_OF_A.slice(0, 2));
    assert.match(
      reader.notes[0] ?? '',
      /A\.ndjson was truncated: reading it again from the start$/,
    );
    assert.equal(reader.notes.length, 1);
  });

  test('are read again if a file is replaced, and a note says so', NEEDS_UNLINK, (t) => {
    const [path] = tracePaths(t);
    writeFileSync(path, toNdjson(EVENTS_OF_A.slice(0, 2)));
    const reader = new RecordingFollower(t, [path]).readOn();
    unlinkSync(path);
    assert.deepEqual(reader.readOn().events, EVENTS_OF_A.slice(0, 2));
    writeFileSync(path, toNdjson(EVENTS_OF_A));
    assert.deepEqual(reader.readOn().events, EVENTS_OF_A);
    assert.match(reader.notes[0] ?? '', /A\.ndjson was replaced/);
    assert.equal(reader.notes.length, 1);
  });

  test('continue in the new file after a rotation', (t) => {
    const [events = []] = splitByServer(simulatedEvents(3, 20));
    const [path] = tracePaths(t);
    const reader = new RecordingFollower(t, [path]);
    const file = new TraceFile(path, 8_000);
    for (const [index, event] of events.entries()) {
      file.show(event);
      file.endTurn();
      if (index % 5 === 0) reader.readOn();
    }
    const tracedEvents = reader.readOn().events.filter(({ event }) => event !== 'resume');
    assert.ok(tracedEvents.length < reader.events.length, 'the trace was never rotated');
    assert.deepEqual(tracedEvents, events);
    renameSync(path, `${path}.2`);
    assert.deepEqual([reader.readOn().beginCount, reader.notes], [1, []]);
  });

  test('include a server that appears later, from its beginning', (t) => {
    const { events } = new TraceBuilder().startAll();
    const paths = tracePaths(t);
    const reader = new RecordingFollower(t, paths);
    for (const [index, path] of paths.entries()) {
      writeFileSync(path, toNdjson(events.slice(index, index + 1)));
      assert.deepEqual(reader.readOn().events, events.slice(0, index + 1));
      assert.deepEqual(reader.servers, [UIDS, UIDS.slice(0, index + 1)]);
    }
  });

  const allStarts = new TraceBuilder().startAll().events;
  for (const [title, traceOfA, traceOfB, reason] of [
    [
      'is not a trace',
      '{"at": 1}\n',
      '',
      /a\.ndjson:1 is not an event of a trace: .+: this whole trace is/,
    ],
    [
      'traces the same server as another file',
      allStarts,
      allStarts,
      /b\.ndjson:1: server A already has events in another file/,
    ],
    [
      'lacks its start event',
      EVENTS_OF_A.slice(-1),
      '',
      /a\.ndjson:1: the start of server A is missing/,
    ],
  ] as const) {
    test(`exclude, with a reason, a file that ${title}`, (t) => {
      const { leftOut } = new RecordingFollower(t, writeFiles(t, traceOfA, traceOfB)).readOn();
      assert.equal(leftOut.length, 1);
      assert.match(leftOut[0] ?? '', reason);
    });
  }

  test('exclude, with a reason, a path that is a directory', (t) => {
    const { leftOut } = new RecordingFollower(t, [
      temporaryDirectory(t),
      ...writeFiles(t, ''),
    ]).readOn();
    assert.match(leftOut[0] ?? '', /not a file: this whole trace is ignored/);
  });

  test('cause an error if all of them are invalid', (t) => {
    const reader = new RecordingFollower(t, writeFiles(t, 'hello\n', 'hello\n'));
    assert.throws(() => reader.readOn(), { message: /^.+b\.ndjson:1 is not JSON: / });
  });

  test('exclude a whole file that has an invalid line; the other files are still checked', (t) => {
    const events = simulatedEvents(3, 30);
    const [a = [], b = [], c = []] = splitByServer(events);
    const half = Math.floor(c.length / 2);
    const badTrace = `${toNdjson(c.slice(0, half))}oops\n${toNdjson(c.slice(half))}`;
    const paths = writeFiles(t, a, b, badTrace);
    const [, , path = ''] = paths;
    const reader = new RecordingFollower(t, paths).readOn();
    const start = `c.ndjson:${half + 1} ${NOT_JSON}: this whole trace is ignored`;
    assert.ok(reader.leftOut.length === 1 && reader.leftOut[0]?.includes(start), reader.leftOut[0]);
    assert.deepEqual(reader.events, mergeTraces([a, b]));
    assert.deepEqual(reader.servers, [UIDS, ['A', 'B']]);
    const live = new LiveRun(UIDS, ['A', 'B']);
    assert.deepEqual(
      reader.events.flatMap((event) => live.observe(event) ?? []),
      [],
    );

    appendFileSync(path, toNdjson(c.slice(0, 1)));
    assert.deepEqual(reader.readOn().traces.exclusionMessages, reader.leftOut);
    unlinkSync(path);
    writeFileSync(path, toNdjson(c));
    assert.deepEqual(reader.readOn().traces.exclusionMessages, []);
    assert.match(reader.notes.at(-1) ?? '', /c\.ndjson was replaced: reading it again$/);
    assert.equal(reader.events.length, events.length);
  });
});

function buildLiveRun(events: readonly TraceEvent[], maxRows?: number): LiveRun {
  const live = new LiveRun(UIDS, UIDS, [], maxRows);
  for (const event of events) live.observe(event);
  return live;
}

/** Returns the text of a page's status line. */
function extractStatusLine(page: string): string {
  return /<p id="notes" role="status">(.*?)<\/p>/s.exec(page)?.[1] ?? '';
}

suite('LiveRun', () => {
  test('draws the same diagram as the static renderer', () => {
    for (const name of ['02-duel', '11-lease-granted-renewed-handed-back']) {
      const events = eventsOfStory(name);
      const { diagram } = buildLiveRun(events).latest();
      assert.deepEqual(diagram, buildDiagram(events), name);
      const extractPicture = (page: string) => /<div id="picture">.*<aside>/s.exec(page)?.[0];
      const staticPicture = extractPicture(renderDiagramPage(diagram));
      assert.equal(
        extractPicture(renderLivePage(buildLiveRun(events).latest())),
        staticPicture ?? 'a picture',
      );
    }
  });

  test('keeps only the latest events, but still reports violations in dropped ones', () => {
    const { events, last } = runWithTwoValues();
    const live = new LiveRun(UIDS, UIDS, [], 100);
    const violated = events.flatMap((event) => live.observe(event)?.invariant ?? []);
    assert.deepEqual(violated, [2]);
    assert.equal(live.latest().diagram.violations.length, 1);

    for (let turn = 1_000; turn < 2_000; turn += 1) {
      live.observe({ ...last, turn, event: 'timer', instanceNumber: 2, why: '' });
    }
    const { diagram, rowsBefore, earlier } = live.latest();
    assert.ok(diagram.rows.length <= 100 && rowsBefore > 0);
    assert.deepEqual([diagram.violations.length, earlier.length], [0, 1]);
    assert.equal(diagram.standings.find(({ uid }) => uid === 'A')?.standing.condition, 'idle');
    const statusLine = extractStatusLine(renderLivePage(live.latest(), 'hello'));
    assert.match(
      statusLine,
      /^hello\nBefore the rows shown, invariant 2 is violated\. Stability: .*server B/,
    );
  });

  test('counts the rows that it has dropped, so later rows keep their numbers', () => {
    const events = simulatedEvents(3, 60);
    const { rows } = buildDiagram(events, { uids: UIDS, traced: UIDS, violations: [] });
    const { diagram, rowsBefore } = buildLiveRun(events, 400).latest();
    assert.ok(rowsBefore > 100);
    assert.equal(diagram.rows.at(-1)?.atMs, rows.at(-1)?.atMs);
    // A message in flight at the cut has a row on both sides or on neither, so allow some drift.
    const drift = Math.abs(rowsBefore + diagram.rows.length - rows.length);
    assert.ok(drift <= rows.length / 20, `${drift} of ${rows.length}`);
  });
});

suite('The HTTP server of the live page', () => {
  test('serves only the page and its events, with a strict CSP', async (t) => {
    const { url } = await startServer(t);
    const page = await httpRequest(url);
    assert.equal(page.status, 200);
    assert.match(page.body, /^<!doctype html>/);
    const policy = String(page.headers['content-security-policy']);
    assert.match(policy, /^default-src 'none'; .*connect-src 'self'$/);
    assert.ok(page.body.includes(`content="${policy}"`));
    for (const path of ['/other', '//', '///[', '/%']) {
      assert.equal((await httpRequest(url, { path })).status, 404, path);
    }
    const post = await httpRequest(url, { method: 'POST' });
    assert.deepEqual([post.status, post.headers.allow], [405, 'GET, HEAD']);
    for (const path of ['/', '/events']) {
      const options = { path: path + new URL(url).search, method: 'HEAD' };
      const { status, body } = await httpRequest(url, options);
      assert.deepEqual([status, body], [200, '']);
    }
  });

  test('shows nothing to a local user who lacks the secret in its URL', async (t) => {
    const { url } = await startServer(t);
    const { search } = new URL((await startServer(t)).url);
    for (const path of ['/', '/events', '/events?', `/events${search}`]) {
      assert.equal((await httpRequest(url, { path })).status, 403, path);
    }
  });

  test('accepts only local names and IP addresses in the Host header', async (t) => {
    const { url } = await startServer(t, { port: 0, host: 'LOCALHOST' });
    // Through a tunnel the port differs, and in a container the address does.
    const own = ['localhost', 'LocalHost:9000', '127.0.0.1:1', '[::1]:9000', '192.0.2.7'];
    const others = ['attacker.example', 'localhost.attacker.example:80', '127.0.0.1.a'];
    for (const host of [...own, ...others]) {
      const { status } = await httpRequest(url, { headers: { host } });
      assert.equal(status, own.includes(host) ? 200 : 403, host);
    }
  });

  test('accepts the host name of a forwarded Codespaces port', () => {
    const env = {
      CODESPACE_NAME: 'Fuzzy-disco-7',
      GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN: 'app.github.dev',
    };
    const isOwn = (host: string, environment = env) => isOwnHost(host, { port: 0 }, environment);
    assert.ok(isOwn('fuzzy-disco-7-8080.app.github.dev'));
    assert.ok(!isOwn('other-disco-7-8080.app.github.dev'));
    assert.ok(!isOwn('fuzzy-disco-7-8080.attacker.example'));
    assert.ok(!isOwnHost('fuzzy-disco-7-8080.app.github.dev', { port: 0 }, {}));
  });

  test('pushes the page when a browser connects, and again on every change', async (t) => {
    const server = await startServer(t);
    server.show(renderLivePage(NO_RUN, 'one'));
    const events = readSentEvents(server.url);
    const nextStatusLine = async () => extractStatusLine((await nextEvent(events)).data);
    assert.equal(await nextStatusLine(), 'one');
    assert.ok(server.hasSubscribers);
    for (const note of ['one', 'two', 'two', 'three']) server.show(renderLivePage(NO_RUN, note));
    assert.deepEqual([await nextStatusLine(), await nextStatusLine()], ['two', 'three']);
  });

  test('skips outdated pages for a slow reader', async (t) => {
    const server = await startServer(t);
    const events = readSentEvents(server.url);
    await nextEvent(events);
    for (let n = 1; n <= 50; n += 1) server.show(renderLivePage(NO_RUN, `${n}`.repeat(1_000_000)));
    let count = 1;
    while (!extractStatusLine((await nextEvent(events)).data).startsWith('5050')) count += 1;
    assert.ok(count < 10, `${count}`);
  });

  test('sends a heartbeat every 15 s, since proxies close idle connections', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const { url } = await startServer(t);
    const [response]: IncomingMessage[] = await once(
      request(url.replace('?', 'events?')).end(),
      'response',
    );
    t.mock.timers.tick(15_000);
    let sent = '';
    for await (const chunk of response ?? []) {
      sent += chunk;
      if (sent.endsWith('\n\n:\n\n')) return;
    }
    assert.fail('the stream ended without a heartbeat');
  });

  test('reports that its port is in use', async (t) => {
    const port = Number(new URL((await startServer(t)).url).port);
    const reason = `^the page cannot be served at port ${port}: address already in use`;
    await assert.rejects(LiveServer.open(port), { message: new RegExp(reason) });
  });
});

async function startServer(
  t: TestContext,
  listenOptions: Parameters<typeof LiveServer.open>[0] = 0,
): Promise<LiveServer> {
  const server = await LiveServer.open(listenOptions);
  t.after(() => server.close());
  return server;
}

/** Sends an HTTP request. Unlike `fetch`, this can override the Host header. */
async function httpRequest(url: string, options: RequestOptions = {}) {
  const outgoing = request(url, options).end();
  const [response]: IncomingMessage[] = await once(outgoing, 'response');
  assert.ok(response);
  const { statusCode, headers } = response;
  return { status: statusCode, headers, body: await text(response) };
}

interface SentEvent {
  readonly name: string;
  readonly data: string;
}

/** Yields the server-sent events of the live page, parsed as a browser would. */
async function* readSentEvents(url: string): AsyncGenerator<SentEvent, never> {
  const { body } = await fetch(url.replace('?', 'events?'));
  let buffered = '';
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const blocks = (buffered + chunk).split('\n\n');
    buffered = blocks.pop() ?? '';
    for (const block of blocks) {
      const [, name, data] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? [];
      if (name !== undefined && data !== undefined) yield { name, data: JSON.parse(data) };
    }
  }
  assert.fail('the event stream ended');
}

/** Returns the next event that satisfies `predicate`. */
async function nextEvent(
  events: ReturnType<typeof readSentEvents>,
  predicate: (event: SentEvent) => boolean = () => true,
): Promise<SentEvent> {
  for (;;) {
    const { value } = await events.next();
    if (predicate(value)) return value;
  }
}

suite('A live diagram', { concurrency: true }, () => {
  /** Follows files with these contents. */
  async function follow(t: TestContext, ...contents: readonly string[]) {
    const paths = writeFiles(t, ...contents);
    const outputLines: string[] = [];
    const diagram = await LiveDiagram.open(paths, 0, (line) => outputLines.push(line));
    const following = diagram.follow();
    t.after(async () => {
      diagram.close();
      await following.catch(() => {});
    });
    return { paths, said: outputLines, end: following, events: readSentEvents(diagram.url) };
  }

  const threeServers = new TraceBuilder().startAll().record('A', { event: 'stop' });
  const oneServer = new TraceBuilder(['A']).startAll();
  const silenceNote =
    'no events from B, C for 25 s: ' +
    'such a server was killed or paused, or no longer writes its trace.';
  for (const [title, run, agoMs, statusLine] of [
    ['warns about servers that have long been silent', threeServers, 60_000, silenceNote],
    ['does not warn about servers after a short silence', threeServers, 10_000, ''],
    ['does not warn about silence in a one-server cluster', oneServer, 60_000, ''],
  ] as const) {
    test(title, async (t) => {
      const startMs = Date.now() - agoMs;
      const trace = toNdjson(run.events.map((event) => ({ ...event, at: startMs + event.at })));
      const { events } = await follow(t, trace);
      const { data } = await nextEvent(events, (event) => event.data.includes('data-uid="A"'));
      assert.equal(extractStatusLine(data), statusLine);
    });
  }

  test('reports why a trace file is skipped, and reports rereading a replaced file', async (t) => {
    const { paths, said, events } = await follow(t, toNdjson(EVENTS_OF_A), 'hello\n');
    const [, badPath = ''] = paths;
    const { data } = await nextEvent(events, (event) => event.data.includes('data-uid="A"'));
    const [, reason] = /<p id="errors" role="status">(.+)\.<\/p>/.exec(data) ?? [];
    assert.ok(reason?.startsWith(`${badPath}:1 ${NOT_JSON}: this whole trace is ignored`), reason);
    writeFileSync(badPath, '');
    const rereadNote = `${badPath} was replaced: reading it again`;
    await nextEvent(events, (event) => extractStatusLine(event.data) === `${rereadNote}.`);
    assert.deepEqual(said, [`note: ${reason}`, `note: ${rereadNote}`]);
  });

  test('fails if no trace is valid, and shows the reason on the page', async (t) => {
    const { paths, events, end } = await follow(t, '');
    await nextEvent(events);
    writeFileSync(paths[0] ?? '', 'hello\n');
    const reason = new RegExp(`.+a\\.ndjson:1 ${NOT_JSON}`);
    await assert.rejects(end, { message: reason });
    const { data } = await nextEvent(events, ({ name }) => name === 'end');
    assert.match(data, new RegExp(`^The live diagram stopped: ${reason.source}\\.$`));
  });
});

suite('npm run watch', { concurrency: true }, () => {
  test('shows a run and its violations while the trace grows', async (t) => {
    const [path] = tracePaths(t);
    const program = new Program(WATCH, [path]);
    t.after(() => program.signal('SIGKILL'));
    const events = readSentEvents(await waitForOutput(program, /http:\S+/));
    const run = runWithTwoValues();
    for (const count of [3, run.events.length - 1]) {
      const tracedEvents = run.events.slice(0, count);
      writeFileSync(path, toNdjson(tracedEvents));
      const { length } = buildDiagram(tracedEvents).rows;
      await nextEvent(
        events,
        ({ data }) => data.match(/<circle [^>]*data-uid=/g)?.length === length,
      );
    }
    writeFileSync(path, toNdjson(run.events));
    await waitForOutput(
      program,
      /^invariant 2 is violated, "Stability":\n {2}server B, instance 1, /m,
    );
    assert.equal(program.stderr, '');
  });

  test('exits with 0 after Ctrl-C, even while a page is open', NEEDS_SIGNALS, async (t) => {
    const [path] = tracePaths(t);
    const program = new Program(WATCH, [path]);
    t.after(() => program.signal('SIGKILL'));
    await nextEvent(readSentEvents(await waitForOutput(program, /http:\S+/)));
    program.signal('SIGINT');
    const { code, stderr } = await program.end();
    assert.deepEqual([code, stderr], [0, '']);
  });

  test('rejects invalid arguments with exit code 2', async () => {
    for (const [args, reason] of [
      [[], /^error: missing required argument 'traces' \(.+\); see --help\n$/],
      [['a', 'a'], /^error: the trace file a is given twice: pass each file once\n$/],
      [['a', '--port', '70000'], /^error: --port must be/],
      [
        ['a', '--host', ''],
        /^error: --host must be a host name or an IP address like 0\.0\.0\.0, not ""\n$/,
      ],
    ] as const) {
      const { code, stderr } = await run(WATCH, ...args);
      assert.equal(code, 2);
      assert.match(stderr, reason);
    }
    const help = await run(WATCH, '--help');
    assert.match(help.stdout, /Examples:\n {2}npm run watch -- a\.ndjson/);
  });
});

async function waitForOutput(program: Program, pattern: RegExp): Promise<string> {
  return (await program.waitForOutput(pattern))[0];
}
