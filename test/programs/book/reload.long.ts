/** Tests that the served book recovers from faults whose cause is not in the project's files. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { appendFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { stop } from 'esbuild';
import { LiveSite } from '../../../src/programs/book/live-site.ts';
import { SCRIPT, STYLE_SHEET } from '../../../src/programs/book/render/layout.ts';
import * as data from '../../../src/programs/book/site-data.ts';
import { NEEDS_JUNCTIONS } from '../../support/platform.ts';
import { startProgram, temporaryDirectory } from '../../support/processes.ts';
import { ESBUILD_FLAG, kill, watchChildren } from '../child-processes.ts';
import { BOOK, CORE, copyProject, SAMPLE_PAGE, STORY } from './project-copy.ts';

const STORY_SCRIPT = data.scriptPathOf(data.STORY_SCRIPTS, STORY);
const BREAK_SCRIPT = data.scriptPathOf(data.BREAK_SCRIPTS, 'src/sample.adoc/1');
const RUNS = [STORY_SCRIPT, BREAK_SCRIPT];
const BUNDLES = [STYLE_SHEET, SCRIPT, data.GAMES_SCRIPT, data.PRACTICE_SCRIPT];
/** Matches the script of a story that could not run. */
const FAILED_RUN = /\{"error":/;

function createProject(t: TestContext): string {
  const root = temporaryDirectory(t);
  copyProject(root);
  return root;
}

/** Runs `action` while the project has no dependencies, as in the middle of `npm ci`. */
async function duringReinstall(root: string, action: () => Promise<unknown>): Promise<void> {
  renameSync(join(root, 'node_modules'), join(root, 'removed'));
  await action();
  renameSync(join(root, 'removed'), join(root, 'node_modules'));
}

/** Starts a program of the project at `root`. Returns it, and a function that requests a path. */
async function serve(t: TestContext, root: string, file: string) {
  const program = startProgram(t, join(root, file), ['--port', '0']);
  const [url] = await program.waitForOutput(/http:\S+/);
  const get = async (path: string) => {
    const response = await fetch(url + path);
    return { status: response.status, text: await response.text() };
  };
  return { program, get };
}

test('LiveSite serves each kind of bundle and run after esbuild has died', async (t) => {
  await stop();
  const processes: ChildProcess[] = [];
  watchChildren(t, ESBUILD_FLAG, (child) => processes.push(child));
  const root = createProject(t);
  await new LiveSite(root, () => {}).read(STYLE_SHEET);
  const site = new LiveSite(root, () => {});
  for (const path of [...BUNDLES, ...RUNS]) {
    await kill(processes.at(-1));
    const content = await site.read(path);
    assert.ok(typeof content === 'string' && !FAILED_RUN.test(content), path);
  }
});

test("LiveSite keeps a reader's edit out of the exercises if esbuild dies twice", async (t) => {
  await stop();
  const root = createProject(t);
  const site = new LiveSite(root, () => {});
  appendFileSync(join(root, CORE), 'console.log("xylophone");\n');
  let spawns = 0;
  watchChildren(t, ESBUILD_FLAG, (child) => ++spawns <= 2 && child.kill('SIGKILL'));
  await assert.rejects(site.read(data.PRACTICE_SCRIPT));
  assert.ok(!String(await site.read(data.PRACTICE_SCRIPT)).includes('xylophone'));
});

test('LiveSite repeats a run whose process was killed, and caches one that ends', async (t) => {
  await stop(); // discards the process if an earlier test has left it dead
  const site = new LiveSite(createProject(t), () => {});
  let isKilling = false;
  watchChildren(t, '--eval', (child) => isKilling && child.kill('SIGKILL'));
  for (const path of RUNS) {
    isKilling = true;
    assert.match(String(await site.read(path)), FAILED_RUN, path);
    isKilling = false;
    const content = String(await site.read(path));
    assert.doesNotMatch(content, FAILED_RUN, path);
    isKilling = true;
    assert.equal(await site.read(path), content, path);
  }
});

test('the book serves each URL that was requested in a reinstall', NEEDS_JUNCTIONS, async (t) => {
  const root = createProject(t);
  const { get } = await serve(t, root, BOOK);
  const pages = ['index.html', SAMPLE_PAGE, data.SOURCE_PAGE, 'playground.html'];
  const source = data.scriptPathOf(data.SOURCE_SCRIPTS, CORE);
  const paths = [...pages, source, data.SEARCH_SCRIPT, ...BUNDLES, ...RUNS];
  await duringReinstall(root, () => Promise.all(paths.map(get)));
  for (const path of paths) {
    const { status, text } = await get(path);
    assert.equal(status, 200, `${path}: ${text}`);
    if (RUNS.includes(path)) assert.doesNotMatch(text, FAILED_RUN, path);
  }
});

test('play stays up and advises a restart if the book cannot load', NEEDS_JUNCTIONS, async (t) => {
  const root = createProject(t);
  const { program, get } = await serve(t, root, 'src/programs/play/play.ts');
  await duringReinstall(root, () => get('index.html'));
  const { status, text } = await get('index.html');
  assert.equal(status, 500);
  assert.match(text, /restart npm run play/);
  await program.waitUntil('the cause', () => program.stderr.includes('the book cannot be loaded'));
  assert.equal((await get('')).status, 200);
});
