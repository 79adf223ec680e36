/** When a peer's files stop a server that has no state, and when they do not. */
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import type { NodeError } from '../../src/exports/index.ts';
import { copyTree } from '../support/copy.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';
import {
  assertPrints,
  type Cluster,
  client,
  prepareCluster,
  run,
  startCluster,
  startJoiningServer,
  temporaryDirectory,
} from '../support/processes.ts';
import { releasesWith, storedData } from '../support/stored-data.ts';

function readFiles(directory: string): string[][] {
  const names = readdirSync(directory).filter((name) => !name.endsWith('.lock'));
  return names.sort().map((name) => [name, readFileSync(join(directory, name), 'latin1')]);
}

function removeFiles(directory: string, pattern: RegExp): void {
  for (const name of readdirSync(directory)) {
    if (pattern.test(name)) unlinkSync(join(directory, name));
  }
}

/** Copies the files of a server A that has run with B and C. */
function copyFilesOfA(directory: string, release = '1.22'): void {
  copyTree(storedData(release, 'plain'), directory);
  removeFiles(directory, /^[BC]\./);
}

/** Prepares the nodes A, B and C in one directory, and lets only A and B add 1 to the counter. */
async function prepareUsedNodes(t: TestContext) {
  const { start, stateDirectory } = await prepareNodes(t);
  /** Runs two nodes, one after the other's start, until they have added 1. Returns the sum. */
  const count = async (first: string, second: string) => {
    const nodes = [await start(first, COUNTER), await start(second, COUNTER)] as const;
    const sum = await nodes[0].propose(1, PATIENT);
    await Promise.all(nodes.map((node) => node.close()));
    return sum;
  };
  await count('A', 'B');
  return { start, stateDirectory, count };
}

suite('A node without a state, whose peers are down,', { concurrency: 4 }, () => {
  test("is refused in a peer's directory, and changes no file", async (t) => {
    const { start, stateDirectory } = await prepareUsedNodes(t);
    for (const uid of 'AB') {
      const other = temporaryDirectory(t);
      copyTree(stateDirectory, other);
      removeFiles(other, new RegExp(`^${uid}`));
      const before = readFiles(other);
      const started = start(uid, COUNTER, { stateDirectory: other });
      await assertFails(started, 'STATE_LOST', /wrong directory.*To keep the data.*To reset/);
      assert.deepEqual(readFiles(other), before);
    }
  });

  test('starts for the first time beside peers that have voted', async (t) => {
    const { count } = await prepareUsedNodes(t);
    assert.equal(await count('C', 'A'), 2);
  });

  const placeholder = { id: '00000000', hasState: true, predatesId: false, olderPeers: [] };
  test('starts after it was killed in the middle of its first save', async (t) => {
    const { stateDirectory, count } = await prepareUsedNodes(t);
    writeFileSync(join(stateDirectory, 'C.ids'), JSON.stringify({ ...placeholder, peers: {} }));
    writeFileSync(join(stateDirectory, 'C.journal.tmp'), '{"che');
    assert.equal(await count('C', 'A'), 2);
  });

  test('is refused until a rejoining peer has reached its first vote', async (t) => {
    const { start, stateDirectory } = await prepareNodes(t);
    const save = (name: string, contents: object) =>
      writeFileSync(join(stateDirectory, name), JSON.stringify(contents));
    save('C.ids', { ...placeholder, peers: {} });
    save('A.ids', { ...placeholder, id: '0000000a', predatesId: true, peers: { B: '0000000b' } });
    save('A.json', { instanceNumber: 5, votesFrom: 6 });
    await assertFails(start('B', COUNTER), 'STATE_LOST', /wrong directory/);
    save('A.json', { instanceNumber: 6, votesFrom: 6 });
    await start('B', COUNTER);
  });

  test('starts with the option rejoin', async (t) => {
    const { start, stateDirectory } = await prepareUsedNodes(t);
    removeFiles(stateDirectory, /^B/);
    await (await start('B', COUNTER, { rejoin: true })).close();
    await start('B', COUNTER); // a restart before it has rejoined
  });

  test('starts over under its old name, although all files of ids were left', async (t) => {
    const { stateDirectory, count } = await prepareUsedNodes(t);
    removeFiles(stateDirectory, /\.(journal|json|mark)$/);
    assert.equal(await count('A', 'C'), 1);
    assert.equal(await count('B', 'C'), 2);
  });

  test('starts beside a server of another cluster, which knew its name', async (t) => {
    const { start, stateDirectory } = await prepareNodes(t, 'BCD');
    copyFilesOfA(stateDirectory);
    await start('B', COUNTER);
  });

  for (const name of ['A.ids', 'A.mark']) {
    test(`is refused if only ${name} is damaged`, async (t) => {
      const { start, stateDirectory } = await prepareNodes(t);
      copyFilesOfA(stateDirectory);
      writeFileSync(join(stateDirectory, name), '{');
      await assertFails(start('B', COUNTER), 'STATE_LOST', /wrong directory/);
    });
  }

  test("starts if its peers' records are damaged, newer or unreadable", async (t) => {
    const { start, stateDirectory } = await prepareNodes(t, 'ABCD');
    for (const uid of 'ABC') writeFileSync(join(stateDirectory, `${uid}.json`), '{}');
    writeFileSync(join(stateDirectory, 'A.ids'), '{');
    writeFileSync(join(stateDirectory, 'B.ids'), '{"version":9}');
    mkdirSync(join(stateDirectory, 'C.mark'));
    await start('D', COUNTER);
  });

  test('starts if it has only taken part in reads, in version 1.3', async (t) => {
    const { start, stateDirectory } = await prepareNodes(t);
    copyFilesOfA(stateDirectory, '1.3');
    const { id, peers } = JSON.parse(readFileSync(join(stateDirectory, 'A.ids'), 'utf8'));
    const record = { ...placeholder, id: peers.B, hasState: false, peers: { A: id } };
    writeFileSync(join(stateDirectory, 'B.ids'), JSON.stringify(record));
    await start('B', COUNTER);
  });
});

