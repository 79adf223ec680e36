/** Tests create-only locks during a rolling upgrade from version 1.13, and back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startHttpCluster, UIDS } from '../support/http-cluster.ts';
import { releaseServerPath } from '../support/rolling-upgrade.ts';

const EARLIER = releaseServerPath('d48980db');

test('a rolling upgrade and its rollback keep every create-only lock', async (t) => {
  const http = await startHttpCluster(t, true, EARLIER);
  const tokens = new Map<string, number>();
  let clients = 0;
  /** Retries under one id. Each request asks for another time, which shows who has set it. */
  const create = async (uid: string, path: string) => {
    clients += 1;
    const headers = { 'if-none-match': '*', 'request-id': `${`${clients}`.padStart(16, '0')}-1-1` };
    const url = `${path}?owner=cron&ms=${3_600_000 + clients}`;
    const response = await http.requestWithRetry(uid, url, { method: 'POST', headers });
    return {
      status: response.status,
      ...((await response.json()) as { token: number; ms: number }),
    };
  };
  const read = async (uid: string, path: string) =>
    (await (await http.requestWithRetry(uid, path)).json()) as { token: number; ms: number };

  for (const file of ['server.ts', EARLIER]) {
    for (const server of http.cluster.servers) {
      await server.interrupt();
      server.file = file;
      await http.start(server.uid);
      for (const uid of UIDS) {
        const path = `/locks/job${tokens.size}`;
        const winner = await create(uid, path);
        assert.equal(winner.status, 201);
        tokens.set(path, winner.token);
        const losers = await Promise.all(UIDS.map((other) => create(other, path)));
        assert.deepEqual(
          losers.map(({ status }) => status),
          [412, 412, 412],
        );
        assert.equal((await read(uid, path)).ms, winner.ms);
      }
      for (const [path, token] of tokens) assert.equal((await read(server.uid, path)).token, token);
      for (const uid of UIDS) await http.requestWithRetry(uid, '/health');
    }
  }
});
