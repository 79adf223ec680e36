import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { UnreadDatagrams } from '../../../src/io/http/unread-datagrams.ts';

/** Reads `total` datagrams in batches. Returns how many were read when each write went on. */
async function countsAtWrites(total: number, arrivals: readonly number[]) {
  let count = 0;
  const unread = new UnreadDatagrams(() => count);
  const writes = [];
  while (count < total) {
    const nextBatch = nextIteration(); // Node reads its sockets before it runs any immediate
    count += 32;
    if (arrivals.includes(count)) writes.push(unread.read()?.then(() => count));
    await nextBatch;
  }
  return Promise.all(writes);
}

test('UnreadDatagrams holds writes until the socket is empty', async () => {
  assert.deepEqual(await countsAtWrites(6_400, [32, 3_200]), [6_400, 6_400]);
});

test('UnreadDatagrams holds each write for one full buffer of a steady stream', async () => {
  assert.deepEqual(await countsAtWrites(64_000, [32, 16_000]), [32 + 16_384, 16_000 + 16_384]);
});
