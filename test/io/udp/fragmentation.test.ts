/** Tests fragmentation of long messages, on networks with and without a small MTU. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_MESSAGE_BYTES } from '../../../src/datagrams.ts';
import { Fragmenter, SAFE_DATAGRAM_BYTES } from '../../../src/io/udp/fragmentation.ts';

const message = (length: number, byte = 120) => new Uint8Array(length).fill(byte);

/** Two servers, joined by a network that drops datagrams longer than `mtuBytes` bytes. */
class Pair {
  nowMs = 0;
  mtuBytes = 65_507;
  readonly a = new Fragmenter(() => this.nowMs);
  b: Fragmenter | null = new Fragmenter(() => this.nowMs);
  /** The number of datagrams that the last message took, not counting a probe. */
  datagramCount = 0;

  /**
   * Sends a message from A to B, dropping datagram number `dropIndex`. Returns what B reassembles.
   */
  send(payload: Uint8Array, dropIndex = -1): Uint8Array | null {
    const { datagrams, probe } = this.a.datagramsFor('B', payload);
    this.datagramCount = datagrams.length;
    const arrived = [...datagrams, ...(probe === null ? [] : [probe])].filter((datagram, index) => {
      return datagram.length <= this.mtuBytes && index !== dropIndex;
    });
    let reassembled: Uint8Array | null = null;
    for (const datagram of arrived) {
      if (this.b === null) {
        if (datagram[0] === 120) reassembled = datagram;
        continue;
      }
      const { whole, answer } = this.b.receive('A', datagram);
      if (whole !== null) reassembled = whole;
      if (answer !== null)
        assert.deepEqual(this.a.receive('B', answer), { whole: null, answer: null });
    }
    return reassembled === null ? null : Uint8Array.from(reassembled);
  }
}

test('Fragmenter starts fragmenting after a small MTU drops the first long message', () => {
  const pair = new Pair();
  pair.mtuBytes = 1_232;
  assert.equal(pair.send(message(40_000)), null);
  for (const length of [40_000, SAFE_DATAGRAM_BYTES + 1, 65_000, 1_500]) {
    pair.nowMs += 1_000;
    assert.deepEqual(pair.send(message(length)), message(length));
  }
  assert.equal(pair.send(message(40_000), 7), null, 'one fragment was lost');
  assert.deepEqual(pair.send(message(40_000)), message(40_000));
});

test('Fragmenter does not fragment while its probes show that large datagrams arrive', () => {
  const pair = new Pair();
  const datagramCounts = [121, 122, 123, 124].map((byte) => {
    pair.nowMs += 1_000;
    assert.deepEqual(pair.send(message(10_000, byte)), message(10_000, byte));
    return pair.datagramCount;
  });
  assert.deepEqual(datagramCounts, [1, 10, 1, 1]);
});

test('Fragmenter fragments again 5 s after the network begins to drop long datagrams', () => {
  const pair = new Pair();
  pair.send(message(10_000));
  pair.nowMs += 1_000;
  pair.send(message(10_000)); // with a probe of this length, which B acknowledges
  pair.mtuBytes = 1_232;
  assert.equal(pair.send(message(10_000, 121)), null);
  pair.nowMs += 5_000;
  assert.deepEqual(pair.send(message(10_000, 122)), message(10_000, 122));
});

for (const [mtuBytes, expected] of [
  [65_507, [166, 166, 3, 3]],
  [9_216, [166, 166, 166, 166]],
] as const) {
  test(`a large batch crosses a path that carries ${mtuBytes} bytes`, () => {
    const pair = new Pair();
    pair.mtuBytes = mtuBytes;
    const datagramCounts = [121, 122, 123, 124].map((byte) => {
      pair.nowMs += 1_000;
      assert.deepEqual(pair.send(message(180_000, byte)), message(180_000, byte));
      return pair.datagramCount;
    });
    assert.deepEqual(datagramCounts, expected);
  });
}

test('the receiver of a large batch gets its lost fragments without a retransmission', () => {
  const [sender, receiver] = [new Fragmenter(() => 0), new Fragmenter(() => 0)];
  const inFlight = [...sender.datagramsFor('B', message(180_000)).datagrams];
  const lengths = [];
  for (const [index, datagram] of inFlight.entries()) {
    if (index % 10 === 0) continue;
    const { whole, answer } = receiver.receive('A', datagram);
    if (whole !== null) lengths.push(whole.length);
    if (answer !== null) inFlight.push(...(sender.receive('B', answer).repair ?? []));
  }
  assert.deepEqual(lengths, [180_000]);
});

