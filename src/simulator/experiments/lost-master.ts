/**
 * Measures failover time: how long a cluster has no master after it loses one.
 *
 * A master holds a lease, which it renews by getting a new lease chosen through Paxos. After the
 * loss, the other servers wait until the lease that they know of expires.
 *
 * Failover may take longer if the master is lost when only some servers have accepted a renewal. If
 * a promise reports that renewal to a candidate for master, Paxos forces the candidate to get it
 * chosen. All servers must then wait for the renewed lease to expire, too, because a server
 * starts its lease timer when it learns that the renewal was chosen. Starting the timer earlier,
 * when the renewal first arrives, would not avoid this wait: some servers first receive the renewal
 * from the candidate.
 */

import type { Uid } from '../../composable-paxos.ts';
import { LEASE_WINDOW_MS } from '../../master-strategy.ts';
import type { TraceEvent } from '../../trace/events.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { Random } from '../world/random.ts';
import { MasterReplica } from '../world/replicas.ts';
import { World } from '../world/world.ts';

/** The ways to lose a master. In each label, "it" is the master. Callers pass these labels. */
const LOSS = {
  gracefulShutdown: 'it is stopped in good order',
  kill: 'it is killed',
  /** The master dies after sending a lease renewal to only some of its peers. */
  killDuringRenewal: 'it is killed when half of its renewal is sent',
  /** The master can send to one peer, and receives from none. */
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
 * takes over. That happens, for example, if the master still forms a quorum with its one connected
 * peer.
 */
export function measureFailoverMs(
  loss: MasterLoss,
  servers: number,
  seed: number,
  replicaClass: ReplicaClass = MasterReplica,
): number {
  const uids = [...'ABCDEFGHI'].slice(0, servers);
  const random = new Random(seed, 'loss');
  let master: Uid = '';
  let lostAtMs = Number.POSITIVE_INFINITY;
  let hasNewMaster = false;
  const trace = (event: TraceEvent) => {
    if (event.event === 'crash') lostAtMs = event.at;
    if (event.event !== 'lease' || event.what !== 'ours') return;
    hasNewMaster = event.at > lostAtMs && event.server !== master;
    if (lostAtMs === Number.POSITIVE_INFINITY) master = event.server;
  };
  const wrong = (invariant: number, why: string) => {
    throw new Error(`the failover run with seed ${seed} violates invariant ${invariant}: ${why}`);
  };
  const world: World = new World({ uids, replicaClass, checksLinks: true, seed, trace, wrong });
  for (const uid of uids) world.machine(uid).start();
  world.runUntil(FIRST_ELECTION_MS + random.between(0, LEASE_WINDOW_MS));

  const machine = world.machine(master);
  const others = uids.filter((uid) => uid !== master);
  const connectedPeer = random.pick(others);
  const otherPeers = others.filter((uid) => uid !== connectedPeer);
  lostAtMs = world.nowMs;
  switch (loss) {
    case LOSS.gracefulShutdown:
      // The master releases its lease before it stops.
      machine.shutDown();
      break;
    case LOSS.kill:
      machine.kill();
      break;
    case LOSS.killDuringRenewal:
      // Crash partway through the next broadcast, which for an idle master is a renewal.
      machine.kill('half a broadcast');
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
  const untilMs = lostAtMs + MAX_FAILOVER_MS;
  while (!hasNewMaster && world.step(untilMs));
  return hasNewMaster ? world.nowMs - lostAtMs : Number.POSITIVE_INFINITY;
}

/** Returns all pairs of a sender in `from` and a receiver in `to`. */
function connections(from: readonly Uid[], to: readonly Uid[]): [Uid, Uid][] {
  return from.flatMap((a) => to.map((b): [Uid, Uid] => [a, b]));
}
