/**
 * Regression tests for the sixteen bugs of the original program that this project is based on. A
 * story shows each of the thirteen that are not here: see `test/tools/rewrite/story-bugs.ts`.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Environment } from '../../src/environment.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import {
  decodeDatagram,
  encodeDatagram,
  MAX_DATAGRAM_BYTES,
} from '../../src/trace/all-datagrams.ts';

test('original bug 12: an accept is rejected if its value is too large to fit in a promise', () => {
  const update = 'x'.repeat(MAX_DATAGRAM_BYTES - 200);
  const id = 'A-0123abcd-1';
  const round = { instanceNumber: 1, proposalId: { number: 2 ** 47, uid: 'A' } };
  const accept = encodeDatagram(1, { type: 'accept', ...round, proposalValue: { update, id } });
  const lastAcceptedId = round.proposalId;
  const lastAcceptedValue = { update, id };
  const promise = { type: 'promise', ...round, lastAcceptedId, lastAcceptedValue } as const;
  // The original program accepts this value, and can then never report it in a promise.
  assert.ok(accept.length <= MAX_DATAGRAM_BYTES);
  assert.ok(encodeDatagram(1, promise).length > MAX_DATAGRAM_BYTES);
  assert.ok('rejected' in decodeDatagram(accept, ['A', 'B', 'C']));
});

test('original bug 15: a peer message with an out-of-range number is rejected', () => {
  // The check of the sender's address is tested on a real socket, in udp-messenger.test.ts.
  const sync = (instanceNumber: number) =>
    encodeDatagram(1, { type: 'sync_request', instanceNumber, digest: '01234567' });
  assert.ok('message' in decodeDatagram(sync(1_000_000), ['A', 'B', 'C']));
  for (const forged of [2 ** 49 + 1, 2 ** 53 - 1, 2 ** 60, -1, 0.5]) {
    assert.ok('rejected' in decodeDatagram(sync(forged), ['A', 'B', 'C']));
  }
});

test('original bug 16: a replica constructor does not use its environment', () => {
  const throwingEnvironment = new Proxy({} as Environment, {
    get: (_, name) => {
      const fail = () => assert.fail(`a constructor used environment.${String(name)}`);
      return name === 'random' || name === 'trace' ? fail : new Proxy({}, { get: fail });
    },
  });
  for (const Replica of [ReplicatedValue, PlainReplica, MasterReplica]) {
    assert.equal(new Replica('A', ['A', 'B', 'C'], throwingEnvironment).instanceNumber, 1);
  }
});
