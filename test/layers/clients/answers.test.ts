/**
 * Tests how a server answers waiting clients when it skips instances by catching up, when another
 * server's value is chosen first, or when the client stops retrying.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type ChainState, EMPTY_CHAIN } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import { REASON } from '../../../src/events/reasons.ts';
import { MAX_WAITING } from '../../../src/helpers/waiting-links.ts';
import { REQUEST_EXPIRY_MS } from '../../../src/layers/clients/requests.ts';
import { MAX_RETRY_DELAY_MS } from '../../../src/layers/clients/session.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS, RENEW_AFTER_MS } from '../../../src/master-strategy.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../../src/messages.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { MasterReplica, PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const CLIENT = 'ffffffffffffffff';
const OTHER_CLIENT = '0123456789abcdef';
const UIDS = ['C', 'A', 'B'];

/** A test harness around server C. The test plays the other servers and the clients. */
class Harness extends ReplicaHarness {
  constructor(
    replicaClass: ReplicaClass = PlainReplica,
    chain: Partial<ChainState> | null = null,
    hasLeaseReads = false,
  ) {
    const saved = { ...stateAfterDiskLoss('C', UIDS), instanceNumber: 3, votesFrom: 1, ...chain };
    super(replicaClass, UIDS, chain === null ? null : saved, { hasLeaseReads });
    this.replica.start();
  }

  get waiting(): number {
    return this.replica.waitingCount;
  }

  /** Each answer and the client that got it, in order. */
  get repliesByClient(): readonly (readonly [string, Reply])[] {
    return this.replies.map((reply, index) => [this.repliedTo[index] ?? '', reply]);
  }

  /** The reasons for which the server has dropped requests. */
  get dropReasons(): readonly string[] {
    return this.decisions.flatMap((decision) => {
      return decision.event === 'update' && decision.what === 'dropped' ? [decision.why] : [];
    });
  }

  advance(ms: number): this {
    this.wait(ms);
    return this;
  }

  ask(client: string, message: ClientMessage): this {
    this.replica.receiveFromClient(client, message);
    return this;
  }

  read(client: string, number = 1): this {
    const id = `${client.padStart(16, '0')}-1-${number}`;
    return this.ask(client, { type: 'read', requestId: id, isLocal: false });
  }

  receive(message: PeerMessage, from: Uid = 'A'): this {
    this.replica.receive(from, message);
    return this;
  }

  /** Delivers a catch-up message from A, which moves C to `instanceNumber`. */
  jump(instanceNumber: number, chain: Partial<ChainState>): this {
    return this.receive({ type: 'catchup', instanceNumber, ...EMPTY_CHAIN, ...chain });
  }

  /** Delivers A's promise for C's latest prepare. */
  promise(): this {
    const { instanceNumber, proposalId } = this.lastSent('prepare');
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    return this.receive({ type: 'promise', instanceNumber, proposalId, ...nothingAccepted });
  }

  /** Delivers A's `accepted` for C's latest proposal. */
  accept(): this {
    return this.receive({ ...this.lastSent('accept'), type: 'accepted' });
  }

  /** Gets another server's value chosen in `instanceNumber`, which must be C's open instance. */
  choose(instanceNumber: number): this {
    const proposalValue = { update: 'other', id: `A-00000000-${instanceNumber}` };
    const proposalId = { number: 9, uid: 'A' };
    const accepted = { type: 'accepted', instanceNumber, proposalId, proposalValue } as const;
    return this.receive(accepted).receive(accepted, 'B');
  }
}

/** Starts C from a saved state with this chain. It has not heard from any other server. */
const restoredServer = (chain: Partial<ChainState> = {}) => new Harness(PlainReplica, chain);

const requestId = `${CLIENT}-3-1`;
const request = { type: 'request', requestId, value: 'x' } as const;

suite('After a server has skipped instances by catching up,', () => {
  test('a request that was chosen in a skipped instance is answered', () => {
    const chosen = { client: CLIENT, number: 1, instanceNumber: 4 };
    const server = restoredServer()
      .ask('c1', request)
      .jump(9, { requests: [chosen] });
    assert.deepEqual(server.replies, [{ type: 'chosen', requestId, instanceNumber: 4 }]);
    assert.deepEqual(server.dropReasons, [REASON.alreadyChosen(4)]);
  });

  test('a request gets "outcome unknown" if its client’s record may have been evicted', () => {
    const server = restoredServer().ask('c1', request).jump(200, { forgottenUpTo: 99 });
    assert.equal(server.replies.length, 1);
    assert.match(JSON.stringify(server.replies), /"refused".*is no longer known/);
    assert.deepEqual(server.dropReasons, [REASON.tooOld]);
  });

  test('a request stays queued if it is too recent for its record to have been evicted', () => {
    const server = restoredServer().ask('c1', request).jump(9, { forgottenUpTo: 2 });
    assert.deepEqual([server.replies, server.waiting], [[], 1]);
  });
});

