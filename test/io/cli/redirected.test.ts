/** Tests real programs whose output goes to a file that has no room. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SCRIPTS } from '../../support/book.ts';
import { longTest } from '../../support/extent.ts';
import { NEEDS_SH } from '../../support/platform.ts';
import {
  assertRefused,
  client,
  prepareCluster,
  startProgram,
  temporaryDirectory,
} from '../../support/processes.ts';

const WRITE_ERROR = /^error: standard output cannot be written: .*\(EFBIG\)/;
const LOG_WARNING = /^warning: the log cannot be written: .*\(EFBIG\).*\n/;
/** The limit of a file's size. Depending on the shell, a block has 512 or 1,024 bytes. */
const MAX_BLOCKS = 32_768;

/**
 * Starts a program with one stream appended to a file that has reached the limit. With `maxBlocks`,
 * the file is empty instead, and has room for that many blocks.
 */
function startWithFullFile(
  t: TestContext,
  file: string,
  args: readonly string[],
  { descriptor = 1, maxBlocks = MAX_BLOCKS, nodeFlags = [] as string[] } = {},
) {
  const [path, temporary] = [join(temporaryDirectory(t), 'output'), temporaryDirectory(t)];
  writeFileSync(path, '');
  if (maxBlocks === MAX_BLOCKS) truncateSync(path, MAX_BLOCKS * 1_024); // sparse
  const script = `ulimit -f ${maxBlocks} && exec "$@" ${descriptor}>> "$0"`;
  const shell = ['env', `TMPDIR=${temporary}`, 'sh', '-c', script, path];
  const node = [...shell, process.execPath, ...nodeFlags];
  return { program: startProgram(t, file, args, { node, hasInput: true }), path, temporary };
}

test('a program fails if only a part of its last write fits', NEEDS_SH, async (t) => {
  const { program, path } = startWithFullFile(t, 'client.ts', ['--help'], { maxBlocks: 1 });
  assertRefused(await program.end(), WRITE_ERROR);
  assert.match(readFileSync(path, 'utf8'), /^Usage: /);
});

test('a server survives a full log, and marks the gap once there is room', NEEDS_SH, async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const server = cluster.server('A');
  const { program, path } = startWithFullFile(t, 'server.ts', server.commandLine());
  const choose = async (value: string) => {
    await cluster.propose('A', value);
    await server.waitFor(value, () => server.state?.currentValue === value);
  };
  await server.waitForEvent('its start', ({ event }) => event === 'start');
  await choose('unlogged');
  truncateSync(path);
  await choose('logged');
  program.signal('SIGTERM');
  const { code, stderr } = await program.end();
  assert.equal(code, 0);
  assert.match(stderr, new RegExp(`${LOG_WARNING.source}$`));
  assert.match(readFileSync(path, 'utf8'), /^\n-- lines are missing here: .*"logged" is CHOSEN/s);
});

longTest('every program fails if its help cannot be written', NEEDS_SH, async (t) => {
  const files = Object.values(SCRIPTS).flatMap(
    (script) => /(?<=tsx )(?!test).+/.exec(script) ?? [],
  );
  for (const file of [...files, 'src/programs/multi-paxos.ts']) {
    assertRefused(await startWithFullFile(t, file, ['--help']).program.end(), WRITE_ERROR);
  }
});

longTest('--hold runs its command although stderr cannot be written', NEEDS_SH, async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'], flags: ['--store'] });
  await cluster.start();
  const args = ['A', '--cluster', cluster.clusterFile, '--hold', 'job', '--', 'echo', 'ran'];
  // Without tsx, which pipes a stream to stderr, Node would ignore the error of `console.error`.
  const options = { descriptor: 2, nodeFlags: ['--import', 'tsx'] };
  const { program } = startWithFullFile(t, 'client.ts', args, options);
  const { code, stdout } = await program.end();
  assert.deepEqual([code, stdout], [0, 'ran\n']);
  assert.doesNotMatch((await client(cluster, 'A', '--read', 'lock job')).stdout, /held by/);
});

longTest('npm run cluster survives a full log, and fails when it ends', NEEDS_SH, async (t) => {
  const { program, path } = startWithFullFile(t, 'src/programs/cluster/cluster.ts', ['-n', '1']);
  await program.waitUntil('the warning', () => LOG_WARNING.test(program.stderr));
  truncateSync(path);
  program.type('set A hello\nquit\n');
  const { code, stderr } = await program.end();
  assert.match(readFileSync(path, 'utf8'), /^-- hello: chosen/m);
  assert.match(stderr, /^error: a part of standard output was not written/m);
  assert.equal(code, 1);
});

longTest('npm run demo removes its files if its output fails', NEEDS_SH, async (t) => {
  const { program, temporary } = startWithFullFile(t, 'src/programs/demo/demo.ts', []);
  assertRefused(await program.end(), WRITE_ERROR);
  assert.deepEqual(readdirSync(temporary), []);
});
