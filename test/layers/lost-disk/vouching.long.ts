/** Real servers with empty directories and copies: they wait, say so, and lose no write. */

import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { copyTree } from '../../support/copy.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes, statusOf } from '../../support/nodes.ts';
import { NEEDS_SIGNALS } from '../../support/platform.ts';
import {
  assertPrints,
  type Cluster,
  client,
  freePort,
  joinServer,
  Program,
  prepareCluster,
  run,
  type Server,
  startCluster,
  startProgram,
  temporaryDirectory,
} from '../../support/processes.ts';

const MODES = [[], ['--heartbeats'], ['--store'], ['--store', '--members'], ['--leaderless']];
const isStore = (flags: readonly string[]) => /store|leaderless/.test(flags.join());

function filesOf({ stateDirectory }: Cluster, uid: string): string[] {
  return readdirSync(stateDirectory).filter((name) => name.startsWith(`${uid}.`));
}

function wipe(cluster: Cluster, uid: string): void {
  for (const name of filesOf(cluster, uid)) unlinkSync(join(cluster.stateDirectory, name));
}

/** Copies the files of a server. The result puts them back. */
function backUp(t: TestContext, cluster: Cluster, uid: string): () => void {
  const [backup, names] = [temporaryDirectory(t), filesOf(cluster, uid)];
  for (const name of names) copyTree(join(cluster.stateDirectory, name), join(backup, name));
  return () => {
    wipe(cluster, uid);
    for (const name of names) copyTree(join(backup, name), join(cluster.stateDirectory, name));
  };
}

const says = (server: Server, pattern: RegExp) => server.program.waitForOutput(pattern);
const votes = (server: Server) => says(server, /the wait is over/);

async function assertStops(server: Server, pattern: RegExp): Promise<void> {
  const { code, stderr } = await server.program.end();
  assert.equal(code, 1);
  assert.match(stderr, pattern);
}

/** Writes and reads one value, in any mode. */
function registerOf(cluster: Cluster, flags: readonly string[]) {
  return {
    async write(uid: string, value: string) {
      const text = isStore(flags) ? `set k ${value}` : value;
      assertPrints(await client(cluster, uid, text), /answered by/);
    },
    read: (uid: string, ...more: string[]) =>
      client(cluster, uid, '--read', ...(isStore(flags) ? ['get k'] : []), ...more),
  };
}

suite('The founding', () => {
  test('needs all servers, and the client, --status and /health say so', async (t) => {
    const cluster = await prepareCluster(t, { flags: ['--store'] });
    const [a, b, c] = ['A', 'B', 'C'].map((uid) => cluster.server(uid)) as [Server, Server, Server];
    const port = await freePort();
    await Promise.all([a.startAsTyped('--http', `${port}`), b.startAsTyped()]);
    await says(a, /A has no state yet, so it asks B and C to vouch/);
    await says(a, /A still waits: start C\..*--new-cluster/s);
    const write = await client(cluster, 'A', 'set k v', '--timeout', '3000');
    assert.match(write.stderr, /I have no vote yet: I wait for C/);
    const read = await client(cluster, 'A', '--read', 'size', '--timeout', '6000');
    assert.match(
      read.stderr,
      /^still waiting for an answer, because . has no vote: it waits for C/m,
    );
    const watch = startProgram(t, 'client.ts', ['--watch', '--cluster', cluster.clusterFile]);
    await watch.waitForOutput(/A #1 .* \(waits for C\) \| B /);
    const status = await client(cluster, 'A', '--status');
    assert.match(status.stdout, /none yet: it waits for C/);
    const health = await fetch(`http://127.0.0.1:${port}/health`);
    assert.deepEqual([health.status, (await health.json()).waitsFor], [503, ['C']]);

    await c.startAsTyped();
    await Promise.all(cluster.servers.map(votes));
    await cluster.kill();
    await Promise.all([a.start(), b.start()]);
    assertPrints(await client(cluster, 'A', 'set k v'), /answered by/);
  });

  test('needs only A and B on loopback with the default directory', async (t) => {
    const cluster = await prepareCluster(t);
    const start = (uid: string) =>
      startProgram(t, 'server.ts', [uid, '--cluster', cluster.clusterFile], {
        cwd: cluster.directory,
      });
    const [a, b] = [start('A'), start('B')];
    assertPrints(await client(cluster, 'A', 'first'), /answered by/);
    await start('C').waitForOutput(/the wait is over/);
    for (const server of [a, b]) assert.match(server.stdout, /the wait is over/);
  });

  test('survives kill -9 at any line that a server prints', async (t) => {
    for (const line of [/listens on/, / start /, /to vouch/, /the wait is over/]) {
      const cluster = await prepareCluster(t);
      const programs = cluster.servers.map((it) => new Program('server.ts', it.commandLine()));
      await Promise.any(programs.map((program) => program.waitForOutput(line)));
      for (const program of programs) program.signal('SIGKILL');
      await Promise.all(programs.map((program) => program.end()));
      await cluster.start();
      assertPrints(await client(cluster, 'C', 'first'), /answered by/);
      assert.ok(cluster.servers.every(({ program }) => !program.hasEnded));
      await cluster.kill();
    }
  });

  test('--new-cluster is refused once the server has a vote', async (t) => {
    const cluster = await startCluster(t, { uids: ['A'] });
    await cluster.kill();
    await assert.rejects(cluster.start('--new-cluster'), /already belongs to a cluster/);
  });

  test('with --members, an empty founder does not start without --new-cluster', async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'], flags: ['--members'] });
    await assert.rejects(cluster.server('A').startAsTyped(), /has no state in.*--new-cluster/s);
    assert.deepEqual(filesOf(cluster, 'A'), []);
  });
});

