/** Tests the error messages for malformed datagrams, such as people write by hand. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeDatagram } from '../../src/trace/all-datagrams.ts';
import { printable } from '../../src/trace/printable.ts';
import { excerpt } from '../../src/validation/mismatch.ts';

const UIDS = ['A', 'B', 'C'];
const ROUND = { cluster: 'A B C', instanceNumber: 1, proposalId: { number: 2, uid: 'C' } };
const PREPARE = { type: 'prepare', ...ROUND };
const LINK_ID = 'C-0123abcd-1';
const REQUEST_ID = '0123456789abcdef-1-1';

const accept = (proposalValue: unknown) => ({ type: 'accept', ...ROUND, proposalValue });

function decode(sent: string | object) {
  const text = typeof sent === 'string' ? sent : JSON.stringify(sent);
  return decodeDatagram(sent instanceof Uint8Array ? sent : Buffer.from(text), UIDS, 'A B C');
}

test('decodeDatagram defaults a missing seq to 0', () => {
  assert.deepEqual(decode('{"type":"propose","value":"hello"}\n'), {
    seq: 0,
    message: { type: 'propose', value: 'hello' },
  });
  assert.ok('message' in decode(PREPARE));
});

const REASONS: readonly (readonly [sent: string | object, reason: string])[] = [
  ['hello', 'not JSON: expected an object like {"type":"propose","value":"hello"}, got "hello"'],
  [
    'é"'.padEnd(1_023, '\0'),
    'not JSON: expected an object like {"type":"propose","value":"hello"}, ' +
      `got "é\\"${'\\u0000'.repeat(4)}\\u0… (1024 bytes)`,
  ],
  [Uint8Array.of(0xff, 0x7b), 'not UTF-8: expected JSON text, got 2 bytes that begin ff 7b'],
  [{ value: 'hello' }, 'type is missing: expected a string like "propose"'],
  [{ ...PREPARE, type: 'catch-up' }, 'unknown type "catch-up": did you mean "catchup"?'],
  [{ ...PREPARE, type: 'sync' }, 'unknown type "sync": did you mean "sync_request"?'],
  [
    { type: 'set' },
    'unknown type "set": expected a type like ' +
      'propose, prepare, promise, nack, accept, accepted, sync_request, catchup',
  ],
  [{ ...PREPARE, seq: '1' }, 'invalid seq: expected an integer from 0 to 2^49, got "1"'],
  [{ ...PREPARE, cluster: undefined }, 'cluster is missing: expected "A B C"'],
  [
    { ...PREPARE, proposalId: { number: 2, uid: 'C', from: 'C' } },
    'unknown field "from" in proposalId: expected only number, uid',
  ],
  [
    { ...PREPARE, instanceNumber: 0 },
    'invalid instanceNumber: expected an integer from 1 to 2^49, got 0',
  ],
  [
    { ...PREPARE, proposalId: [2, 'C'] },
    'invalid proposalId: expected {"number": 2, "uid": "A"}, got [2,"C"]',
  ],
  [
    { ...PREPARE, proposalId: { number: 0, uid: 'C' } },
    'invalid proposalId.number: expected an integer from 1 to 2^49, got 0',
  ],
  [
    { ...PREPARE, proposalId: { number: 2, uid: 'D' } },
    'invalid proposalId.uid: expected one of the servers A B C, got "D"',
  ],
  [
    accept('hello'),
    'invalid proposalValue: expected {"update": "hello", "id": "A-1036006e-1"}, got "hello"',
  ],
  [
    accept({ update: 'hello', id: 'C-1' }),
    'invalid proposalValue.id: expected "A-1036006e-1" ' +
      '(a known server, 8 lowercase hex digits, a counter), got "C-1"',
  ],
  [
    accept({ request: REQUEST_ID, update: 'hello', id: LINK_ID, by: 'me' }),
    'unknown field "by" in proposalValue: expected only request, update, id',
  ],
  [
    accept({ batch: [{ read: true, id: LINK_ID }], id: LINK_ID }),
    'invalid proposalValue.batch[0].read: expected null, got true',
  ],
  [
    { type: 'propose', value: 'x'.repeat(40_000) },
    'invalid value: expected a Unicode string of at most 32768 bytes as JSON, ' +
      `got "${'x'.repeat(30)}… (40002 bytes as JSON)`,
  ],
  [
    { ...PREPARE, type: 'nack' },
    'promisedProposalId is missing: expected {"number": 2, "uid": "A"}',
  ],
  [
    { type: 'catchup', cluster: 'A B C', instanceNumber: 2, currentValue: 'hello' },
    'lease is missing: expected null or {holder, id}; ' +
      'also missing: latestUpdateIds, requests, forgottenUpTo',
  ],
];

test('a decodeDatagram error names the field and its expected and actual values', () => {
  for (const [sent, rejected] of REASONS)
    assert.equal(Reflect.get(decode(sent), 'rejected'), rejected);
});

test('excerpt() returns a short, printable string for any JSON value', () => {
  const deep = JSON.parse(`${'['.repeat(30_000)}${']'.repeat(30_000)}`);
  const texts = ['\u001b[2J', '\u009b\u202e\u2028', '\u{e0001}', '\ud800', '😀', 'x😀😀😀'];
  const long = texts.map((text) => text.repeat(999));
  for (const value of [deep, ...texts, ...long, ...long.map((text) => ({ [text]: 1 }))]) {
    const text = excerpt(value);
    assert.ok(text.length < 58, text);
    assert.equal(text, printable(text));
  }
  assert.equal(excerpt('\u202e'), '"\\u202e"');
  assert.equal(excerpt(JSON.parse('1e999')), 'Infinity');
});
