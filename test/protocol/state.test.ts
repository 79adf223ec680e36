/** Tests the validation of a server state that is loaded from disk (`readServerState`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ChainState,
  EMPTY_CHAIN,
  type Link,
  MAX_REMEMBERED_CLIENTS,
} from '../../src/chain.ts';
import { type ProposalId, type Uid, UNTOUCHED } from '../../src/composable-paxos.ts';
import { MAX_NUMBER, MAX_VALUE_BYTES, validateStateFields } from '../../src/fields.ts';
import {
  acceptorOf,
  readServerState,
  type ServerState,
  stateAfterDiskLoss,
} from '../../src/state.ts';
import { printable } from '../../src/trace/printable.ts';

const UIDS = ['A', 'B', 'C'];
const id = (number: number, uid: Uid): ProposalId => ({ number, uid });
const link: Link = { update: 'x', id: 'B-0123abcd-1' };
const chain: ChainState = {
  currentValue: 'hello',
  lease: { holder: 'C', id: 'C-0123abcd-2' },
  latestUpdateIds: { A: 'A-0123abcd-1' },
  requests: [{ client: '0123456789abcdef', number: 3, instanceNumber: 6 }],
  forgottenUpTo: 0,
};
const FRESH: ServerState = {
  uid: 'A',
  members: UIDS,
  instanceNumber: 1,
  votesFrom: 1,
  ...EMPTY_CHAIN,
  ...UNTOUCHED,
};
const FULL: ServerState = {
  uid: 'A',
  members: UIDS,
  instanceNumber: 7,
  votesFrom: 3,
  ...chain,
  promisedId: id(5, 'C'),
  acceptedId: id(4, 'B'),
  acceptedValue: link,
};

/** Asserts that this state is rejected with this reason, in a message without control codes. */
function assertRefused(stored: unknown, reason: RegExp): void {
  assert.throws(
    () => readServerState(stored, 'A', UIDS),
    (error) => {
      assert.ok(error instanceof Error);
      assert.match(error.message, reason);
      assert.match(error.message, /^(?:it|its) |: expected /);
      assert.equal(error.message, printable(error.message));
      return true;
    },
    JSON.stringify(stored),
  );
}

test('a server reads the state that it has saved', () => {
  const promiseOnly = { ...FULL, acceptedId: null, acceptedValue: null };
  const justAccepted = { ...FULL, promisedId: FULL.acceptedId };
  const lease = { ...FULL, acceptedValue: { lease: null, id: link.id } };
  for (const state of [
    FRESH,
    FULL,
    promiseOnly,
    justAccepted,
    lease,
    stateAfterDiskLoss('A', UIDS),
  ]) {
    assert.deepEqual(readServerState(JSON.parse(JSON.stringify(state)), 'A', UIDS), state);
  }
});

test('a state saved without votesFrom lets its server vote from the first instance', () => {
  const { votesFrom: _, ...old } = FULL;
  assert.deepEqual(readServerState(old, 'A', UIDS), { ...FULL, votesFrom: 1 });
});

test('a saved state of maximum size can be loaded', () => {
  const uids = [...'ABCDEFGHI'];
  const value = '\0'.repeat((MAX_VALUE_BYTES - 2) / 6);
  const linkId = (uid: Uid) => `${uid}-ffffffff-9999999999999999`;
  const client = (index: number) => index.toString(16).padStart(16, 'f');
  const number = MAX_NUMBER;
  const requests = Array.from({ length: MAX_REMEMBERED_CLIENTS }, (_, index) => {
    return { client: client(index), number, instanceNumber: number };
  });
  const state: ServerState = {
    uid: 'I',
    members: uids,
    instanceNumber: number,
    votesFrom: number,
    currentValue: value,
    lease: { holder: 'I', id: linkId('I') },
    latestUpdateIds: Object.fromEntries(uids.map((uid) => [uid, linkId(uid)])),
    requests,
    forgottenUpTo: number,
    promisedId: id(number, 'I'),
    acceptedId: id(number, 'I'),
    acceptedValue: { update: value, id: linkId('I'), request: `${client(0)}-${number}-${number}` },
  };
  assert.deepEqual(readServerState(JSON.parse(JSON.stringify(state)), 'I', uids), state);
});

test('acceptorOf extracts the acceptor fields of a state', () => {
  const { promisedId, acceptedId, acceptedValue } = FULL;
  assert.deepEqual(acceptorOf(FULL), { promisedId, acceptedId, acceptedValue });
  assert.deepEqual(acceptorOf(FRESH), UNTOUCHED);
});

