/** Tests that no program leaves servers behind after `kill -9`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { suite, test } from 'node:test';
import { spawnProgram } from '../../../src/io/processes/server-process.ts';
import { NEEDS_SH } from '../../support/platform.ts';
import {
  prepareCluster,
  startProgram,
  TEST_TIMEOUT_MS,
  temporaryDirectory,
} from '../../support/processes.ts';
import { withDeadline } from '../../support/timeouts.ts';

/** The arguments of each program that starts servers, given a temporary directory. */
const PROGRAMS: Record<string, (directory: string) => string[]> = {
  'src/programs/cluster/cluster.ts': () => [],
  'src/programs/demo/demo.ts': () => [],
  'src/programs/conform/conform.ts': () => [
    'sh',
    '-c',
    '"$@"; exit',
    'sh',
    process.execPath,
    'server.ts',
    'C',
  ],
  'test/tools/bench/bench.ts': (directory) => ['--no-memory', '--state-dir', directory],
  'test/tools/chaos/chaos.ts': () => [],
};

/**
 * Returns a preload with which each server opens a connection that closes only when it ends. The
 * server then hangs, so it cannot stop itself. On SIGUSR2, the program sends itself SIGKILL. A
 * SIGKILL from outside could arrive after it starts a server, but before it tells the reaper.
 */
function witnessPreload(port: number): string {
  const code = `
    import { connect } from 'node:net';
    process.on('SIGUSR2', () => process.kill(process.pid, 'SIGKILL'));
    if (/^[ABC]$/.test(process.argv[2])) {
      process.on('SIGTERM', () => {});
      connect(${port}, '127.0.0.1');
      await new Promise(() => setTimeout(process.exit, ${2 * TEST_TIMEOUT_MS}));
    }`;
  return `data:text/javascript,${encodeURIComponent(code)}`;
}

suite('After kill -9, even a stuck server ends', { ...NEEDS_SH, concurrency: true }, () => {
  for (const [file, argumentsFor] of Object.entries(PROGRAMS)) {
    test(`with ${file}`, async (t) => {
      const witness = createServer((connection) => connection.unref()).listen(0, '127.0.0.1');
      t.after(() => witness.close());
      await once(witness, 'listening');
      const preload = witnessPreload((witness.address() as AddressInfo).port);
      const directory = temporaryDirectory(t);
      const node = [
        'env',
        `TMPDIR=${directory}`,
        `NODE_OPTIONS=--import=${preload}`,
        process.execPath,
      ];
      const program = startProgram(t, file, argumentsFor(directory), { node, hasInput: true });
      const [connection] = await withDeadline('the child to connect', once(witness, 'connection'));
      program.signal('SIGUSR2');
      await withDeadline('the child to end', once(connection, 'close'));
      assert.equal((await program.end()).signal, 'SIGKILL');
    });
  }
});

test('A server stops gracefully when the pipe from its program closes', NEEDS_SH, async (t) => {
  const { clusterFile, stateDirectory } = await prepareCluster(t, { uids: ['A'] });
  const args = ['A', '--cluster', clusterFile, '--state-dir', stateDirectory];
  const server = spawnProgram('server.ts', args);
  t.after(() => server.kill('SIGKILL'));
  await withDeadline('the server to start', once(server.stdout, 'data'));
  server.stdin.end();
  assert.deepEqual(await withDeadline('the server to exit', once(server, 'exit')), [0, null]);
});
