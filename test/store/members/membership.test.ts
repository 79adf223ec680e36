/** Tests the rules of membership changes (reconfiguration), and every reason for a refusal. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN } from '../../../src/chain.ts';
import { applyMembershipChange, isChangeInEffect } from '../../../src/store/members/membership.ts';
import { applyLink } from '../../../src/store/messages/links.ts';
import {
  type MembersLink,
  type Roster,
  splitByVotingRight,
} from '../../../src/store/messages/members-link.ts';
import type { ChangeMessage } from '../../../src/store/messages/messages.ts';
import { MembersReplica } from '../../../src/store/replicas.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const ROSTER: Roster = {
  A: { address: 'a:1', role: 'voting' },
  B: { address: 'b:1', role: 'voting' },
  D: { address: 'd:1', role: 'joining' },
  E: { address: 'e:1', role: 'passive' },
};
const BEFORE = { members: ROSTER, used: ['A', 'B', 'C', 'D', 'E'] };

function change(fields: Partial<ChangeMessage>) {
  const emptyChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
  const requestId = '0123456789abcdef-1-1';
  return applyMembershipChange(BEFORE, { type: 'change', requestId, ...emptyChange, ...fields });
}

test('a member moves from unknown to joining to voting to removed', () => {
  const joined = change({ join: { F: 'f:1' } });
  assert.ok(typeof joined !== 'string');
  assert.deepEqual(joined.members['F'], { address: 'f:1', role: 'joining' });
  assert.deepEqual(joined.used, ['A', 'B', 'C', 'D', 'E', 'F']);

  const voting = change({ vote: { D: null } });
  assert.ok(typeof voting !== 'string');
  assert.deepEqual(voting.members['D'], { address: 'd:1', role: 'voting' });

  const removed = change({ remove: ['B'] });
  assert.ok(typeof removed !== 'string');
  assert.deepEqual([Object.keys(removed.members), removed.used], [['A', 'D', 'E'], BEFORE.used]);
});

test("one change may replace all voters, and give a removed voter's address to a new one", () => {
  const next = change({ remove: ['A', 'B'], vote: { D: null, F: 'a:1' }, isForced: true });
  assert.ok(typeof next !== 'string');
  assert.deepEqual(Object.keys(next.members).sort(), ['D', 'E', 'F']);
});

test('a voting member may change its address', () => {
  const moved = change({ vote: { B: 'elsewhere:1' } });
  assert.ok(typeof moved !== 'string');
  assert.deepEqual(moved.members['B'], { address: 'elsewhere:1', role: 'voting' });
  assert.deepEqual(moved.used, BEFORE.used);
});

test('invalid membership changes are refused with a reason', () => {
  const cases: readonly (readonly [Partial<ChangeMessage>, RegExp])[] = [
    [{ remove: ['C'] }, /^there is no member C$/],
    [{ remove: ['A', 'B'] }, /^the last server that votes cannot be removed$/],
    [{ vote: { B: null } }, /^B votes already$/],
    [{ vote: { B: 'b:1' } }, /^B votes already$/],
    [{ vote: { E: null } }, /^E is passive and can never vote/],
    [
      { vote: { D: 'elsewhere:1' } },
      /^D joined with the address d:1: use that one, or omit the address$/,
    ],
    [{ vote: { F: null } }, /^F has not joined: start it with --join first$/],
    [{ vote: { F: null }, isForced: true }, /^F has not joined/],
    [{ vote: { F: 'f:1' } }, /^F has not joined/],
    [{ vote: { C: 'c:1' }, isForced: true }, /^the name C was given before: .* like C2$/],
    [{ join: { C: 'c:1' } }, /^the name C was given before/],
    [{ join: { B: 'b:1' } }, /^the name B was given before/],
    [{ join: { D: 'elsewhere:1' } }, /^the name D was given before/],
    [{ join: { E: 'e:1' } }, /^the name E was given before/],
    [{ remove: ['D'], join: { D: 'd:1' } }, /^the name D was given before/],
    [
      { follow: { F: 'b:1' } },
      /^b:1 is the address of B already, so F cannot use it: if B is gone, remove it first$/,
    ],
    [{ vote: makeAddresses(8), isForced: true }, /make 10 servers voters, but the limit is 9$/],
    [{ join: makeAddresses(8) }, /10 non-voters, but the limit is 9$/],
  ];
  for (const [fields, expected] of cases) {
    const why = change(fields);
    assert.equal(typeof why, 'string', JSON.stringify(fields));
    assert.match(why as string, expected);
  }
});

test('a repeated join request succeeds and keeps the same role', () => {
  assert.deepEqual(change({ join: { D: 'd:1' } }), BEFORE);
  assert.deepEqual(change({ follow: { E: 'e:1' } }), BEFORE);
});

test('isChangeInEffect is true only if the membership already reflects the change', () => {
  const emptyChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
  const requestId = '0123456789abcdef-1-1';
  const cases: readonly (readonly [Partial<ChangeMessage>, boolean])[] = [
    [{ remove: ['C'] }, true],
    [{ remove: ['C'], vote: { A: null, B: 'b:1' } }, true],
    [{ remove: ['C', 'B'] }, false],
    [{ remove: ['F'] }, false],
    [{ vote: { D: null } }, false],
    [{ vote: { B: 'elsewhere:1' } }, false],
    // A join always goes through the chain, even if the server is already listed.
    [{ join: { D: 'd:1' } }, false],
    [{ follow: { E: 'e:1' } }, false],
  ];
  for (const [fields, isApplied] of cases) {
    const message = { type: 'change', requestId, ...emptyChange, ...fields } as const;
    assert.equal(isChangeInEffect(BEFORE, message), isApplied, JSON.stringify(fields));
  }
});

function makeAddresses(count: number): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`F${index + 1}`, `f:${index + 1}`]),
  );
}

test('only the first of two changes based on the same membership takes effect', () => {
  const link = (uid: string, of: number): MembersLink => ({
    members: { [uid]: { address: `${uid}:1`, role: 'voting' } },
    used: ['A', 'B'],
    of,
    by: `0123456789abcdef-1-${of + 1}`,
    id: 'A-0123abcd-1',
  });
  const first = applyLink(EMPTY_CHAIN, link('A', 0), 4);
  assert.deepEqual(splitByVotingRight(first.membership, ['X']).voters, ['A']);
  assert.equal(applyLink(first, link('B', 0), 5), first);
  assert.deepEqual(splitByVotingRight(applyLink(first, link('B', 4), 5).membership, []).voters, [
    'B',
  ]);
  assert.deepEqual(splitByVotingRight(undefined, ['X']).voters, ['X']);
});

/** Makes `from` answer the latest `level_request`, reporting this open instance. */
function answerPoll(server: ReplicaHarness, from: string, instanceNumber = 1): void {
  const { question } = server.lastSent('level_request');
  server.replica.receive(from, { type: 'level', instanceNumber, question });
}

