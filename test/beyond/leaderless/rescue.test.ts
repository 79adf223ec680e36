/** Tests recovering the keys of an EPaxos cluster from its surviving disks. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { LeaderlessReplica } from '../../../src/beyond/leaderless/replicas.ts';
import { rescueLeaderlessKeys } from '../../../src/beyond/leaderless/rescue.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { ReplicaClass } from '../../../src/learn/simulation/machine.ts';
import { type Datagram, RELIABLE_NETWORK } from '../../../src/learn/simulation/network.ts';
import { Random } from '../../../src/learn/simulation/random.ts';
import { SmallLeaderlessReplica } from '../../../src/learn/simulation/replicas.ts';
import { World } from '../../../src/learn/simulation/world.ts';
import { quickOrLong } from '../../support/extent.ts';

const SEEDS = 3;

/** A simulated cluster that records which commands were acknowledged to clients. */
class Cluster {
  readonly acknowledged: string[] = [];
  readonly world: World;
  #requestCount = 0;

  constructor(uids: readonly Uid[], seed: string, replicaClass: ReplicaClass) {
    this.world = new World({
      uids,
      seed,
      replicaClass,
      trace: () => {},
      wrong: (_, message) => assert.fail(message),
    });
    for (const uid of uids) this.world.machine(uid).start();
  }

  run(ms: number): void {
    this.world.runUntil(this.world.nowMs + ms);
  }

  /** Sends a command to server `to` from a new client. */
  ask(to: Uid, value: string): void {
    this.#requestCount += 1;
    const client = `${this.#requestCount}`;
    const requestId = `${client.padStart(16, '0')}-1-1`;
    this.world.addClient(client, (_, { type }) => {
      if (type === 'answered') this.acknowledged.push(value);
    });
    this.world.sendFromClient(client, to, { type: 'request', requestId, value });
  }

  /** From now on, drops the datagrams that `isLost` selects. */
  lose(isLost: (datagram: Datagram) => boolean): void {
    const deliver = this.world.carry.bind(this.world);
    this.world.carry = (datagram) => {
      if (!isLost(datagram)) deliver(datagram);
    };
  }

  /** Drops the `commit` messages that server `uid` sends for these instances. */
  loseCommits(uid: Uid, instances: readonly number[]): void {
    this.lose(({ from, message }) => {
      return (
        from === uid && message.type === 'commit' && instances.includes(message.instanceNumber)
      );
    });
  }

  /** Returns what these servers have saved by now. */
  statesOf(uids: Iterable<Uid>): unknown[] {
    return [...uids].map((uid) => this.world.machine(uid).disk.synced);
  }

  /** Returns the keys rescued from these servers' disks, and the note on what may be missing. */
  rescueFrom(...uids: readonly Uid[]) {
    const { commands, doubt } = rescueLeaderlessKeys(this.statesOf(uids));
    return { keys: [...commands].sort(), warning: doubt };
  }
}

function keysIn(states: readonly unknown[]): string[] {
  return [...rescueLeaderlessKeys(states).commands].sort();
}

/** Returns a cluster with these one-letter names, in which all servers have `set k old`. */
function clusterWithOldValue(names: string): Cluster {
  const cluster = new Cluster([...names], 'rescue', LeaderlessReplica as ReplicaClass);
  cluster.ask('B', 'set k old');
  cluster.run(500);
  return cluster;
}

