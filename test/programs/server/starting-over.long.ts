/** The commands that a refused server prints lead to a working cluster when typed as they are. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import {
  type Cluster,
  client,
  prepareCluster,
  run,
  startCluster,
  startProgram,
} from '../../support/processes.ts';

/** Returns the commands that follow the line of advice which matches `heading`. */
function commandsAfter(text: string, heading: RegExp): string[][] {
  const lines = text.split('\n');
  const below = lines.slice(lines.findIndex((line) => heading.test(line)) + 1);
  const commands = below.slice(
    0,
    below.findIndex((line) => !line.startsWith('    ')),
  );
  assert.notEqual(commands.length, 0, text);
  return commands.map(wordsOf);
}

/** Splits a command at the spaces outside quotes, and removes the quotes. */
function wordsOf(command: string): string[] {
  const words = command.matchAll(/(['"])(.*?)\1|\S+/g);
  return Array.from(words, ([word, , quoted]) => quoted ?? word);
}

/** Runs these commands in order. Returns the server that they have started. */
async function runCommands(t: TestContext, commands: readonly string[][]) {
  const started = [];
  for (const [name, ...words] of commands) {
    const [file = '', ...args] = words.slice(2); // after `--import tsx`
    if (name === 'mkdir') {
      mkdirSync(words[0] ?? '');
    } else if (name === 'mv') {
      const target = words.pop() ?? '';
      const isDirectory = existsSync(target);
      for (const path of words)
        renameSync(path, isDirectory ? join(target, basename(path)) : target);
    } else if (name === 'echo') {
      writeFileSync(words[2] ?? '', words[0] ?? '', { flag: 'wx' }); // no advice may overwrite
    } else if (file === 'client.ts') {
      const exit = await run(file, ...args);
      assert.equal(exit.code, 0, exit.stderr);
    } else {
      const server = startProgram(t, file, args);
      await server.waitForOutput(/ start /);
      started.push(server);
    }
  }
  return started[0] ?? assert.fail('the advice starts no server');
}

async function set(cluster: Cluster, uid: Uid, value: string): Promise<string> {
  const exit = await client(cluster, uid, value, '--timeout', '120000');
  assert.equal(exit.code, 0, exit.stderr);
  return exit.stdout;
}

async function startClusterWithData(t: TestContext, ...flags: string[]): Promise<Cluster> {
  const cluster = await startCluster(t, { flags });
  for (const uid of cluster.uids) await set(cluster, uid, `by-${uid}`);
  await cluster.waitFor('all servers to have the last value', () => cluster.agreesOn('by-C'));
  return cluster;
}

async function startAndExpectRefusal(cluster: Cluster, uid: Uid): Promise<string> {
  const { code, stderr } = await run('server.ts', ...cluster.server(uid).commandLine());
  assert.equal(code, 1);
  return stderr;
}

function removeState(cluster: Cluster, uid: Uid, ...extensions: string[]): void {
  for (const extension of extensions)
    unlinkSync(join(cluster.stateDirectory, `${uid}.${extension}`));
}

test('a server that lost its files prints shell commands that make it rejoin', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'json', 'mark');
  const b = await runCommands(
    t,
    commandsAfter(await startAndExpectRefusal(cluster, 'B'), /^If the state is lost/),
  );
  await b.waitForOutput(/I will vote from/);
  assert.match((await client(cluster, 'B', '--status')).stdout, /rejoining, and votes from/);
  for (const value of ['one', 'two']) await set(cluster, 'A', value);
  await b.waitForOutput(/VOTE again/);
  await cluster.server('A').kill();
  assert.match(await set(cluster, 'B', 'three'), /instance 6/);
});

test('a server that has only its state file prints shell commands that keep it', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'ids', 'mark');
  const refusal = await startAndExpectRefusal(cluster, 'B');
  assert.match(refusal, /storage id was missing.*\nTo keep the data/);
  const b = await runCommands(t, commandsAfter(refusal, /^To keep the data/));
  await b.waitForOutput(/the wait is over/);
  await cluster.server('C').kill();
  assert.match(await set(cluster, 'B', 'kept'), /instance 4/);
});

test('after a reset that has missed a server, the advice starts over with all', async (t) => {
  const cluster = await startClusterWithData(t);
  await Promise.all(['A', 'B'].map((uid) => cluster.server(uid).kill()));
  for (const uid of ['A', 'B']) removeState(cluster, uid, 'json', 'mark', 'ids', 'stamp');
  const refusal = await startAndExpectRefusal(cluster, 'A');
  assert.match(refusal, /If you have reset the cluster but missed C/);
  await cluster.kill();
  await runCommands(t, commandsAfter(refusal, /^To start over/));
  for (const uid of ['B', 'C']) await cluster.server(uid).start();
  assert.match(await set(cluster, 'A', 'new'), /instance 1,/);
});

test('a member that lost its state prints shell commands that replace it', async (t) => {
  const cluster = await startClusterWithData(t, '--members');
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'json');
  await runCommands(
    t,
    commandsAfter(await startAndExpectRefusal(cluster, 'B'), /^If the state is lost/),
  );
  await cluster.server('C').kill();
  await set(cluster, 'A', 'with-B2');
});

test('if all servers wait to rejoin, they report it and explain how to start over', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.kill();
  for (const uid of cluster.uids) removeState(cluster, uid, 'json');
  await cluster.start('--rejoin');
  const { program } = cluster.server('A');
  await program.waitForOutput(/To start over.*\n(?:.*\n)*.* server\.ts .*\n/);
  assert.match((await client(cluster, 'A', '--status')).stdout, /cannot rejoin/);
  await cluster.kill();
  await runCommands(t, commandsAfter(program.stdout, /^To start over/));
  for (const uid of ['B', 'C']) await cluster.server(uid).start();
  assert.match(await set(cluster, 'A', 'again'), /instance 1,/);
});

test('a server advises a restart if a peer was started with different flags', async (t) => {
  const cluster = await prepareCluster(t);
  await cluster.server('B').start();
  await cluster.server('A').start('--master');
  await cluster
    .server('B')
    .program.waitForOutput(/Server A was started with other flags.*\nRestart all/);
});

test('a server prints how to start over if its state directory is deleted', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  removeTree(cluster.stateDirectory);
  await cluster.propose('A', 'hello');
  const { stderr } = await cluster.server('A').program.end();
  await runCommands(t, commandsAfter(stderr, /^To start over/));
  await set(cluster, 'A', 'again');
});
