/** Tests that writes which arrive together share a request, and that each keeps its own outcome. */
import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { Limits, WriteRequest } from '../../../src/io/client/session-pool.ts';
import { WriteGroups } from '../../../src/io/client/write-groups.ts';
import { MAX_GROUP_WRITES } from '../../../src/store/groups.ts';
import { type HttpFixture, startHttpFixture } from '../../support/http-server.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../../support/nodes.ts';

/** Sends requests like `PUT /kv/a value` on open connections, so that they arrive in one turn. */
async function sendTogether(server: HttpFixture, ...requests: string[]) {
  const agent = new Agent({ keepAlive: true });
  const send = async (request: string) => {
    const [method = '', path = '', body] = request.split(' ');
    const response = await server.open(method, path, {}, body, agent);
    const fields = (await json(response)) as { version?: string; requestId?: string };
    return { ...fields, status: response.statusCode };
  };
  await Promise.all(requests.map(() => send('GET /status')));
  return Promise.all(requests.map(send)).finally(() => agent.destroy());
}

function valuesSentTo(server: HttpFixture): string[] {
  return server.events.flatMap((event) =>
    event.event === 'receive' && event.message.type === 'request' ? event.message.value : [],
  );
}

test('HTTP writes of one turn share a request, and get their own status and version', async (t) => {
  const server = await startHttpFixture(t);
  const answers = await sendTogether(server, 'PUT /kv/a 1', 'DELETE /kv/b', 'PUT /kv/a 1');
  assert.equal(valuesSentTo(server).length, 1);
  assert.deepEqual(answers.map(({ status, version }) => `${status} ${version}`).sort(), [
    '200 1.2',
    '201 1',
    '404 undefined',
  ]);
  const { requestId = '' } = answers.find(({ version }) => version === '1.2') ?? {};
  await server.assertExchanges(
    ['PUT /kv/a 1', { 'request-id': requestId }, /^200 "1.2"/],
    ['PUT /kv/a 2', { 'request-id': requestId }, 409],
    ['GET /kv/a', '200 "1.2" 1'],
  );
});

test('a full store refuses one write of a group with 507, and applies the other', async (t) => {
  const server = await startHttpFixture(t, { memoryBytes: 8_000 }); // room for 1,000 bytes
  const answers = await sendTogether(server, `PUT /kv/a ${'x'.repeat(2_000)}`, 'PUT /kv/b 1');
  assert.match(valuesSentTo(server)[0] ?? '', /^a group of 2\n/);
  assert.deepEqual(
    answers.map(({ status }) => status),
    [507, 201],
  );
});

test('a write of a group gets 507 from a full store, even if the group was sent twice', async (t) => {
  const server = await startHttpFixture(t, { memoryBytes: 80_000 }); // room for 10,000 bytes
  const receive = server.replica.receiveFromClient.bind(server.replica);
  let isLost = true;
  t.mock.method(server.replica, 'receiveFromClient', ((client, message) => {
    if (message.type === 'request' && isLost) isLost = false;
    else receive(client, message);
  }) satisfies typeof receive);
  const value = 'é'.repeat(1_000); // counts as 6,000 bytes
  const answers = await sendTogether(server, `PUT /kv/a ${value}`, `PUT /kv/b ${value}`);
  assert.deepEqual(answers.map(({ status }) => status).sort(), [201, 507]);
});

test('calls of a node in one turn take effect in order, and one may fail alone', async (t) => {
  const { startThree } = await prepareNodes(t);
  const apply = (state: number, by: number) => {
    if (by < 0) throw new Error('negative');
    return { state: state + by, result: `${state + by}`.padEnd(by) };
  };
  const nodes = await startThree({ initial: 0, apply });
  await nodes[0].read(PATIENT);
  const follower = nodes.find((node) => !node.status().isMaster) ?? assert.fail();
  const [one, failed, long] = [1, -1, 300].map((by) => follower.propose(by, PATIENT));
  await assertFails(failed ?? assert.fail(), 'APPLY_FAILED', /negative/);
  assert.deepEqual([await one, await long], ['1', '301'.padEnd(300)]);
});

