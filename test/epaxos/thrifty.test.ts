/** Tests thrifty EPaxos, in which a command's owner contacts only as many servers as it needs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderlessReplica, ThriftyReplica } from '../../src/epaxos/replicas.ts';
import { Cluster } from '../support/leaderless-cluster.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { readServerOptions } from '../support/server-options.ts';

test('thrifty EPaxos sends pre_accept to one of two peers, but commit to both', () => {
  const datagrams = [LeaderlessReplica, ThriftyReplica].map((replicaClass) => {
    const cluster = new Cluster(replicaClass);
    cluster.ask('A', 'request', 'set a 1');
    cluster.run(100);
    assert.deepEqual(cluster.answers, ['ok']);
    const { pre_accept, pre_accepted, commit, accept } = cluster.datagrams;
    return { pre_accept, pre_accepted, commit, accept };
  });
  assert.deepEqual(datagrams, [
    { pre_accept: 2, pre_accepted: 2, commit: 2, accept: undefined },
    { pre_accept: 1, pre_accepted: 1, commit: 2, accept: undefined },
  ]);
});

for (const [description, injectFault] of [
  ['has died', ({ world }: Cluster) => world.machine('B').crash('now', false)],
  ['has become slow', ({ world }: Cluster) => world.network.slowUids.add('B')],
] as const) {
  test(`thrifty EPaxos times out only once on a peer that ${description}, then avoids it`, () => {
    const cluster = new Cluster(ThriftyReplica);
    const answersWithin = (ms: number) => {
      cluster.answers.length = 0;
      cluster.ask('A', 'request', 'set a 1');
      cluster.run(ms);
      return cluster.answers.length;
    };
    for (let number = 0; number < 5; number += 1) assert.equal(answersWithin(10), 1);
    injectFault(cluster);
    assert.equal(answersWithin(10), 0);
    cluster.run(50);
    assert.equal(cluster.answers.length, 1);
    for (let number = 0; number < 100; number += 1) assert.equal(answersWithin(10), 1);
  });
}

test('a thrifty EPaxos server with a conflict does not wait for servers it never asked', () => {
  const cluster = new Cluster(ThriftyReplica);
  for (const uid of ['A', 'B', 'C']) cluster.ask(uid, 'request', 'set a 1');
  cluster.run(10);
  assert.deepEqual(cluster.answers, ['ok', 'ok', 'ok']);
});

test('thrifty EPaxos resends a copy of an accept to all, but sends a new accept to few', () => {
  class Sender extends ThriftyReplica {
    sendAccept(number: number) {
      const proposalValue = { read: null, id: 'A-00000000-1' };
      const proposalId = { number, uid: 'A' };
      this.sendToPeers({ type: 'accept', instanceNumber: 1, proposalId, proposalValue });
    }
  }
  const server = new ReplicaHarness(Sender, ['A', 'B', 'C']);
  const recipientCounts = [2, 2, 3].map((number) => {
    (server.replica as Sender).sendAccept(number);
    return server.sentTo.length;
  });
  assert.deepEqual(recipientCounts, [1, 2, 1]);
});

test('--thrifty is rejected without --leaderless', () => {
  const message = '--thrifty requires --leaderless';
  for (const flags of [[], ['--store'], ['--master']]) {
    assert.throws(() => readServerOptions(['A', '--thrifty', ...flags]), { message });
  }
  assert.equal(readServerOptions(['A', '--leaderless', '--thrifty']).isThrifty, true);
  assert.equal(readServerOptions(['A', '--leaderless']).isThrifty, false);
});
