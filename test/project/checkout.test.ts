/** Tests that a checkout installs and starts with different Node versions and package managers. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { buildSync } from 'esbuild';
import { longTest } from '../support/extent.ts';
import {
  freePort,
  nodeArgumentsFor,
  prepareCluster,
  TEST_TIMEOUT_MS,
  temporaryDirectory,
} from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';

const manifest = JSON.parse(readProjectFile('package.json'));

function readProjectFile(path: string): string {
  return readFileSync(join(PROJECT, path), 'utf8');
}

longTest('the server, client and journal programs print the package version with --version', () => {
  const lock = JSON.parse(readProjectFile('package-lock.json'));
  assert.deepEqual([lock.version, lock.packages[''].version], [manifest.version, manifest.version]);
  const programs = ['client.ts', 'src/programs/journal/journal.ts'].map(nodeArgumentsFor);
  // Recent releases of Node run TypeScript without tsx.
  const direct = Reflect.get(process.features, 'typescript') ? [['server.ts'], ['client.ts']] : [];
  for (const program of [['--import', 'tsx', 'server.ts'], ...direct, ...programs]) {
    const { stdout, stderr } = spawnSync(process.execPath, [...program, '--version'], {
      cwd: PROJECT,
      encoding: 'utf8',
    });
    assert.deepEqual([stdout, stderr], [`${manifest.version}\n`, '']);
  }
});

test('npm run prepare succeeds in a directory without the sources', (t) => {
  const directory = temporaryDirectory(t);
  copyFileSync(join(PROJECT, 'package.json'), join(directory, 'package.json'));
  symlinkSync(join(PROJECT, 'node_modules'), join(directory, 'node_modules'), 'junction');
  const options = { cwd: directory, encoding: 'utf8', shell: true } as const;
  const { status, stderr } = spawnSync('npm run prepare', options);
  assert.equal(status, 0, stderr);
});

test('on an unsupported Node version, the server prints the required version and exits', () => {
  const { outputFiles } = buildSync({
    entryPoints: [join(PROJECT, 'server.ts')],
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    write: false,
    define: { 'import.meta.dirname': 'undefined' }, // as in Node 18
  });
  const input = outputFiles[0]?.text ?? '';
  const args = ['--input-type=module', '-', '--help'];
  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd: PROJECT,
    input,
    encoding: 'utf8',
  });
  assert.match(
    stderr,
    /^error: this program needs Node 20\.19 or later, but you are running v.*\n$/,
  );
  assert.equal(status, 1);
  assert.equal(manifest.engines.node, '^20.19 || >=22.12');
});

test('pnpm and npm have the same settings for install scripts', () => {
  const [, listed = ''] =
    /^allowBuilds:\n((?: {2}.*\n)*)/m.exec(readProjectFile('pnpm-workspace.yaml')) ?? [];
  const entries = listed.trim().split('\n');
  const allowed = entries.map((line) => line.trim().split(': '));
  assert.deepEqual(Object.fromEntries(allowed), { esbuild: 'false' });
  assert.deepEqual(manifest.allowScripts, { esbuild: false });
});

test('.gitattributes enforces LF line endings, also on Windows', () => {
  assert.match(readProjectFile('.gitattributes'), /^\* text=auto eol=lf$/m);
});

longTest('a wrapper script that imports server.ts continues once the server runs', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const port = await freePort();
  const file = join(cluster.directory, 'wrapper.mjs');
  const wrapper = `import '${pathToFileURL(join(PROJECT, 'server.ts'))}';
    console.log((await fetch('http://127.0.0.1:${port}/kv/missing')).status);
    process.exit();`;
  writeFileSync(file, wrapper);
  const flags = cluster.server('A').commandLine('--store', '--http', `${port}`);
  const args = ['--import', 'tsx', file, ...flags];
  const options = { cwd: PROJECT, encoding: 'utf8', timeout: TEST_TIMEOUT_MS } as const;
  const { stdout, stderr } = spawnSync(process.execPath, args, options);
  assert.match(stdout, /^404$/m, `the wrapper has not printed the HTTP status: ${stdout}${stderr}`);
});

longTest(
  'CommonJS and classic scripts can load the simulator, despite the await in server.ts',
  () => {
    const file = './src/simulator/world/replicas.ts';
    const script = `require('tsx/cjs'); console.log(require('${file}').PlainReplica.name)`;
    const options = { cwd: PROJECT, encoding: 'utf8' } as const;
    const { stdout, stderr } = spawnSync(process.execPath, ['--eval', script], options);
    assert.equal(stdout, 'PlainReplica\n', stderr);
    const entryPoints = [join(PROJECT, file)];
    assert.deepEqual(buildSync({ entryPoints, bundle: true, write: false }).warnings, []);
  },
);
