/** Tests `npm run watch`: following growing trace files, the live diagram, and its HTTP server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite, type TestContext, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { mergeTraces } from '../../src/learn/checker/merge.ts';
import { diagramOf } from '../../src/learn/diagram/diagram.ts';
import { LiveRun } from '../../src/learn/diagram/live-run.ts';
import { livePageOf, NO_RUN, pageOf } from '../../src/learn/diagram/page.ts';
import { Random } from '../../src/learn/simulation/random.ts';
import { isOwnHost } from '../../src/programs/common/served-page.ts';
import { FollowedTraces, type Follower } from '../../src/programs/watch/followed-traces.ts';
import { LiveDiagram } from '../../src/programs/watch/live-diagram.ts';
import { LiveServer } from '../../src/programs/watch/live-server.ts';
import { TraceFile } from '../../src/shell/output/trace-file.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { eventsOfStory, simulatedEvents } from '../support/drawn-runs.ts';
import { HandMadeRun, runWithTwoValues, UIDS, update } from '../support/hand-made-run.ts';
import { NEEDS_SIGNALS, NEEDS_UNLINK } from '../support/platform.ts';
import { Program, run, temporaryDirectory } from '../support/processes.ts';
import { asLines, tracesOf, writeFiles } from '../support/trace-files.ts';

const WATCH = 'src/programs/watch/watch.ts';

/** A follower of trace files that records all notes, and the events since the last `begin`. */
class Reader implements Follower {
  events: TraceEvent[] = [];
  /** All servers, and those with a trace. */
  servers: readonly (readonly Uid[])[] = [];
  begun = 0;
  readonly notes: string[] = [];
  readonly leftOut: string[] = [];
  readonly traces: FollowedTraces;

  constructor(t: TestContext, paths: readonly string[], now?: () => number) {
    this.traces = new FollowedTraces(paths, this, now);
    t.after(() => this.traces.close());
  }

  begin(...[uids, traced]: Parameters<Follower['begin']>): void {
    this.begun += 1;
    this.events = [];
    this.servers = [uids, traced];
  }

  take(event: TraceEvent): void {
    this.events.push(event);
  }

  note(sentence: string): void {
    this.notes.push(sentence);
  }

  leaveOut(sentence: string): void {
    this.leftOut.push(sentence);
  }

  readOn(): this {
    while (this.traces.readOn(100));
    return this;
  }
}

/** Returns paths for the traces of A, B and C. The files do not exist yet. */
function filesIn(t: TestContext): readonly [string, string, string] {
  const directory = temporaryDirectory(t);
  return [join(directory, 'A.ndjson'), join(directory, 'B.ndjson'), join(directory, 'C.ndjson')];
}

/** A starts, and a client asks it for x. */
const OF_A = new HandMadeRun(['A']).startAll().ask('A', update('x')).events;

