/** A client that looks for an unknown server asks rarely, because servers print each request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientAddress } from '../../../src/environment.ts';
import { ClientNetwork } from '../../../src/io/client/client-network.ts';
import { parseCluster } from '../../../src/io/cluster.ts';
import { createEnvelope } from '../../../src/io/udp/encrypted-envelope.ts';
import { NodeHost } from '../../../src/library/node-host.ts';
import type { ClientMessage } from '../../../src/messages.ts';
import type { Constructor, ReplicatedValue } from '../../../src/replicated-value.ts';
import { MembersStoreReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { FakeNetwork } from '../../support/fake-network.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { evaluateConstant } from '../../support/sources.ts';

const TIMEOUT_MS = evaluateConstant('src/programs/client/tasks.ts', 'DISCOVERY_TIMEOUT_MS');
const cluster = { A: '127.0.0.1:1234' };

for (const [title, Replica, expected] of [
  ['once if the members are fixed', StoreReplica, 1],
  ['also just before its deadline if they can change', MembersStoreReplica, 5],
] as const) {
  test(`findAddress asks a server for a mistyped name ${title}`, async (t) => {
    const network = new FakeNetwork(t);
    let requests = 0;
    class Counting extends (Replica as Constructor<ReplicatedValue>) {
      override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
        requests += 1;
        super.receiveFromClient(client, message);
      }
    }
    const options = { uid: 'A', cluster, stateDirectory: temporaryDirectory(t) };
    const server = new NodeHost(options, { onFailure: assert.ifError });
    await network.run(server.start(Counting));
    const opened = ClientNetwork.open(parseCluster(cluster), createEnvelope(null), () => {});
    const client = await network.run(opened);
    const address = await network.run(client.findAddress('D', TIMEOUT_MS));
    client.close();
    await network.run(server.close());
    assert.deepEqual([address, requests], [null, expected]);
  });
}

test('findAddress keeps asking a server whose answers are lost', async (t) => {
  const network = new FakeNetwork(t);
  let requests = 0;
  class Silent extends (MembersStoreReplica as Constructor<ReplicatedValue>) {
    override receiveFromClient(): void {
      requests += 1;
    }
  }
  const options = { uid: 'A', cluster, stateDirectory: temporaryDirectory(t) };
  const server = new NodeHost(options, { onFailure: assert.ifError });
  await network.run(server.start(Silent));
  const opened = ClientNetwork.open(parseCluster(cluster), createEnvelope(null), () => {});
  const client = await network.run(opened);
  await network.run(client.findAddress('D', TIMEOUT_MS));
  client.close();
  await network.run(server.close());
  assert.ok(requests >= 7, `${requests} requests`);
});
