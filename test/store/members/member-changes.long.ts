/** Slow end-to-end tests of membership changes (reconfiguration) with real processes. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import {
  assertPrints,
  assertRefused,
  client,
  type Exit,
  freePort,
  joinServer,
  Program,
  startCluster,
  startJoiningServer,
} from '../../support/processes.ts';

const DONE = /^done as of instance [0-9]+, and a quorum/;

test('--replace swaps a lost server C for a new server C2 in one step', async (t) => {
  const cluster = await startCluster(t, { flags: ['--members', '--store'] });
  assertPrints(await client(cluster, 'A', 'add visits 1'), /^"1", chosen/);
  await cluster.server('C').kill();
  const replacement = await joinServer(t, cluster, 'C2', '--store');
  assertPrints(await client(cluster, 'A', '--replace', 'C=C2'), DONE);
  assertPrints(
    await client(cluster, 'A', '--members'),
    /\n {2}C2 {4}voting {3}127\.0\.0\.1:[0-9]+ +#[0-9]+/,
  );
  // `--watch` shows exactly the current members.
  const watching = new Program('client.ts', ['--watch', '--cluster', cluster.clusterFile]);
  t.after(() => watching.signal('SIGKILL'));
  await cluster.waitFor('C2 to be watched', () => {
    return /^A #[^|\n]+ \| B #[^|\n]+ \| C2 #[^|\n]+$/m.test(watching.stdout);
  });
  watching.signal('SIGINT');
  await watching.end();
  // C2 has a vote, so A and C2 are a quorum without B. The client discovers C2's address.
  await cluster.server('B').kill();
  assertPrints(await client(cluster, 'C2', 'add visits 1'), /^"2", chosen/);
  assertPrints(await client(cluster, 'C2', '--status'), /^server C2\n/);

  replacement.program.signal('SIGKILL');
  await replacement.program.exited;
  const restarted = new Program('server.ts', [
    ...['C2', '--members', '--store', '--cluster', cluster.clusterFile],
    ...['--state-dir', cluster.stateDirectory],
  ]);
  t.after(() => restarted.signal('SIGKILL'));
  await cluster.waitFor('C2 to restart', () => restarted.stdout.includes('listens on'));
  assertPrints(await client(cluster, 'A', 'add visits 1'), /^"3", chosen/);

  // A server that was removed while down finds out after its restart, and exits.
  await cluster.server('C').start();
  const { code, stdout } = await cluster.server('C').program.end();
  assert.equal(code, 0);
  assert.match(stdout, /server C is no longer a member, and exits\n/);
});

test('a passive server learns chosen values, but cannot be made a voting member', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--members'] });
  const passive = await joinServer(t, cluster, 'P', '--passive');
  assertPrints(await client(cluster, 'A', 'hello'), /^chosen in instance [0-9]+/);
  assertPrints(await client(cluster, 'A', '--members'), /\n {2}P {5}passive/);
  assertRefused(
    await client(cluster, 'A', '--add', 'P'),
    /: P is passive and can never vote: let it join/,
  );
  assertRefused(await client(cluster, 'A', '--remove', 'A'), /: the last server that votes cannot/);
  let output = '';
  for (let n = 0; n < 20 && !output.startsWith('"hello" is'); n += 1) {
    output = (await client(cluster, 'P', '--read', '--local')).stdout;
  }
  assert.match(output, /^"hello" is the value at P, in instance [0-9]+; it may be stale\n$/);
  assertPrints(await client(cluster, 'A', '--remove', 'P'), DONE);
  assert.equal((await passive.program.end()).code, 0);
});

test('--add refuses a server that has not joined, even with --force', async (t) => {
  const cluster = await startCluster(t, { flags: ['--members'] });
  for (const args of [[`D=127.0.0.1:${await freePort()}`], ['D', '--force']]) {
    assertRefused(
      await client(cluster, 'A', '--add', ...args),
      /: D has not joined: start it with/,
    );
  }
  assertPrints(await client(cluster, 'A', '--remove', 'C'), DONE);
  assertRefused(
    await client(cluster, 'A', '--add', 'C'),
    /: the name C was given before: take a new one, like C2\n$/,
  );
});

test('a server whose flags do not match the cluster cannot join, and says why', async (t) => {
  const cluster = await startCluster(t, { master: true, flags: ['--members'] });
  const mismatches: readonly (readonly [string, string[], RegExp])[] = [
    [
      'D',
      [],
      /cluster is "A B C with leases with members", but this server's flags describe "A B C/,
    ],
    [
      'E',
      ['--master', '--store'],
      /this server's flags describe "A B C with leases with a store with/,
    ],
  ];
  for (const [uid, flags, expected] of mismatches) {
    assertRefused(
      await (await startJoiningServer(t, cluster, uid, ...flags)).program.end(),
      expected,
    );
  }
  const taken = new Program('server.ts', [
    ...['F', '--join', `A=127.0.0.1:${cluster.server('A').port}`, '--master'],
    ...['--listen', `127.0.0.1:${cluster.server('B').port}`],
    ...['--state-dir', cluster.stateDirectory],
  ]);
  assertRefused(await taken.end(), /is in use/);
  assertPrints(await client(cluster, 'A', '--members'), /members\n {2}A .*\n {2}B .*\n {2}C .*\n$/);
});

test('a server with a wrong key or no key cannot join', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keys-'));
  t.after(() => removeTree(directory));
  const keyFile = (name: string) => {
    const file = join(directory, name);
    writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
    return ['--key-file', file];
  };
  const key = keyFile('right');
  const cluster = await startCluster(t, { flags: ['--members', ...key] });
  const expected = /server A did not send the member list within 5000 ms; .*--key-file.*UDP/;
  for (const flags of [keyFile('wrong'), []]) {
    assertRefused(
      await (await startJoiningServer(t, cluster, 'D', ...flags)).program.end(),
      expected,
    );
  }
  assertPrints(
    await client(cluster, 'A', '--members', ...key),
    /members\n {2}A .*\n {2}B .*\n {2}C .*\n$/,
  );
  const last = await joinServer(t, cluster, 'D', ...key);
  last.program.signal('SIGKILL'); // before its directory is removed
  await last.program.exited;
});

test('of two concurrent removals, one succeeds and the other succeeds or is refused', async (t) => {
  const cluster = await startCluster(t, { uids: ['A', 'B', 'C', 'D', 'E'], flags: ['--members'] });
  const both = ['D', 'E'].map((uid, index) =>
    client(cluster, index === 0 ? 'A' : 'B', '--remove', uid, '--timeout', '20000'),
  );
  const exits = await Promise.all(both);
  const { stdout } = await client(cluster, 'A', '--members');
  for (const [index, uid] of ['D', 'E'].entries()) {
    const { code, stderr } = exits[index] as Exit;
    assert.equal(stdout.includes(`\n  ${uid} `), code !== 0, stderr);
    if (code !== 0) assert.match(stderr, /the members may have changed since you asked/);
  }
  assert.ok(exits.some(({ code }) => code === 0));
});