suite('Followed trace files', () => {
  test('are merged in event order, whenever their lines are written', (t) => {
    const events = simulatedEvents(3, 10);
    const paths = filesIn(t);
    let nowMs = 0;
    const reader = new Reader(t, paths, () => nowMs);
    const random = new Random(1, 'watch');
    for (const event of events) {
      const path = paths[UIDS.indexOf(event.server)] ?? '';
      const line = asLines([event]);
      const half = random.below(line.length);
      nowMs = event.at;
      appendFileSync(path, line.slice(0, half));
      if (random.chance(0.3)) reader.readOn();
      appendFileSync(path, line.slice(half));
    }
    nowMs += 1_000;
    assert.deepEqual(reader.readOn().events, mergeTraces(tracesOf(events)));
    assert.deepEqual(reader.servers, [UIDS, UIDS]);
  });

  test('hold an event back briefly, in case another trace has an earlier one', (t) => {
    const [first, second] = new HandMadeRun(['A', 'B']).startAll().events;
    const [a, b] = filesIn(t);
    let nowMs = 10_000;
    const reader = new Reader(t, [a, b], () => nowMs);
    writeFileSync(b, asLines([{ ...second, at: nowMs }]));
    assert.deepEqual(reader.readOn().events, []);
    writeFileSync(a, asLines([{ ...first, at: nowMs - 1 }]));
    nowMs += 500;
    const servers = reader.readOn().events.map(({ server }) => server);
    assert.deepEqual(servers, ['A', 'B']);
  });

  test('may be missing at first, or end with a partial line', (t) => {
    const [path] = filesIn(t);
    const reader = new Reader(t, [path]).readOn();
    const trace = asLines(OF_A);
    writeFileSync(path, trace.slice(0, 20));
    assert.equal(reader.readOn().begun, 0);
    appendFileSync(path, trace.slice(20, -10));
    assert.deepEqual(reader.readOn().events, OF_A.slice(0, -1));
    appendFileSync(path, trace.slice(-10));
    assert.deepEqual(reader.readOn().events, OF_A);
    assert.deepEqual([reader.begun, reader.notes], [1, []]);
  });

  test('are reported once if they have no first event after a second', (t) => {
    const [a, b] = filesIn(t);
    let nowMs = 0;
    const reader = new Reader(t, [a, b], () => nowMs);
    writeFileSync(a, asLines(OF_A));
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
    const [path] = filesIn(t);
    writeFileSync(path, asLines(OF_A));
    const reader = new Reader(t, [path]).readOn();
    writeFileSync(path, asLines(OF_A.slice(0, 2)));
    assert.deepEqual(reader.readOn().events, OF_A.slice(0, 2));
    assert.match(
      reader.notes[0] ?? '',
      /A\.ndjson was cut short: reading it again from the start$/,
    );
    assert.equal(reader.notes.length, 1);
  });

  test('are read again if a file is replaced, and a note says so', NEEDS_UNLINK, (t) => {
    const [path] = filesIn(t);
    writeFileSync(path, asLines(OF_A.slice(0, 2)));
    const reader = new Reader(t, [path]).readOn();
    rmSync(path);
    assert.deepEqual(reader.readOn().events, OF_A.slice(0, 2));
    writeFileSync(path, asLines(OF_A));
    assert.deepEqual(reader.readOn().events, OF_A);
    assert.match(reader.notes[0] ?? '', /A\.ndjson was replaced/);
    assert.equal(reader.notes.length, 1);
  });

  test('continue in the new file after a rotation', (t) => {
    const [events = []] = tracesOf(simulatedEvents(3, 20));
    const [path] = filesIn(t);
    const reader = new Reader(t, [path]);
    const file = new TraceFile(path, 8_000);
    for (const event of events) {
      file.show(event);
      file.endTurn();
      if (event.turn % 5 === 0) reader.readOn();
    }
    const told = reader.readOn().events.filter(({ event }) => event !== 'resume');
    assert.ok(told.length < reader.events.length, 'it was moved');
    assert.deepEqual(told, events);
    renameSync(path, `${path}.2`);
    assert.deepEqual([reader.readOn().begun, reader.notes], [1, []]);
  });

  test('include a server that appears later, from its beginning', (t) => {
    const { events } = new HandMadeRun().startAll();
    const paths = filesIn(t);
    const reader = new Reader(t, paths);
    for (const [index, path] of paths.entries()) {
      writeFileSync(path, asLines(events.slice(index, index + 1)));
      assert.deepEqual(reader.readOn().events, events.slice(0, index + 1));
      assert.deepEqual(reader.servers, [UIDS, UIDS.slice(0, index + 1)]);
    }
  });

  const { events: whole } = new HandMadeRun().startAll();
  for (const [what, inA, inB, why] of [
    [
      'is not a trace',
      '{"at": 1}\n',
      '',
      /a\.ndjson:1 is not an event of a trace: .+: this whole trace is/,
    ],
    ['repeats the server of another', whole, whole, /b\.ndjson:1: server A has another trace, too/],
    ['lacks its start event', OF_A.slice(-1), '', /a\.ndjson:1: the start of server A is missing/],
  ] as const) {
    test(`are skipped with a reason if one ${what}`, (t) => {
      const { leftOut } = new Reader(t, writeFiles(t, inA, inB)).readOn();
      assert.equal(leftOut.length, 1);
      assert.match(leftOut[0] ?? '', why);
    });
  }

  test('are skipped with a reason if one is a directory', (t) => {
    const { leftOut } = new Reader(t, [temporaryDirectory(t), ...writeFiles(t, '')]).readOn();
    assert.match(leftOut[0] ?? '', /not a file: this whole trace is ignored/);
  });

  test('cause an error if all of them are invalid', (t) => {
    const reader = new Reader(t, writeFiles(t, 'hello\n', 'hello\n'));
    assert.throws(() => reader.readOn(), { message: /^\S+b\.ndjson:1 is not JSON$/ });
  });

  test('are skipped entirely after a bad line, and the others are still checked', (t) => {
    const events = simulatedEvents(3, 30);
    const [a = [], b = [], c = []] = tracesOf(events);
    const half = Math.floor(c.length / 2);
    const bad = `${asLines(c.slice(0, half))}oops\n${asLines(c.slice(half))}`;
    const paths = writeFiles(t, a, b, bad);
    const [, , path = ''] = paths;
    const reader = new Reader(t, paths).readOn();
    const start = `c.ndjson:${half + 1} is not JSON: this whole trace is ignored`;
    assert.ok(reader.leftOut.length === 1 && reader.leftOut[0]?.includes(start), reader.leftOut[0]);
    assert.deepEqual(reader.events, mergeTraces([a, b]));
    assert.deepEqual(reader.servers, [UIDS, ['A', 'B']]);
    const live = new LiveRun(UIDS, ['A', 'B']);
    assert.deepEqual(
      reader.events.flatMap((event) => live.observe(event) ?? []),
      [],
    );

    appendFileSync(path, asLines(c.slice(0, 1)));
    assert.deepEqual(reader.readOn().traces.leftOut, reader.leftOut);
    rmSync(path);
    writeFileSync(path, asLines(c));
    assert.deepEqual(reader.readOn().traces.leftOut, []);
    assert.match(reader.notes.at(-1) ?? '', /c\.ndjson was replaced: reading it again$/);
    assert.equal(reader.events.length, events.length);
  });
});

