/** Tests `removeTree`. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { NEEDS_JUNCTIONS } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';

test('removeTree removes a directory whose name is not ASCII, and ignores a missing one', (t) => {
  const parent = temporaryDirectory(t);
  mkdirSync(join(parent, 'Zoë', 'state'), { recursive: true });
  writeFileSync(join(parent, 'Zoë', 'state', 'A.json'), '');
  removeTree(join(parent, 'Zoë'));
  removeTree(join(parent, 'missing'));
  assert.deepEqual(readdirSync(parent), []);
});

test('removeTree keeps the files behind a link', NEEDS_JUNCTIONS, (t) => {
  const [removed, kept] = [temporaryDirectory(t), temporaryDirectory(t)];
  writeFileSync(join(kept, 'A.json'), '');
  symlinkSync(kept, join(removed, 'link'), 'junction');
  removeTree(removed);
  assert.deepEqual(readdirSync(kept), ['A.json']);
});