suite('A requested membership change', () => {
  const emptyChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
  const requestId = '0123456789abcdef-1-1';
  const requestChange = (server: ReplicaHarness, fields: Partial<ChangeMessage>) =>
    server.replica.receiveFromClient('c', { type: 'change', requestId, ...emptyChange, ...fields });
  function startWithRequest(
    fields: Partial<ChangeMessage>,
    uids = ['A', 'B', 'C'],
  ): ReplicaHarness {
    const server = new ReplicaHarness(MembersReplica, uids);
    server.replica.start();
    server.sent.length = 0;
    requestChange(server, fields);
    return server;
  }
  const hasProposed = (server: ReplicaHarness) =>
    server.sent.some(({ type }) => type === 'prepare');
  /** Makes `from` promise. Before refusing a change, a server reads the chain through a round. */
  function promise(server: ReplicaHarness, from: string): void {
    const { instanceNumber, proposalId } = server.lastSent('prepare');
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    server.replica.receive(from, {
      type: 'promise',
      instanceNumber,
      proposalId,
      ...nothingAccepted,
    });
  }
  /** Makes `from` accept the link of that read. */
  function accept(server: ReplicaHarness, from: string): void {
    const { instanceNumber, proposalId, proposalValue } = server.lastSent('accept');
    assert.ok('read' in proposalValue);
    server.replica.receive(from, { type: 'accepted', instanceNumber, proposalId, proposalValue });
  }

  test('is proposed once a quorum of the new members has answered', () => {
    const server = startWithRequest({ remove: ['C'] });
    assert.equal(hasProposed(server), false);
    answerPoll(server, 'C');
    assert.equal(hasProposed(server), false, 'C will have no vote');
    answerPoll(server, 'B');
    assert.equal(hasProposed(server), true);
  });

  test('is refused, even if forced, when too few of the new members answer', () => {
    for (const isForced of [false, true]) {
      const server = startWithRequest({ remove: ['C'], isForced });
      server.wait(1_200);
      assert.equal(server.replies.length, 0);
      promise(server, 'B');
      accept(server, 'B');
      const refusal = server.replies.at(0);
      assert.ok(refusal?.type === 'refused' && refusal.isFinal);
      assert.match(refusal.why, /^B does not answer, .* start B first, or remove it, too$/);
    }
  });

  test('waits longer for answers if round trips are slow', () => {
    const server = new ReplicaHarness(MembersReplica, ['A', 'B', 'C']);
    server.replica.start();
    server.replica.submit('x');
    server.wait(1_500);
    promise(server, 'B');
    const { instanceNumber, proposalId, proposalValue } = server.lastSent('accept');
    server.wait(1_500);
    server.sent.length = 0;
    server.replica.receive('B', { type: 'accepted', instanceNumber, proposalId, proposalValue });
    requestChange(server, { remove: ['C'] });
    server.wait(1_500);
    assert.equal(hasProposed(server), false, 'the read that precedes a refusal has not started');
    answerPoll(server, 'B', 2);
    assert.equal(hasProposed(server), true);
  });

  test('can be forced to add an unresponsive server, as long as a quorum answers', () => {
    const vote = { D: 'd:1' };
    const server = startWithRequest({ vote, isForced: true });
    answerPoll(server, 'B');
    assert.equal(hasProposed(server), false);
    answerPoll(server, 'C');
    assert.equal(hasProposed(server), true);
  });

  test('that changes addresses is proposed only if a quorum is reachable afterwards', () => {
    const server = startWithRequest({ vote: { B: 'b:2' } });
    answerPoll(server, 'B');
    assert.equal(hasProposed(server), false, 'B answers at its old address, not at its new one');
    answerPoll(server, 'C');
    assert.equal(hasProposed(server), true);

    const both = startWithRequest({ vote: { B: 'b:2', C: 'c:2' } });
    for (const uid of ['B', 'C']) answerPoll(both, uid);
    assert.equal(hasProposed(both), false);
    both.wait(1_200);
    for (const uid of ['B', 'C']) promise(both, uid);
    accept(both, 'B');
    assert.match(JSON.stringify(both.replies), /B and C do not answer/);
  });

  test('can be retried if it was refused because of an outdated membership', () => {
    const remove = ['E'];
    const server = startWithRequest({ remove });
    const member = (port: number) => ({ address: `a:${port}`, role: 'voting' }) as const;
    const members = { A: member(1), B: member(2), C: member(3), E: member(4) };
    const rest = { used: Object.keys(members), since: 1, by: '0123456789abcdef-1-2' };
    const chain = { ...EMPTY_CHAIN, membership: { members, ...rest } };
    server.replica.receive('B', { type: 'catchup', instanceNumber: 2, ...chain });
    for (const uid of ['B', 'C']) promise(server, uid);
    accept(server, 'B');
    accept(server, 'C');
    const refusal = server.replies.at(0);
    assert.ok(refusal?.type === 'refused' && !refusal.isFinal);
    requestChange(server, { remove });
    for (const uid of ['B', 'C']) answerPoll(server, uid, 3);
    assert.equal(server.lastSent('prepare').instanceNumber, 3);
  });
});

