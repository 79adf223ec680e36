/** Tests `npm run rewrite`, and the report of stale files, in an edited copy of the project. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { copySources } from '../programs/book/project-copy.ts';
import { copyTree } from '../support/copy.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { editSource, readSourceFile } from '../support/sources.ts';

const REWRITE = 'test/tools/rewrite/rewrite.ts';

/** Copies the project, and edits one file. Returns a function that runs Node in the copy. */
function editCopy(t: TestContext, file: string, pattern: RegExp, replacement: string) {
  const root = temporaryDirectory(t);
  copySources(root);
  copyTree(join(PROJECT, 'test/stored-data/1.22/plain'), join(root, 'state')); // as after chapter 1
  symlinkSync(join(PROJECT, 'node_modules'), join(root, 'node_modules'), 'junction');
  writeFileSync(join(root, file), editSource(file, [pattern, replacement]));
  const listVersions = () =>
    ['src', 'test'].flatMap((folder) =>
      listFiles(join(root, folder), '', { recursive: true }).map((name) => {
        const { mtimeMs } = statSync(join(root, folder, name));
        return `${folder}/${name} ${mtimeMs}`;
      }),
    );
  return (...args: string[]) => {
    const before = new Set(listVersions());
    const options = { cwd: root, encoding: 'utf8' } as const;
    const exit = spawnSync(process.execPath, ['--import', 'tsx', ...args], options);
    const changed = listVersions().filter((version) => !before.has(version));
    return { ...exit, written: changed.map((version) => version.replace(/ .*/, '')).sort() };
  };
}

test('after a timer is changed, the report names the remedy, and one rewrite is enough', (t) => {
  const node = editCopy(t, 'src/resolution-strategy.ts', /const SILENCE_MS = /, '$&-20 + ');
  const report = node('test/quick.ts', 'test/protocol/stories.test.ts');
  assert.equal(report.status, 1);
  assert.match(
    report.stdout,
    /^✖ stale .*\n(?:test\/stories\/\S+:\d+\n {2}- .*\n {2}\+ .*\n)+.*npm run rewrite$/m,
  );
  assert.doesNotMatch(report.stdout, /failing tests/);

  const { status, stdout, stderr, written } = node(REWRITE);
  assert.equal(status, 0, stderr);
  assert.deepEqual(stdout.match(/(?<=^rewrote ).*/gm)?.sort(), written);
  for (const kind of [
    'test/stories/',
    'src/docs/timers',
    'src/docs/tutorial/',
    'src/docs/pictures/stories/',
  ]) {
    assert.ok(
      written.some((path) => path.startsWith(kind)),
      kind,
    );
  }
  assert.ok(!written.some((path) => path.startsWith('test/stored-data/')));
  const again = node(REWRITE);
  assert.deepEqual([again.status, again.written], [0, []]);
});

test('after the lease is changed, rewrite names the wait with which a story shows its bug', (t) => {
  const node = editCopy(t, 'src/master-strategy.ts', /const LEASE_WINDOW_MS = /, '$&0.6 * ');
  const { status, stdout, stderr } = node(REWRITE);
  assert.equal(status, 0, stderr);
  const story = 'test/stories/09-cut-off-master.txt';
  const warning = new RegExp(`^warning: ${story} no longer shows .*: change "wait (\\d+)"`, 'm');
  const waitsMs = readSourceFile(story).match(/(?<=^wait )\d+/gm) ?? [];
  assert.equal(Number(warning.exec(stdout)?.[1]), Math.max(...waitsMs.map(Number)), stdout);
});

test('rewrite fails, and writes nothing, if one vote is made a quorum', (t) => {
  const node = editCopy(t, 'src/composable-paxos.ts', /function quorumOf\(.*\{/, '$& return 1;');
  const { status, stderr, written } = node(REWRITE);
  assert.deepEqual([status, written], [1, []]);
  assert.match(stderr, /^test\/stories\/02-duel\.txt: invariant \d+ is violated/m);
  assert.match(stderr, /^test\/stories\/textbook\//m);
});

test('rewrite fails, and writes nothing, if no server takes over from a dead proposer', (t) => {
  const node = editCopy(t, 'src/resolution-strategy.ts', /const SILENCE_MS = /, '$&1e9 + ');
  const { status, stderr, written } = node(REWRITE);
  assert.deepEqual([status, written], [1, []]);
  assert.match(stderr, /^test\/stories\/03-orphan\.txt: .* not learned "orphan"/m);
});
