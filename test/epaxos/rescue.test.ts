/** Tests recovering the keys of an EPaxos cluster from its surviving disks. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { INITIAL_STATE } from '../../src/epaxos/instances.ts';
import { createNoOp } from '../../src/epaxos/links.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { rescueLeaderlessKeys } from '../../src/epaxos/rescue.ts';
import { JournalFile } from '../../src/io/disk/journal-file.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { type Datagram, RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { Random } from '../../src/simulator/world/random.ts';
import { SmallLeaderlessReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { ServerState } from '../../src/state.ts';
import { longTest, quickOrLong } from '../support/extent.ts';
import { run, temporaryDirectory } from '../support/processes.ts';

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

  /** From now on, drops the datagrams between these servers and the others. */
  cutOff(uids: string): void {
    this.lose(({ from, to }) => {
      const isBetweenServers = from !== null && this.world.machines.has(to);
      return isBetweenServers && uids.includes(from) !== uids.includes(to);
    });
  }

  /** Ends all losses of datagrams. */
  heal(): void {
    this.world.carry = World.prototype.carry;
  }

  /** Sends a command, and stops the time as soon as it is acknowledged. */
  confirm(to: Uid, value: string): void {
    this.ask(to, value);
    for (let ms = 0; ms < 5_000 && !this.acknowledged.includes(value); ms += 1) this.run(1);
    assert.ok(this.acknowledged.includes(value), `${value} is not acknowledged`);
  }

  /** Returns what these servers have saved by now. */
  statesOf(uids: Iterable<Uid>): unknown[] {
    return [...uids].map((uid) => this.world.machine(uid).disk.synced);
  }

  /** Returns the keys rescued from these servers' disks, and the note on what may be missing. */
  rescueFrom(...uids: readonly Uid[]) {
    const { commands, losses } = rescueLeaderlessKeys(this.statesOf(uids));
    return { keys: [...commands].sort(), warning: losses.join() };
  }
}

function keysIn(states: readonly unknown[]): string[] {
  return [...rescueLeaderlessKeys(states).commands].sort();
}

function assertRescued(states: readonly unknown[], keys: string[], inDoubt: string[]): void {
  const { commands, keysInDoubt } = rescueLeaderlessKeys(states);
  assert.deepEqual([[...commands].sort(), keysInDoubt], [keys, inDoubt]);
}