const newRequest = { type: 'request', requestId: `${CLIENT}-1-1`, value: 'x' } as const;
const valueReplyTo = (client: string, instanceNumber: number, value: string | null) => {
  const requestId = `${client.padStart(16, '0')}-1-1`;
  return [client, { type: 'value', requestId, instanceNumber, value, isCurrent: true }];
};

suite('A queued client request', () => {
  test('leaves the queue when a later request of its client is chosen', () => {
    const requests = [{ client: CLIENT, number: 2, instanceNumber: 4 }];
    const server = restoredServer().ask('c1', request).jump(9, { requests });
    assert.deepEqual([server.replies, server.waiting], [[], 0]);
    assert.deepEqual(server.dropReasons, ['a later request of the same client has taken effect']);
  });

  test('leaves the queue if its client stops retrying', () => {
    const server = new Harness().ask('c1', newRequest).advance(REQUEST_EXPIRY_MS);
    server.ask('c1', newRequest).advance(REQUEST_EXPIRY_MS).choose(1);
    assert.deepEqual(
      [server.repliesByClient, server.waiting],
      [[], 1],
      'the request has not expired yet',
    );
    server.advance(1).choose(2);
    assert.equal(server.waiting, 0);
    assert.equal(server.repliesByClient.length, 1);
    assert.match(
      JSON.stringify(server.repliesByClient[0]),
      new RegExp(`refused.*${REASON.abandoned}`),
    );
    assert.equal(server.ask('c1', newRequest).waiting, 1, 'a client that comes back waits again');
  });

  test('is kept for more than two retry intervals, so it survives one lost datagram', () => {
    assert.ok(REQUEST_EXPIRY_MS > 2 * MAX_RETRY_DELAY_MS);
  });
});

