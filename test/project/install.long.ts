/** Tests that the build of an install delivers the package's entry points, or fails. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { copySources } from '../programs/book/project-copy.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { readSourceFile } from '../support/sources.ts';
import { swapIn } from '../tools/package/swap.ts';

const { dependencies } = JSON.parse(readSourceFile('package.json'));
const BUILD_PACKAGES = [...Object.keys(dependencies), 'typescript', '@types'];
const GLOBAL_INSTALL = 'install --global . --prefix global';

/** Copies the project, and links these packages into it. */
function createCheckout(t: TestContext, packages: readonly string[]) {
  const root = temporaryDirectory(t);
  copySources(root);
  mkdirSync(join(root, 'node_modules'));
  for (const path of packages.map((name) => join('node_modules', name))) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    symlinkSync(join(PROJECT, path), join(root, path), 'junction');
  }
  const shell = (command: string, variables: object = {}) => {
    const env = { ...process.env, npm_config_local_prefix: root, ...variables };
    return spawnSync(command, { cwd: root, env, encoding: 'utf8', shell: true });
  };
  /** Runs `prepare` as `npm install` in the checkout does. */
  const prepare = (variables: object = {}) =>
    shell('node test/tools/package/prepare.mjs', { npm_command: 'install', ...variables });
  return { root, prepare, npm: (args: string) => shell(`npm ${args} --offline --no-audit`) };
}

test('an install in a checkout builds the package', (t) => {
  const { root, prepare } = createCheckout(t, BUILD_PACKAGES);
  const { status, stderr } = prepare({ TMPDIR: join(root, 'node_modules') }); // as pnpm sets it
  assert.deepEqual([status, stderr], [0, '']);
  assert.ok(existsSync(join(root, 'dist/types/src/chain.ts')));
  assert.ok(existsSync(join(root, 'dist/src/library/exports/testing.cjs')));
});

/** Writes these files to a new folder of `root`, and returns the folder's path. */
function writeFolder(root: string, name: string, files: Readonly<Record<string, string>>): string {
  const folder = join(root, name);
  mkdirSync(folder);
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text);
  return folder;
}

test('a build that fails at its last step has not touched dist/, and leaves nothing', (t) => {
  const { root, prepare } = createCheckout(t, BUILD_PACKAGES);
  const dist = writeFolder(root, 'dist', { 'chain.js': 'in use' });
  writeFileSync(join(root, 'src/library/exports/index.ts'), "throw new Error('cannot load');");
  const before = readdirSync(root);
  const { status, stderr } = prepare({ npm_command: 'pack' });
  assert.equal(status, 1);
  assert.match(stderr, /cannot load/);
  assert.deepEqual([readdirSync(root), readdirSync(dist)], [before, ['chain.js']]);
  assert.equal(readFileSync(join(dist, 'chain.js'), 'utf8'), 'in use');
});

test('swapIn adds, replaces and removes files, and leaves an unchanged file alone', (t) => {
  const [built, target] = [temporaryDirectory(t), temporaryDirectory(t)];
  writeFolder(built, 'folder', { added: 'new', changed: 'new', same: 'old' });
  const folder = writeFolder(target, 'folder', { changed: 'old', removed: 'old', same: 'old' });
  const { ino } = statSync(join(folder, 'same'));
  swapIn(built, target);
  assert.deepEqual(readdirSync(folder), ['added', 'changed', 'same']);
  assert.equal(readFileSync(join(folder, 'changed'), 'utf8'), 'new');
  assert.equal(statSync(join(folder, 'same')).ino, ino);
});

test('without TypeScript, only an install in the checkout itself succeeds', (t) => {
  const { prepare, npm } = createCheckout(t, Object.keys(dependencies));
  assert.equal(prepare().status, 0);
  for (const args of [GLOBAL_INSTALL, 'run prepack']) {
    const { status, stderr } = npm(args);
    assert.equal(status, 1, args);
    assert.match(stderr, /TypeScript is not installed; run "npm ci --include=dev"/);
  }
});

test('a global install of a checkout without its dependencies fails, and says why', (t) => {
  const { status, stderr } = createCheckout(t, []).npm(GLOBAL_INSTALL);
  assert.equal(status, 1);
  assert.match(stderr, /without its dependencies; run "npm ci"/);
});