suite('Rescue from EPaxos disks', () => {
  /**
   * Returns a cluster in which C acknowledged two writes, but the commits of `lostCommits` were
   * lost.
   */
  function clusterAfterTwoWrites(lostCommits: readonly number[]): Cluster {
    const cluster = new Cluster(['A', 'B', 'C'], 'rescue', LeaderlessReplica as ReplicaClass);
    cluster.loseCommits('C', lostCommits);
    for (const value of ['set k one', 'set k two']) {
      cluster.ask('C', value);
      cluster.run(200);
    }
    assert.equal(cluster.acknowledged.length, 2);
    return cluster;
  }

  test('finds acknowledged writes even if some or all commit messages were lost', () => {
    for (const lostCommits of [[3], [3, 6]]) {
      const cluster = clusterAfterTwoWrites(lostCommits);
      for (const disks of ['AB', 'BA', 'BC', 'ABC']) {
        const { keys, warning } = cluster.rescueFrom(...disks);
        assert.deepEqual(keys, ['set k two'], `commits ${lostCommits} lost, disks of ${disks}`);
        assert.match(warning, /^these are the states of a quorum, but /);
      }
    }
  });

  test('reports what may be missing if only one disk is left', () => {
    const { keys, warning } = clusterAfterTwoWrites([3, 6]).rescueFrom('B');
    assert.deepEqual(keys, ['set k two']);
    assert.match(
      warning,
      /^commands known only to A and C are missing, .* may never have been chosen$/,
    );
  });

  test('leaves out a write that no quorum can have chosen', () => {
    const cluster = new Cluster(['A', 'B', 'C'], 'rescue', LeaderlessReplica as ReplicaClass);
    cluster.ask('B', 'set j one');
    cluster.run(200);
    cluster.lose(({ from }) => from !== null); // all messages between servers
    cluster.ask('A', 'set k one');
    cluster.run(50);
    assert.deepEqual(cluster.rescueFrom('A', 'B').keys, ['set j one']);
    assert.deepEqual(cluster.rescueFrom('A').keys, ['set j one', 'set k one']);
  });

  test('refuses the states of two clusters', () => {
    const states = ['ABC', 'ABD'].flatMap((names) => clusterWithOldValue(names).statesOf('A'));
    assert.throws(() => keysIn(states), /of different clusters, A B C and A B D$/);
  });

  for (const names of ['ABC', 'ABCDE']) {
    test(`keeps a write that only B of ${names} has voted for, whatever backups are added`, () => {
      const cluster = clusterWithOldValue(names);
      cluster.loseCommits('A', [1]);
      const earlier = cluster.statesOf(names);
      cluster.ask('A', 'set k new');
      while (cluster.statesOf('A')[0] === earlier[0]) cluster.run(0.1);
      const inFlight = cluster.statesOf(names);
      cluster.run(50);
      assert.equal(cluster.acknowledged.at(-1), 'set k new');
      for (const backups of [earlier, inFlight]) {
        for (const added of [[], backups, backups.slice(0, 1), backups.slice(1)]) {
          assert.deepEqual(keysIn([...cluster.statesOf('B'), ...added]), ['set k new']);
        }
      }
    });
  }

  test('does not let a write that is stuck in a minority overwrite a confirmed one', () => {
    const cluster = clusterWithOldValue('ABCDE');
    const isInMinority = (uid: string) => 'AB'.includes(uid);
    cluster.lose(({ from, to }) => {
      return from !== null && isInMinority(from) !== isInMinority(to);
    });
    cluster.ask('A', 'set k stuck');
    cluster.run(200);
    cluster.ask('C', 'set k new');
    cluster.run(1_000);
    assert.deepEqual(cluster.acknowledged, ['set k old', 'set k new']);
    for (const disks of ['ABCDE', 'ABC', 'BCD']) {
      assert.deepEqual(cluster.rescueFrom(...disks).keys, ['set k new'], disks);
    }
  });

  test('finds every acknowledged write on any quorum, whenever the power fails', () => {
    for (let seed = 1; seed <= quickOrLong(1, SEEDS); seed += 1)
      checkQuorums(`${seed}`, seed % 2 === 0 ? 3 : 5);
  });
});

/** Runs writes with lost and reordered datagrams, and periodically checks each quorum of disks. */
function checkQuorums(seed: string, servers: number): void {
  const uids = ['A', 'B', 'C', 'D', 'E'].slice(0, servers);
  const cluster = new Cluster(uids, seed, SmallLeaderlessReplica as ReplicaClass);
  cluster.world.network.conditions = { ...RELIABLE_NETWORK, drop: 0.2, maxDelayMs: 20 };
  const random = new Random(`rescue/${seed}`);
  const pairs = uids.flatMap((first, index) =>
    uids.slice(index + 1).map((second) => [first, second]),
  );
  for (let number = 1; number <= 150; number += 1) {
    const value = number % 2 === 0 ? 'add total 1' : `set key${number} 1`;
    cluster.ask(random.pick(uids), value);
    cluster.run(random.between(0, 20));
    if (number % 30 > 0) continue;
    for (const pair of pairs) {
      const disks = servers === 3 ? pair : uids.filter((uid) => !pair.includes(uid));
      const { keys } = cluster.rescueFrom(...disks);
      const context = `seed ${seed}, command ${number}, disks of ${disks.join(' ')}`;
      const sets = cluster.acknowledged.filter((command) => command.startsWith('set'));
      for (const command of sets) {
        assert.ok(keys.includes(command), `${context}: ${command} is missing`);
      }
      const total = Number(
        /\d+$/.exec(keys.find((key) => key.startsWith('set total')) ?? '0')?.[0],
      );
      const isInRange = total >= cluster.acknowledged.length - sets.length && total <= number / 2;
      assert.ok(isInRange, `${context}: the total is ${total}`);
    }
  }
}