for (const flags of MODES) {
  suite(`With the flags [${flags}]`, () => {
    /** Returns a cluster whose value is "old", and its servers. */
    async function prepare(t: TestContext) {
      const cluster = await startCluster(t, { flags });
      const register = registerOf(cluster, flags);
      await register.write('A', 'old');
      const [a, b, c] = cluster.servers as [Server, Server, Server];
      return { cluster, a, b, c, ...register };
    }

    test('an old copy forms no quorum, and its witness refuses it', async (t) => {
      const { cluster, a, b, c, write, read } = await prepare(t);
      await Promise.all([b.kill(), c.kill()]);
      const restore = backUp(t, cluster, 'B');
      await b.start();
      for (const value of ['newer', 'confirmed']) await write('A', value);
      await cluster.kill();
      restore();
      await Promise.all([b.start(), c.start()]);
      await says(b, /the files of B may be a copy, so it asks/);
      assert.equal((await read('B', '--timeout', '2000')).code, 1);
      await a.start();
      await assertStops(b, /its state is an old copy: A has seen a later one/);
      assertPrints(await read('C'), /confirmed/);
    });

    test('a chmod and a move of all files stop nobody, and need no flag', async (t) => {
      const { cluster, read } = await prepare(t);
      await cluster.kill();
      const moved = join(cluster.directory, 'moved');
      renameSync(cluster.stateDirectory, moved);
      copyTree(moved, cluster.stateDirectory);
      removeTree(moved);
      await cluster.start();
      await Promise.all(cluster.servers.map(votes));
      await cluster.server('B').kill();
      for (const name of filesOf(cluster, 'B'))
        chmodSync(join(cluster.stateDirectory, name), 0o600);
      await cluster.server('B').start();
      await votes(cluster.server('B'));
      assertPrints(await read('B'), /old/);
    });

    if (flags.includes('--members')) return;
    test('two emptied servers do not outvote the survivor', async (t) => {
      const { cluster, a, b, c, read } = await prepare(t);
      await cluster.kill();
      for (const uid of ['A', 'B']) wipe(cluster, uid);
      await Promise.all([a.start(), b.start()]);
      assert.equal((await read('A', '--timeout', '2000')).code, 1);
      await c.start();
      for (const server of [a, b]) await assertStops(server, /C remembers an earlier state of it/);
      assert.ok(!c.program.hasEnded);
    });

    if (flags.includes('--leaderless')) return;
    test('one command line with --rejoin founds, restarts, and survives each loss', async (t) => {
      const cluster = await prepareCluster(t, { flags: [...flags, '--rejoin'] });
      const { write, read } = registerOf(cluster, flags);
      const [a, b] = cluster.servers as [Server, Server];
      await cluster.start();
      await write('A', 'first');
      let restore = () => {};
      const losses = {
        nothing: () => {
          restore = backUp(t, cluster, 'B');
        },
        'its latest state': () => restore(),
        'its directory': () => wipe(cluster, 'B'),
        'its state file': () => {
          const isState = (name: string) => /json|journal/.test(name);
          for (const name of filesOf(cluster, 'B').filter(isState)) {
            unlinkSync(join(cluster.stateDirectory, name));
          }
        },
      };
      for (const [loss, lose] of Object.entries(losses)) {
        await b.kill();
        lose();
        await b.start();
        await says(b, loss === 'nothing' ? / start / : /B votes again after|I will vote from/);
        for (const _ of [1, 2, 3]) await write('A', 'between');
        if (loss !== 'nothing') await says(b, /VOTE again/);
        await a.kill();
        const value = loss.replaceAll(' ', '-');
        for (const _ of [1, 2]) await write('B', value);
        await a.start();
        assertPrints(await read('A'), new RegExp(value));
      }
    });
  });
}

