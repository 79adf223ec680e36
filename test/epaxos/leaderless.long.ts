/** Slow EPaxos tests: exhaustive exploration of two commands, and very many open instances. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_DEPENDENCIES } from '../../src/epaxos/messages.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { leaderlessScenarios } from '../../src/programs/explore/leaderless.ts';
import { LEADERLESS_BUG_MIXINS } from '../../src/simulator/bugs/leaderless.ts';
import { exploreLeaderless } from '../../src/simulator/explorer/leaderless.ts';
import { Cluster, forgedPreAccept } from '../support/leaderless-cluster.ts';
import { sample } from '../support/seeds.ts';

for (const [name, scenario] of sample(leaderlessScenarios(1), 5)) {
  test(`exhaustive EPaxos exploration finds no violation: ${name}`, () => {
    const { isComplete, violation } = exploreLeaderless(scenario);
    assert.deepEqual([isComplete, violation], [true, null]);
  });
}

/** A and B write the same key, A may crash, and B may recover instance 1. */
const CRASH_SCENARIO = {
  keys: ['a', 'a', null],
  mortal: ['A'],
  recovered: { by: ['B'], instances: [1] },
};

for (const name of ['owner-goes-on', 'unsaved-choice', 'unsaved-answers']) {
  const bug = LEADERLESS_BUG_MIXINS.find((rule) => rule.name === name);
  test(`the EPaxos model checker finds a bug after a crash: ${bug?.description}`, () => {
    const breaking = bug?.breaking;
    assert.ok(breaking !== undefined);
    assert.notEqual(exploreLeaderless({ ...CRASH_SCENARIO, breaking }).violation, null);
  });
}

test('EPaxos recovers ten thousand open instances while it answers clients', () => {
  const cluster = new Cluster();
  cluster.run(100);
  cluster.forge('C', 'A', forgedPreAccept([29_997]));
  cluster.ask('A', 'request', 'set a 2');
  cluster.ask('B', 'request', 'set b 2');
  cluster.run(5_000);
  assert.deepEqual(cluster.answers, ['ok', 'ok']);
  cluster.ask('B', 'query', 'size');
  cluster.run(30_000);
  assert.deepEqual(cluster.answers, ['ok', 'ok', '2']);
});

test('three of five EPaxos servers commit a command that exceeds the dependency limit', () => {
  const cluster = new Cluster(LeaderlessReplica, ['A', 'B', 'C', 'D', 'E']);
  const keys = Array.from(
    { length: Math.ceil((MAX_DEPENDENCIES + 1) / 3) },
    (_, index) => `k${index}`,
  );
  // Each of the three reports a different dependency per key, so the union exceeds
  // MAX_DEPENDENCIES.
  for (const [turn, uid] of ['A', 'B', 'C'].entries()) {
    cluster.isolate(['A', 'B'].slice(0, turn));
    for (const key of keys) {
      cluster.ask(uid, 'request', `set ${key} ${uid}`);
      cluster.run(30);
    }
  }
  assert.equal(cluster.answers.length, 3 * keys.length);
  for (const uid of ['D', 'E']) cluster.world.machine(uid).crash('now', false);
  cluster.isolate([]);
  cluster.answers.length = 0;
  cluster.ask('A', 'request', `all ${keys.map((key) => `"set ${key} all"`).join(' ')}`);
  cluster.run(10_000);
  cluster.ask('B', 'query', 'get k1');
  cluster.run(1_000);
  assert.deepEqual(cluster.answers, ['ok', 'all']);
});
