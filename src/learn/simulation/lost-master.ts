/**
 * Measures failover time: how long a cluster has no master after it loses one.
 *
 * The other servers wait until the lease that they know of expires. Failover takes longer if only
 * some of them have accepted a renewal when the master is lost. The first candidate must complete
 * that renewal, and then all servers wait for the renewed lease to expire, too. (They cannot start
 * the lease timer when they first see the renewal, because most servers of a quorum see the renewal
 * only when the candidate completes it.)
 */

import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { LEASE_WINDOW_MS } from '../../master-strategy.ts';
import { Random } from './random.ts';
import { MasterReplica } from './replicas.ts';
import { World } from './world.ts';

const LOSS = {
  gracefulShutdown: 'it is stopped in good order',
  kill: 'it is killed',
  killDuringRenewal: 'it is killed when half of its renewal is sent',
  sendsToOnePeerOnly: 'it reaches one server, and hears none',
  connectedToOnePeer: 'it is connected to one server only',
} as const;

/** The ways to lose a master, as the benchmark prints them. */
export const MASTER_LOSSES = [
  LOSS.gracefulShutdown,
  LOSS.kill,
  LOSS.killDuringRenewal,
  LOSS.sendsToOnePeerOnly,
  LOSS.connectedToOnePeer,
] as const;
export type MasterLoss = (typeof MASTER_LOSSES)[number];

/** Enough time for any cluster to elect its first master. */
const FIRST_ELECTION_MS = 5_000;
/** An upper bound on the failover time. */
const MAX_FAILOVER_MS = 10 * LEASE_WINDOW_MS;

/**
 * Returns the milliseconds from the loss until another server is master. Returns infinity if none
 * takes over, as when the master and the one server it is connected to form a quorum.
 */
export function measureFailoverMs(loss: MasterLoss, servers: number, seed: number): number {
  const uids = [...'ABCDEFGHI'].slice(0, servers);
  const random = new Random(seed, 'loss');
  let master: Uid = '';
  let lostMs = Number.POSITIVE_INFINITY;
  let hasNewMaster = false;
  const trace = (event: TraceEvent) => {
    if (event.event === 'crash') lostMs = event.at;
    const hasAcquiredLease = event.event === 'lease' && event.what === 'ours';
    if (!hasAcquiredLease) return;
    hasNewMaster = event.at > lostMs && event.server !== master;
    if (lostMs === Number.POSITIVE_INFINITY) master = event.server;
  };
  const throwViolation = (invariant: number, why: string) => {
    throw new Error(`invariant ${invariant} does not hold: ${why}`);
  };
  const world: World = new World({
    uids,
    replicaClass: MasterReplica,
    seed,
    trace,
    // The callback for violations of an invariant.
    wrong: throwViolation,
  });
  for (const uid of uids) world.machine(uid).start();
  world.runUntil(FIRST_ELECTION_MS + random.between(0, LEASE_WINDOW_MS));

  const machine = world.machine(master);
  const others = uids.filter((uid) => uid !== master);
  const connectedPeer = random.pick(others);
  const otherPeers = others.filter((uid) => uid !== connectedPeer);
  lostMs = world.nowMs;
  switch (loss) {
    case LOSS.gracefulShutdown:
      // The master releases its lease before it stops.
      machine.shutDown();
      break;
    case LOSS.kill:
      machine.kill();
      break;
    case LOSS.killDuringRenewal:
      machine.kill('half a broadcast'); // an idle master's next broadcast is a renewal
      break;
    case LOSS.sendsToOnePeerOnly:
      world.network.setCuts([
        ...connections(otherPeers, [master]),
        ...connections([master], otherPeers),
        [connectedPeer, master],
      ]);
      break;
    case LOSS.connectedToOnePeer:
      world.network.setCuts([
        ...connections(otherPeers, [master]),
        ...connections([master], otherPeers),
      ]);
      break;
  }
  const untilMs = lostMs + MAX_FAILOVER_MS;
  while (!hasNewMaster && world.step(untilMs));
  return hasNewMaster ? world.nowMs - lostMs : Number.POSITIVE_INFINITY;
}

function connections(from: readonly Uid[], to: readonly Uid[]): [Uid, Uid][] {
  return from.flatMap((a) => to.map((b): [Uid, Uid] => [a, b]));
}
