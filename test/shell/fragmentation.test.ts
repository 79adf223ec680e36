/** Tests fragmentation of long messages, on networks with and without a small MTU. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Parts, SHORT_BYTES } from '../../src/shell/net/fragmentation.ts';

const message = (length: number, byte = 120) => new Uint8Array(length).fill(byte);

/** Two servers, joined by a network that drops datagrams longer than `carries` bytes. */
class Pair {
  nowMs = 0;
  carries = 65_507;
  readonly a = new Parts(() => this.nowMs);
  b: Parts | null = new Parts(() => this.nowMs);
  /** The number of datagrams that the last message took, not counting a probe. */
  took = 0;

  /** Sends a message from A to B, dropping datagram number `lose`. Returns what B reassembles. */
  send(sent: Uint8Array, lose = -1): Uint8Array | null {
    const { datagrams, probe } = this.a.cut('B', sent);
    this.took = datagrams.length;
    const arrived = [...datagrams, ...(probe === null ? [] : [probe])].filter((one, index) => {
      return one.length <= this.carries && index !== lose;
    });
    let found: Uint8Array | null = null;
    for (const datagram of arrived) {
      if (this.b === null) {
        if (datagram[0] === 120) found = datagram;
        continue;
      }
      const { whole, answer } = this.b.join('A', datagram);
      if (whole !== null) found = whole;
      if (answer !== null)
        assert.deepEqual(this.a.join('B', answer), { whole: null, answer: null });
    }
    return found === null ? null : Uint8Array.from(found);
  }
}

test('Parts fragments long messages from the second one on if the MTU is small', () => {
  const pair = new Pair();
  pair.carries = 1_232;
  assert.equal(pair.send(message(40_000)), null);
  for (const length of [40_000, SHORT_BYTES + 1, 65_000, 1_500]) {
    pair.nowMs += 1_000;
    assert.deepEqual(pair.send(message(length)), message(length));
  }
  assert.equal(pair.send(message(40_000), 7), null, 'one part was lost');
  assert.deepEqual(pair.send(message(40_000)), message(40_000));
});

test('Parts sends long messages whole while its probes show that they arrive', () => {
  const pair = new Pair();
  const takes = [1, 2, 3, 4].map(() => {
    pair.nowMs += 1_000;
    assert.deepEqual(pair.send(message(10_000)), message(10_000));
    return pair.took;
  });
  assert.deepEqual(takes, [1, 10, 1, 1]);
  pair.carries = 1_232;
  assert.equal(pair.send(message(10_000)), null);
  pair.nowMs += 61_000;
  pair.send(message(10_000));
  assert.deepEqual(pair.send(message(10_000)), message(10_000));
});

test('Parts sends whole messages to a peer that does not support fragments', () => {
  const pair = new Pair();
  pair.b = null;
  for (let second = 0; second < 60; second += 1) {
    pair.nowMs = second * 1_000;
    assert.deepEqual(pair.send(message(10_000)), message(10_000));
    assert.equal(pair.took, 1);
  }
});

test('Parts discards old incomplete messages and malformed fragments', () => {
  const parts = new Parts(() => 0);
  const nothing = { whole: null, answer: null };
  const part = (number: number, index: number, count: number) =>
    Uint8Array.from([1, 0, 0, 0, number, 0, index, 0, count, 120]);
  assert.deepEqual(parts.join('B', part(1, 0, 2)), nothing);
  for (let number = 2; number < 20; number += 1) parts.join('B', part(number, 0, 2));
  assert.deepEqual(parts.join('B', part(1, 1, 2)), nothing);
  assert.deepEqual(parts.join('B', part(30, 5, 2)), nothing);
  assert.deepEqual(parts.join('B', part(30, 0, 0)), nothing);
  assert.deepEqual(parts.join('B', part(30, 0, 255)), nothing);
  assert.equal(parts.join('B', part(19, 1, 2)).whole?.length, 2);
});

test('Parts tracks a limited number of senders, and rejects oversized fragments', () => {
  const parts = new Parts(() => 0, 3);
  const [first = message(0), second = message(0)] = new Parts(() => 0).partsOf(message(2_000));
  for (const client of ['a', 'b', 'c', 'd']) parts.join(client, first);
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map((client) => parts.knows(client)),
    [false, true, true, true],
  );
  assert.deepEqual(parts.join('d', second).whole, Buffer.from(message(2_000)));
  const long = Buffer.concat([second, message(2_000)]);
  assert.deepEqual(parts.join('b', long), { whole: null, answer: null });
  assert.deepEqual(parts.join('b', second).whole, Buffer.from(message(2_000)));
});

test('Parts never combines fragments from before and after a restart of the sender', () => {
  const receiver = new Parts(() => 0);
  const messages = [new Uint8Array(2_500).fill(1), new Uint8Array(2_500).fill(2)];
  const [before = [], after = []] = messages.map((message) => new Parts(() => 0).partsOf(message));
  assert.equal(receiver.join('A', before[0] as Uint8Array).whole, null);
  for (const part of after.slice(1)) assert.equal(receiver.join('A', part).whole, null);
});
