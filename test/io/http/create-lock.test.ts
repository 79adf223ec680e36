/** Tests `POST /locks/NAME` with `If-None-Match: *`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientMessage } from '../../../src/messages.ts';
import {
  type HttpFixture,
  SmallWatchedStore,
  startHttpFixture,
  WatchedStore,
} from '../../support/http-server.ts';

const idOf = (client: number) => ({ 'request-id': `00000000000000a${client}-1-1` });

function create(server: HttpFixture, ms: number, headers = {}) {
  const path = `/locks/job?owner=cron&ms=${ms}`;
  return server.request('POST', path, { 'if-none-match': '*', ...headers });
}

/** Returns a store that proposes nothing until it has got this many writes. They share a batch. */
function racing(count: number) {
  return class RacingStore extends WatchedStore {
    #missing = count;

    override receiveFromClient(client: string, message: ClientMessage): void {
      if (message.type === 'request') this.#missing -= 1;
      super.receiveFromClient(client, message);
      this.pursue();
    }

    protected override nextLink() {
      return this.#missing > 0 ? null : super.nextLink();
    }
  };
}

for (const hasIds of [false, true]) {
  const condition = `${hasIds ? 'with' : 'without'} a Request-Id`;
  test(`of four requests ${condition}, one wins, and the others change nothing`, async (t) => {
    const server = await startHttpFixture(t, { replicaClass: racing(4) });
    const askAll = () =>
      Promise.all([1, 2, 3, 4].map((n) => create(server, n * 600_000, hasIds ? idOf(n) : {})));
    const responses = await askAll();
    assert.deepEqual(responses.map(({ status }) => status).sort(), [201, 412, 412, 412]);
    const { token, ms, since } = responses.find(({ status }) => status === 201)?.json ?? {};
    const lock = await server.request('GET', '/locks/job');
    assert.deepEqual(lock.json, { name: 'job', owner: 'cron', token, ms, since });
    if (!hasIds) return;

    await server.assertExchanges(['DELETE /locks/job', { 'if-match': `"${token}"` }, 200]);
    const texts = (list: typeof responses) => list.map(({ text }) => text);
    assert.deepEqual(texts(await askAll()), texts(responses), 'a retry gets its first answer');
    await server.assertExchanges(['GET /locks/job', 404]);
  });
}

test('the retry of a winner gets its first answer after a compaction', async (t) => {
  const server = await startHttpFixture(t, { replicaClass: SmallWatchedStore });
  const first = await create(server, 600_000, idOf(1));
  for (let number = 1; number <= 10; number += 1) await server.set(['a', `${number}`]);
  await server.waitForCompaction();
  assert.ok(server.replica.firstKept > first.json.token);
  const retry = await create(server, 600_000, idOf(1));
  assert.deepEqual([retry.status, retry.text], [201, first.text]);
});

test('a retry whose first attempt is in flight gets its answer', async (t) => {
  const server = await startHttpFixture(t, { replicaClass: racing(2) });
  const responses = await Promise.all([1, 1].map((n) => create(server, 600_000, idOf(n))));
  assert.deepEqual(
    responses.map(({ status }) => status),
    [201, 201],
  );
});

test('without a quorum, only a request without a Request-Id has no effect', async (t) => {
  const server = await startHttpFixture(t, { uids: ['A', 'B', 'C'], limits: { patienceMs: 100 } });
  const responses = await Promise.all([create(server, 1_000), create(server, 1_000, idOf(1))]);
  assert.deepEqual(
    responses.map(({ status, json }) => `${status} ${json.outcome}`),
    ['503 no effect', '503 unknown'],
  );
});
