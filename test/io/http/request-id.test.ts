/** Tests that a wrong `Request-Id` gets an error, and an honest retry its first answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { SmallWatchedStore, startHttpFixture, WatchedStore } from '../../support/http-server.ts';

const idSince = (instance: number) => ({ 'request-id': `00000000000000aa-${instance}-1` });

test('another write under a used id gets 409, also after compaction', async (t) => {
  const server = await startHttpFixture(t, { replicaClass: SmallWatchedStore });
  await server.assertExchanges(['PUT /kv/first 1', idSince(1), 201]);
  for (let number = 1; number <= 10; number += 1) await server.set(['filler', `${number}`]);
  await server.waitForCompaction();
  await server.assertExchanges(
    ['PUT /kv/second 2', idSince(1), /^409 .*used for a different request/],
    ['GET /kv/second', 404],
    ['PUT /kv/first 1', idSince(1), /^20[01] .*"instance":1,/],
  );
});

for (const replicaClass of [WatchedStore, LeaderlessReplica as never as typeof WatchedStore]) {
  test(`${replicaClass.name} confirms one of two simultaneous writes with one id`, async (t) => {
    const server = await startHttpFixture(t, { replicaClass });
    const responses = await Promise.all(
      ['a', 'b'].map((key) => server.request('PUT', `/kv/${key}`, idSince(1), 'x')),
    );
    assert.deepEqual(responses.map(({ status }) => status).sort(), [201, 409]);
  });

  test(`${replicaClass.name} answers an id with a future instance with 400`, async (t) => {
    const server = await startHttpFixture(t, { replicaClass });
    await server.assertExchanges(
      ['PUT /kv/a x', idSince(1_000), /^400 .*names instance 1000/],
      ['GET /kv/a', 404],
    );
  });
}

test('a server without a quorum does not call an instance that it lacks invalid', async (t) => {
  const server = await startHttpFixture(t, { uids: ['A', 'B', 'C'], limits: { patienceMs: 100 } });
  await server.assertExchanges(['PUT /kv/a x', idSince(5), /^503 .*"outcome":"unknown"/]);
});

test('a retry whose answer is forgotten gets its 503 without waiting for the timeout', async (t) => {
  const server = await startHttpFixture(t, { limits: { patienceMs: 3_600_000 } });
  await server.assertExchanges(
    ['PUT /kv/a x', idSince(1), 201],
    ['PUT /kv/b x', { 'request-id': '00000000000000aa-1-2' }, 201],
    ['PUT /kv/a x', idSince(1), /^503 .*no longer remembers/],
  );
});
