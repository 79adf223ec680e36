/** Tests what no story shows of `UpdateQueue`: its limits, and its shutdown order. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MAX_WAITING, MAX_WAITING_BYTES } from '../../src/helpers/waiting-links.ts';
import { REQUEST_EXPIRY_MS } from '../../src/layers/clients/requests.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

/** Gives the tests access to what only layers may call. */
class TestReplica extends PlainReplica {
  giveUpAll(): void {
    this.dropQueuedLinks('for a test');
  }
}

class Harness extends ReplicaHarness {
  constructor(uids: readonly string[] = ['A', 'B', 'C']) {
    super(TestReplica, uids);
    this.replica.start();
  }

  submit(...values: string[]): this {
    for (const value of values) this.replica.submit(value);
    return this;
  }

  request(number: number): this {
    const requestId = `0123456789abcdef-1-${number}`;
    this.replica.receiveFromClient('a client', { type: 'request', requestId, value: 'x' });
    return this;
  }

  read(number: number): this {
    const requestId = `0123456789abcdef-1-${number}`;
    this.replica.receiveFromClient('a client', { type: 'read', requestId, isLocal: false });
    return this;
  }

  updateEvents(status: string): readonly (readonly [string, number, string])[] {
    return this.decisions.flatMap((decision) => {
      if (decision.event !== 'update' || decision.what !== status) return [];
      return [[decision.value, decision.waiting, decision.why]];
    });
  }
}

suite('UpdateQueue accepts', () => {
  test('up to MAX_WAITING values, and refuses the next one', () => {
    const server = new Harness();
    for (let n = 1; n < MAX_WAITING; n += 1) server.submit('x');
    assert.deepEqual(server.updateEvents('refused'), []);
    server.submit('the last one', 'one too many');
    assert.equal(server.replica.waitingCount, MAX_WAITING);
    assert.deepEqual(server.updateEvents('refused'), [
      ['one too many', MAX_WAITING, '10000 requests are already waiting'],
    ]);
  });

  test('up to MAX_WAITING_BYTES of values, and then refuses even a short one', () => {
    const server = new Harness();
    const large = 'x'.repeat(8_192);
    const maxValues = MAX_WAITING_BYTES / (2 * large.length);
    assert.ok(Number.isInteger(maxValues) && maxValues < MAX_WAITING);
    for (let n = 1; n <= maxValues; n += 1) server.submit(large);
    assert.deepEqual(server.updateEvents('refused'), []);
    server.submit('short');
    assert.deepEqual(server.updateEvents('refused'), [
      ['short', maxValues, '67108864 bytes are already waiting'],
    ]);
  });

  test('values again after a full queue has been emptied', () => {
    const server = new Harness();
    Object.assign(Reflect.get(server.replica, 'environment'), { memoryBytes: 8_000 });
    server.submit('x'.repeat(500), 'one too many');
    assert.equal(server.updateEvents('refused').length, 1);
    (server.replica as TestReplica).giveUpAll();
    server.submit('short');
    assert.equal(server.replica.waitingCount, 1);
  });
});

suite('During shutdown, UpdateQueue', () => {
  test('refuses new values, even from the shutdown callback', () => {
    const server = new Harness();
    server.replica.retire(() => server.submit('late'));
    assert.deepEqual(server.updateEvents('refused'), [['late', 0, 'this server is stopping']]);
  });

  test('calls the shutdown callback once the waiting values have been dropped', () => {
    const server = new Harness().submit('mine');
    let ended = 0;
    server.replica.retire(() => {
      ended += 1;
    });
    (server.replica as TestReplica).giveUpAll();
    assert.equal(ended, 1);
  });

  test('refuses waiting clients and skips the shutdown callback if the server stops first', () => {
    const server = new Harness().submit('first').request(1).read(2);
    server.replica.retire(() => assert.fail('values still wait'));
    server.replica.stop();
    const why = 'the server stops';
    assert.deepEqual(server.updateEvents('lost'), [
      ['first', 0, why],
      ['x', 0, why],
    ]);
    const refused = { type: 'refused', why, master: null, isFinal: false } as const;
    assert.deepEqual(server.replies, [
      { ...refused, requestId: '0123456789abcdef-1-1' },
      { ...refused, requestId: '0123456789abcdef-1-2' },
    ]);
  });

  test('defers the shutdown callback to the end of the handler, so it can stop the server', () => {
    const round = { instanceNumber: 1, proposalId: { number: 2, uid: 'A' } };
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    const laterRound = { ...round, instanceNumber: 2, proposalId: { number: 2, uid: 'B' } };
    for (const isChosen of [true, false]) {
      const server = new Harness().request(1);
      // This prepare is for a later instance, so it is buffered.
      server.replica.receive('B', { ...laterRound, type: 'prepare' });
      server.replica.retire(() => server.replica.stop());
      if (!isChosen) server.nowMs += 1 + REQUEST_EXPIRY_MS; // so that it is dropped
      server.replica.receive('B', { type: 'promise', ...round, ...nothingAccepted });
      if (isChosen) server.replica.receive('B', { ...server.lastSent('accept'), type: 'accepted' });
      assert.equal(server.decisions.at(-1)?.event, 'stop');
      assert.equal(server.timers.size, 0);
    }
  });
});

suite('UpdateQueue drops', () => {
  test('a request too long for a datagram, and tells the client that it may retry', () => {
    const server = new Harness();
    server.canCarry = () => false;
    server.request(1);
    const why = 'it is too long to be sent from this machine';
    const requestId = '0123456789abcdef-1-1';
    assert.deepEqual(server.replies, [
      { type: 'refused', requestId, why, master: null, isFinal: false },
    ]);
  });

  test('an answered read, which then no longer counts towards the queue length', () => {
    const server = new Harness(['A']).read(1).submit('x');
    assert.equal(server.updateEvents('queued')[0]?.[1], 1);
  });
});

test('UpdateQueue proposes a value if its messenger has no canCarry', () => {
  const server = new Harness();
  Reflect.deleteProperty(server.environment.messenger, 'canCarry');
  assert.equal(server.submit('hello').sent.at(-1)?.type, 'prepare');
});
