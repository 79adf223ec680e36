/** Tests `client.ts --on-change` with real commands and a fake store. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, createReadStream, openSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import type { Outcome } from '../../../src/layers/clients/session.ts';
import type { KeyState } from '../../../src/programs/client/format.ts';
import type { SendRequest } from '../../../src/programs/client/hold.ts';
import { watchKey } from '../../../src/programs/client/on-change.ts';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { KeyValue } from '../../../src/store/machine/key-value.ts';
import { NEEDS_SH } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const refusal: Outcome = { outcome: 'refused', lastWord: 'A says: not so' };

/**
 * Returns a fake store that applies the next line at each query; a `null` line makes that query
 * time out. The returned signal aborts after the last line.
 */
function createFakeStore(lines: readonly (string | null)[], queryType: 'quorum_query' | 'query') {
  const machine = new KeyValue();
  const controller = new AbortController();
  const remaining = [...lines];
  let instanceNumber = 0;
  const ask: SendRequest = async (request) => {
    if (request.type !== queryType || !('query' in request)) return refusal;
    if (remaining.length === 0) controller.abort();
    const line = remaining.shift();
    if (line === null) return { outcome: 'unknown', lastWord: 'no server has answered' };
    instanceNumber += 1;
    if (line !== undefined) machine.apply(line, instanceNumber);
    const header = { requestId: '0000000000000001-1-1', instanceNumber };
    const found = machine.query(request.query);
    const reply = { type: 'found', ...header, found, isCurrent: true } as const;
    return { outcome: 'answered', server: 'A', reply };
  };
  return { ask, signal: controller.signal };
}

/** Returns a command for a script. Its `output` resolves when all its processes have ended. */
function withPipe(t: TestContext, script: string) {
  const pipe = join(temporaryDirectory(t), 'output');
  execFileSync('mkfifo', [pipe]);
  const reader = createReadStream(pipe, 'utf8');
  const parts: unknown[] = [];
  reader.on('data', (part) => parts.push(part));
  const output = once(reader, 'end').then(() => parts.join(''));
  const command = ['sh', '-c', `exec > "$0"; ${script}`, pipe];
  return { command, pipe, said: once(reader, 'data'), output };
}

function imitateWindows(t: TestContext): void {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'win32' });
  t.after(() => Object.defineProperty(process, 'platform', { value: platform }));
}

test('--hold is refused on Windows, where it could not stop its command', (t) => {
  imitateWindows(t);
  const args = ['A', '--hold', 'job', '--', 'ls'];
  assert.throws(() => readClientOptions(args, 'keys'), /--hold does not run on Windows/);
});

