/** Runs a rolling upgrade: each server in turn is stopped, and restarted with the new version. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { AsyncClient } from '../../src/beyond/shell/client/async-client.ts';
import { ClientNetwork } from '../../src/beyond/shell/client/client-network.ts';
import type { Outcome } from '../../src/client/session.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { readClusterFile } from '../../src/shell/config/cluster-file.ts';
import { createEnvelope } from '../../src/shell/net/hmac-envelope.ts';
import { prepareCluster, TEST_TIMEOUT_MS } from './processes.ts';

/** Returns the path of `server.ts` of an earlier release, bundled into one file. */
export const releaseServerPath = (release: string) => `test/earlier/${release}/server.mjs`;
export const EARLIER_SERVER = releaseServerPath('b0a1f58');
const VALUES_PER_SERVER = 3;

/**
 * Starts a cluster of an earlier release, upgrades its servers, downgrades the first one, and
 * upgrades it again. Between any two steps a client writes some values, all of which must be
 * chosen.
 */
export async function upgradeUnderLoad(
  t: TestContext,
  uids: readonly Uid[],
  flags: readonly string[],
  release = 'b0a1f58',
): Promise<void> {
  const earlier = releaseServerPath(release);
  const cluster = await prepareCluster(t, { uids, flags });
  for (const server of cluster.servers) server.file = earlier;
  await cluster.start();
  const addresses = readClusterFile(cluster.clusterFile);
  const network = await ClientNetwork.open(addresses, createEnvelope(null), () => {});
  t.after(() => network.close());
  const client = new AsyncClient(network);
  const isStore = flags.includes('--store') || flags.includes('--leaderless');
  let round = 0;
  const writeValues = async () => {
    round += 1;
    for (const server of uids) {
      for (let n = 1; n <= VALUES_PER_SERVER; n += 1) {
        // Some values are long, because new servers fragment long messages and old ones do not.
        const value = `${isStore ? 'set key ' : ''}${round}-${server}-${'x'.repeat(n * 1_000)}`;
        const options = { server, timeoutMs: TEST_TIMEOUT_MS, mayMove: true };
        const result: Outcome = await client.sendRequest({ type: 'request', value }, options);
        assert.equal(result.outcome, 'answered', `${value}: ${JSON.stringify(result)}`);
      }
    }
  };
  /** Asserts that a command unknown to old servers is refused: the states would diverge. */
  const assertNewCommandIsRefused = async (server: Uid) => {
    const options = { server, timeoutMs: TEST_TIMEOUT_MS, mayMove: false };
    const request = { type: 'request', value: 'all "set a 1" "set b 2"' } as const;
    const result: Outcome = await client.sendRequest(request, options);
    assert.equal(result.outcome, 'refused', JSON.stringify(result));
  };
  await writeValues();
  const upgrades = cluster.servers.map((server) => ({ server, file: 'server.ts' }));
  const downgrade = cluster.servers.slice(0, 1).map((server) => ({ server, file: earlier }));
  for (const { server, file } of [...upgrades, ...downgrade, ...upgrades.slice(0, 1)]) {
    await server.interrupt();
    server.file = file;
    await server.start();
    await writeValues();
    const isMixed = cluster.servers.some((member) => member.file === EARLIER_SERVER);
    if (isStore && isMixed) await assertNewCommandIsRefused(server.uid);
  }
}