function liveRunOf(events: readonly TraceEvent[], most?: number): LiveRun {
  const live = new LiveRun(UIDS, UIDS, [], most);
  for (const event of events) live.observe(event);
  return live;
}

/** Returns the text of a page's status line. */
function newsOf(page: string): string {
  return /<p id="news" role="status">(.*?)<\/p>/s.exec(page)?.[1] ?? '';
}

suite('LiveRun', () => {
  test('draws the same diagram as the static renderer', () => {
    for (const name of ['02-duel', '11-lease-granted-renewed-handed-back']) {
      const events = eventsOfStory(name);
      const { diagram } = liveRunOf(events).latest();
      assert.deepEqual(diagram, diagramOf(events), name);
      const pictureIn = (page: string) => /<div id="picture">.*<aside>/s.exec(page)?.[0];
      const still = pictureIn(pageOf(diagram));
      assert.equal(pictureIn(livePageOf(liveRunOf(events).latest())), still ?? 'a picture');
    }
  });

  test('keeps only its latest part, and reports earlier violations', () => {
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
    const news = newsOf(livePageOf(live.latest(), 'hello'));
    assert.match(news, /^hello\nBefore this part, invariant 2 is violated\. Stability: .*server B/);
  });

  test('keeps the numbers of its rows when earlier rows are removed', () => {
    const events = simulatedEvents(3, 60);
    const { rows } = diagramOf(events, { uids: UIDS, traced: UIDS, violations: [] });
    const { diagram, rowsBefore } = liveRunOf(events, 400).latest();
    assert.ok(rowsBefore > 100);
    assert.equal(diagram.rows.at(-1)?.atMs, rows.at(-1)?.atMs);
    // A message in flight at the cut has a row on both sides or on neither, so allow some drift.
    const off = Math.abs(rowsBefore + diagram.rows.length - rows.length);
    assert.ok(off <= rows.length / 20, `${off} of ${rows.length}`);
  });
});