suite('A client with --on-change', () => {
  const lines = ['set other x', 'set "a b" "dark blue"', 'set other y', 'delete "a b"'];

  for (const queryType of ['quorum_query', 'query'] as const) {
    test(`prints the key at the start and after each change, using ${queryType}`, async () => {
      const reported: KeyState[] = [];
      const { ask, signal } = createFakeStore(lines, queryType);
      await watchKey(
        ask,
        { key: 'a b', command: [] },
        (keyState) => reported.push(keyState),
        signal,
      );
      const missingKey = { key: 'a b', value: null, version: null };
      assert.deepEqual(reported, [
        missingKey,
        { key: 'a b', value: 'dark blue', version: '2' },
        missingKey,
      ]);
    });
  }

  test('runs the command for each value, even if the command fails', NEEDS_SH, async (t) => {
    const stderrLines: string[] = [];
    t.mock.method(console, 'error', (line: string) => stderrLines.push(line));
    const file = join(temporaryDirectory(t), 'out');
    writeFileSync(file, '');
    const script =
      'echo "$KEY_NAME=$(printenv KEY_VALUE || echo none) $KEY_VERSION" >> "$0"; exit 3';
    const { ask, signal } = createFakeStore(['set k 1', null, 'set k "2 3"', 'delete k'], 'query');
    const command = ['sh', '-c', script, file];
    await watchKey(
      ask,
      { key: 'k', command },
      () => assert.fail('the value must not be printed'),
      signal,
    );
    assert.equal(readFileSync(file, 'utf8'), 'k=1 1\nk=2 3 2\nk=none \n');
    const exitMessage = 'error: sh ended with exit code 3';
    assert.deepEqual(stderrLines, [
      exitMessage,
      'cannot read the current value of k: no server has answered',
      exitMessage,
      exitMessage,
    ]);
  });

  test('goes on after a command that cannot be started', NEEDS_SH, async (t) => {
    const stderr = t.mock.method(console, 'error', () => {});
    const { ask, signal } = createFakeStore(['set k 1', 'set k 2'], 'query');
    const script = join(temporaryDirectory(t), 'script');
    writeFileSync(script, '#!/bin/sh\n', { mode: 0o755 });
    const writer = openSync(script, 'r+'); // Linux refuses to run a file that is being written
    t.after(() => closeSync(writer));
    await watchKey(ask, { key: 'k', command: [script] }, () => {}, signal);
    assert.equal(stderr.mock.callCount(), process.platform === 'linux' ? 2 : 0);
  });

  test("stops its command's children when it is stopped", NEEDS_SH, async (t) => {
    const { command, said, output } = withPipe(t, 'sh -c "echo ready; sleep 30; echo late"; :');
    const { ask } = createFakeStore(['set k 1'], 'query');
    const controller = new AbortController();
    const watching = watchKey(ask, { key: 'k', command }, () => {}, controller.signal);
    await said;
    controller.abort();
    await watching;
    assert.equal(await output, 'ready\n');
  });

  test('leaves alone a daemon that a finished command has started', NEEDS_SH, async (t) => {
    const script = '(while [ ! -e "$0.go" ]; do sleep 0.05; done; echo alive) &';
    const { command, pipe, output } = withPipe(t, script);
    const { ask, signal } = createFakeStore(['set k 1'], 'query');
    await watchKey(ask, { key: 'k', command }, () => {}, signal);
    writeFileSync(`${pipe}.go`, '');
    assert.equal(await output, 'alive\n');
  });

  test('stops its command with taskkill on an imitated Windows', NEEDS_SH, async (t) => {
    const { command, said, pipe, output } = withPipe(t, 'echo ready; exec sleep 30');
    const taskkill = '#!/bin/sh\necho "$1 $2 $3" > "$0.args"; kill "$4"\n';
    writeFileSync(join(dirname(pipe), 'taskkill'), taskkill, { mode: 0o755 });
    const { PATH } = process.env;
    process.env['PATH'] = `${dirname(pipe)}:${PATH}`;
    t.after(() => Object.assign(process.env, { PATH }));
    imitateWindows(t);
    const { ask } = createFakeStore(['set k 1'], 'query');
    const controller = new AbortController();
    const watching = watchKey(ask, { key: 'k', command }, () => {}, controller.signal);
    await said;
    controller.abort();
    await Promise.all([watching, output]);
    assert.equal(readFileSync(join(dirname(pipe), 'taskkill.args'), 'utf8'), '/T /F /PID\n');
  });

  test('fails if the servers refuse its query because they run without --store', async () => {
    const ask: SendRequest = async () => refusal;
    const watching = watchKey(
      ask,
      { key: 'k', command: [] },
      () => {},
      new AbortController().signal,
    );
    await assert.rejects(watching, /refused permanently: A says: not so/);
  });
});

test('--on-change parses valid options and rejects invalid ones', () => {
  const parseTask = (...args: string[]) => readClientOptions(args, 'keys').task;
  assert.deepEqual(parseTask('A', '--on-change', 'k'), {
    kind: 'on change',
    key: 'k',
    command: [],
  });
  assert.deepEqual(parseTask('--any', '--on-change=k', '--', 'ls', '-la'), {
    kind: 'on change',
    key: 'k',
    command: ['ls', '-la'],
  });
  const longKey = '🔑'.repeat(200);
  assert.deepEqual(parseTask('A', '--on-change', longKey), {
    kind: 'on change',
    key: longKey,
    command: [],
  });
  const invalidCases: readonly [RegExp, ...string[]][] = [
    [/put its command after --/, 'A', '--on-change', 'k', 'ls'],
    [
      /--hold cannot be combined with --on-change/,
      'A',
      '--on-change',
      'k',
      '--hold',
      'job',
      '--',
      'ls',
    ],
    [/1 to 200 characters/, 'A', '--on-change', 'x'.repeat(201)],
    [/no server is named/, '--on-change', 'k'],
    [/until Ctrl-C: leave out --timeout/, 'A', '--on-change', 'k', '--timeout', '5'],
  ];
  for (const [pattern, ...args] of invalidCases) assert.throws(() => parseTask(...args), pattern);
});
