/** Tests what the metrics of real servers show of a failure. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freeTcpPort, startHttpCluster, UIDS } from '../../support/http-cluster.ts';
import { prepareCluster } from '../../support/processes.ts';

test("the survivors' metrics show a killed master, and the election after it", async (t) => {
  const http = await startHttpCluster(t, /* master */ true);
  const victim = await http.master();
  const [survivor = 'A', other] = UIDS.filter((uid) => uid !== victim);
  const scrape = async (name: string) => {
    const lines = (await (await http.request(survivor, '/metrics')).text()).split('\n');
    const line = lines.find((line) => line.startsWith(`${name} `)) ?? assert.fail(name);
    return Number(line.slice(name.length));
  };
  while ((await scrape(`paxos_peer_up{peer="${victim}"}`)) !== 1);
  const changes = await scrape('paxos_master_changes_total');

  await http.cluster.server(victim).kill();
  assert.equal(await scrape(`paxos_peer_up{peer="${victim}"}`), 0);
  while ((await scrape(`paxos_peer_up{peer="${other}"}`)) !== 1);
  while ((await scrape('paxos_master_changes_total')) === changes);
  assert.ok((await scrape('paxos_disk_sync_duration_seconds_count')) > 0);
});

test("a waiting server's metrics show that it has no vote, and only the absent peer", async (t) => {
  const cluster = await prepareCluster(t, { flags: ['--store'] });
  const port = await freeTcpPort();
  await Promise.all([
    cluster.server('A').start('--state-dir', join(cluster.directory, 'a')),
    cluster.server('B').start('--state-dir', join(cluster.directory, 'b'), '--http', `${port}`),
  ]);
  let text = '';
  while (!text.includes('paxos_peer_up{peer="A"} 1')) {
    text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  }
  assert.match(text, /^paxos_peer_up\{peer="C"\} 0$/m);
  assert.match(text, /^paxos_vote_suspended 1$/m);
});
