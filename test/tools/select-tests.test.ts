/** Tests which files `npm test -- PATH` runs. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { isForLearners } from './learner-tests.ts';
import { selectTests } from './select-tests.ts';
import { findTestFiles } from './test-files.ts';

const CHAIN = 'test/protocol/chain.test.ts';
const SOCKET = 'test/io/socket-errors.test.ts';
const FLAGS = 'test/io/flags.test.ts';
const SERVER = 'test/programs/server-and-client.test.ts';
const SOURCES = ['chain', 'digest', 'slow', 'untested', 'io/udp/socket'].map(
  (name) => `src/${name}.ts`,
);

test('selectTests finds the tests of a path, and fails for a path without any', (t) => {
  const root = temporaryDirectory(t);
  for (const path of [
    ...SOURCES,
    'client.ts',
    CHAIN,
    SOCKET,
    FLAGS,
    SERVER,
    'test/protocol/slow.long.ts',
  ]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), '');
  }
  writeFileSync(
    join(root, FLAGS),
    ['digest', 'chain', 'io/udp/socket'].map((name) => `import "../../src/${name}.ts";`).join(''),
  );
  const select = (...paths: string[]) => selectTests('.test.ts', paths, root);

  assert.deepEqual(select(), [FLAGS, SOCKET, SERVER, CHAIN]);
  assert.deepEqual(select('src/chain.ts', join(root, CHAIN)), [CHAIN]);
  assert.deepEqual(select('src/digest.ts'), [FLAGS]);
  assert.deepEqual(select('client.ts'), [SERVER]);
  assert.deepEqual(select('src/io/udp/socket.ts'), [SOCKET]);
  assert.deepEqual(select('src/io/udp'), [FLAGS]);
  for (const path of ['./src/io/', 'test/io']) assert.deepEqual(select(path), [FLAGS, SOCKET]);
  assert.throws(() => select(CHAIN, 'src/untested.ts'), /src\/untested\.ts has no /);
  assert.throws(() => select('src/slow.ts'), /npm run test:long -- src\/slow\.ts/);
  assert.throws(() => select('src/typo.ts'), /does not exist/);
});

test('selectTests finds the stories for a core file or a story, and the checks of a page', () => {
  for (const [path, expected] of [
    ['src/chain.ts', 'test/protocol/stories.test.ts'],
    ['test/stories', 'test/protocol/stories.test.ts'],
    ['README.adoc', 'test/docs/derived-files.test.ts'],
  ] as const) {
    assert.ok(selectTests('.test.ts', [path]).includes(expected), path);
  }
});

test('selectTests adds to the long tests every file that npm test samples or leaves out', () => {
  const isSampled = (file: string) =>
    /\b(?:quickOrLong|quickSample|longTest)\(/.test(readFileSync(join(PROJECT, file), 'utf8'));
  const others = findTestFiles('.test.ts').filter(
    (file) => isSampled(file) || !isForLearners(file),
  );
  assert.deepEqual(selectTests('.long.ts', []), [...findTestFiles('.long.ts'), ...others]);
});