test('a server refuses to load a state that another server saved', () => {
  assertRefused({ ...FULL, uid: 'B' }, /belongs to server "B"/);
  assertRefused({ ...FULL, uid: '\u001b[2J' }, /belongs to server/);
  assertRefused({ ...FULL, uid: 'x'.repeat(9_999) }, /^.{1,60}$/);
});

test('the state of a server that is not a member of the cluster is refused', () => {
  assert.throws(() => readServerState({ ...FULL, uid: 'D' }, 'D', UIDS), /invalid uid/);
});

test('a state that is not an object is refused', () => {
  for (const stored of [undefined, null, true, 1, 'A', [], [FULL]]) {
    assertRefused(stored, /JSON object/);
  }
});

test('a state with a missing or additional field is refused', () => {
  const optional = ['votesFrom', 'members']; // optional: old states lack them
  for (const name of Object.keys(FULL).filter((field) => !optional.includes(field))) {
    const rest = Object.fromEntries(Object.entries(FULL).filter(([field]) => field !== name));
    assertRefused(rest, new RegExp(`${name} is missing`));
  }
  for (const name of ['extra', 'constructor', 'toString', '']) {
    assertRefused({ ...FULL, [name]: null }, /^unknown field/);
  }
  assertRefused(
    JSON.parse(JSON.stringify(FULL).replace('{', '{"__proto__":{},')),
    /^unknown field/,
  );
});

test('a state with a field of the wrong type is refused', () => {
  const badValues = [undefined, true, -1, 0, 1.5, 2 ** 52 + 1, '', '\ud800', [], { number: 1 }];
  for (const name of Object.keys(FULL)) {
    for (const badValue of badValues) {
      const isText = badValue === '' && name === 'currentValue';
      const isEmptyTable = Array.isArray(badValue) && name === 'requests';
      const isMissing = badValue === undefined && name === 'members';
      const isNone = badValue === 0 && name === 'forgottenUpTo';
      if (isText || isEmptyTable || isNone || isMissing) continue;
      assertRefused({ ...FULL, [name]: badValue }, /^its|belongs|: expected /);
    }
  }
});

test('a state with an impossible proposal id is refused', () => {
  const numbers = [0, -1, 1.5, '5', null, 2 ** 52 + 1].map((number) => ({ number, uid: 'C' }));
  const uids = ['D', 'c', '', 1, null].map((uid) => ({ number: 5, uid }));
  for (const badValue of [...numbers, ...uids]) {
    assertRefused({ ...FULL, promisedId: badValue }, /promisedId.*: expected /);
    assertRefused({ ...FULL, acceptedId: badValue }, /acceptedId.*: expected /);
  }
  const largest = { ...FULL, promisedId: id(2 ** 52, 'C') };
  assert.deepEqual(readServerState(largest, 'A', UIDS), largest);
});

test('a state saved by a cluster with more, fewer or different members is refused', () => {
  for (const members of [['A'], ['A', 'B'], [...UIDS, 'D'], ['A', 'B', 'D'], []]) {
    assertRefused({ ...FULL, members }, /^its state belongs to cluster .*, not A B C/);
  }
  const members = ['A', 'B', 'C', 'D', 'E'];
  // The cluster mismatch is reported first, even if other fields name foreign servers.
  assertRefused({ ...FULL, members, promisedId: id(9, 'E') }, /to cluster A B C D E, not A B C/);
  for (const badValue of [null, 'A B C', [['A'], 'B', 'C'], ['A', 'B', 1], ['\u001b[2J']]) {
    assertRefused(
      { ...FULL, members: badValue },
      /^the field "members" of its state is invalid: expected a list of server names$/,
    );
  }
  for (const badValue of [null, 'ABC', { 0: 'A' }, ['A', 'D'], ['A', 1]]) {
    assert.match(
      validateStateFields({ ...FULL, members: badValue }, UIDS) ?? '',
      /^invalid members/,
    );
  }
  const reversed = { ...FULL, members: UIDS.toReversed() };
  assert.deepEqual(readServerState(reversed, 'A', UIDS), reversed);
});

test('an old state without a member list is loaded with the configured members', () => {
  const { members: _, ...old } = FULL;
  assert.deepEqual(readServerState(old, 'A', UIDS), FULL);
});

test('a state whose promised id is lower than its accepted id is refused', () => {
  for (const promisedId of [null, id(4, 'A'), id(3, 'C')]) {
    assertRefused({ ...FULL, promisedId }, /promised id is lower/);
  }
});

test('a state with an accepted id but no accepted value, or the reverse, is refused', () => {
  assertRefused({ ...FULL, acceptedId: null }, /without/);
  assertRefused({ ...FULL, acceptedValue: null }, /without/);
});
