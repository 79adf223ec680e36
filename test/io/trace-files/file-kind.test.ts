/** Tests that a program names the true reason when it is given a file of the wrong kind. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { refuseOtherKind } from '../../../src/io/trace-files/file-kind.ts';
import { readTraces } from '../../../src/io/trace-files/read-traces.ts';
import { readHistory } from '../../../src/programs/check/read-history.ts';
import { run } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';
import { writeFiles } from '../../support/trace-files.ts';

const TRACE = join(PROJECT, 'test/stored-data/1.22/A.ndjson');
const HISTORY = join(PROJECT, 'test/stored-data/1.0/history.ndjson');
const FILES = [
  ['trace', TRACE],
  ['history', HISTORY],
  ['history', join(PROJECT, 'test/stored-data/1.0/store-history.ndjson')],
  ['journal', join(PROJECT, 'test/stored-data/1.22/store/A.journal')],
  ['state file', join(PROJECT, 'test/stored-data/1.22/plain/A.json')],
  ['state file', join(PROJECT, 'test/stored-data/preview/plain/A.json')],
  ['story', join(PROJECT, 'test/stories/02-duel.txt')],
  ['story', join(PROJECT, 'test/stories/textbook/3-a-gap.txt')],
] as const;

test('refuseOtherKind tells each kind of file from all others', () => {
  for (const [kind, path] of FILES) {
    for (const [expected] of FILES) {
      const check = () => refuseOtherKind(path, expected);
      if (kind === expected) check();
      else assert.throws(check, { message: new RegExp(` is a ${kind}, not a ${expected}: `) });
    }
  }
});

test('the readers of histories, traces and stories name the kind of a wrong file', async () => {
  assert.throws(() => readHistory([HISTORY, TRACE]), /A\.ndjson is a trace, not a history: /);
  assert.throws(() => readTraces([TRACE, HISTORY]), /y\.ndjson is a history, not a trace: /);
  const { stderr } = await run('src/programs/story/story.ts', TRACE);
  assert.match(stderr, /A\.ndjson is a trace, not a story: /);
});

test('readHistory does not take the version of another format for a newer one', (t) => {
  const operation = { client: 'c', op: 'read', value: null, call: 1, return: 2, outcome: 'ok' };
  for (const line of [{ event: 'start', version: 3 }, { version: '1.2.0' }]) {
    const paths = writeFiles(t, [operation, line]);
    assert.throws(() => readHistory(paths), /:2 is not an operation of a history: /);
  }
});