test('a backup is a copy even if only changed files are put back, as by rsync', async (t) => {
  const cluster = await startCluster(t);
  const b = cluster.server('B');
  const pathOf = (name: string) => join(cluster.stateDirectory, name);
  const describe = (name: string) =>
    [readFileSync(pathOf(name)), statSync(pathOf(name)).mtimeMs] as const;
  assertPrints(await client(cluster, 'B', 'old'), /answered by/);
  await b.kill();
  const backup = filesOf(cluster, 'B').map((name) => [name, describe(name)] as const);
  const oldStamp = cluster.stampOf('B');
  await b.start();
  assertPrints(await client(cluster, 'B', 'new'), /answered by/);
  await b.waitFor('a new stamp', () => ![null, oldStamp].includes(cluster.stampOf('B')));
  await cluster.kill();
  for (const [name, old] of backup.filter(([name]) => existsSync(pathOf(name)))) {
    if (!isDeepStrictEqual(describe(name), old)) writeFileSync(pathOf(name), old[0]);
  }
  await b.start();
  await says(b, /may be a copy/);
});

test('after a chmod under running servers, two of three can restart', async (t) => {
  const cluster = await startCluster(t);
  const hasOwnStamp = (uid: string) => {
    const { ctimeNs } = statSync(join(cluster.stateDirectory, `${uid}.stamp`), { bigint: true });
    return cluster.stampOf(uid) === `${ctimeNs}`;
  };
  assertPrints(await client(cluster, 'A', 'first'), /answered by/);
  for (const uid of cluster.uids) chmodSync(join(cluster.stateDirectory, `${uid}.stamp`), 0o600);
  await cluster.waitFor('new stamps', () => cluster.uids.every(hasOwnStamp));
  await cluster.kill();
  await Promise.all(['A', 'B'].map((uid) => cluster.server(uid).start()));
  assertPrints(await client(cluster, 'A', '--read'), /first/);
});

test('a copy that has missed a change of members asks the new voters', NEEDS_SIGNALS, async (t) => {
  const cluster = await startCluster(t, { flags: ['--members'] });
  const [, b, c] = cluster.servers as [Server, Server, Server];
  await c.kill();
  const { program: d } = await joinServer(t, cluster, 'D');
  assertPrints(await client(cluster, 'A', '--replace', 'B=D'), /^done/);
  await b.kill();
  backUp(t, cluster, 'C')();
  d.signal('SIGSTOP');
  await c.start();
  await says(c, /C still waits: start D\./);
  d.signal('SIGCONT');
  await votes(c);
});

test('--moved lets a copy vote with a quorum, and the only member needs it', async (t) => {
  const cluster = await startCluster(t);
  await cluster.kill();
  backUp(t, cluster, 'B')();
  await Promise.all([cluster.server('A').start(), cluster.server('B').start('--moved')]);
  assertPrints(await client(cluster, 'B', 'first'), /answered by/);

  const lone = await startCluster(t, { uids: ['A'], flags: ['--members'] });
  assertPrints(await client(lone, 'A', 'first'), /answered by/);
  await lone.kill();
  backUp(t, lone, 'A')();
  const { stderr } = await run('server.ts', ...lone.server('A').commandLine());
  assert.match(stderr, /may be a copy.*--moved/s);
  await lone.start('--moved');
  assertPrints(await client(lone, 'A', '--read'), /first/);
});

test('a node says whether it votes, while it waits and while it rejoins', async (t) => {
  const { start } = await prepareNodes(t);
  const directories = new Map([...'ABC'].map((uid) => [uid, temporaryDirectory(t)]));
  const open = (uid: string) =>
    start(uid, COUNTER, { rejoin: true, stateDirectory: `${directories.get(uid)}` });
  const [a, b] = [await open('A'), await open('B')];
  assert.equal(a.status().isVoting, false);
  await assertFails(a.read({ timeoutMs: 50 }), 'UNAVAILABLE', /no vote until .*C can vouch/);
  const c = await open('C');
  assert.equal(await a.propose(5, PATIENT), 5);
  await statusOf(c, ({ isVoting }) => isVoting);

  await b.close();
  removeTree(`${directories.get('B')}`);
  mkdirSync(`${directories.get('B')}`);
  const rejoined = await open('B');
  assert.equal(rejoined.status().isVoting, false);
  await statusOf(rejoined, ({ isVoting }) => isVoting);
  await a.close();
  assert.equal(await rejoined.propose(1, PATIENT), 6);
});