suite('The HTTP server of the live page', () => {
  test('serves only the page and its events, with a strict CSP', async (t) => {
    const { address } = await serverFor(t);
    const page = await ask(address);
    assert.equal(page.status, 200);
    assert.match(page.body, /^<!doctype html>/);
    const policy = String(page.headers['content-security-policy']);
    assert.match(policy, /^default-src 'none'; .*connect-src 'self'$/);
    assert.ok(page.body.includes(`content="${policy}"`));
    for (const path of ['/other', '//', '///[', '/%']) {
      assert.equal((await ask(address, { path })).status, 404, path);
    }
    const post = await ask(address, { method: 'POST' });
    assert.deepEqual([post.status, post.headers.allow], [405, 'GET, HEAD']);
    for (const path of ['/', '/events']) {
      const { status, body } = await ask(address, { path, method: 'HEAD' });
      assert.deepEqual([status, body], [200, '']);
    }
  });

  test('accepts only local names and IP addresses in the Host header', async (t) => {
    const { address } = await serverFor(t, { port: 0, host: 'LOCALHOST' });
    // Through a tunnel the port differs, and in a container the address does.
    const own = ['localhost', 'LocalHost:9000', '127.0.0.1:1', '[::1]:9000', '192.0.2.7'];
    const others = ['attacker.example', 'localhost.attacker.example:80', '127.0.0.1.a'];
    for (const host of [...own, ...others]) {
      const { status } = await ask(address, { headers: { host } });
      assert.equal(status, own.includes(host) ? 200 : 403, host);
    }
  });

  test('accepts the host name of a forwarded Codespaces port', () => {
    const env = {
      CODESPACE_NAME: 'Fuzzy-disco-7',
      GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN: 'app.github.dev',
    };
    const isOwn = (host: string, its = env) => isOwnHost(host, { port: 0 }, its);
    assert.ok(isOwn('fuzzy-disco-7-8080.app.github.dev'));
    assert.ok(!isOwn('other-disco-7-8080.app.github.dev'));
    assert.ok(!isOwn('fuzzy-disco-7-8080.attacker.example'));
    assert.ok(!isOwnHost('fuzzy-disco-7-8080.app.github.dev', { port: 0 }, {}));
  });

  test('pushes the page at first, and again whenever it changes', async (t) => {
    const server = await serverFor(t);
    server.show(livePageOf(NO_RUN, 'one'));
    const events = eventsOf(server.address);
    const news = async () => newsOf((await next(events)).data);
    assert.equal(await news(), 'one');
    assert.ok(server.hasReaders);
    for (const words of ['one', 'two', 'two', 'three']) server.show(livePageOf(NO_RUN, words));
    assert.deepEqual([await news(), await news()], ['two', 'three']);
  });

  test('skips outdated pages for a slow reader', async (t) => {
    const server = await serverFor(t);
    const events = eventsOf(server.address);
    await next(events);
    for (let n = 1; n <= 50; n += 1) server.show(livePageOf(NO_RUN, `${n}`.repeat(1_000_000)));
    let count = 1;
    while (!newsOf((await next(events)).data).startsWith('5050')) count += 1;
    assert.ok(count < 10, `${count}`);
  });

  test('sends a heartbeat every 15 s, since proxies close idle connections', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const { address } = await serverFor(t);
    const [response]: IncomingMessage[] = await once(request(`${address}events`).end(), 'response');
    t.mock.timers.tick(15_000);
    let sent = '';
    for await (const more of response ?? []) {
      sent += more;
      if (sent.endsWith('\n\n:\n\n')) return;
    }
    assert.fail('it ended');
  });

  test('reports that its port is in use', async (t) => {
    const port = Number(new URL((await serverFor(t)).address).port);
    const why = `^the page cannot be served at port ${port}: address already in use`;
    await assert.rejects(LiveServer.open(port), { message: new RegExp(why) });
  });
});

async function serverFor(
  t: TestContext,
  place: Parameters<typeof LiveServer.open>[0] = 0,
): Promise<LiveServer> {
  const server = await LiveServer.open(place);
  t.after(() => server.close());
  return server;
}

/** Sends an HTTP request. Unlike `fetch`, this can override the Host header. */
async function ask(address: string, options: RequestOptions = {}) {
  const asked = request(address, options).end();
  const [response]: IncomingMessage[] = await once(asked, 'response');
  assert.ok(response);
  const { statusCode: status, headers } = response;
  return { status, headers, body: await text(response) };
}

interface SentEvent {
  readonly name: string;
  readonly data: string;
}

/** Yields the server-sent events of the live page, parsed as a browser would. */
async function* eventsOf(address: string): AsyncGenerator<SentEvent, never> {
  const { body } = await fetch(`${address}events`);
  let left = '';
  for await (const more of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const blocks = (left + more).split('\n\n');
    left = blocks.pop() ?? '';
    for (const block of blocks) {
      const [, name, data] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? [];
      if (name !== undefined && data !== undefined) yield { name, data: JSON.parse(data) };
    }
  }
  assert.fail('the server sends no more');
}

/** Returns the next event that satisfies `isRight`. */
async function next(
  events: ReturnType<typeof eventsOf>,
  isRight: (event: SentEvent) => boolean = () => true,
): Promise<SentEvent> {
  for (;;) {
    const { value } = await events.next();
    if (isRight(value)) return value;
  }
}