/** Returns a cluster with these one-letter names, in which all servers have `set k old`. */
function clusterWithOldValue(names: string, replicaClass: unknown = LeaderlessReplica): Cluster {
  const cluster = new Cluster([...names], 'rescue', replicaClass as ReplicaClass);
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
        assert.equal(warning, '');
      }
    }
  });

  test('reports what may be missing if only one disk is left', () => {
    const { keys, warning } = clusterAfterTwoWrites([3, 6]).rescueFrom('B');
    assert.deepEqual(keys, ['set k two']);
    assert.match(
      warning,
      /not a quorum: commands known only to A and C are missing, .* may never have been chosen$/,
    );
  });

  test('keeps a write that only its owner has, and reports only its key as in doubt', () => {
    const cluster = clusterWithOldValue('ABC');
    assert.deepEqual(rescueLeaderlessKeys(cluster.statesOf('AB')).keysInDoubt, []);
    cluster.cutOff('A');
    cluster.ask('A', 'set j one');
    cluster.run(50);
    for (const disks of ['A', 'AB']) {
      assertRescued(cluster.statesOf(disks), ['set j one', 'set k old'], ['j']);
    }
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
    cluster.cutOff('AB');
    cluster.ask('A', 'set k stuck');
    cluster.run(200);
    cluster.ask('C', 'set k new');
    cluster.run(1_000);
    assert.deepEqual(cluster.acknowledged, ['set k old', 'set k new']);
    for (const disks of ['ABCDE', 'ABC', 'BCD']) {
      assert.deepEqual(cluster.rescueFrom(...disks).keys, ['set k new'], disks);
    }
  });

  /** Returns a cluster of five, and a backup in which C is cut off and has a stuck write. */
  function clusterWithStuckWrite(replicaClass?: unknown) {
    const cluster = clusterWithOldValue('ABCDE', replicaClass);
    cluster.cutOff('C');
    cluster.ask('C', 'set k stuck');
    cluster.run(200);
    return { cluster, backup: cluster.statesOf('ABCDE'), backupOfC: cluster.statesOf('C') };
  }

  test('prefers a write that B has voted for, or knows as committed, to a stuck one', () => {
    const { cluster, backup, backupOfC } = clusterWithStuckWrite();
    cluster.confirm('A', 'set k new');
    for (const ms of [0, 500]) {
      cluster.run(ms);
      for (const added of [backup, backupOfC]) {
        assertRescued([...added, ...cluster.statesOf('B')], ['set k new'], ['k']);
      }
    }
  });

  longTest('prefers a write in a snapshot to a stuck one, and a later vote to both', () => {
    const { cluster, backupOfC } = clusterWithStuckWrite(SmallLeaderlessReplica);
    cluster.confirm('A', 'set k new');
    for (let count = 1; count <= 20; count += 1) cluster.confirm('A', `set j ${count}`);
    cluster.run(500);
    assertRescued([...cluster.statesOf('B'), ...backupOfC], ['set j 20', 'set k new'], ['k']);
    cluster.confirm('A', 'set k newer');
    assertRescued([...cluster.statesOf('B'), ...backupOfC], ['set j 20', 'set k newer'], ['k']);
  });

  test('prefers a confirmed write to one that is stuck behind a read of all keys', () => {
    const cluster = clusterWithOldValue('ABC');
    cluster.cutOff('C');
    const requestId = '00000000000000ff-1-1';
    cluster.world.addClient('reader', () => {});
    const read = { type: 'query', requestId, query: 'size', isLocal: false } as const;
    cluster.world.sendFromClient('reader', 'C', read);
    cluster.run(300);
    cluster.ask('C', 'set k stuck');
    cluster.run(5_000);
    cluster.confirm('A', 'set k new');
    cluster.run(5_000);
    assertRescued(cluster.statesOf('ABC'), ['set k new'], ['k']);
  });

  longTest('keeps a vote that depends on the last write only through a barrier', () => {
    const cluster = clusterWithOldValue('ABCDE');
    const query = { type: 'query', requestId: `${'f'.repeat(16)}-1-1`, query: 'size' } as const;
    cluster.world.addClient('reader', () => {});
    cluster.world.sendFromClient('reader', 'A', { ...query, isLocal: false });
    cluster.run(500);
    cluster.confirm('A', 'set k new');
    assertRescued(cluster.statesOf('B'), ['set k new'], ['k']);
  });

  test('keeps a vote that depends on the last write only through an unknown one', () => {
    const cluster = clusterWithOldValue('ABCDE');
    cluster.cutOff('B');
    cluster.confirm('C', 'set k first');
    cluster.run(500);
    const backup = cluster.statesOf('ABCDE');
    cluster.confirm('C', 'set k second');
    cluster.run(500);
    cluster.heal();
    cluster.confirm('A', 'set k new');
    assertRescued([...cluster.statesOf('B'), ...backup], ['set k new'], ['k']);
  });

  test('reports a key as in doubt if the disks cannot order two of its commits', () => {
    const cluster = clusterWithOldValue('ABCDE');
    // Of four writes, D learns only the commit of the second, and B only that of the fourth.
    const heardOf: Record<string, number> = { D: 6, B: 16 };
    cluster.lose(({ to, message }) => {
      const isHeard = message.type === 'accepted' && message.instanceNumber === heardOf[to];
      return to in heardOf && !isHeard;
    });
    for (let count = 1; count <= 4; count += 1) cluster.confirm('A', `set k ${count}`);
    cluster.run(200);
    assertRescued(cluster.statesOf('BD'), ['set k 4'], ['k']);
  });

  longTest('gives a fast-path commit only the dependencies that its owner proposed', () => {
    const cluster = clusterWithOldValue('ABCDE');
    cluster.lose(({ from }) => from === 'A');
    cluster.loseCommits('C', [3]);
    cluster.ask('A', 'swap k old stuck');
    cluster.run(10);
    cluster.confirm('C', 'swap k old new');
    cluster.heal();
    cluster.cutOff('C');
    cluster.lose(({ message }) => message.type === 'prepare' && message.instanceNumber === 3);
    cluster.run(2_000);
    assertRescued(cluster.statesOf('ABD'), ['set k new'], ['k']);
  });

  longTest('keeps the writes in a snapshot, although a backup has executed more no-ops', () => {
    const cluster = clusterWithOldValue('ABC', SmallLeaderlessReplica);
    const [backup] = cluster.statesOf('C') as [{ kept: { instances: object } }];
    cluster.confirm('A', 'set k new');
    for (let count = 1; count <= 20; count += 1) cluster.confirm('A', `set j ${count}`);
    cluster.run(500);
    const noOp = { ...INITIAL_STATE, chosen: createNoOp('C-0123abcd-1') };
    const noOps = Object.fromEntries(Array.from({ length: 50 }, (_, index) => [100 + index, noOp]));
    const kept = { ...backup.kept, instances: { ...backup.kept.instances, 2: noOps } };
    assertRescued([...cluster.statesOf('B'), { ...backup, kept }], ['set j 20', 'set k new'], []);
  });

  longTest('npm run rescue lists the keys in doubt, and needs --accept-loss', async (t) => {
    const cluster = clusterWithOldValue('ABC');
    cluster.confirm('A', 'set "my key" new');
    const directory = temporaryDirectory(t);
    new JournalFile(directory, 'B').save(cluster.statesOf('B')[0] as ServerState);
    const args = ['src/programs/rescue/rescue.ts', directory, '--export'] as const;
    const { code, stdout, stderr } = await run(...args, '--accept-loss');
    assert.deepEqual([code, stdout.includes('set "my key" new\n')], [0, true]);
    assert.match(stderr, /\nwarning: .* a guess.*\n {2}"my key"\n$/);
    new JournalFile(directory, 'C').save(cluster.statesOf('C')[0] as ServerState);
    const quorum = await run(...args);
    assert.deepEqual([quorum.code, quorum.stdout], [1, '']);
    assert.match(quorum.stderr, /newest\nwarning: .* a guess/);
  });

  longTest('npm run rescue names the file of an invalid state, and what it lacks', async (t) => {
    const [state] = clusterWithOldValue('ABC').statesOf('B') as [ServerState];
    const path = join(temporaryDirectory(t), 'B.json');
    for (const [change, why] of [
      [{ uid: undefined, members: undefined }, /no server name \(uid\) and no list .*members/],
      [{ uid: undefined }, /has no server name \(uid\)\n$/],
      [{ members: 3 }, /has no list of server names \(members\)\n$/],
      [{ uid: 'x' }, /invalid server name "x": expected a capital letter/],
      [{ instanceNumber: undefined }, /instanceNumber/],
    ] as const) {
      writeFileSync(path, JSON.stringify({ ...state, ...change }));
      const { code, stdout, stderr } = await run('src/programs/rescue/rescue.ts', path, '--export');
      assert.deepEqual([code, stdout], [1, '']);
      assert.ok(stderr.startsWith(`error: ${path} cannot be used: `), stderr);
      assert.match(stderr, why);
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
