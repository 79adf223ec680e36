/** Tests that a server with a shared key logs no value. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { formatGroup } from '../../src/store/groups.ts';
import { STORE_REASON } from '../../src/store/messages/reasons.ts';
import { StoreReplica } from '../../src/store/replicas.ts';
import { decodeDatagram } from '../../src/trace/all-datagrams.ts';
import { hideStoreValues } from '../../src/trace/hidden-commands.ts';
import { longTest } from '../support/extent.ts';
import { client, prepareCluster, temporaryDirectory } from '../support/processes.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const SECRET = '271828182';
/** Valid and invalid lines. Each is sent as a command and as a query. */
const LINES = [
  `set pin ${SECRET}`,
  `set pin "${SECRET} x" if 1`,
  `swap pin ${SECRET} ${SECRET}`,
  `add count ${SECRET}`,
  `all "set a ${SECRET}" "check pin if any"`,
  ` all "set a ${SECRET}"`,
  `set pin ${SECRET} and more`,
  `SET pin=${SECRET}`,
  SECRET,
  'get a',
  formatGroup([`set pin ${SECRET}`, `add count ${SECRET}`]),
  formatGroup([`set pin ${SECRET}`, SECRET]),
  'entries "" 10',
];

for (const Replica of [StoreReplica, LeaderlessReplica]) {
  test(`hideValues leaves no value in the events and replies of ${Replica.name}`, () => {
    const server = new ReplicaHarness(Replica, ['A']);
    server.replica.start();
    const requests = LINES.flatMap((line, index) => {
      const requestId = `00000000000aa000-1-${index + 1}`;
      return [
        { type: 'request', requestId, value: line },
        { type: 'query', requestId, query: line, isLocal: true },
      ] as const;
    });
    for (const request of requests) server.replica.receiveFromClient('client', request);
    for (const data of [...requests, ...server.decisions, ...server.replies]) {
      assert.doesNotMatch(JSON.stringify(hideStoreValues(data)), new RegExp(SECRET));
    }
  });
}

test('hideValues keeps the verb, the key and the condition of a command', () => {
  assert.deepEqual(hideStoreValues({ update: 'set "my pin" café if 12' }), {
    update: 'set "my pin" (5 bytes) if 12',
  });
});

test('hideValues keeps the keys of a refused group, and the reason', () => {
  const refusal = { what: 'refused', why: STORE_REASON.splitGroup };
  assert.deepEqual(hideStoreValues({ ...refusal, value: formatGroup(['set a blue', 'oops']) }), {
    ...refusal,
    value: formatGroup(['set a (4 bytes)', '(4 bytes)']),
  });
});

test('hideValues removes the excerpt of a rejected datagram', () => {
  const bytes = Buffer.from(JSON.stringify({ type: 'propose', value: [SECRET] }));
  const { rejected: why } = decodeDatagram(bytes, ['A']) as { rejected: string };
  assert.match(why, new RegExp(SECRET));
  assert.match(hideStoreValues({ why }).why, /^invalid value: expected (?!.*2718)/);
});

for (const flags of [['--store'], ['--leaderless'], ['--store', '-v']]) {
  const isVerbose = flags.includes('-v');
  const logged = isVerbose ? 'values' : 'only lengths';
  longTest(`a server with a key and ${flags.join(' ')} logs ${logged}`, async (t) => {
    const keyFile = join(temporaryDirectory(t), 'key');
    writeFileSync(keyFile, 'k'.repeat(32), { mode: 0o600 });
    const cluster = await prepareCluster(t, { flags: [...flags, '--key-file', keyFile] });
    await cluster.start();
    await client(cluster, 'A', `set p ${SECRET}`, '--key-file', keyFile);
    await client(cluster, 'A', '--read', 'get p', '--key-file', keyFile);
    await cluster.server('A').program.waitForOutput(/found /);
    const output = cluster.servers.map(({ program }) => program.stdout).join('');
    assert.equal(output.includes(SECRET), isVerbose);
    assert.equal(output.includes('set p (9 bytes)'), !isVerbose);
  });
}

longTest('a server with a key and a single value logs only its length', async (t) => {
  const keyFile = join(temporaryDirectory(t), 'key');
  writeFileSync(keyFile, 'k'.repeat(32), { mode: 0o600 });
  const cluster = await prepareCluster(t, { flags: ['--key-file', keyFile] });
  await cluster.start();
  await client(cluster, 'A', `set ${SECRET} x`, '--key-file', keyFile);
  await client(cluster, 'A', '--read', '--key-file', keyFile);
  await cluster.server('A').program.waitForOutput(/"\(15 bytes\)" is CHOSEN.*the value is /s);
  const output = cluster.servers.map(({ program }) => program.stdout).join('');
  assert.doesNotMatch(output, new RegExp(SECRET));
});