suite('A live diagram', { concurrency: true }, () => {
  /** Follows files with these contents. */
  async function follow(t: TestContext, ...contents: readonly string[]) {
    const paths = writeFiles(t, ...contents);
    const said: string[] = [];
    const diagram = await LiveDiagram.open(paths, 0, (line) => said.push(line));
    const end = diagram.follow();
    t.after(async () => {
      diagram.close();
      await end.catch(() => {});
    });
    return { paths, said, end, events: eventsOf(diagram.address) };
  }

  const three = new HandMadeRun().startAll().tell('A', { event: 'stop' });
  const alone = new HandMadeRun(['A']).startAll();
  const silent = 'nothing heard of B, C for 25 s: killed, paused, or without its trace.';
  for (const [what, { events: told }, agoMs, news] of [
    ['names servers that have been silent for long', three, 60_000, silent],
    ['does not name servers after a short silence', three, 10_000, ''],
    ['does not name the silent server of a one-server cluster', alone, 60_000, ''],
  ] as const) {
    test(what, async (t) => {
      const begunMs = Date.now() - agoMs;
      const trace = asLines(told.map((event) => ({ ...event, at: begunMs + event.at })));
      const { events } = await follow(t, trace);
      const { data } = await next(events, (event) => event.data.includes('data-of="A"'));
      assert.equal(newsOf(data), news);
    });
  }

  test('says why a trace is skipped, and when it is read again', async (t) => {
    const { paths, said, events } = await follow(t, asLines(OF_A), 'hello\n');
    const [, bad = ''] = paths;
    const { data } = await next(events, (event) => event.data.includes('data-of="A"'));
    const [, why] = /<p id="bad" role="status">(.+)\.<\/p>/.exec(data) ?? [];
    assert.ok(why?.startsWith(`${bad}:1 is not JSON: this whole trace is ignored`), why);
    writeFileSync(bad, '');
    const again = `${bad} was replaced: reading it again`;
    await next(events, (event) => newsOf(event.data) === `${again}.`);
    assert.deepEqual(said, [`note: ${why}`, `note: ${again}`]);
  });

  test('fails if no trace is valid, and shows the reason on the page', async (t) => {
    const { paths, events, end } = await follow(t, '');
    await next(events);
    writeFileSync(paths[0] ?? '', 'hello\n');
    const why = /\S+a\.ndjson:1 is not JSON/;
    await assert.rejects(end, { message: why });
    const { data } = await next(events, ({ name }) => name === 'end');
    assert.match(data, new RegExp(`^It ended: ${why.source}\\.$`));
  });
});

suite('npm run watch', { concurrency: true }, () => {
  test('shows a run and its violations while the trace grows', async (t) => {
    const [path] = filesIn(t);
    const program = new Program(WATCH, [path]);
    t.after(() => program.signal('SIGKILL'));
    const events = eventsOf(await untilSaid(program, /http:\S+/));
    const run = runWithTwoValues();
    for (const count of [3, run.events.length - 1]) {
      const told = run.events.slice(0, count);
      writeFileSync(path, asLines(told));
      const { length } = diagramOf(told).rows;
      await next(events, ({ data }) => data.match(/<circle [^>]*data-of=/g)?.length === length);
    }
    writeFileSync(path, asLines(run.events));
    await untilSaid(program, /^invariant 2 is violated\. Stability.*\n {2}server B, instance 1, /m);
    assert.equal(program.stderr, '');
  });

  test('exits with 0 after Ctrl-C, even while a page is open', NEEDS_SIGNALS, async (t) => {
    const [path] = filesIn(t);
    const program = new Program(WATCH, [path]);
    t.after(() => program.signal('SIGKILL'));
    await next(eventsOf(await untilSaid(program, /http:\S+/)));
    program.signal('SIGINT');
    const { code, stderr } = await program.end();
    assert.deepEqual([code, stderr], [0, '']);
  });

  test('rejects invalid arguments with exit code 2', async () => {
    for (const [args, why] of [
      [[], /^error: missing required argument 'traces'; see --help\n$/],
      [['a', 'a'], /^error: a trace is given twice\n$/],
      [['a', '--port', '70000'], /^error: --port must be/],
      [['a', '--host', ''], /^error: --host must be like 0\.0\.0\.0, not ""\n$/],
    ] as const) {
      const { code, stderr } = await run(WATCH, ...args);
      assert.equal(code, 2);
      assert.match(stderr, why);
    }
    const help = await run(WATCH, '--help');
    assert.match(help.stdout, /Examples:\n {2}npm run watch -- a\.ndjson/);
  });
});

async function untilSaid(program: Program, pattern: RegExp): Promise<string> {
  const found = () => pattern.exec(program.stdout)?.[0];
  await new Promise<void>((said) => {
    program.onText(() => found() !== undefined && said());
    if (found() !== undefined) said();
    void program.exited.then(() => said());
  });
  return found() ?? assert.fail(`it said ${program.stdout}${program.stderr}`);
}
