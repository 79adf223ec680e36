/** Tests that only their owner can read the files with values that programs write. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { writeOutput } from '../../../src/io/cli/write-output.ts';
import { TraceFile } from '../../../src/io/trace-files/trace-file.ts';
import { NEEDS_FILE_MODES } from '../../support/platform.ts';
import { nodeArgumentsFor, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';

const DIAGRAM = { name: 'the diagram', sign: 'diagram' };

function createPublicFile(t: TestContext): string {
  const path = join(temporaryDirectory(t), 'file');
  writeFileSync(path, '');
  chmodSync(path, 0o644);
  return path;
}

function modeOf(path: string): number {
  return statSync(path).mode & 0o777;
}

for (const [name, write] of Object.entries({
  trace: (path: string) => new TraceFile(path).close(),
  diagram: (path: string) => writeOutput(DIAGRAM, path, 'diagram'),
})) {
  test(`a ${name} gets mode 600, whether its file is new or not`, NEEDS_FILE_MODES, (t) => {
    for (const path of [join(temporaryDirectory(t), 'new'), createPublicFile(t)]) {
      write(path);
      assert.equal(modeOf(path), 0o600);
    }
  });
}

test('an output without values keeps its mode', NEEDS_FILE_MODES, (t) => {
  const path = createPublicFile(t);
  writeOutput({ ...DIAGRAM, isPublic: true }, path, 'diagram');
  assert.equal(modeOf(path), 0o644);
});

test('the file to which an export is redirected gets mode 600', NEEDS_FILE_MODES, (t) => {
  const path = createPublicFile(t);
  const file = openSync(path, 'w');
  const backup = join(PROJECT, 'test/stored-data/1.22/store');
  const args = [...nodeArgumentsFor('src/programs/rescue/rescue.ts'), backup, '--export'];
  const { status } = spawnSync(process.execPath, args, { stdio: ['ignore', file, 'ignore'] });
  closeSync(file);
  assert.deepEqual([status, modeOf(path)], [0, 0o600]);
});
