/**
 * Records the checked-out commit as a release, by writing its files to `test/earlier/`:
 *
 *   node --import tsx test/lab/record-release.ts
 *
 * The tests in `test/compat/` expect the values that are written here.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { startNode } from '../../src/exports/index.ts';
import { buildSite } from '../../src/programs/book/build.ts';
import { freePort, freePorts } from '../../src/programs/common/free-port.ts';
import { listFiles } from '../../src/programs/common/list-files.ts';
import { removeTree } from '../../src/programs/common/remove-tree.ts';
import { Cluster, client, Program, run } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { fileOfRelease, LAST_RELEASE } from '../support/release-names.ts';
import { readSourceFile } from '../support/sources.ts';
import { writeForwarders } from './package/forwarders.ts';

const STATE_FILE = /^A\..*(?:ids|journal|json|mark)$/;
const VALUES = ['hello', 'grüße'];
const COMMANDS = [
  'set "a key" "ein Wort mit ü"',
  'set n 3',
  'set k 1',
  'set k 2',
  'delete k',
  'add n 4',
];

const git = (...args: string[]) => execFileSync('git', args, { cwd: PROJECT, encoding: 'utf8' });
if (git('status', '--porcelain', '--', '.', ':!test') !== '') {
  console.error('error: the checkout has changes, so it is not the release: commit or stash them');
  process.exit(1);
}
const COMMIT = git('rev-parse', '--short=8', 'HEAD').trim();
const FOLDER = join(PROJECT, 'test/earlier', COMMIT);
const createTemporaryDirectory = () => mkdtempSync(join(tmpdir(), 'paxos-'));

/** Writes a file of the release, unless the previous release's file is equal to it. */
function writeIfNew(name: string, text: string): void {
  const previous = fileOfRelease(LAST_RELEASE, name);
  if (readSourceFile(previous) === text) return console.log(`${name} is equal to ${previous}`);
  writeFileSync(join(FOLDER, name), text);
  console.log(`wrote ${name}`);
}

/** Keeps the state files of server A, without the zeros that pad a journal. */
function keepState(directory: string, name: string): void {
  mkdirSync(join(FOLDER, name), { recursive: true });
  for (const file of listFiles(directory, '').filter((file) => STATE_FILE.test(file))) {
    const text = readFileSync(join(directory, file), 'utf8');
    writeFileSync(join(FOLDER, name, file), text.replaceAll('\0', ''));
  }
  console.log(`wrote ${name}/`);
}

async function createCluster(uids: readonly string[], flags: readonly string[]): Promise<Cluster> {
  const ports = await freePorts(uids.length);
  const portOf = new Map(uids.map((uid, index) => [uid, ports[index] ?? 0]));
  return new Cluster(createTemporaryDirectory(), portOf, flags);
}

async function ask(cluster: Cluster, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await client(cluster, 'A', ...args);
  assert.equal(code, 0, stderr);
}

/** Runs three servers, and keeps A's state. With `--members`, removes C and keeps the traces. */
async function recordServers(name: string, flags: string[], values: string[]): Promise<void> {
  const cluster = await createCluster(['A', 'B', 'C'], flags);
  const changesMembers = flags.includes('--members');
  try {
    await cluster.start();
    for (const value of values) await ask(cluster, value, '--wait');
    if (changesMembers) await ask(cluster, '--remove', 'C');
    for (const { uid, traceFile } of cluster.servers) {
      await cluster.server(uid).interrupt();
      if (changesMembers) copyFileSync(traceFile, join(FOLDER, `${uid}.ndjson`));
    }
    keepState(cluster.stateDirectory, name);
  } finally {
    await cluster.remove();
  }
}