suite('A read', () => {
  test('that is retried is answered once, at the address of the latest retry', () => {
    const server = new Harness().read('1').read('1').promise().read('1').accept();
    assert.deepEqual(server.repliesByClient, [valueReplyTo('1', 2, null)]);
    assert.equal(server.waiting, 0);
    assert.equal(server.read('1').waiting, 1, 'a copy that comes after the answer waits again');
  });

  test('is not batched with an earlier read that is already proposed, even on a retry', () => {
    const server = new Harness().read('1').promise().read('1').read('2');
    assert.equal(server.waiting, 2);
    server.accept();
    assert.deepEqual(server.repliesByClient, [valueReplyTo('1', 2, null)]);
  });

  test('sees a fire-and-forget update that was queued before it', () => {
    const server = new Harness().read('1').read('2').ask('3', { type: 'propose', value: 'fired' });
    server.read('4').promise().accept();
    assert.equal(server.repliesByClient.length, 2);
    server.promise().accept();
    assert.equal(server.repliesByClient.length, 2);
    server.promise().accept();
    assert.deepEqual(server.repliesByClient.slice(2), [valueReplyTo('4', 4, 'fired')]);
  });

  test('stays queued only while at least one client in its batch keeps retrying', () => {
    const server = new Harness()
      .read('1')
      .read('2')
      .advance(REQUEST_EXPIRY_MS)
      .read('2')
      .advance(1)
      .choose(1);
    assert.deepEqual([server.repliesByClient, server.waiting], [[], 1]);
    server.advance(REQUEST_EXPIRY_MS).choose(2);
    assert.deepEqual([server.repliesByClient.length, server.waiting], [2, 0]);
    server.read('3').promise().accept();
    assert.deepEqual(
      server.repliesByClient.slice(2),
      [valueReplyTo('3', 4, 'other')],
      'a new read gets a new link',
    );
  });

  test('is refused if the maximum number of reads is already waiting', () => {
    const server = new Harness();
    for (let n = 1; n <= MAX_WAITING; n += 1) server.read(n.toString(16));
    assert.deepEqual([server.waiting, server.repliesByClient], [1, []]);
    server.read('fffff');
    assert.match(
      JSON.stringify(server.repliesByClient),
      /^\[\["fffff",.*10000 reads are already waiting/,
    );
    assert.equal(server.promise().accept().repliesByClient.length, MAX_WAITING + 1);
  });
});

suite('A master', () => {
  const startAsMaster = (hasLeaseReads = false) => {
    const server = new Harness(MasterReplica as unknown as ReplicaClass, null, hasLeaseReads)
      .advance(1_000)
      .promise()
      .accept();
    assert.ok(server.replica.isMaster);
    return server;
  };

  test('answers a read, and a transfer to itself, only once a link is chosen', () => {
    const server = startAsMaster().read('1').ask('2', { type: 'transfer', requestId, to: 'C' });
    const replyTypes = () => server.replies.map(({ type }) => type);
    assert.deepEqual(replyTypes(), []);
    server.accept();
    assert.deepEqual(replyTypes(), ['value']);
    server.accept();
    assert.deepEqual(replyTypes(), ['value', 'transferred']);
  });

  test('refuses a read whose link is chosen after its lease has ended', () => {
    const server = startAsMaster().read('1').advance(HOLDER_WINDOW_MS).accept();
    assert.match(JSON.stringify(server.replies), /^\[{"type":"refused".*"isFinal":false}]$/);
  });

  test('with lease reads confirms a transfer to itself at once, and hands its lease over', () => {
    const transfer = (to: string) => ({ type: 'transfer', requestId, to }) as const;
    const server = startAsMaster(true).ask('c1', transfer('C'));
    const [[, first] = []] = server.repliesByClient;
    assert.ok(first?.type === 'transferred' && first.leaseLeftMs > HOLDER_WINDOW_MS - 1_000);
    server.ask('c1', { type: 'read', requestId, isLocal: false });
    assert.match(JSON.stringify(server.repliesByClient[1]), /"value".*"isCurrent":true/);
    server.ask('c1', transfer('A')).ask('c2', transfer('C'));
    assert.match(
      JSON.stringify(server.repliesByClient[2]),
      /"c2".*"refused".*is to be the next master/,
    );
    server.ask('c3', newRequest).promise().accept();
    assert.match(
      JSON.stringify(server.repliesByClient[3]),
      /"c3".*"refused".*hands its lease over/,
    );
    const why = REASON.leaseReleased;
    const refused = { type: 'refused', requestId, why, master: 'A', isFinal: false };
    assert.deepEqual(server.repliesByClient.slice(4), [['c1', refused]]);
  });

  test('keeps its lease if the transfer target is silent, or has failed to take over', () => {
    const transfer = { type: 'transfer', requestId, to: 'A' } as const;
    // A accepts C's lease renewals, and B stays silent.
    const server = startAsMaster()
      .advance(RENEW_AFTER_MS)
      .accept()
      .advance(RENEW_AFTER_MS)
      .accept();
    server.advance(1_000).ask('c1', { ...transfer, to: 'B' });
    assert.match(
      JSON.stringify(server.repliesByClient),
      /"B has been silent for \d+ s: .*"isFinal":true/,
    );

    const retrying = startAsMaster().ask('c1', transfer).promise().accept();
    assert.match(JSON.stringify(retrying.repliesByClient), new RegExp(REASON.leaseReleased));
    retrying.advance(2_500).promise().accept();
    assert.ok(retrying.replica.isMaster);
    retrying.ask('c1', transfer);
    assert.match(
      JSON.stringify(retrying.repliesByClient.at(-1)),
      /"A did not take the lease.*"isFinal":true/,
    );
    assert.ok(retrying.replica.isMaster);
  });

  test('whose lease has expired refuses a pending request, even if it is then chosen', () => {
    const server = startAsMaster()
      .ask('c1', newRequest)
      .advance((HOLDER_WINDOW_MS + LEASE_WINDOW_MS) / 2);
    assert.equal(server.replica.isMaster, false);
    const proposalValue = { update: 'x', id: 'A-00000000-1', request: newRequest.requestId };
    const proposalId = { number: 9, uid: 'A' };
    const accepted = { type: 'accepted', instanceNumber: 2, proposalId, proposalValue } as const;
    server.receive({ ...accepted, type: 'accept' }).receive(accepted);
    const { requestId } = newRequest;
    const why = REASON.noMaster;
    const refused = { type: 'refused', requestId, why, master: null, isFinal: false };
    assert.deepEqual(server.repliesByClient, [['c1', refused]]);
  });
});

test('A server answers a request for its current instance number immediately', () => {
  const requestId = `${CLIENT}-1-1`;
  const server = restoredServer().ask('c1', { type: 'reach', requestId });
  assert.deepEqual(server.replies, [{ type: 'reached', requestId, instanceNumber: 3 }]);
});

test('A transfer request is refused if the cluster runs without --master', () => {
  const server = restoredServer().ask('c1', { type: 'transfer', requestId, to: 'C' });
  const why = 'this server elects no master: start all servers with --master';
  assert.deepEqual(server.replies, [
    { type: 'refused', requestId, why, master: null, isFinal: true, isProvisional: true },
  ]);
});

test('A follower redirects a transfer request to the current master', () => {
  const follower = new Harness(MasterReplica as unknown as ReplicaClass)
    .jump(2, { lease: { holder: 'A', id: 'A-00000000-1' } })
    .ask('c1', { type: 'transfer', requestId, to: 'B' });
  assert.deepEqual(follower.replies, [
    { type: 'refused', requestId, why: REASON.otherMaster('A'), master: 'A', isFinal: false },
  ]);
});

test('A request for a feature that the server lacks gets a provisional refusal', () => {
  const requestId = `${CLIENT}-1-1`;
  const change = { remove: ['B'], vote: {}, join: {}, follow: {}, isForced: false };
  const cases: readonly (readonly [RegExp, ClientMessage])[] = [
    [/is not a store: .*--store,/, { type: 'query', requestId, query: 'get x', isLocal: false }],
    [/is not a store: .*--store,/, { type: 'quorum_query', requestId, query: 'get x' }],
    [/fixed members: .*--members"/, { type: 'members', requestId }],
    [/fixed members: .*--members"/, { type: 'change', requestId, ...change }],
  ];
  for (const [why, message] of cases) {
    const [reply, ...others] = restoredServer().ask('c1', message).replies;
    assert.match(JSON.stringify(reply), why);
    assert.ok(reply?.type === 'refused' && reply.isFinal && reply.isProvisional);
    assert.deepEqual(others, []);
  }
});

test('An "outcome unknown" refusal is not final, since the request may have been chosen', () => {
  const server = restoredServer({ forgottenUpTo: 99 }).ask('c1', request);
  assert.match(JSON.stringify(server.replies), /is no longer known.*"isFinal":false/);
});

test('A new read is batched with a queued read while an earlier write is being proposed', () => {
  const server = new Harness()
    .ask('1', { type: 'propose', value: 'x' })
    .read('2')
    .promise()
    .read('3');
  assert.ok(server.lastSent('accept'));
  assert.equal(server.waiting, 2);
});

test('A single-server cluster answers each read immediately', () => {
  const harness = new ReplicaHarness(PlainReplica, ['A']);
  harness.replica.start();
  for (const [number, isLocal] of [true, false, false].entries()) {
    const requestId = `${OTHER_CLIENT}-1-${number + 1}`;
    harness.replica.receiveFromClient('a client', { type: 'read', requestId, isLocal });
  }
  assert.deepEqual(
    harness.replies.map((reply) => reply.type === 'value' && reply.isCurrent),
    [false, true, true],
  );
});

test('A status report includes the uptime and the time since each peer was last heard', () => {
  const harness = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  harness.nowMs = 1_000;
  harness.replica.start();
  harness.wait(200);
  harness.saveDurationMs = 7; // B was heard before the save
  const proposalId = { number: 3, uid: 'B' };
  const proposalValue = { update: 'x', id: 'B-00000001-1' };
  harness.replica.receive('B', { type: 'accept', instanceNumber: 1, proposalId, proposalValue });
  harness.saveDurationMs = 0;
  harness.wait(50);
  harness.replica.submit('y');
  harness.replica.receiveFromClient('a client', { type: 'status', requestId });
  const { acceptedId, promisedId } = harness.replica.acceptorState;
  assert.deepEqual(harness.replies, [
    {
      type: 'status_report',
      requestId,
      instanceNumber: 1,
      value: null,
      promisedId,
      acceptedId,
      hasLeases: false,
      master: null,
      leaseLeftMs: 0,
      waiting: 1,
      reign: null,
      uptimeMs: 257,
      heardMs: { B: 57, C: null },
      log: null,
    },
  ]);
});
