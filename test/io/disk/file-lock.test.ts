/** The lock on the files of a server or node. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Server } from 'node:net';
import { constants } from 'node:os';
import { join, relative } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { lockFiles } from '../../../src/io/disk/file-lock.ts';
import { longTest } from '../../support/extent.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../../support/nodes.ts';
import { NEEDS_EXCLUSIVE_LOCK, NEEDS_SYMLINKS, NEEDS_UNLINK } from '../../support/platform.ts';
import { freePort, run, startCluster, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';

const IN_USE = /the files of A in .* are in use/;

suite('lockFiles', () => {
  test(
    'locks only one name in one directory, until the lock is closed',
    NEEDS_EXCLUSIVE_LOCK,
    async (t) => {
      const directory = join(temporaryDirectory(t), 'new');
      const lock = await lockFiles(directory, 'A');
      await assert.rejects(lockFiles(relative('', directory), 'A'), IN_USE);
      (await lockFiles(directory, 'A2')).close();
      (await lockFiles(temporaryDirectory(t), 'A')).close();
      lock.close();
      (await lockFiles(directory, 'A')).close();
    },
  );

  test('refuses a locked directory behind a symbolic link', NEEDS_SYMLINKS, async (t) => {
    const [directory, link] = [temporaryDirectory(t), join(temporaryDirectory(t), 'link')];
    symlinkSync(directory, link);
    const lock = await lockFiles(directory, 'A');
    await assert.rejects(lockFiles(link, 'A'), IN_USE);
    lock.close();
  });

  test('does not mistake a new directory for a removed one', NEEDS_UNLINK, async (t) => {
    const parent = temporaryDirectory(t);
    const lock = await lockFiles(join(parent, 'removed'), 'A');
    removeTree(join(parent, 'removed'));
    mkdirSync(join(parent, 'new'));
    (await lockFiles(join(parent, 'new'), 'A')).close();
    lock.close();
  });

  test('leaves no lock in a child process', async (t) => {
    const directory = temporaryDirectory(t);
    const lock = await lockFiles(directory, 'A');
    const child = spawn(process.execPath, ['-e', 'process.stdin.resume()']);
    t.after(() => child.kill());
    await once(child, 'spawn');
    lock.close();
    (await lockFiles(directory, 'A')).close();
  });

  longTest('gives the lock to only one worker of node:cluster', NEEDS_EXCLUSIVE_LOCK, async (t) => {
    const { stdout } = await run('test/support/locking-workers.ts', temporaryDirectory(t));
    assert.equal(stdout, 'locked, refused\n');
  });
});

/** Makes the system call that takes the lock on `platform` fail with an error with these fields. */
function failToLock(t: TestContext, platform: NodeJS.Platform, fields: object): void {
  const fail = () => {
    throw Object.assign(new Error('no lock'), fields);
  };
  const [{ openSync }, realPlatform] = [fs, process.platform];
  t.mock.method(Server.prototype, 'listen', fail);
  t.mock.method(fs, 'openSync', (...args: Parameters<typeof openSync>) =>
    String(args[0]).endsWith('.lock') ? fail() : openSync(...args),
  );
  syncBuiltinESMExports();
  Object.defineProperty(process, 'platform', { value: platform });
  t.after(() => {
    Object.defineProperty(process, 'platform', { value: realPlatform });
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

for (const [platform, error, result] of [
  ['linux', { code: 'EAFNOSUPPORT' }, 'offers --external-lock'],
  ['linux', { code: 'EPERM' }, 'offers --external-lock'],
  ['linux', { code: 'EACCES' }, 'offers --external-lock'],
  ['linux', { code: 'EMFILE' }, 'refuses'],
  ['linux', { code: 'ENOMEM' }, 'refuses'],
  ['darwin', { code: 'ENOTSUP' }, 'offers --external-lock'],
  ['darwin', { code: 'UNKNOWN', errno: -constants.errno.EOPNOTSUPP }, 'offers --external-lock'],
  ['darwin', { code: 'EACCES' }, 'refuses'],
  ['darwin', { code: 'EAGAIN' }, 'refuses'],
  ['aix', { code: 'any error' }, 'offers --external-lock'],
] as const) {
  test(`lockFiles ${result} on ${platform} with ${error.code}`, async (t) => {
    failToLock(t, platform, error);
    const directory = temporaryDirectory(t);
    await assert.rejects(lockFiles(directory, 'A'), /the files of A/);
    const locking = lockFiles(directory, 'A', /* hasExternalLock */ true);
    if (result === 'refuses') await assert.rejects(locking, /the files of A/);
    else (await locking).close();
  });
}

test('a node that can get no lock starts only with the option externalLock', async (t) => {
  const { start } = await prepareNodes(t, 'A');
  failToLock(t, process.platform, { code: 'ENOTSUP' });
  await assert.rejects(start('A', COUNTER), { code: 'STORAGE', message: /externalLock: true/ });
  const node = await start('A', COUNTER, { externalLock: true });
  assert.equal(await node.propose(5, PATIENT), 5);
});

test(
  'a second server on another port is refused until the first is killed',
  NEEDS_EXCLUSIVE_LOCK,
  async (t) => {
    const cluster = await startCluster(t, { uids: ['A'] });
    const server = cluster.server('A');
    for (const flags of [[], ['--store'], ['--rejoin']]) {
      const otherCluster = join(cluster.directory, 'other.json');
      const addresses = { A: `127.0.0.1:${await freePort()}`, B: '127.0.0.1:1', C: '127.0.0.1:2' };
      writeFileSync(otherCluster, JSON.stringify(addresses));
      const paths = ['--cluster', otherCluster, '--state-dir', cluster.stateDirectory];
      const { code, stderr } = await run('server.ts', 'A', ...paths, ...flags);
      assert.equal(code, 1);
      assert.match(stderr, IN_USE);
    }
    const isState = (name: string) => /^A\.(?:json|journal)/.test(name);
    assert.deepEqual(readdirSync(cluster.stateDirectory).filter(isState), []);
    await server.kill();
    await server.start();
  },
);

test(
  'of two nodes with the same files, one is refused until the other is closed',
  NEEDS_EXCLUSIVE_LOCK,
  async (t) => {
    const { start, stateDirectory } = await prepareNodes(t, 'A');
    const other = await prepareNodes(t, 'A');
    const node = await start('A', COUNTER);
    await assertFails(other.start('A', COUNTER, { stateDirectory }), 'STORAGE', IN_USE);
    await node.propose(5, PATIENT);
    await node.close();
    // A start that fails after it has taken the lock must release it.
    await assertFails(start('A', { ...COUNTER, name: 'another' }), 'OTHER_MACHINE');
    await other.start('A', COUNTER, { stateDirectory });
  },
);

test(
  'npm run rescue writes no state if one of the new servers already runs',
  NEEDS_EXCLUSIVE_LOCK,
  async (t) => {
    const [directory, clusterFile] = [
      temporaryDirectory(t),
      join(temporaryDirectory(t), 'new.json'),
    ];
    writeFileSync(clusterFile, '{"D":"127.0.0.1:1","E":"127.0.0.1:2"}');
    const lock = await lockFiles(directory, 'E');
    const survivor = join(PROJECT, 'test/stored-data/1.3/plain');
    const flags = ['--to', clusterFile, '--state-dir', directory, '--accept-loss'];
    const { code, stderr } = await run('src/programs/rescue/rescue.ts', survivor, ...flags);
    lock.close();
    assert.equal(code, 1);
    assert.match(stderr, /the files of E in .* are in use/);
    assert.ok(!readdirSync(directory).includes('D.json'));
  },
);
