import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import { temporaryDirectory } from '../../support/processes.ts';

test('listFiles leaves out the files of Finder, Explorer and editors', (t) => {
  const directory = temporaryDirectory(t);
  const strays = ['.DS_Store', '._a.txt', 'Thumbs.db', '.#a.txt', '#a.txt#', 'a.txt~', '~$a.txt'];
  for (const folder of ['', 'sub', '.history']) {
    mkdirSync(join(directory, folder), { recursive: true });
    for (const name of ['a.txt', ...strays]) writeFileSync(join(directory, folder, name), '');
  }
  assert.deepEqual(listFiles(directory, '.txt'), ['a.txt']);
  assert.deepEqual(listFiles(directory, '.txt', { recursive: true }), ['a.txt', 'sub/a.txt']);
});
