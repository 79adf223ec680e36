/** Tests `build` while esbuild's process dies. No other test file may share that process. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { type Plugin, stop } from 'esbuild';
import { build, compileErrorsOf } from '../../../src/io/browser/bundler.ts';
import { ESBUILD_FLAG, kill, watchChildren } from '../../programs/child-processes.ts';

const SOURCE = 'f(1);\n';

async function compile(contents = SOURCE, plugins: Plugin[] = []): Promise<string | undefined> {
  const result = await build({ stdin: { contents }, write: false, logLevel: 'silent', plugins });
  return result.outputFiles[0]?.text;
}

/** Builds `SOURCE`, and runs `action` in the middle of each attempt. */
function compileDuring(action: () => Promise<void>): Promise<string | undefined> {
  return compile(SOURCE, [{ name: 'action', setup: ({ onStart }) => onStart(action) }]);
}

/** Starts a new esbuild process. Returns a list of it and of those that follow. */
async function startEsbuild(t: TestContext): Promise<readonly ChildProcess[]> {
  await stop();
  const processes: ChildProcess[] = [];
  watchChildren(t, ESBUILD_FLAG, (child) => processes.push(child));
  await compile();
  return processes;
}

test('concurrent builds share one new process each time that an idle one has died', async (t) => {
  const processes = await startEsbuild(t);
  for (const count of [2, 3]) {
    await kill(processes.at(-1));
    const outputs = await Promise.all([compile(), compileDuring(async () => {}), compile()]);
    assert.deepEqual(outputs, [SOURCE, SOURCE, SOURCE]);
    assert.equal(processes.length, count);
  }
});

test('a build succeeds although the process dies in the middle of it', async (t) => {
  const processes = await startEsbuild(t);
  const output = await compileDuring(async () => {
    if (processes.length === 1) await kill(processes[0]);
  });
  assert.deepEqual([output, processes.length], [SOURCE, 2]);
});

test('a build fails if the new process dies too, and the next build succeeds', async (t) => {
  const processes = await startEsbuild(t);
  await assert.rejects(compileDuring(() => kill(processes.at(-1))));
  assert.equal(await compile(), SOURCE);
});

test('a build with a syntax error or an invalid option does not disturb another', async (t) => {
  const processes = await startEsbuild(t);
  const output = await compileDuring(async () => {
    await assert.rejects(compile('f('), (error) => compileErrorsOf(error).length === 1);
    await assert.rejects(build({ target: 'no such target', logLevel: 'silent' }));
  });
  assert.deepEqual([output, processes.length], [SOURCE, 1]);
});
