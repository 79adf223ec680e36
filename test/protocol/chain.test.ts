/** Tests the chain's deduplication of requests, including evicted clients, and its digest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ChainState,
  EMPTY_CHAIN,
  MAX_REMEMBERED_CLIENTS,
  type RequestId,
  requestStatusOf,
} from '../../src/chain.ts';
import { applyLink, digestOf } from '../../src/store/messages/links.ts';

function requestId(client: number, since: number, number = 1): RequestId {
  return `${client.toString(16).padStart(16, '0')}-${since}-${number}`;
}

/** Returns the chain's state after `request` is chosen in instance `instance`. */
function applyRequest(chain: ChainState, instance: number, request: RequestId): ChainState {
  return applyLink(
    chain,
    { update: `value ${instance}`, id: `A-00000001-${instance}`, request },
    instance,
  );
}

test('a request has no effect if a later request of the same client is already chosen', () => {
  const chain = applyRequest(EMPTY_CHAIN, 1, requestId(1, 1, 2));
  assert.equal(requestStatusOf(chain, requestId(1, 1, 1)), 'overtaken');
  assert.equal(applyRequest(chain, 2, requestId(1, 1, 1)).currentValue, 'value 1');
  assert.equal(applyRequest(chain, 2, requestId(1, 2, 3)).currentValue, 'value 2');
});

test('request ids without dashes, as a program may make up, belong to different clients', () => {
  const chain = applyRequest(EMPTY_CHAIN, 1, 'r1');
  assert.equal(applyRequest(chain, 2, 'r2').currentValue, 'value 2');
});

test("a duplicate request has no effect even after its client's entry is evicted", () => {
  let chain = EMPTY_CHAIN;
  for (let instance = 1; instance <= MAX_REMEMBERED_CLIENTS + 1; instance += 1) {
    chain = applyRequest(chain, instance, requestId(instance, instance));
  }
  assert.equal(requestStatusOf(chain, requestId(1, 1)), 'forgotten');
  assert.equal(applyRequest(chain, 200, requestId(1, 1)).currentValue, chain.currentValue);
  assert.equal(requestStatusOf(chain, requestId(2, 2)), 2);
});

test('equal chain states have the same digest, and different states have different ones', () => {
  const state: ChainState = {
    currentValue: 'x',
    lease: { holder: 'A', id: 'A-00000001-1' },
    latestUpdateIds: { A: 'A-00000001-2', B: 'B-00000001-1' },
    requests: [{ client: '0123456789abcdef', number: 1, instanceNumber: 2 }],
    forgottenUpTo: 0,
  };
  const { A = '', B = '' } = state.latestUpdateIds;
  assert.equal(digestOf({ ...state, latestUpdateIds: { B, A } }), digestOf(state));
  assert.equal(digestOf(state), '6c5e9acf', 'the digest must not change between versions');
  assert.equal(digestOf(EMPTY_CHAIN), '5645545f');
  assert.equal(digestOf(JSON.parse(JSON.stringify(state))), digestOf(state));
  const [request] = state.requests;
  assert.ok(request);
  const changes: Partial<ChainState>[] = [
    { currentValue: 'y' },
    { currentValue: '' },
    { currentValue: null },
    { lease: null },
    { lease: { holder: 'B', id: 'A-00000001-1' } },
    { latestUpdateIds: { A } },
    { latestUpdateIds: { A, B: 'B-00000001-2' } },
    { requests: [] },
    { requests: [{ ...request, number: 2 }] },
    { requests: [{ ...request, instanceNumber: 2 ** 40 }] },
    { requests: [request, { ...request, client: 'fedcba9876543210' }] },
    { forgottenUpTo: 1 },
  ];
  const digests = changes.map((change) => digestOf({ ...state, ...change }));
  assert.equal(new Set([digestOf(state), ...digests]).size, changes.length + 1);
});