/** Prepares nodes in one directory, all of which have added 1 to the counter, and are down. */
async function prepareSharedDirectory(t: TestContext, uids = 'ABC') {
  const { start, stateDirectory } = await prepareNodes(t, uids);
  const warnings: NodeError[] = [];
  const onWarning = (warning: NodeError) => warning.code === 'STATE_LOST' && warnings.push(warning);
  /** Wipes and starts the nodes in turn, and lets each add 1. Returns the sum. */
  const resetInTurn = async () => {
    const nodes = [];
    for (const uid of uids) {
      removeFiles(stateDirectory, new RegExp(`^${uid}`));
      nodes.push(await start(uid, COUNTER, { onWarning }));
    }
    let sum = 0;
    for (const node of nodes) sum = await node.propose(1, PATIENT);
    await Promise.all(nodes.map((node) => node.close()));
    return sum;
  };
  await resetInTurn();
  return { start, stateDirectory, resetInTurn, warnings };
}

suite('In a directory that all nodes share,', { concurrency: 4 }, () => {
  for (const uids of ['ABC', 'ABCDE']) {
    test(`${uids.length} nodes can be reset one at a time`, async (t) => {
      const { resetInTurn } = await prepareSharedDirectory(t, uids);
      assert.equal(await resetInTurn(), uids.length);
    });
  }

  test('a node warns once if the files of a peer record its votes', async (t) => {
    const { resetInTurn, warnings } = await prepareSharedDirectory(t);
    assert.equal(warnings.length, 0, 'a first start warns');
    await resetInTurn();
    const messages = warnings.map(({ message }) => message);
    const [first = '', ...others] = messages.filter((text) => text.startsWith('node A '));
    assert.match(first, /starts empty.* files of [BC] .*resetting all nodes.*To keep the data/);
    assert.deepEqual(others, []);
  });

  test('a reset that removes all files first gives no warning', async (t) => {
    const { stateDirectory, resetInTurn, warnings } = await prepareSharedDirectory(t);
    removeFiles(stateDirectory, /./);
    await resetInTurn();
    assert.deepEqual(warnings, []);
  });

  test('the first of two nodes is refused, and told how to reset', async (t) => {
    const { resetInTurn } = await prepareSharedDirectory(t, 'AB');
    await assertFails(resetInTurn(), 'STATE_LOST', /To reset .* files of all of them before/);
  });

  for (const [left, lost] of [
    ['no files', /^[AB]/],
    ['only its old ids', /^[AB]\.(?!ids)/],
  ] as const) {
    test(`a wiped node is refused if a peer has ${left}`, async (t) => {
      const { start, stateDirectory } = await prepareSharedDirectory(t);
      removeFiles(stateDirectory, lost);
      await assertFails(start('B', COUNTER), 'STATE_LOST', /wrong directory/);
    });
  }
});

