/** Tests a server whose peer is on another machine, in a network namespace that nothing leaves. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Machines, NEEDS_NAMESPACES } from '../../support/machines.ts';
import { startProgram, temporaryDirectory } from '../../support/processes.ts';

const ISOLATE = ['-rn', 'sh', '-c', 'PATH=$PATH:/sbin ip link set lo up && exec "$@"', 'sh'];
const skip = spawnSync('unshare', [...ISOLATE, 'true']).status !== 0 && 'unshare or ip fails';

test('a server whose name resolves to loopback advises --listen', { skip }, async (t) => {
  const directory = temporaryDirectory(t);
  const cluster = join(directory, 'cluster.json');
  writeFileSync(cluster, JSON.stringify({ A: 'localhost:4321', B: '192.0.2.2:4321' }));
  const outputWith = async (...flags: string[]) => {
    const args = ['A', '--cluster', cluster, '--state-dir', directory, '--trust-network', ...flags];
    const node = ['unshare', ...ISOLATE, process.execPath];
    const server = startProgram(t, 'server.ts', args, { node });
    await server.waitForOutput(/ start /);
    server.signal('SIGINT');
    return (await server.end()).stdout;
  };
  assert.match(await outputWith(), /192\.0\.2\.2:4321.*--listen 0\.0\.0\.0:4321/s);
  assert.doesNotMatch(await outputWith('--listen', '0.0.0.0:4321'), /--listen/);
});

test(
  'a member that is restarted without --cluster names that flag',
  NEEDS_NAMESPACES,
  async (t) => {
    const machines = await Machines.create(t, 2);
    const start = async (machine: number, args: string) => {
      const server = machines.start(
        machine,
        `node --import tsx server.ts ${args} --members --trust-network`,
      );
      await server.waitUntil(() => server.text.includes(' start '));
      return server;
    };
    await machines.run(1, `echo '{"A":"10.0.0.1:1234"}' > cluster.json`);
    const first = await start(1, 'A --cluster cluster.json --new-cluster');
    const joined = await start(2, 'D --join A=10.0.0.1:1234 --listen 10.0.0.2:1234');
    first.signal('SIGINT');
    await first.exitCode;
    assert.doesNotMatch(first.text + joined.text, /--cluster/);

    const second = await start(1, 'A');
    await second.waitUntil(() => second.text.includes('A cannot reach 10.0.0.2'));
    assert.match(second.text, /is --cluster missing\?/);
    assert.doesNotMatch(second.text, /moved:/);
  },
);
