/** Tests `HeartbeatLeases`, its flags, and what it leaves in traces and diagrams. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { validateClusterName } from '../../src/datagrams.ts';
import { DEFAULT_WINDOW_MS } from '../../src/heartbeat-strategy.ts';
import type { ReplicaClass } from '../../src/io/host/host.ts';
import { watchLapses } from '../../src/io/host/lease-lapses.ts';
import type { ServerWarning } from '../../src/io/host/warnings.ts';
import { ELECTION_JITTER_MS, LEASE_WINDOW_MS } from '../../src/master-strategy.ts';
import { addLayers } from '../../src/programs/server/main.ts';
import { adviceForWarning } from '../../src/programs/server/startup-errors.ts';
import { HeartbeatReplica, MasterReplica } from '../../src/simulator/world/replicas.ts';
import { buildDiagram, findFirstViolations } from '../../src/trace/diagram/diagram.ts';
import { withoutHeartbeats } from '../../src/trace/heartbeats.ts';
import { HeartbeatCluster } from '../support/heartbeat-cluster.ts';
import { readServerOptions } from '../support/server-options.ts';
import { POLL_INTERVAL_MS } from '../support/timers.ts';

function electedCluster() {
  const cluster = new HeartbeatCluster(3, 1);
  cluster.runFor(1_000);
  const [master = ''] = cluster.masters;
  return { cluster, master, followers: cluster.world.uids.filter((uid) => uid !== master) };
}

/** Gives simulated servers the environment that the shell builds for `--lease`. */
function withLease(Base: ReplicaClass, leaseMs: number | null, warn = (_: ServerWarning) => {}) {
  return class extends Base {
    constructor(...[uid, uids, environment]: ConstructorParameters<ReplicaClass>) {
      const onLeaseLapsed = watchLapses(environment.clock, warn);
      super(uid, uids, { ...environment, leaseMs, onLeaseLapsed });
    }
  };
}

test('idle heartbeats save nothing, and add nothing to traces or diagrams', () => {
  const { cluster, followers } = electedCluster();
  cluster.world.machine(followers[0] ?? '').kill();
  const before = [...cluster.events];
  cluster.runFor(POLL_INTERVAL_MS / 2);
  assert.equal(cluster.masters.length, 1);
  assert.deepEqual(withoutHeartbeats(cluster.events), withoutHeartbeats(before));
  assert.equal(buildDiagram(cluster.events).rows.length, buildDiagram(before).rows.length);
});

test('a trace without heartbeats still shows that a server was master when it proposed', () => {
  const { cluster, master } = electedCluster();
  cluster.runFor(12_000);
  cluster.write(master);
  cluster.runFor(100);
  const { uids } = cluster.world;
  assert.deepEqual(findFirstViolations(withoutHeartbeats(cluster.events), uids, uids), []);
});

test('values that followers hold are chosen as soon as heartbeats name a master', () => {
  const { cluster, master, followers } = electedCluster();
  cluster.world.machine(master).kill();
  for (const uid of followers) cluster.world.submit(uid, `held by ${uid}`);
  cluster.runFor(1.5 * DEFAULT_WINDOW_MS);
  for (const uid of followers) assert.equal(cluster.world.machine(uid).replica?.waitingCount, 0);
});

test('a server that restarts as the master dies honours the lease for a whole window', () => {
  const { cluster, master, followers } = electedCluster();
  const restarted = cluster.world.machine(followers[0] ?? '');
  cluster.world.machine(master).kill();
  restarted.kill();
  restarted.start();
  cluster.runFor(LEASE_WINDOW_MS - 100);
  assert.equal(cluster.masters.length, 1);
  cluster.runFor(ELECTION_JITTER_MS + 1_000);
  assert.equal(cluster.masters.length, 2);
});

test('a lease that keeps lapsing is reported with a --lease that ends the lapses', () => {
  const options = readServerOptions(['A', '--heartbeats']);
  const adviceWith = (leaseMs: number | null) => {
    const advice: string[] = [];
    const Replica = withLease(HeartbeatReplica, leaseMs, (warning) => {
      advice.push(...adviceForWarning(warning, options));
    });
    const cluster = new HeartbeatCluster(3, 1, Replica);
    for (const uid of cluster.world.uids)
      cluster.world.machine(uid).saveMs = 1.25 * DEFAULT_WINDOW_MS;
    const keepWriting = () => cluster.write('A', keepWriting);
    keepWriting();
    cluster.runFor(40_000);
    assert.notEqual(cluster.masters.length, 0);
    return advice.join('\n');
  };
  const [, advisedMs] = / ms keeps lapsing.*?--lease (\d+)/s.exec(adviceWith(null)) ?? [];
  assert.notEqual(advisedMs, undefined);
  assert.equal(adviceWith(Number(advisedMs)), '');
});

test('--lease wins over the window of a subclass, which wins over the default', () => {
  class SlowReplica extends HeartbeatReplica {
    protected override get windowMs() {
      return 2_000;
    }
  }
  const statedWindows = (leaseMs: number | null) => {
    const cluster = new HeartbeatCluster(3, 1, withLease(SlowReplica, leaseMs));
    cluster.runFor(2_000);
    const sent = cluster.events.flatMap((event) => (event.event === 'send' ? [event.message] : []));
    return [...new Set(sent.flatMap((message) => ('windowMs' in message ? message.windowMs : [])))];
  };
  assert.deepEqual([statedWindows(null), statedWindows(3_000)], [[2_000], [3_000]]);
});

test('--heartbeats refuses a replica class that has no heartbeats', () => {
  const options = { ...readServerOptions(['A', '--heartbeats']), extensions: null };
  assert.throws(() => addLayers(MasterReplica, options), /needs the layer Heartbeat/);
});

test('--heartbeats implies --master, and --lease needs it and a valid window', () => {
  const { isMaster, leaseMs } = readServerOptions(['A', '--heartbeats', '--lease', '2000']);
  assert.deepEqual({ isMaster, leaseMs }, { isMaster: true, leaseMs: 2_000 });
  assert.throws(() => readServerOptions(['A', '--lease', '2000']), /requires --heartbeats/);
  assert.throws(() => readServerOptions(['A', '--heartbeats', '--lease', '299']), /300/);
});

test('servers with and without heartbeats name the flag when they reject each other', () => {
  const [own, other] = ['A B C with heartbeats', 'A B C with leases'];
  assert.equal(validateClusterName(other, own), 'we were started with --heartbeats, it was not');
  assert.equal(validateClusterName(own, other), 'it was started with --heartbeats, we were not');
});