suite('A node without a state is refused only if it is recorded', { concurrency: 8 }, () => {
  for (const release of releasesWith('plain')) {
    test(`in the files of release ${release}`, async (t) => {
      const { start, stateDirectory } = await prepareNodes(t, 'ABD');
      copyFilesOfA(stateDirectory, release);
      if (existsSync(join(stateDirectory, 'A.ids'))) {
        await assertFails(start('B', COUNTER), 'STATE_LOST', /wrong directory/);
      }
      await start('D', COUNTER);
    });
  }
});

async function write(cluster: Cluster, uid: string, value: string): Promise<void> {
  const exit = await client(cluster, uid, value, '--wait', '--timeout', '120000');
  assertPrints(exit, /^chosen|^"?ok\b/); // a store begins with its result
}

async function assertValue(cluster: Cluster, uid: string, value: RegExp): Promise<void> {
  assertPrints(await client(cluster, uid, '--read', '--timeout', '120000'), value);
}

/** Writes through each server, and waits until all have recorded each other's ids. */
async function writeAtEach(cluster: Cluster): Promise<void> {
  for (const { uid } of cluster.servers) await write(cluster, uid, 'set k old');
  for (const uid of cluster.uids) {
    await client(cluster, uid, '--status'); // a slow server has now written its files
    const path = join(cluster.stateDirectory, `${uid}.ids`);
    const knows = (peer: string) =>
      peer === uid || readFileSync(path, 'utf8').includes(`"${peer}"`);
    await cluster.waitFor(`${uid} to record its peers`, () => cluster.uids.every(knows));
  }
}

async function resetServersInTurn(cluster: Cluster): Promise<void> {
  await cluster.kill();
  for (const server of cluster.servers) {
    removeFiles(cluster.stateDirectory, new RegExp(`^${server.uid}`));
    await server.start();
    assert.ok(readdirSync(cluster.stateDirectory).includes('A.ids'), 'A runs without A.ids');
  }
  await write(cluster, 'A', 'set k new');
}

suite('Servers', { concurrency: 2 }, () => {
  for (const flags of [[], ['--store', '--members', '--heartbeats'], ['--leaderless']]) {
    test(`in one directory can be reset one at a time ${flags.join(' ')}`, async (t) => {
      const cluster = await startCluster(t, { flags });
      await writeAtEach(cluster);
      await resetServersInTurn(cluster);
    });
  }

  for (const flags of [[], ['--journal']]) {
    test(`in one directory can be reset only after a rejoin has ended ${flags}`, async (t) => {
      const cluster = await startCluster(t, { flags });
      await writeAtEach(cluster);
      const c = cluster.server('C');
      await c.kill();
      removeFiles(cluster.stateDirectory, /^C/);
      await c.start('--rejoin');
      await c.program.waitForOutput(/I will vote from/);
      for (const value of ['one', 'two']) await write(cluster, 'A', value);
      await c.program.waitForOutput(/VOTE again/);
      await write(cluster, 'C', 'three');
      await client(cluster, 'C', '--status'); // answered only after the save
      await cluster.kill();

      const copy = temporaryDirectory(t);
      copyTree(cluster.stateDirectory, copy);
      removeFiles(copy, /^[BC]/);
      await cluster.server('A').start('--state-dir', copy);
      await c.start('--state-dir', copy, '--rejoin');
      await c.program.waitForOutput(/←A/);
      await cluster.kill();
      await assert.rejects(cluster.server('B').start('--state-dir', copy), /wrong directory/);

      await resetServersInTurn(cluster);
    });
  }

  test('in one directory warn after a wipe while a peer is down, even with --quiet', async (t) => {
    const cluster = await startCluster(t, { flags: ['--quiet'] });
    /** Returns the warnings that a server prints before it says that it listens. */
    const warningsOf = async (uid: string) => {
      const { program } = cluster.server(uid);
      await program.waitForOutput(/listens on/);
      return program.stdout.match(/^warning: .*\n.*\n.*/gm) ?? [];
    };
    await writeAtEach(cluster);
    for (const uid of 'ABC') assert.deepEqual(await warningsOf(uid), []);
    await cluster.kill();
    for (const [uid, peer] of ['AB', 'BC']) {
      removeFiles(cluster.stateDirectory, new RegExp(`^${uid}`));
      await cluster.server(`${uid}`).start();
      const [warning = '', ...others] = await warningsOf(`${uid}`);
      assert.match(warning, new RegExp(`^warning: ${uid} starts empty, but the files of ${peer} `));
      assert.match(warning, /only if you are resetting all servers.*\nTo keep the data, start/);
      assert.deepEqual(others, []);
    }
  });

  test('in one directory stop after a wipe when they meet a peer that knew them', async (t) => {
    const cluster = await startCluster(t);
    await writeAtEach(cluster);
    await cluster.kill();
    removeFiles(cluster.stateDirectory, /^A/);
    for (const uid of 'AC') await cluster.server(uid).start();
    assert.match((await cluster.server('A').program.end()).stderr, /C has recorded votes/);
  });

  test('in one directory stop after a wipe while a peer is rejoining', async (t) => {
    const cluster = await startCluster(t);
    await writeAtEach(cluster);
    await cluster.kill();
    removeFiles(cluster.stateDirectory, /^[AB]/);
    const a = cluster.server('A');
    await a.start('--rejoin');
    await assert.rejects(cluster.server('B').start(), /wrong directory/);
  });

  test("in each other's directories stop, and print no command that moves a file", async (t) => {
    const cluster = await prepareCluster(t);
    const startIn = (uid: string, owner: string) =>
      cluster.server(uid).start('--state-dir', join(cluster.directory, owner));
    await Promise.all([startIn('B', 'B'), startIn('C', 'C')]);
    await write(cluster, 'B', 'kept');
    await cluster.kill();
    const refusal = /code 1: error: server . has no state.*\nThis may be the wrong directory/;
    await Promise.all(
      [startIn('B', 'C'), startIn('C', 'B')].map((started) => assert.rejects(started, refusal)),
    );
    assert.doesNotMatch((await cluster.server('B').program.end()).stderr, /^ +mv /m);
    await Promise.all([startIn('B', 'B'), startIn('C', 'C')]);
    await assertValue(cluster, 'C', /"kept"/);
  });

  test('in one directory start again if they were killed before their first save', async (t) => {
    const cluster = await startCluster(t);
    await cluster.server('C').kill();
    await write(cluster, 'A', 'kept');
    await cluster.kill();
    await cluster.server('C').start();
  });

  test('in one directory can rejoin, and can start over as the error advises', async (t) => {
    const cluster = await prepareCluster(t);
    copyFilesOfA(cluster.stateDirectory);
    await cluster.server('B').start('--rejoin');
    await assert.rejects(cluster.server('C').start(), /set aside only its files \(A\.\*\)/);
    removeFiles(cluster.stateDirectory, /^A/);
    await cluster.server('C').start();
  });

  test('in one directory admit a new member, even under a name that old files know', async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'], flags: ['--members'] });
    copyFilesOfA(cluster.stateDirectory);
    await cluster.start('--state-dir', join(cluster.directory, 'new'));
    for (const uid of 'BD') {
      const { program } = await startJoiningServer(t, cluster, uid);
      await program.waitForOutput(/listens on/);
    }
  });

  test('start from states that rescue has written beside the old files', async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A2', 'B2'] });
    const { stateDirectory, clusterFile } = cluster;
    copyFilesOfA(stateDirectory);
    const flags = ['--to', clusterFile, '--state-dir', stateDirectory];
    assert.equal((await run('src/programs/rescue.ts', stateDirectory, ...flags)).code, 0);
    for (const server of cluster.servers) await server.start();
    await write(cluster, 'B2', 'later');
  });
});
