/** Tests the programs under the real npm, in a copy of the project that uses free ports. */
import assert from 'node:assert/strict';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '../../src/io/processes/free-port.ts';
import { scriptPath } from '../../src/io/processes/node-arguments.ts';
import { SCRIPTS } from '../support/book.ts';
import { signalChild, spawnGroup } from '../support/process-group.ts';
import { prepareCluster, run, temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { withDeadline } from '../support/timeouts.ts';

/** bash replaces itself with the program, so npm forwards signals to the program itself. */
const SHELL = '/bin/bash';
const skip = !existsSync(SHELL) && 'it needs bash and process groups';

const scriptFile = (script: string) =>
  /^node --import tsx (\S+\.ts)$/.exec(SCRIPTS[script] ?? '')?.[1];

/** Returns a directory with the scripts `start`, `server` and `client`. */
async function copyProject(t: TestContext): Promise<string> {
  const directory = temporaryDirectory(t);
  const ports = await freePorts(3);
  const scripts = ['start', 'server', 'client'].map((name) => {
    const bundle = readFileSync(scriptPath(scriptFile(name) ?? ''), 'utf8');
    const patched = bundle.replaceAll(
      /(?<="127\.0\.0\.1:)123([4-6])"/g,
      (_, n) => `${ports[n - 4]}"`,
    );
    assert.ok(patched.includes(`127.0.0.1:${ports[0]}`), 'config.ts is part of the bundle');
    writeFileSync(join(directory, `${name}.mjs`), patched);
    return [name, `node ${name}.mjs`];
  });
  const manifest = { scripts: Object.fromEntries(scripts) };
  writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest));
  symlinkSync(join(PROJECT, 'node_modules'), join(directory, 'node_modules'));
  return directory;
}

/** Runs npm in its own process group, as a terminal does. */
function npm(t: TestContext, cwd: string, ...args: string[]) {
  const child = spawnGroup('npm', ['--loglevel=error', `--script-shell=${SHELL}`, ...args], {
    cwd,
  }) as ChildProcessWithoutNullStreams;
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const closed = once(child, 'close');
  t.after(() => signalChild(child, 'SIGKILL'));
  return {
    ended: closed.then(([code]) => ({ code, output })),
    pressCtrlC: () => signalChild(child, 'SIGINT'),
    async prints(pattern: RegExp): Promise<void> {
      const failed = closed.then(() => assert.match(output, pattern));
      const printed = async () => {
        while (!pattern.test(output)) await Promise.race([once(child.stdout, 'data'), failed]);
      };
      await withDeadline(`npm ${args.join(' ')} to print ${pattern}`, printed());
    },
  };
}

test('`npm start` runs a cluster that serves the client until Ctrl-C', { skip }, async (t) => {
  const project = await copyProject(t);
  const cluster = npm(t, project, 'start');
  await cluster.prints(/try:\n {4}npm run client A hello\n(?:[\s\S]*?listens on){3}/);
  const clientExit = await npm(t, project, 'run', 'client', 'A', 'hello').ended;
  assert.equal(clientExit.code, 0, clientExit.output);
  await cluster.prints(/"hello"/);

  const second = npm(t, project, 'start');
  await second.prints(/not at the addresses of config.ts.*\n {4}--cluster [\s\S]*listens on/);
  for (const program of [second, cluster]) {
    program.pressCtrlC();
    assert.equal((await program.ended).code, 0);
  }
});

test('one Ctrl-C stops npm run server cleanly', { skip }, async (t) => {
  const server = npm(t, await copyProject(t), 'run', 'server', 'a', '--', '--master');
  await server.prints(/ start +#1/);
  server.pressCtrlC();
  const { code, output } = await server.ended;
  assert.match(output, /· +stop /);
  assert.equal(code, 0);
});

test('`npm run client` fails if a flag comes before npm’s -- separator', { skip }, async (t) => {
  // Only this package's own scripts get the hint, so it runs in the project itself.
  const { clusterFile } = await prepareCluster(t);
  const args = ['A', 'hello', '--watch', '--', '--cluster', clusterFile];
  const client = npm(t, PROJECT, 'run', 'client', ...args);
  const { code, output } = await client.ended;
  assert.notEqual(code, 0);
  // From version 12 on, npm refuses the flag itself.
  assert.match(output, /npm kept --watch for itself; .* run client -- ARGUMENTS`\n|EUNKNOWNCONFIG/);
});

test('the help of every program has a description and an example', async () => {
  const files = Object.keys(SCRIPTS).flatMap((script) => scriptFile(script) ?? []);
  for (const file of files) {
    const { code, stdout } = await run(file, '--help');
    assert.equal(code, 0, file);
    assert.match(stdout, /^Usage: .*\n\n?[A-Z].*\.\n/, file);
    assert.match(stdout, /^Examples?:\s+.*(?:npm|node) /m, file);
  }
});

test('multi-paxos prints its version, and lists the programs if one is mistyped', async () => {
  const command = 'src/programs/multi-paxos.ts';
  assert.match((await run(command, '--version')).stdout, /^\d+\.\d+\.\d+\n$/);
  const { code, stderr } = await run(command, 'sever', 'A');
  assert.equal(code, 2);
  assert.match(stderr, /no program "sever"; the programs are: server, client, /);
});
