/** Tests that a lagging EPaxos server catches up under load without blocking compaction. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { LeaderlessReplica } from '../../src/beyond/leaderless/replicas.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { ReplicaClass } from '../../src/learn/simulation/machine.ts';
import { FAIR_WEATHER } from '../../src/learn/simulation/network.ts';
import { World } from '../../src/learn/simulation/world.ts';

/** An upper bound on the instances that a server keeps when no peer lags behind. */
const FEW = 250;

/** A replica that takes snapshots often and sends them in many small chunks. */
class Small extends LeaderlessReplica {
  protected override get momentEvery(): number {
    return 50;
  }

  protected override get partLength(): number {
    return 100;
  }

  get instances(): number {
    return this.all.size;
  }
}

/** A replica that keeps only a few instances for a lagging peer. */
class Impatient extends Small {
  protected override get mostKept(): number {
    return 200;
  }
}

/** A and B hold some keys. C starts empty, and needs a few seconds to download a snapshot. */
class Cluster {
  readonly world: World;
  /** The snapshot events since C started, such as "C reading". */
  snapshots: string[] = [];
  /** The server whose snapshot C is downloading. */
  source: Uid | null = null;
  /** The number of `prepare` messages that C sent during a download. */
  prepared = 0;
  #answers = 0;

  constructor(replicaClass: typeof Small = Small) {
    this.world = new World({
      uids: ['A', 'B', 'C'],
      seed: 1,
      replicaClass: replicaClass as unknown as ReplicaClass,
      wrong: (_, why) => assert.fail(why),
      trace: (event) => {
        const isAsking = event.event === 'send' && event.message.type === 'prepare';
        const isReading = this.count('C reading') > this.count('C installed');
        if (isAsking && event.server === 'C' && isReading) this.prepared += 1;
        if (event.event !== 'snapshot') return;
        this.snapshots.push(`${event.server} ${event.what}`);
        if (event.what === 'reading') this.source = event.from;
      },
    });
    for (const uid of ['A', 'B']) this.world.machine(uid).start();
    this.load(1, (number) => `set key${number} ${'x'.repeat(400)}`);
    this.world.network.conditions = { ...FAIR_WEATHER, minDelayMs: 50, maxDelayMs: 51 };
    this.world.addClient('c', (_, { type }) => {
      if (type === 'found') this.#answers += 1;
    });
    this.snapshots = [];
    this.world.machine('C').start();
  }

  /** Submits a command every 10 ms for `seconds`, alternating between A and B. */
  load(seconds: number, command = (number: number) => `add n${number % 9} 1`): void {
    for (let number = 0; number < seconds * 100; number += 1) {
      const up = ['A', 'B'].filter((uid) => this.world.machine(uid).replica !== null);
      this.world.submit(up[number % up.length] ?? '', command(number));
      this.world.runUntil(this.world.nowMs + 10);
    }
  }

  /** Checks whether C answers a linearizable read within a second, under load. */
  isCaughtUp(): boolean {
    const before = this.#answers;
    const requestId = `0123456789abcdef-1-${this.snapshots.length + 1}`;
    this.world.ask('c', 'C', { type: 'query', requestId, query: 'get n1', isLocal: false });
    this.load(1);
    return this.#answers > before;
  }

  count(what: string): number {
    return this.snapshots.filter((one) => one === what).length;
  }

  /** Returns the number of instances that a server keeps in memory. */
  instancesAt(uid: Uid): number {
    return (this.world.machine(uid).replica as unknown as Small).instances;
  }
}

suite('A lagging EPaxos server', () => {
  test('downloads one complete snapshot under load, and then catches up', () => {
    const cluster = new Cluster();
    cluster.load(7);
    assert.ok(cluster.isCaughtUp());
    assert.deepEqual([cluster.count('C reading'), cluster.count('C installed')], [1, 1]);
    assert.ok(cluster.prepared < 50, `C sent ${cluster.prepared} prepares during the download`);
    cluster.load(4);
    assert.ok(cluster.instancesAt('A') < FEW, 'A must resume compaction');
  });

  test('downloads from another server if its snapshot source crashes', () => {
    const cluster = new Cluster();
    cluster.load(3);
    cluster.world.machine(cluster.source ?? '').crash('now', false);
    cluster.load(12);
    assert.ok(cluster.isCaughtUp());
    assert.deepEqual([cluster.count('C reading'), cluster.count('C installed')], [2, 1]);
  });

  test('delays compaction on other servers only briefly if it crashes again', () => {
    const cluster = new Cluster();
    cluster.load(3);
    cluster.world.machine('C').crash('now', false);
    cluster.load(3);
    assert.ok(cluster.instancesAt('A') > FEW, 'A must keep instances while C may return');
    cluster.load(5);
    assert.ok(cluster.instancesAt('A') < FEW);
  });

  test('is no longer waited for if too many instances must be kept for it', () => {
    const cluster = new Cluster(Impatient);
    cluster.load(3);
    assert.equal(cluster.count('C reading'), 1);
    const before = cluster.count('A taken');
    cluster.load(2);
    assert.ok(cluster.count('A taken') > before);
    assert.equal(cluster.count('C installed'), 0);
  });
});
