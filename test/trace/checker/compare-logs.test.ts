/**
 * Tests the comparison of the stores' logs (`npm run check -- --store`) from traces and state
 * files.
 */

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import type { Link } from '../../../src/chain.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { compareLogFiles } from '../../../src/programs/check/logs.ts';
import { run as runSchedule } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { type SnapshotSource, SnapshotWriter } from '../../../src/store/log/snapshot.ts';
import { MAX_PART_BYTES } from '../../../src/store/messages/messages.ts';
import { MembersStoreReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { compareLogs, TracedLog } from '../../../src/trace/checker/compare-logs.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const UIDS = ['A', 'B', 'C'];

function link(n: number, update = `add n ${n}`): Link {
  return { update, id: `A-00000000-${n}` };
}

function links(count: number): Link[] {
  return Array.from({ length: count }, (_, index) => link(index + 1));
}

/** Returns the log that is reconstructed from the trace of a store that applies these links. */
function tracedLog(name: string, chosenLinks: readonly Link[]): TracedLog {
  const { decisions } = storeAfter(name, chosenLinks);
  const log = new TracedLog(name);
  for (const decision of decisions) log.observe(decision);
  return log;
}

function storeAfter(uid: string, chosenLinks: readonly Link[]): ReplicaHarness {
  const harness = new ReplicaHarness(StoreReplica, [uid, ...UIDS.filter((other) => other !== uid)]);
  harness.replica.start();
  const message = {
    type: 'links',
    instanceNumber: chosenLinks.length + 1,
    first: 1,
    links: chosenLinks,
  } as const;
  harness.replica.receive(uid === 'A' ? 'B' : 'A', message);
  harness.wait(200); // until it has saved them
  return harness;
}

/** Writes the state files of A, B and C after each has applied its links. Returns the directory. */
function writeStateFiles(t: TestContext, linksByServer: readonly (readonly Link[])[]): string {
  const directory = temporaryDirectory(t);
  for (const [index, chosenLinks] of linksByServer.entries()) {
    const uid = UIDS[index] ?? '';
    const { saved } = storeAfter(uid, chosenLinks);
    if (saved !== null) new JsonStateFile(directory, uid).save(saved);
  }
  return directory;
}

suite('The logs of several key-value servers', () => {
  test('are equal and caught up if all servers applied the same links', () => {
    const { isSame, isLevel, sentence } = compareLogs(UIDS.map((uid) => tracedLog(uid, links(5))));
    assert.deepEqual([isSame, isLevel], [true, true]);
    assert.match(sentence, /^A, B, C have the same log and the same state: .* instance 6, digest /);
  });

  test('are consistent if one server is merely behind', () => {
    assert.deepEqual(compareLogs([tracedLog('A', links(5)), tracedLog('B', links(3))]), {
      isSame: true,
      isLevel: false,
      sentence: 'A, B have no conflicting links, but B is at instance 4, not yet at 6',
    });
  });

  test('are reported to differ at the first link that is not the same', () => {
    const other = [...links(2), link(7, 'set k "x y"'), link(8)];
    assert.deepEqual(compareLogs([tracedLog('A', links(4)), tracedLog('B', other)]), {
      isSame: false,
      isLevel: false,
      sentence:
        'the logs differ: in instance 3 A has "add n 3" (A-00000000-3), ' +
        'and B has "set k \\"x y\\"" (A-00000000-7)',
    });
  });

  test('differ if the state digests after the same link differ', () => {
    const log = tracedLog('A', links(4));
    const other = tracedLog('B', links(4));
    other.observe({
      event: 'apply',
      instanceNumber: 4,
      requests: [null],
      answers: ['11'],
      digest: '01234567',
    });
    const { isSame, sentence } = compareLogs([log, other]);
    assert.equal(isSame, false);
    assert.match(
      sentence,
      /^the states differ before instance 5: the digest is [0-9a-f]{8} at A, and 01234567 at B$/,
    );
  });

  test('are equal even if a crash cut the last apply event from one server’s trace', () => {
    const killed = tracedLog('B', links(3));
    killed.observe({ event: 'advance', instanceNumber: 5, link: link(4), chain: null, digest: '' });
    const { isSame, isLevel, sentence } = compareLogs([tracedLog('A', links(4)), killed]);
    assert.deepEqual([isSame, isLevel], [true, true], sentence);
  });

  test('differ if a server reports two links for one instance', () => {
    const log = tracedLog('A', links(4));
    const digest = '01234567';
    log.observe({ event: 'advance', instanceNumber: 3, link: link(9), chain: null, digest });
    const { isSame, sentence } = compareLogs([log, tracedLog('B', links(4))]);
    assert.equal(isSame, false);
    assert.match(sentence, /^A has two links in instance 2: "add n 2" .* and "add n 9" /);
  });
});

suite('npm run check -- --store', () => {
  test('compares state files, and distinguishes a lagging server from a diverged one', (t) => {
    const caughtUp = compareLogFiles([writeStateFiles(t, [links(5), links(5), links(5)])]);
    assert.match(caughtUp.sentence, /^A, B, C have the same log and the same state/);
    const lagging = compareLogFiles([writeStateFiles(t, [links(5), links(2), links(5)])]);
    assert.equal(
      lagging.sentence,
      'A, B, C have no conflicting links, but B is at instance 3, not yet at 6',
    );
    const other = [...links(4), link(7)];
    const diverged = compareLogFiles([writeStateFiles(t, [links(5), links(4), other])]);
    assert.match(
      diverged.sentence,
      /^the logs differ: in instance 5 [AB] has "add n 5" .*, and C has "add n 7" /,
    );
  });

  test('reports a saved state that differs from the result of applying the links', (t) => {
    const directory = writeStateFiles(t, [links(5), links(3)]);
    const { saved } = storeAfter('B', [link(1, 'add n 2'), ...links(3).slice(1)]);
    const correct = storeAfter('B', links(3)).saved;
    assert.ok(saved !== null && correct !== null);
    const kept = { first: 4, blocks: [], links: [], snapshot: snapshotAfter(saved) };
    new JsonStateFile(directory, 'B').save({ ...correct, kept });
    const { isSame, sentence } = compareLogFiles([directory]);
    assert.match(
      sentence,
      /^the states differ before instance [0-9]+: the digest is .* at A, and .* at B$/,
    );
    assert.equal(isSame, false);
  });

  test('finds equal logs in the traces of a run with restarts and snapshots', async (t) => {
    const events: TraceEvent[] = [];
    const faults = ['loss', 'delay', 'duplication', 'crashes', 'stops'] as const;
    runSchedule(generateSchedule(7, 3, 60, faults), { leases: false, store: true }, (event) => {
      events.push(event);
    });
    const directory = temporaryDirectory(t);
    for (const uid of UIDS) {
      const lines = events
        .filter(({ server }) => server === uid)
        .map((event) => JSON.stringify(event));
      writeFileSync(join(directory, `${uid}.ndjson`), `${lines.join('\n')}\n`);
    }
    const { code, stdout, stderr } = await run('src/programs/check/check.ts', '--store', directory);
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /^A, B, C have the same log and the same state: /);
  });

  test('reports missing, invalid and unreadable files', async (t) => {
    const directory = temporaryDirectory(t);
    const stateless = await run('src/programs/check/check.ts', '--store', directory);
    assert.deepEqual(
      [stateless.code, stateless.stderr],
      [1, 'error: --store needs at least two logs to compare\n'],
    );
    writeFileSync(join(directory, 'A.json'), '{"uid":"A"}');
    assert.throws(() => compareLogFiles([directory]), /A\.json cannot be used: /);
    assert.deepEqual(readdirSync(directory), ['A.json'], 'the check must not create files');
    assert.throws(() => compareLogFiles([join(directory, 'b')]), /b cannot be read: /);
    writeFileSync(join(directory, 'A.mark'), '');
    assert.throws(() => compareLogFiles([join(directory, 'A.mark')]), /is neither a trace nor/);
  });
});

