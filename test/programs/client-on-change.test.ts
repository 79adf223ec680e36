/** Tests `client.ts --on-change` with real commands and a fake store. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { KeyValue } from '../../src/beyond/store/key-value.ts';
import type { Outcome } from '../../src/client/session.ts';
import type { KeyState } from '../../src/programs/client/format.ts';
import type { SendRequest } from '../../src/programs/client/hold.ts';
import { watchKey } from '../../src/programs/client/on-change.ts';
import { readClientOptions } from '../../src/programs/client/options.ts';
import { NEEDS_SH } from '../support/platform.ts';
import { temporaryDirectory } from '../support/processes.ts';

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
