/** Tests the chapter "Swap a strategy": its swaps on real servers, and its table. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LISTINGS } from '../../support/book.ts';
import {
  assertPrints,
  client,
  prepareCluster,
  run,
  TEST_TIMEOUT_MS,
  temporaryDirectory,
} from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';
import { editSource, readSourceFile } from '../../support/sources.ts';
import { simulateStrategy } from '../../support/strategies.ts';
import { testUpToDate } from '../../tools/rewrite/derived-file.ts';
import { STRATEGIES_TABLE } from '../../tools/rewrite/strategies-table.ts';
import { transpileText } from '../../tools/transpile.ts';

const ALTERNATIVES = ['TakingTurns', 'Gossip'];
const CHAPTER_LISTINGS = LISTINGS.filter(
  ({ chapter }) => chapter === 'src/docs/tutorial/swap-a-strategy.adoc',
);

/** Returns `server.ts` after the change that the chapter shows for this strategy. */
function swappedSource(name: string): string {
  const diff = CHAPTER_LISTINGS.find(
    ({ language, text }) => language === 'diff' && text.includes(name),
  );
  const changes = [...(diff?.text ?? '').matchAll(/^-(.+)\n\+(.+)$/gm)];
  assert.ok(changes.length >= 2, 'a swap changes an import and a stack');
  const edits = changes.map(([, before = '', after = '']) => [before, after] as const);
  return editSource('server.ts', ...edits);
}

async function buildServer(t: TestContext, name: string): Promise<string> {
  const file = join(temporaryDirectory(t), 'server.mjs');
  await transpileText(swappedSource(name), file);
  return file;
}

test('server.ts passes the type check with TakingTurns or Gossip swapped in', (t) => {
  const directory = temporaryDirectory(t);
  for (const folder of ['src', 'node_modules']) {
    symlinkSync(join(PROJECT, folder), join(directory, folder), 'junction');
  }
  for (const file of ['config.ts', 'package.json', 'tsconfig.json']) {
    writeFileSync(join(directory, file), readSourceFile(file));
  }
  for (const name of ALTERNATIVES)
    writeFileSync(join(directory, `${name}.ts`), swappedSource(name));
  const compilerOptions = { incremental: false, tsBuildInfoFile: null };
  const project = join(directory, 'swapped.json');
  const config = { extends: './tsconfig.json', compilerOptions, include: ['*.ts'] };
  writeFileSync(project, JSON.stringify(config));
  const tsc = join(PROJECT, 'node_modules', 'typescript', 'bin', 'tsc');
  const exit = spawnSync(process.execPath, [tsc, '--project', project], { encoding: 'utf8' });
  assert.deepEqual([exit.stdout, exit.status], ['', 0]);
});

for (const name of ALTERNATIVES) {
  for (const master of [false, true]) {
    const mode = master ? 'with a master' : 'without a master';

    test(`${name} violates no invariant in 15 simulated runs, ${mode}`, () =>
      simulateStrategy(name, master, 15));

    test(`real servers with ${name} choose values and catch up, ${mode}`, async (t) => {
      const cluster = await prepareCluster(t, { master });
      const file = await buildServer(t, name);
      for (const server of cluster.servers) server.file = file;
      await cluster.start();
      for (const { events } of cluster.servers) {
        assert.ok(events.some((event) => event.event === 'start' && event.layers.includes(name)));
      }
      const set = async (uid: string, value: string) => {
        const exit = await client(cluster, uid, value, '--timeout', `${TEST_TIMEOUT_MS}`);
        assertPrints(exit, /chosen in instance/);
      };
      await Promise.all(cluster.uids.map((uid) => set(uid, `value of ${uid}`)));

      // Killing the master would only add the wait for its lease.
      const holder = cluster.states().find((state) => state?.lease)?.lease?.holder;
      const victim = cluster.server(holder === 'C' ? 'B' : 'C');
      await victim.kill();
      await set('A', 'missed');
      await victim.start();
      await cluster.waitFor('all servers to have the value', () => cluster.agreesOn('missed'));
    });
  }

  test(`a server with ${name} rejects flags that would drop this mixin`, async (t) => {
    const file = await buildServer(t, name);
    const cluster = await prepareCluster(t, { uids: ['A'] });
    for (const flag of ['--store', '--members', '--leaderless']) {
      const { code, stderr } = await run(file, ...cluster.server('A').commandLine(flag));
      assert.equal(code, 2);
      assert.match(stderr, new RegExp(`^error: ${flag} .* would lose your ${name}: `));
      assert.ok(!existsSync(cluster.stateDirectory));
    }
  });
}

testUpToDate([STRATEGIES_TABLE]);

test('compare-strategies rejects a number of runs below 1', async () => {
  const { code, stdout, stderr } = await run('src/programs/compare-strategies.ts', '--runs', '0');
  assert.deepEqual([code, stdout], [2, '']);
  assert.match(stderr, /--runs must be/);
});
