/**
 * Measures failover time: how long a cluster has no master after it loses one.
 *
 * The other servers wait until the lease that they know of expires. Failover takes longer if only
 * some of them have accepted a renewal when the master is lost. The first candidate must complete
 * that renewal, and then all servers wait for the renewed lease to expire, too. (They cannot count
 * from when they first hear of the renewal: most of a quorum hears of it only as it completes.)
 */

import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { LEASE_WINDOW_MS } from '../../master-strategy.ts';
import { Random } from './random.ts';
import { MasterReplica } from './replicas.ts';
import { World } from './world.ts';

/** How a master may be lost. */
export const MASTER_LOSSES = [
  'it is stopped in good order', // a graceful shutdown
  'it is killed',
  'it is killed when half of its renewal is sent',
  'it reaches one server, and hears none', // it can send to one peer, and receives nothing
  'it is connected to one server only',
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
    // Only a server's acquisition of the lease (`ours`) matters.
    if (event.event !== 'lease' || event.what !== 'ours') return;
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
    case 'it is stopped in good order':
      // Shut down gracefully, which hands the lease back.
      machine.shutDown();
      break;
    case 'it is killed':
      machine.crash('now', false);
      break;
    case 'it is killed when half of its renewal is sent':
      machine.crash('half a broadcast', false); // an idle master's next broadcast is a renewal
      break;
    case 'it reaches one server, and hears none':
      world.network.setCuts([
        ...connections(otherPeers, [master]),
        ...connections([master], otherPeers),
        [connectedPeer, master],
      ]);
      break;
    case 'it is connected to one server only':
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
