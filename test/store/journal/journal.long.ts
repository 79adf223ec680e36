/** Tests the journals of real servers that are killed repeatedly, also around compactions. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkTraces } from '../../../src/programs/check/traces.ts';
import { Journal } from '../../../src/store/journal/journal.ts';
import { mergeTraces } from '../../../src/trace/checker/merge.ts';
import { startCluster } from '../../support/processes.ts';

const ROUNDS = 12;
const VALUES = 6;
/** Long enough that a few of them fill a journal. */
const LENGTH = 30_000;

for (const master of [false, true]) {
  const mode = master ? 'with a master' : 'without a master';
  test(`servers with --journal keep all invariants across repeated kills, ${mode}`, async (t) => {
    const cluster = await startCluster(t, { master, flags: ['--journal'] });
    const { uids } = cluster;
    let compactedCount = 0;
    for (let round = 1; round <= ROUNDS; round += 1) {
      const server = cluster.server(uids[round % uids.length] ?? '');
      const from = server.events.length;
      for (let n = 1; n <= VALUES; n += 1) {
        const value = `${round}-${n}-`.padEnd(LENGTH, '.');
        for (const uid of uids) await cluster.propose(uid, value);
      }
      await server.waitFor('some saves', () => {
        const saves = server.events.slice(from).filter(({ event }) => event === 'save');
        return saves.length >= 1 + (round % 7);
      });
      await server.kill();
      const bytes = readFileSync(join(cluster.stateDirectory, `${server.uid}.journal`));
      const { state } = new Journal().load(bytes);
      // A different first line shows that the journal has been compacted.
      const [first = ''] = bytes.toString().split('\n', 1);
      if (!first.includes('"instanceNumber":1,')) compactedCount += 1;
      assert.ok((state as { instanceNumber: number }).instanceNumber > 0);
      await server.start();
    }
    await cluster.kill();
    const events = mergeTraces(cluster.servers.map((server) => server.events));
    const { violation } = checkTraces({ uids, traced: uids, resumed: [], events }, false);
    assert.equal(violation, null);
    assert.ok(compactedCount > 0, 'expected at least one compaction');
  });
}
