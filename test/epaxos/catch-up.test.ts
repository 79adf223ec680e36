/** Tests that a lagging EPaxos server catches up under load without blocking compaction. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { World } from '../../src/simulator/world/world.ts';
import { longTest } from '../support/extent.ts';

/** An upper bound on the instances that a server keeps when no peer lags behind. */
const MAX_NORMAL_INSTANCES = 250;

/** A replica that takes snapshots often and sends them in many small chunks. */
class FrequentSnapshots extends LeaderlessReplica {
  protected override get instancesPerBarrier(): number {
    return 50;
  }

  protected override get partLength(): number {
    return 100;
  }

  get instances(): number {
    return this.instancesInMemory.size;
  }
}

/** A replica that keeps only a few instances for a lagging peer. */
class LowRetention extends FrequentSnapshots {
  protected override get maxRetainedInstances(): number {
    return 200;
  }
}

/** A and B hold some keys. C starts empty, and needs a few seconds to download a snapshot. */
class Cluster {
  readonly world: World;
  /** The snapshot events since C started, such as "C reading". */
  snapshotEvents: string[] = [];
  /** The server whose snapshot C is downloading. */
  source: Uid | null = null;
  /** The number of `prepare` messages that C sent during a download. */
  preparesDuringDownload = 0;
  #readsAnswered = 0;

  constructor(replicaClass: typeof FrequentSnapshots = FrequentSnapshots) {
    this.world = new World({
      uids: ['A', 'B', 'C'],
      seed: 1,
      replicaClass: replicaClass as unknown as ReplicaClass,
      wrong: (_, message) => assert.fail(message),
      trace: (event) => {
        const isPrepare = event.event === 'send' && event.message.type === 'prepare';
        const isDownloading = this.countEvents('C reading') > this.countEvents('C installed');
        if (isPrepare && event.server === 'C' && isDownloading) this.preparesDuringDownload += 1;
        if (event.event !== 'snapshot') return;
        this.snapshotEvents.push(`${event.server} ${event.what}`);
        if (event.what === 'reading') this.source = event.from;
      },
    });
    for (const uid of ['A', 'B']) this.world.machine(uid).start();
    this.runLoad(1, (number) => `set key${number} ${'x'.repeat(400)}`);
    this.world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 50, maxDelayMs: 51 };
    this.world.addClient('c', (_, { type }) => {
      if (type === 'found') this.#readsAnswered += 1;
    });
    this.snapshotEvents = [];
    this.world.machine('C').start();
  }

  /** Submits a command every 10 ms for `seconds`, alternating between A and B. */
  runLoad(seconds: number, command = (number: number) => `add n${number % 9} 1`): void {
    for (let number = 0; number < seconds * 100; number += 1) {
      const running = ['A', 'B'].filter((uid) => this.world.machine(uid).replica !== null);
      this.world.submit(running[number % running.length] ?? '', command(number));
      this.world.runUntil(this.world.nowMs + 10);
    }
  }

  /** Checks whether C answers a linearizable read within a second, under load. */
  isCaughtUp(): boolean {
    const before = this.#readsAnswered;
    const requestId = `0123456789abcdef-1-${this.snapshotEvents.length + 1}`;
    this.world.sendFromClient('c', 'C', {
      type: 'query',
      requestId,
      query: 'get n1',
      isLocal: false,
    });
    this.runLoad(1);
    return this.#readsAnswered > before;
  }

  countEvents(label: string): number {
    return this.snapshotEvents.filter((entry) => entry === label).length;
  }

  /** Returns the number of instances that a server keeps in memory. */
  instancesAt(uid: Uid): number {
    return (this.world.machine(uid).replica as unknown as FrequentSnapshots).instances;
  }
}

suite('A lagging EPaxos server', () => {
  longTest('downloads one complete snapshot under load, and then catches up', () => {
    const cluster = new Cluster();
    cluster.runLoad(7);
    assert.ok(cluster.isCaughtUp());
    assert.deepEqual(
      [cluster.countEvents('C reading'), cluster.countEvents('C installed')],
      [1, 1],
    );
    assert.ok(
      cluster.preparesDuringDownload < 50,
      `C sent ${cluster.preparesDuringDownload} prepares during the download`,
    );
    cluster.runLoad(4);
    assert.ok(cluster.instancesAt('A') < MAX_NORMAL_INSTANCES, 'A must resume compaction');
  });

  test('downloads from another server if its snapshot source crashes', () => {
    const cluster = new Cluster();
    cluster.runLoad(3);
    cluster.world.machine(cluster.source ?? '').crash('now', false);
    cluster.runLoad(12);
    assert.ok(cluster.isCaughtUp());
    assert.deepEqual(
      [cluster.countEvents('C reading'), cluster.countEvents('C installed')],
      [2, 1],
    );
  });

  longTest('delays compaction on other servers only briefly if it crashes again', () => {
    const cluster = new Cluster();
    cluster.runLoad(3);
    cluster.world.machine('C').crash('now', false);
    cluster.runLoad(3);
    assert.ok(
      cluster.instancesAt('A') > MAX_NORMAL_INSTANCES,
      'A must keep instances while C may return',
    );
    cluster.runLoad(5);
    assert.ok(cluster.instancesAt('A') < MAX_NORMAL_INSTANCES);
  });

  longTest("stops delaying its peers' compaction once they retain too many instances", () => {
    const cluster = new Cluster(LowRetention);
    cluster.runLoad(3);
    assert.equal(cluster.countEvents('C reading'), 1);
    const before = cluster.countEvents('A taken');
    cluster.runLoad(2);
    assert.ok(cluster.countEvents('A taken') > before);
    assert.equal(cluster.countEvents('C installed'), 0);
  });
});
