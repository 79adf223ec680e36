/** Runs a rolling upgrade: each server in turn is stopped, and restarted with the new version. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Outcome } from '../../src/client/session.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { readClusterFile } from '../../src/shell/config/cluster-file.ts';
import { Asker } from '../../src/shell/net/async-client.ts';
import { ClientNetwork } from '../../src/shell/net/client-network.ts';
import { sealer } from '../../src/shell/net/hmac-envelope.ts';
import { PATIENCE_MS, prepareCluster } from './processes.ts';

/** Returns the path of `server.ts` of an earlier release, bundled into one file. */
export const serverOf = (release: string) => `test/earlier/${release}/server.mjs`;
export const EARLIER_SERVER = serverOf('b0a1f58');
const VALUES_EACH = 3;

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
  const earlier = serverOf(release);
  const cluster = await prepareCluster(t, { uids, flags });
  for (const server of cluster.servers) server.file = earlier;
  await cluster.start();
  const places = readClusterFile(cluster.clusterFile);
  const network = await ClientNetwork.open(places, sealer(null), () => {});
  t.after(() => network.close());
  const asker = new Asker(network);
  const isStore = flags.includes('--store') || flags.includes('--leaderless');
  let round = 0;
  const setSome = async () => {
    round += 1;
    for (const server of uids) {
      for (let n = 1; n <= VALUES_EACH; n += 1) {
        // Some values are long, because new servers fragment long messages and old ones do not.
        const value = `${isStore ? 'set key ' : ''}${round}-${server}-${'x'.repeat(n * 1_000)}`;
        const question = { server, timeoutMs: PATIENCE_MS, mayMove: true };
        const ended: Outcome = await asker.ask({ type: 'request', value }, question);
        assert.equal(ended.outcome, 'answered', `${value}: ${JSON.stringify(ended)}`);
      }
    }
  };
  /** Asserts that a command unknown to old servers is refused: the states would diverge. */
  const tryNewCommand = async (server: Uid) => {
    const question = { server, timeoutMs: PATIENCE_MS, mayMove: false };
    const asked = { type: 'request', value: 'all "set a 1" "set b 2"' } as const;
    const ended: Outcome = await asker.ask(asked, question);
    assert.equal(ended.outcome, 'refused', JSON.stringify(ended));
  };
  await setSome();
  const upgrades = cluster.servers.map((server) => ({ server, file: 'server.ts' }));
  const back = cluster.servers.slice(0, 1).map((server) => ({ server, file: earlier }));
  for (const { server, file } of [...upgrades, ...back, ...upgrades.slice(0, 1)]) {
    await server.interrupt();
    server.file = file;
    await server.start();
    await setSome();
    const isMixed = cluster.servers.some((one) => one.file === EARLIER_SERVER);
    if (isStore && isMixed) await tryNewCommand(server.uid);
  }
}
