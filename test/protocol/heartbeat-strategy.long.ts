/** Tests in simulated time how fast `HeartbeatLeases` replaces a master, and that it keeps one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { HeartbeatCluster } from '../support/heartbeat-cluster.ts';
import { seeds } from '../support/seeds.ts';

const SEEDS = seeds(5);
const FAILOVER_WITHIN_MS = 3_000;

/** A way to lose the master, in clusters of these sizes. `peer` is one of the other servers. */
interface Loss {
  readonly sizes: readonly number[];
  /** Runs before the write that is in flight during the loss. */
  readonly prepare?: (cluster: HeartbeatCluster, master: Uid, peer: Uid) => void;
  readonly lose: (cluster: HeartbeatCluster, master: Uid, peer: Uid) => void;
}

const LOSSES: Readonly<Record<string, Loss>> = {
  'the master stops gracefully': {
    sizes: [3, 5],
    lose: ({ world }, master) => world.machine(master).shutDown(),
  },
  'the master is killed': {
    sizes: [3, 5],
    lose: ({ world }, master) => world.machine(master).kill(),
  },
  'the master is killed in the middle of a broadcast': {
    sizes: [3, 5],
    lose: ({ world }, master) => world.machine(master).kill('half a broadcast'),
  },
  'the master reaches one server, and hears none': {
    sizes: [3, 4, 5],
    lose: (cluster, master, peer) =>
      cluster.keepOnly((from, to) => to !== master && (from !== master || to === peer)),
  },
  'the master is connected to one server only': {
    sizes: [4, 5],
    lose: (cluster, master, peer) =>
      cluster.keepOnly((...ends) => !ends.includes(master) || ends.includes(peer)),
  },
  'only one follower still reaches the others': {
    sizes: [5],
    lose: (cluster, _, peer) => cluster.keepOnly((...ends) => ends.includes(peer)),
  },
  'only a follower that is behind still reaches a quorum': {
    sizes: [5],
    prepare(cluster, master, peer) {
      cluster.keepOnly((...ends) => !ends.includes(peer));
      cluster.write(master);
      cluster.runFor(cluster.random.between(2_000, 8_000));
    },
    lose: (cluster, master, peer) =>
      cluster.keepOnly((...ends) => ends.includes(peer) && !ends.includes(master)),
  },
  'the master loses one of its two followers': {
    sizes: [3],
    lose: (cluster, master, peer) =>
      cluster.keepOnly((...ends) => !ends.includes(master) || !ends.includes(peer)),
  },
};

/** Returns the time from the loss until a write is confirmed. Another is in flight at the loss. */
function measureFailoverMs({ prepare, lose }: Loss, size: number, seed: number): number {
  const cluster = new HeartbeatCluster(size, seed);
  const { world, random } = cluster;
  cluster.runFor(random.between(1_000, 2_000));
  const [master = ''] = cluster.masters;
  const followers = world.uids.filter((uid) => uid !== master);
  const peer = random.pick(followers);
  prepare?.(cluster, master, peer);
  world.submit(master, 'in flight');
  cluster.runFor(random.between(0, 1.5));
  lose(cluster, master, peer);
  const lostAtMs = world.nowMs;
  let isConfirmed = false;
  cluster.write(random.pick(followers), () => {
    isConfirmed = true;
  });
  while (!isConfirmed && world.step(lostAtMs + 10 * FAILOVER_WITHIN_MS));
  return world.nowMs - lostAtMs;
}

for (const [name, loss] of Object.entries(LOSSES)) {
  test(`with heartbeats, a write is confirmed within 3 s if ${name}`, (t) => {
    const times = loss.sizes.flatMap((size) =>
      SEEDS.map((seed) => measureFailoverMs(loss, size, seed)),
    );
    const longestMs = Math.round(Math.max(...times));
    t.diagnostic(`${longestMs} ms`);
    assert.ok(longestMs <= FAILOVER_WITHIN_MS, `${longestMs} ms, seeds from ${SEEDS[0]}`);
  });
}

test('with heartbeats, 10 % loss and a round trip of 300 ms cause no election', () => {
  for (const seed of SEEDS) {
    const cluster = new HeartbeatCluster(3, seed);
    const distant = { drop: 0.1, minDelayMs: 130, maxDelayMs: 170 };
    cluster.world.network.conditions = { ...RELIABLE_NETWORK, ...distant };
    const keepWriting = () => cluster.write('A', keepWriting);
    keepWriting();
    cluster.runFor(120_000);
    assert.equal(cluster.masters.length, 1, `seed ${seed}: ${cluster.masters}`);
  }
});