async function recordSmallServer(): Promise<void> {
  const cluster = await createCluster(['A'], []);
  const args = ['A', '--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
  const server = new Program('src/programs/small-server/server.ts', args);
  try {
    await server.waitForOutput(/start: /);
    for (const [index, value] of VALUES.entries()) {
      await cluster.propose('A', value);
      await server.waitForOutput(new RegExp(`saved #${index + 2}:`));
    }
    keepState(cluster.stateDirectory, 'small');
  } finally {
    await cluster.remove();
  }
}

async function recordNode(): Promise<void> {
  const stateDirectory = createTemporaryDirectory();
  const node = await startNode<{ seats: string[] }, string, number>({
    uid: 'A',
    cluster: { A: `127.0.0.1:${await freePort()}` },
    stateDirectory,
    machine: {
      name: 'flight',
      initial: { seats: [] },
      apply: ({ seats }, name) => ({ state: { seats: [...seats, name] }, result: seats.length }),
    },
  });
  for (const name of ['plum', 'pear']) await node.propose(name);
  await node.close();
  keepState(stateDirectory, 'node');
  removeTree(stateDirectory);
}

/** Lists each published module with its functions and classes, or all values of an entry point. */
async function listImports(): Promise<string> {
  writeForwarders();
  const previous = readSourceFile(fileOfRelease(LAST_RELEASE, 'imports.txt')).trim().split('\n');
  // The published paths in `src/` never change, so only `package.json` can publish a new module.
  const paths = previous
    .map((line) => line.replace(/ .*/, ''))
    .filter((path) => path.startsWith('src/'));
  let text = '';
  for (const path of paths) {
    const module = await import(`multi-paxos-example/${path}`);
    const names = Object.keys(module).filter(
      (name) => path.startsWith('src/exports/') || typeof module[name] === 'function',
    );
    text += `${[path, ...names].join(' ')}\n`;
  }
  for (const entryPoint of Object.keys(JSON.parse(readSourceFile('package.json')).exports)) {
    const source = `src/exports/${entryPoint === '.' ? 'index' : entryPoint.slice(2)}.ts`;
    if (/\*|\.json$/.test(entryPoint) || paths.includes(source)) continue;
    text += `${[entryPoint, ...Object.keys(await import(`../../${source}`))].join(' ')}\n`;
  }
  return text;
}

/** Lists every page of the book's site, and every anchor in its text. */
async function listBookUrls(): Promise<string> {
  const files = await buildSite(PROJECT, { onProgress: console.log });
  const pages = [...files.keys()].filter((path) => path.endsWith('.html')).sort();
  const urls = pages.flatMap((page) => {
    const [article = ''] = /<article>.*<\/article>/s.exec(`${files.get(page)}`) ?? [];
    return [page, ...Array.from(article.matchAll(/ id="([^"]+)"/g), ([, id]) => `${page}#${id}`)];
  });
  return `${urls.join('\n')}\n`;
}

await recordServers('plain', [], VALUES);
await recordServers('journal', ['--journal'], VALUES);
await recordServers('leaderless', ['--leaderless'], COMMANDS);
await recordServers('store', ['--store', '--members'], [...COMMANDS, 'lock job alice 3600000']);
await recordSmallServer();
await recordNode();
await build({
  entryPoints: [join(PROJECT, 'server.ts')],
  outfile: join(FOLDER, 'server.mjs'),
  bundle: true,
  minify: true,
  keepNames: true,
  platform: 'node',
  format: 'esm',
  banner: {
    js: "import{createRequire}from'node:module';const require=createRequire(import.meta.url);",
  },
});
console.log('wrote server.mjs');
for (const name of ['server.ts', 'client.ts']) {
  writeIfNew(name, readSourceFile(name).replaceAll("'./", "'../../../"));
}
const runs = await run('test/lab/record-runs.ts');
assert.equal(runs.code, 0, runs.stderr);
writeIfNew('shared-runs.ndjson', runs.stdout);
writeIfNew('imports.txt', await listImports());
writeIfNew('book-urls.txt', await listBookUrls());
console.log(`The files of the release are in test/earlier/${COMMIT}/.`);
