/**
 * Decides which move keeps a simulated cluster going, so that the main button is never useless.
 *
 * The main button of an exercise always offers a next move. A `ClusterSnapshot` is a snapshot of the cluster,
 * with one `ServerSnapshot` per server, and a `InFlightMessage` is a message in flight.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClusterSnapshot, InFlightMessage, ServerSnapshot } from './cluster-snapshot.ts';
import { isNoOpSyncRequest } from './idle-traffic.ts';

export function runningServers({ cards }: ClusterSnapshot): readonly ServerSnapshot[] {
  return cards.filter(({ condition }) => condition === 'running');
}

/** Returns the messages worth delivering, oldest first, with those to stopped servers last. */
export function messagesToDeliver(stage: ClusterSnapshot): readonly InFlightMessage[] {
  const running = runningServers(stage).map(({ uid }) => uid);
  const flights = stage.flights.filter((flight) => !isNoOpSyncRequest(flight, stage));
  return [
    ...flights.filter(({ to }) => running.includes(to)),
    ...flights.filter(({ to }) => !running.includes(to)),
  ];
}

/** Returns the running servers that will act when one of their timers fires. */
export function serversWithWork(stage: ClusterSnapshot): readonly ServerSnapshot[] {
  const running = runningServers(stage);
  const latestInstance = Math.max(...running.map(({ instanceNumber }) => instanceNumber));
  const needsMaster = stage.hasLeases && !running.some(({ isMaster }) => isMaster);
  // `round` is the id of the server's own round, and `waiting` the length of its queue. Only
  // leaderless servers have a list of `unfinished` instances.
  return running.filter(({ round, waiting, acceptedId, instanceNumber, unfinished }) => {
    if (unfinished !== undefined) return unfinished.length > 0 || waiting > 0;
    const hasOpenValue = round !== null || waiting > 0 || acceptedId !== null;
    return needsMaster || hasOpenValue || instanceNumber < latestInstance;
  });
}

/**
 * Returns a command that repairs a fault, if waiting cannot help: no server is running, or a server
 * has work to do and cannot reach a quorum. Otherwise returns null.
 */
export function repairCommand(stage: ClusterSnapshot): string | null {
  const { cards, cuts, uids } = stage;
  const running = runningServers(stage).map(({ uid }) => uid);
  const cutsOf = (uid: Uid) =>
    cuts.filter((ends) => ends.includes(uid) && ends.every((end) => running.includes(end)));
  const blocked = serversWithWork(stage).find(({ uid }) => {
    const unreachable = new Set(cutsOf(uid).flatMap((ends) => ends.filter((end) => end !== uid)));
    return running.length - unreachable.size < quorumOf(uids.length);
  });
  if (blocked === undefined && running.length > 0) return null;
  const [cut] = blocked === undefined ? [] : cutsOf(blocked.uid);
  if (cut !== undefined) return reconnectCommand(...cut);
  const stopped = cards.find(({ condition }) => condition !== 'running');
  return stopped === undefined ? null : reviveCommand(stopped);
}

/** Returns the command that restores both directions of the connection between two servers. */
export function reconnectCommand(a: Uid, b: Uid): string {
  return `mend ${a}${b}->${a}${b}`;
}

/** Returns the command that makes a server run again. */
export function reviveCommand({ uid, condition }: ServerSnapshot): string {
  if (condition === 'paused') return `resume ${uid}`;
  return condition === 'asleep' ? `wake ${uid}` : `start ${uid}`;
}