test('a write of a group with an unknown outcome takes effect once if it is retried', async (t) => {
  const { startThree } = await prepareNodes(t);
  const [a, b] = await startThree(COUNTER);
  await a.read(PATIENT);
  const abort = new AbortController();
  const calls = [1, 10].map((by) =>
    a.propose(by, { signal: abort.signal }).catch((error) => error),
  );
  await setImmediate();
  abort.abort(); // after the group has left, and before any answer
  const [first, second] = await Promise.all(calls);
  assert.deepEqual([first.code, second.code], ['OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN']);
  await b.propose(10, { ...PATIENT, requestId: second.requestId });
  await a.propose(1, { ...PATIENT, requestId: first.requestId });
  assert.equal(await b.read(PATIENT), 11);
});

const LIMITS = { timeoutMs: 1_000 };
const write = (value: string, fields = {}): WriteRequest => ({ type: 'request', value, ...fields });

for (const [condition, middle, limits] of [
  ['an id', write('b', { requestId: '00000000000000aa-1-1' }), LIMITS],
  ['the flag isCreateOnly', write('b', { isCreateOnly: true }), LIMITS],
  ['a line break', write('b\nc'), LIMITS],
  ['a long value', write('b'.repeat(8_000)), LIMITS],
  ['another timeout', write('b'), { timeoutMs: 2_000 }],
  ['another signal', write('b'), { ...LIMITS, signal: new AbortController().signal }],
] as const) {
  test(`a write with ${condition} travels alone, and keeps its place`, async () => {
    const sent = await sendInOneTurn([write('a')], [middle, limits], [write('d')], [write('e')]);
    assert.deepEqual(sent, ['a', middle.value, 'a group of 2\nd\ne']);
  });
}

test('the writes of a refused group are sent alone, before a later write', async () => {
  const sent: string[] = [];
  const groups = new WriteGroups(async ({ value, requestId = '0000000000000000-1-1' }) => {
    sent.push(`${requestId} ${value}`);
    return { outcome: 'refused', lastWord: '', requestId };
  });
  const writes = [write('a'), write('b'), write('c', { requestId: 'own' })];
  await Promise.all(writes.map((request) => groups.add(request, LIMITS)));
  assert.deepEqual(sent.slice(1), ['0000000000000001-1-1 a', '0000000000000002-1-1 b', 'own c']);
});

test('a group has at most MAX_GROUP_WRITES writes', async () => {
  const sent = await sendInOneTurn(...Array(MAX_GROUP_WRITES + 1).fill([write('a')]));
  assert.deepEqual(sent, [`a group of 100${'\na'.repeat(100)}`, 'a']);
});

test('the commands of a group have at most 8,000 bytes together', async () => {
  const value = 'a'.repeat(3_000);
  const sent = await sendInOneTurn([write(value)], [write(value)], [write(value)]);
  assert.deepEqual(sent, [`a group of 2\n${value}\n${value}`, value]);
});

test('a write that fits into no group leaves at once, unless it would overtake one', async () => {
  const { groups, sent } = recordRequests();
  const add = (value: string, fields = {}) => groups.add(write(value, fields), LIMITS);
  const first = add('a', { isCreateOnly: true });
  assert.deepEqual(sent, ['a']);
  const second = add('b');
  const between = setImmediate().then(() => add('d', { isCreateOnly: true })); // b has left, c has not
  await Promise.all([first, second, between, add('c', { isCreateOnly: true })]);
  assert.deepEqual(sent, ['a', 'b', 'c', 'd']);
});

/** Returns the values of the requests that carry these writes. */
async function sendInOneTurn(...writes: [WriteRequest, Limits?][]): Promise<string[]> {
  const { groups, sent } = recordRequests();
  await Promise.all(writes.map(([request, limits = LIMITS]) => groups.add(request, limits)));
  return sent;
}

function recordRequests() {
  const sent: string[] = [];
  const groups = new WriteGroups(async ({ value }) => {
    sent.push(value);
    return { outcome: 'not asked', lastWord: '', requestId: null };
  });
  return { groups, sent };
}
