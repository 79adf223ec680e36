/** Tests how `npm test` runs and reports, on small test files that go wrong on purpose. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LOOPBACK } from '../../src/io/processes/free-port.ts';
import { NEEDS_SIGNALS } from '../support/platform.ts';
import { startProgram, TEST_TIMEOUT_MS, temporaryDirectory } from '../support/processes.ts';
import { projectUrl } from '../support/project.ts';
import { withDeadline } from '../support/timeouts.ts';
import { transpileText } from './transpile.ts';

/** Runs these sources in one process, as the test files `1.mjs`, `2.mjs` and so on. */
async function startRun(t: TestContext, sources: string[], options = {}) {
  const defaults = { isNamed: false, deadlineMs: TEST_TIMEOUT_MS, env: {}, nodeFlags: [] };
  const bundles = temporaryDirectory(t);
  const files = sources.map((source, index) => {
    const file = `${index + 1}.mjs`;
    writeFileSync(join(bundles, file), `import { suite, test } from 'node:test';\n${source}`);
    return file;
  });
  const run = { ...defaults, command: 'npm test', files, groups: [{ files }], bundles, ...options };
  const program = `import { runTests } from "./test/tools/runner/run-tests.ts";
    const run = ${JSON.stringify(run)};
    Object.assign(process.env, run.env);
    await runTests(run, { ...run, locate: (file) => run.bundles + '/' + file });`;
  await transpileText(program, join(bundles, 'run.mjs'));
  return startProgram(t, join(bundles, 'run.mjs'), []);
}

async function reportOf(t: TestContext, code: number, sources: string[], options = {}) {
  const exit = await (await startRun(t, sources, options)).end();
  assert.deepEqual([exit.code, exit.stderr], [code, ''], exit.stdout);
  assert.match(exit.stdout, /\nℹ tests [1-9]\n(?:ℹ .*\n)+$/);
  return exit.stdout;
}

const PASSING = `test('passes', () => {});`;

test('the report has a failure in full, and the command that repeats only its file', async (t) => {
  const failing = `suite('sums', () => { test('add up', () => { throw Error('off by 1'); }); });`;
  const report = await reportOf(t, 1, [PASSING, failing, PASSING]);
  assert.match(report, /^✖ sums > add up\n {2}in 2\.mjs\n {2}Error: off by 1\n +at .*2\.mjs:2/m);
  assert.match(report, /^To repeat them: npm test -- 2\.mjs$/m);
  assert.doesNotMatch(report, /passes/);
});

test('the report summarises many failures, unless their files were named', async (t) => {
  const failing = `for (const n of '1234567') test(n, () => { throw 'x\\n'.repeat(50) + 'end'; });`;
  const summary = await reportOf(t, 1, [failing]);
  assert.match(summary, /^… and 2 more$/m);
  assert.doesNotMatch(summary, /end$|✖ 6/m);
  assert.equal((await reportOf(t, 1, [failing], { isNamed: true })).match(/end$/gm)?.length, 7);
  assert.match(await reportOf(t, 1, [failing], { isNamed: true, hasFolder: true }), /and 2 more/);
});

test('the report names the command that rewrites a stale file', async (t) => {
  const stale = `test('stale', () => { throw Object.assign(Error(), { code: 'STALE_FILE' }); });`;
  assert.match(await reportOf(t, 1, [stale, PASSING]), /run: npm run rewrite/);
});

test('the report lists the tests of named files, and why a test was skipped', async (t) => {
  const skipped = `test('flies', { skip: 'no wings' }, () => {});`;
  const report = await reportOf(t, 0, [PASSING, skipped], { isNamed: true });
  assert.match(report, /^✔ passes /m);
  assert.match(report, /^skipped \(no wings\): flies$/m);
});

test('the report lists the slowest files, the slowest first', async (t) => {
  const slow = `test('waits', () => new Promise((resolve) => setTimeout(resolve, 4000)));`;
  const options = { groups: [1, 2, 3].map((n) => ({ files: [`${n}.mjs`] })), listedSlowest: 2 };
  const report = await reportOf(t, 0, [PASSING, slow, PASSING], options);
  assert.match(report, /^slowest files:\n(?: +\d+ s {2}\d\.mjs\n){2}\n/m);
  const seconds = Array.from(report.matchAll(/^ +(\d+) s /gm), ([, time]) => Number(time));
  assert.deepEqual(
    seconds,
    seconds.toSorted((a, b) => b - a),
  );
  assert.match(report, /^ +[1-9]\d* s {2}2\.mjs$/m);
});

test('the report shows why a file cannot be loaded', async (t) => {
  const report = await reportOf(t, 1, [PASSING, `throw new Error('no such story');`]);
  assert.match(report, /no such story[\s\S]*^To repeat them: npm test -- .*2\.mjs$/m);
});

test('the report shows an error that is thrown after its test has ended', async (t) => {
  const late = `test('ends early', () => { setTimeout(() => { throw Error('too late'); }, 50); });`;
  assert.match(await reportOf(t, 1, [late]), /too late/);
});

test('a test that exits its process with 0 fails by name', async (t) => {
  assert.match(await reportOf(t, 1, [`test('quits', () => process.exit(0));`]), /^✖ quits$/m);
});

test("the user's variables do not reach a test, except the settings of the tests", async (t) => {
  const env = { FORCE_COLOR: '1', PAXOS_KEY: 'k', LC_ALL: 'tr_TR', UNHEARD_OF: '1', CHROMIUM: 'c' };
  const source = `test('prints', () => {
    console.log(${JSON.stringify(Object.keys(env))}.filter((name) => name in process.env));
  });`;
  assert.match(await reportOf(t, 0, [source], { env, isNamed: true }), /^\[ 'CHROMIUM' \]$/m);
});

for (const [what, body] of [
  ['loops for ever', 'for (;;);'],
  ['waits for ever', 'return new Promise(() => setInterval(() => {}, 1000));'],
  ['leaves a timer running', 'setInterval(() => {}, 1000);'],
]) {
  test(`a test that ${what} fails by name`, async (t) => {
    const sources = [`test('the culprit', () => { ${body} });`];
    const report = await reportOf(t, 1, sources, { deadlineMs: 5_000 });
    assert.match(report, /^✖ .*the culprit\n {2}in 1\.mjs\n {2}Stuck for 5 s/m);
  });
}

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test(`${signal} to a run ends a server that a busy test started`, NEEDS_SIGNALS, async (t) => {
    const listener = createServer().listen(0, LOOPBACK);
    t.after(() => listener.close());
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    const server = `process.on('SIGTERM', () => {}); net.connect(${port}, '${LOOPBACK}')`;
    const source = `import { spawnGroup } from "${projectUrl('test/support/process-group.ts')}";
      test('loops', () => { spawnGroup(process.execPath, ['-e', "${server}"], {}); for (;;); });`;
    const run = await startRun(t, [source], { nodeFlags: ['--import', 'tsx'] });
    const [socket] = await withDeadline(
      "the test's child to connect",
      once(listener, 'connection'),
    );
    t.after(() => socket.destroy());
    run.signal(signal);
    await withDeadline("the test's child to end", once(socket.resume(), 'close'));
    assert.equal((await run.end()).code, signal === 'SIGINT' ? 130 : null);
  });
}
