/** Tests which replica class a server runs, given its flags and the class that it was passed. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import type { ReplicaClass } from '../../../src/io/host/host.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { replicaFor } from '../../../src/programs/server/replica-for.ts';
import type { Constructor } from '../../../src/replicated-value.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { MembersReplica, MembersStoreReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { prepareCluster, run, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';
import { readServerOptions } from '../../support/server-options.ts';
import { editServer, readSourceFile } from '../../support/sources.ts';
import { transpileText } from '../../tools/transpile.ts';

function optionsWith(...flags: readonly string[]) {
  const clusterFile = join(PROJECT, 'test/stored-data/1.0/cluster.json');
  return readServerOptions(['A', '--cluster', clusterFile, ...flags]);
}

test('replicaFor returns the given replica class unless a flag needs a feature it lacks', () => {
  class OwnStore extends StoreReplica {}
  class OwnMembers extends MembersStoreReplica {}
  const select = (replicaClass: ReplicaClass, ...flags: readonly string[]) =>
    replicaFor(optionsWith(...flags), replicaClass);
  assert.equal(select(PlainReplica), PlainReplica);
  assert.equal(select(OwnStore, '--store'), OwnStore);
  assert.equal(select(OwnMembers, '--store', '--members'), OwnMembers);
  assert.ok(select(PlainReplica, '--store').prototype instanceof StoreReplica);
  assert.ok(select(OwnStore, '--store', '--members').prototype instanceof MembersStoreReplica);
  assert.equal(select(PlainReplica, '--members'), MembersReplica);
  assert.equal(select(PlainReplica, '--leaderless'), LeaderlessReplica);
});

test('replicaFor throws if a flag selects a replica class without the user’s mixin', () => {
  class MyLayer extends PlainReplica {
    override submit(value: string): void {
      super.submit(value.toUpperCase());
    }
  }
  class MyReplica extends MyLayer {}
  const select = (...flags: readonly string[]) => replicaFor(optionsWith(...flags), MyReplica);
  assert.equal(select('--journal'), MyReplica);
  assert.throws(
    () => select('--store'),
    /--store .* would lose your MyLayer: make the same change in src\/store\/replicas\.ts$/,
  );
  assert.throws(() => select('--leaderless'), /--leaderless .* would lose your MyLayer/);
});

test('replicaFor does not mistake a custom mixin for a built-in one of the same name', () => {
  const Log = <TBase extends Constructor<PlainReplica>>(Base: TBase) =>
    class Log extends Base {
      override submit(value: string): void {
        super.submit(value.toUpperCase());
      }
    };
  const options = optionsWith('--store');
  assert.throws(() => replicaFor(options, Log(PlainReplica)), /would lose your Log/);
});

test('replicaFor refuses an edited copy of a standard layer, and a layer with only a field', async (t) => {
  const edited = readSourceFile('src/sync-strategy.ts')
    .replaceAll("from './", "from './src/")
    .replace('super.start();', 'super.start(); console.log();');
  const file = join(temporaryDirectory(t), 'my-catch-up.mjs');
  await transpileText(edited, file);
  const { CatchUp } = await import(pathToFileURL(file).href);
  const options = optionsWith('--store');
  assert.throws(() => replicaFor(options, CatchUp(PlainReplica)), /would lose your CatchUp/);
  class Counter extends PlainReplica {
    count = 0;
  }
  assert.throws(() => replicaFor(options, Counter), /would lose your Counter/);
});

/** Writes a copy of `server.ts` as `editServer` returns it, with `neededImports` added. */
async function writeServerWith(
  t: TestContext,
  name: string,
  expression: string,
  neededImports: Readonly<Record<string, string>>,
): Promise<string> {
  const imports = Object.entries(neededImports).map(([names, path]) => {
    return `import { ${names} } from './${path}';\n`;
  });
  const file = join(temporaryDirectory(t), 'my-server.mjs');
  await transpileText(imports.join('') + editServer(name, expression), file);
  return file;
}

/** Writes a copy of `server.ts` with the book's example layer added as the book describes. */
function writeServerWithLayer(t: TestContext): Promise<string> {
  return writeServerWith(t, 'UpdateQueue', '(Base) => NoShouting(Original(Base))', {
    NoShouting: 'test/examples/no-shouting.ts',
  });
}

test('an error in a user-defined protocol is not blamed on the state file', async (t) => {
  const brokenProtocol = '{ ...buildProtocol(PAXOS_DESIGN), quorum: () => 0 }';
  const { directory, ...cluster } = await prepareCluster(t, { uids: ['A'] });
  const file = await writeServerWith(
    t,
    'ReplicatedValue',
    `ByMyRules(Original, ${brokenProtocol})`,
    {
      'PAXOS_DESIGN, buildProtocol': 'src/learn/invent/designs.ts',
      ByMyRules: 'test/examples/by-my-rules.ts',
    },
  );
  const args = ['A', '--cluster', cluster.clusterFile, '--state-dir', join(directory, 'state')];
  const { code, stderr } = await run(file, ...args);
  assert.equal(code, 1);
  const [message, ...frames] = stderr.trimEnd().split('\n');
  assert.equal(
    message,
    'error: server A stops: quorum returns 0, not a number from 1 to 1, ' +
      'when called as quorum(1, 1)',
  );
  assert.match(frames[0] ?? '', /quorum/);
  for (const frame of frames) assert.match(frame, /^ {4}at /); // a stack, and no advice
});

suite('A server with the example mixin of the book', { concurrency: 2 }, () => {
  for (const flags of [[], ['--journal'], ['--verbose'], ['--listen', 'its own address']]) {
    test(`runs the mixin${flags.length > 0 ? ` with ${flags[0]}` : ''}`, async (t) => {
      const cluster = await prepareCluster(t, { uids: ['A'] });
      const server = cluster.server('A');
      server.file = await writeServerWithLayer(t);
      const ownAddress = `${LOOPBACK}:${server.port}`;
      await server.start(...flags.map((flag) => (flag.startsWith('-') ? flag : ownAddress)));
      const start = await server.waitForEvent('start', ({ event }) => event === 'start');
      assert.ok(start.event === 'start' && start.layers.includes('NoShouting'));
      const exit = await run('client.ts', 'A', 'HELLO', '--cluster', cluster.clusterFile);
      assert.match(exit.stderr, /refused permanently: A says: no need to shout/);
    });
  }
  for (const flag of ['--store', '--members', '--leaderless']) {
    test(`refuses to start with ${flag}, which would drop the mixin`, async (t) => {
      const { directory, ...cluster } = await prepareCluster(t, { uids: ['A'] });
      const args = ['A', '--cluster', cluster.clusterFile, '--state-dir', join(directory, 'state')];
      const { code, stderr } = await run(await writeServerWithLayer(t), ...args, flag);
      assert.equal(code, 2);
      assert.match(stderr, new RegExp(`^error: ${flag} .* would lose your NoShouting: `));
      assert.deepEqual(readdirSync(directory).includes('state'), false);
    });
  }
});