test('retransmissions complete a message of which a receive buffer holds only a third', () => {
  const [sender, receiver] = [new Fragmenter(() => 0), new Fragmenter(() => 0)];
  const results = [1, 2, 3, 4].flatMap(() => {
    const burst = sender.datagramsFor('B', message(180_000)).datagrams.slice(0, 55);
    return burst.flatMap((datagram) => receiver.receive('A', datagram).whole?.length ?? []);
  });
  assert.deepEqual(results, [180_000]);
});

const accept = (seq: number, text: string) =>
  new TextEncoder().encode(JSON.stringify({ type: 'accept', seq, value: text.repeat(10_000) }));

test('a retransmission completes the fragments of its original, even of one sent whole', () => {
  const pair = new Pair();
  for (const text of 'ab') {
    pair.nowMs += 1_000;
    pair.send(accept(1, text));
  }
  assert.equal(pair.send(accept(2, 'c'), 0), null);
  assert.equal(pair.datagramCount, 1);
  assert.equal(pair.send(accept(3, 'c'), 4), null);
  assert.deepEqual(pair.send(accept(4, 'c'), 5), accept(4, 'c'));
});

test('the fragments of one message never complete another of the same length', () => {
  const pair = new Pair();
  pair.mtuBytes = 1_232;
  pair.send(accept(1, 'a'));
  assert.equal(pair.send(accept(2, 'b'), 4), null);
  assert.equal(pair.send(accept(3, 'c'), 5), null);
  assert.deepEqual(pair.send(accept(4, 'b'), 5), accept(4, 'b'));
});

test('Fragmenter sends whole messages to a peer that does not support fragments', () => {
  const pair = new Pair();
  pair.b = null;
  for (let second = 0; second < 60; second += 1) {
    pair.nowMs = second * 1_000;
    assert.deepEqual(pair.send(message(10_000)), message(10_000));
    assert.equal(pair.datagramCount, 1);
  }
});

test('Fragmenter discards old incomplete messages and malformed fragments', () => {
  const fragmenter = new Fragmenter(() => 0);
  const nothing = { whole: null, answer: null };
  const fragment = (number: number, index: number, count: number) =>
    Uint8Array.from([1, 0, 0, 0, number, 0, index, 0, count, 120]);
  assert.deepEqual(fragmenter.receive('B', fragment(1, 0, 2)), nothing);
  for (let number = 2; number < 20; number += 1) fragmenter.receive('B', fragment(number, 0, 2));
  assert.deepEqual(fragmenter.receive('B', fragment(1, 1, 2)), nothing);
  assert.deepEqual(fragmenter.receive('B', fragment(30, 5, 2)), nothing);
  assert.deepEqual(fragmenter.receive('B', fragment(30, 0, 0)), nothing);
  assert.deepEqual(fragmenter.receive('B', fragment(30, 0, 255)), nothing);
  assert.equal(fragmenter.receive('B', fragment(19, 1, 2)).whole?.length, 2);
});

test('Fragmenter tracks a limited number of senders, and rejects oversized fragments', () => {
  const fragmenter = new Fragmenter(() => 0, 3);
  const [first = message(0), second = message(0)] = new Fragmenter(() => 0).splitIntoFragments(
    'B',
    message(2_000),
  );
  for (const client of ['a', 'b', 'c', 'd']) fragmenter.receive(client, first);
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map((client) => fragmenter.hasPeer(client)),
    [false, true, true, true],
  );
  assert.deepEqual(fragmenter.receive('d', second).whole, Buffer.from(message(2_000)));
  const long = Buffer.concat([second, message(MAX_MESSAGE_BYTES)]);
  assert.deepEqual(fragmenter.receive('b', long), { whole: null, answer: null });
  assert.deepEqual(fragmenter.receive('b', second).whole, Buffer.from(message(2_000)));
});

test('Fragmenter never combines fragments from before and after a restart of the sender', () => {
  const receiver = new Fragmenter(() => 0);
  const messages = [new Uint8Array(2_500).fill(1), new Uint8Array(2_500).fill(2)];
  const [before = [], after = []] = messages.map((message) =>
    new Fragmenter(() => 0).splitIntoFragments('B', message),
  );
  assert.equal(receiver.receive('A', before[0] as Uint8Array).whole, null);
  for (const fragment of after.slice(1)) assert.equal(receiver.receive('A', fragment).whole, null);
});
