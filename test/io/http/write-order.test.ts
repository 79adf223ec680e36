/** Tests that an HTTP write cannot overtake the values that reached its server earlier. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MasterStoreReplica } from '../../../src/store/replicas.ts';
import { Watch } from '../../../src/store/watch.ts';
import { startHttpFixture } from '../../support/http-server.ts';

test('a follower keeps an HTTP write while earlier values wait for the master', async (t) => {
  class Follower extends Watch(MasterStoreReplica) {
    override get master(): string {
      return 'B';
    }
  }
  const options = { uids: ['A', 'B'], replicaClass: Follower, limits: { patienceMs: 20 } };
  const server = await startHttpFixture(t, options);
  const headers = { 'request-id': '00000000000000aa-1-1' };
  await server.assertExchanges(['PUT /kv/k first', headers, /^503 .*no server has answered/]);
  server.turns.run(() => server.replica.submit('set k draft'));
  await server.assertExchanges(['PUT /kv/k final', headers, /^503 .*earlier values wait here/]);
});

test('an HTTP write waits while the server reads a backlog that ends in a value', async (t) => {
  t.mock.method(performance, 'now', () => 0); // the wait does not time out on a slow machine
  let datagrams = 0;
  const server = await startHttpFixture(t, { countDatagrams: () => datagrams });
  let backlog: Promise<void> | undefined;
  const readBacklog = async () => {
    for (let batch = 0; batch < 10; batch += 1) {
      datagrams += 32;
      await nextIteration();
    }
    server.turns.run(() => server.replica.submit('set k draft'));
  };
  const onRequest = () => {
    backlog ??= readBacklog();
  };
  subscribe('http.server.request.start', onRequest);
  t.after(() => unsubscribe('http.server.request.start', onRequest));
  await server.set(['k', 'final']);
  await backlog;
  await server.assertExchanges(['GET /kv/k', /final$/]);
});