/** The snapshot of the state that this server has reached. */
function snapshotAfter(saved: { readonly kept?: unknown }): unknown {
  const restored = new ReplicaHarness(
    StoreReplica,
    ['B', 'A', 'C'],
    saved as ReplicaHarness['saved'],
  );
  restored.replica.start();
  const { replica } = restored as unknown as { replica: { takeSnapshot(): SnapshotSource } };
  return new SnapshotWriter(replica.takeSnapshot(), MAX_PART_BYTES).write(Number.POSITIVE_INFINITY);
}

test('the state files of stores whose members have changed can be compared', (t) => {
  const directory = temporaryDirectory(t);
  const used = [...UIDS, 'D'];
  const member = (uid: string) => [uid, { address: `${uid}:1`, role: 'voting' }] as const;
  const members = Object.fromEntries(used.map(member));
  const change = { members, used, of: 0, by: '0123456789abcdef-1-1', id: 'C-0123abcd-1' };
  for (const uids of [UIDS, ['B', 'A', 'C']]) {
    const server = new ReplicaHarness(MembersStoreReplica, uids);
    server.replica.start();
    server.replica.receive('C', { type: 'links', instanceNumber: 2, first: 1, links: [change] });
    server.wait(200);
    new JsonStateFile(directory, server.replica.uid).save(server.saved ?? assert.fail());
  }
  assert.match(compareLogFiles([directory]).sentence, /^A, B have the same log/);
});
