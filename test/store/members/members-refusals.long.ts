/** End-to-end tests of invalid membership changes, and of joining again after a disk loss. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import {
  assertPrints,
  assertRefused,
  client,
  joinServer,
  run,
  startCluster,
  startJoiningServer,
} from '../../support/processes.ts';

test('invalid membership changes are refused with a reason, and change nothing', async (t) => {
  const cluster = await startCluster(t, { uids: ['A', 'B'], flags: ['--members'] });
  const refusals: readonly (readonly [string[], RegExp])[] = [
    [['--remove', 'A,B'], /: the last server that votes cannot be removed\n$/],
    [['--remove', 'E'], /: there is no member E\n$/],
    [['--add', 'D=127.0.0.1:9'], /: D has not joined: start it with --join first\n$/],
    [['--add', 'B2', '--remove', 'E'], /: there is no member E\n$/],
    [
      ['--add', `A=127.0.0.1:${cluster.server('B').port}`],
      /: 127\.0\.0\.1:[0-9]+ is the address of [AB] already, so [AB] cannot use it: .*\n$/,
    ],
  ];
  for (const [args, expected] of refusals) {
    assertRefused(await client(cluster, 'A', ...args), expected);
  }
  const store = await (await startJoiningServer(t, cluster, 'D', '--store')).program.end();
  assert.equal(store.code, 1);
  assert.match(store.stderr, /cluster is "A B with members", but this server's flags describe /);
  const elsewhere = ['--state-dir', join(cluster.directory, 'elsewhere')];
  const reusedName = await (await startJoiningServer(t, cluster, 'B', ...elsewhere)).program.end();
  assert.match(reusedName.stderr, /the name B is already taken/);
  assert.equal(readFileSync(cluster.clusterFile, 'utf8').includes('D'), false);
  assertPrints(
    await client(cluster, 'A', '--members'),
    /may be stale: it is at #[0-9]+, and these are the members\n {2}A/,
  );
});

test('a server that lost its disk can join again only if never a voter', async (t) => {
  const cluster = await startCluster(t, { flags: ['--members'] });
  const first = await joinServer(t, cluster, 'D');
  const joinWithEmptyDisk = async () => {
    for (const extension of ['json', 'ids']) {
      removeTree(join(cluster.stateDirectory, `D.${extension}`));
    }
    return startJoiningServer(t, cluster, 'D', '--listen', `127.0.0.1:${first.port}`);
  };
  first.program.signal('SIGKILL');
  await first.program.exited;
  const second = await joinWithEmptyDisk();
  await cluster.waitFor('D to join again', () => cluster.isStamped('D'));
  assertPrints(
    await client(cluster, 'B', '--add', 'D'),
    /^done as of instance [0-9]+, and a quorum/,
  );
  assertPrints(await client(cluster, 'D', 'hello'), /^chosen/); // the others know D's address
  assertPrints(await client(cluster, 'D', '--read'), /^"hello" is the value/);
  second.program.signal('SIGKILL');
  await second.program.exited;
  assertRefused(
    await (await joinWithEmptyDisk()).program.end(),
    /the name D is already taken by .* join under a new name, like D2\n$/,
  );
});

test('a server with a state says that it ignores --join, also with --quiet', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--members'] });
  const other = await startCluster(t, { uids: ['D'], flags: ['--members'] });
  assertPrints(await client(other, 'D', 'hello'), /^chosen/);
  await other.kill();
  const flags = ['-q', '--state-dir', other.stateDirectory];
  const { program } = await startJoiningServer(t, cluster, 'D', ...flags);
  await program.waitForOutput(/^--join is ignored: D has a state in .*, with the members D$/m);
});

test('server and client reject invalid membership options with exit code 2', async () => {
  const serverCases: readonly (readonly [string[], RegExp])[] = [
    [['D', '--join', 'A=127.0.0.1:1'], /--join needs --listen with an address that/],
    [['A', '--join', 'A=127.0.0.1:1', '--listen', '127.0.0.1:2'], /name another server\n$/],
    [['D', '--join', 'A', '--listen', '127.0.0.1:2'], /the address in --join must be like/],
    [['A', '--passive'], /--passive requires --join/],
    [['A', '--members', '--rejoin'], /join under a new name: see "Replace a member's disk"/],
  ];
  for (const [args, expected] of serverCases) {
    const exit = await run('server.ts', ...args);
    assert.equal(exit.code, 2, args.join(' '));
    assert.match(exit.stderr, expected);
  }
  const clientCases: readonly (readonly [string[], RegExp])[] = [
    [['A', '--members', '--add', 'D'], /--members only lists the members/],
    [['A', '--replace', 'B'], /must be like B=D/],
    [['A', '--add', 'D=10.0.0.4:1234=5'], /the address of D must be like/],
    [['A', '--add', 'dd'], /a server name must be like D or D2/],
    [['A', '--remove', 'B,B'], /named twice/],
    [['A', '--force'], /--force requires/],
    [['A', '--add', 'D=127.0.0.1:9', '--force'], /start a new server with --join/],
    [['A', '--replace', 'B=D=127.0.0.1:9', '--force'], /start a new server with --join/],
  ];
  for (const [args, expected] of clientCases) {
    const exit = await run('client.ts', ...args);
    assert.equal(exit.code, 2, args.join(' '));
    assert.match(exit.stderr, expected);
  }
});