test('a removed server exits immediately only if an instance after its removal is decided', () => {
  const since = 5;
  const member = (port: number) => ({ address: `127.0.0.1:${port}`, role: 'voting' }) as const;
  const membership = {
    members: { A: member(1), B: member(2) },
    used: ['A', 'B', 'C'],
    by: '0123456789abcdef-1-1',
    since,
  };
  for (const [instanceNumber, mayLeave] of [
    [since + 1, false],
    [since + 2, true],
  ] as const) {
    const server = new ReplicaHarness(MembersReplica, ['C', 'A', 'B']);
    server.replica.start();
    server.replica.receive('A', { type: 'catchup', instanceNumber, ...EMPTY_CHAIN, membership });
    const steps = server.decisions.flatMap((decision) =>
      decision.event === 'members' ? [decision.what] : [],
    );
    assert.deepEqual(steps, mayLeave ? ['changed', 'removed', 'left'] : ['changed', 'removed']);
    assert.equal(
      server.sent.some(({ type }) => type === 'level_request'),
      !mayLeave,
    );
  }
});

test('a server that catches up past a pending membership change tells the client to retry', () => {
  const member = (port: number) => ({ address: `127.0.0.1:${port}`, role: 'voting' }) as const;
  const server = new ReplicaHarness(MembersReplica, ['A', 'B', 'C', 'D']);
  server.replica.start();
  const used = ['A', 'B', 'C', 'D'];
  const [a, b, c, d] = [1, 2, 3, 4].map(member);
  const members = (after: object, since: number, number: number) => {
    const membership = { members: after, used, since, by: `0123456789abcdef-1-${number}` };
    const message = { ...EMPTY_CHAIN, membership } as typeof EMPTY_CHAIN;
    server.replica.receive('B', { type: 'catchup', instanceNumber: since + 1, ...message });
  };
  members({ A: a, B: b, C: c, D: d }, 1, 7);
  const emptyChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };
  const request = { type: 'change', requestId: '0123456789abcdef-1-1', ...emptyChange } as const;
  server.replica.receiveFromClient('c', { ...request, remove: ['D'] });
  answerPoll(server, 'B', 2);
  assert.equal(server.lastSent('prepare').instanceNumber, 2);
  // B has learned that the change was chosen, and has since removed C.
  members({ A: a, B: b }, 3, 8);
  const [refusal] = server.replies;
  assert.equal(refusal?.type === 'refused' && refusal.isFinal, false);
  // The client retries. A may be stale, so it confirms the change only after a read.
  server.replica.receiveFromClient('c', { ...request, remove: ['D'] });
  assert.equal(server.replies.length, 1);
  const read = server.replica['nextLink']() ?? assert.fail('no read is proposed');
  server.replica['applyChosenLinks']([read]);
  assert.equal(server.replies.at(-1)?.type, 'changed');
});
