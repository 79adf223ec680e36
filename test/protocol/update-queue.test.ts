/** Tests what no story shows of `UpdateQueue`: its limits, and its shutdown order. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { WANTED_FOR_MS } from '../../src/client/answers.ts';
import { PlainReplica } from '../../src/learn/simulation/replicas.ts';
import { MAX_WAITING, MAX_WAITING_BYTES } from '../../src/update-queue.ts';
import { OneReplica } from '../support/replica-harness.ts';

/** Gives the tests access to what only layers may call. */
class Opened extends PlainReplica {
  giveUpAll(): void {
    this.giveUp('for a test');
  }
}

class Scene extends OneReplica {
  constructor(uids: readonly string[] = ['A', 'B', 'C']) {
    super(Opened, uids);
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

  told(wanted: string): readonly (readonly [string, number, string])[] {
    return this.decisions.flatMap((decision) => {
      if (decision.event !== 'update' || decision.what !== wanted) return [];
      return [[decision.value, decision.waiting, decision.why]];
    });
  }
}

suite('UpdateQueue accepts', () => {
  test('a maximum number of values, and not one more', () => {
    const scene = new Scene();
    for (let n = 1; n < MAX_WAITING; n += 1) scene.submit('x');
    assert.deepEqual(scene.told('refused'), []);
    scene.submit('the last one', 'one too many');
    assert.equal(scene.replica.waiting, MAX_WAITING);
    assert.deepEqual(scene.told('refused'), [
      ['one too many', MAX_WAITING, '10000 requests are already waiting'],
    ]);
  });

  test('a maximum number of bytes, and then not even a short value', () => {
    const scene = new Scene();
    const large = 'x'.repeat(8_192);
    const most = MAX_WAITING_BYTES / (2 * large.length);
    assert.ok(Number.isInteger(most) && most < MAX_WAITING);
    for (let n = 1; n <= most; n += 1) scene.submit(large);
    assert.deepEqual(scene.told('refused'), []);
    scene.submit('short');
    assert.deepEqual(scene.told('refused'), [
      ['short', most, '67108864 bytes are already waiting'],
    ]);
  });

  test('new values again after it has given up on all waiting ones', () => {
    const scene = new Scene();
    Object.assign(scene.environment, { memoryBytes: 8_000 });
    scene.submit('x'.repeat(500), 'one too many');
    assert.equal(scene.told('refused').length, 1);
    (scene.replica as Opened).giveUpAll();
    scene.submit('short');
    assert.equal(scene.replica.waiting, 1);
  });
});

suite('UpdateQueue retires', () => {
  test('permanently: the retire callback cannot submit a value', () => {
    const scene = new Scene();
    scene.replica.retire(() => scene.submit('late'));
    assert.deepEqual(scene.told('refused'), [['late', 0, 'this server is stopping']]);
  });

  test('once all waiting values are given up', () => {
    const scene = new Scene().submit('mine');
    let ended = 0;
    scene.replica.retire(() => {
      ended += 1;
    });
    (scene.replica as Opened).giveUpAll();
    assert.equal(ended, 1);
  });

  test('without its callback if the server stops first, and refuses waiting clients', () => {
    const scene = new Scene().submit('first').request(1).read(2);
    scene.replica.retire(() => assert.fail('values still wait'));
    scene.replica.stop();
    const why = 'the server stops before it is chosen';
    assert.deepEqual(scene.told('lost'), [
      ['first', 0, why],
      ['x', 0, why],
    ]);
    const refused = { type: 'refused', why, master: null, isFinal: false } as const;
    assert.deepEqual(scene.replies, [
      { ...refused, requestId: '0123456789abcdef-1-1' },
      { ...refused, requestId: '0123456789abcdef-1-2' },
    ]);
  });

  test('as the last step of a turn, so that its callback can safely stop the server', () => {
    const round = { instanceNumber: 1, proposalId: { number: 2, uid: 'A' } };
    const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
    const question = { ...round, instanceNumber: 2, proposalId: { number: 2, uid: 'B' } };
    for (const isChosen of [true, false]) {
      const one = new Scene().request(1);
      one.replica.receive('B', { ...question, type: 'prepare' }); // for a later instance: buffered
      one.replica.retire(() => one.replica.stop());
      if (!isChosen) one.nowMs += 1 + WANTED_FOR_MS; // so that it is dropped
      one.replica.receive('B', { type: 'promise', ...round, ...nothing });
      if (isChosen) one.replica.receive('B', { ...one.lastSent('accept'), type: 'accepted' });
      assert.equal(one.decisions.at(-1)?.event, 'stop');
      assert.equal(one.timers.size, 0);
    }
  });
});

suite('UpdateQueue drops', () => {
  test('a request that is too long to send, with a refusal that is not final', () => {
    const scene = new Scene();
    scene.canCarry = () => false;
    scene.request(1);
    const why = 'it is too long to be sent from this machine';
    const requestId = '0123456789abcdef-1-1';
    assert.deepEqual(scene.replies, [
      { type: 'refused', requestId, why, master: null, isFinal: false },
    ]);
  });

  test('an answered read, and no longer counts it', () => {
    const scene = new Scene(['A']).read(1).submit('x');
    assert.equal(scene.told('queued')[0]?.[1], 1);
  });
});
