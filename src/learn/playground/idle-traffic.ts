/**
 * Detects idle traffic: the sync requests that servers keep exchanging when all are caught up. A
 * user should not have to step through them.
 *
 * A sync request asks a peer whether it is ahead. A `ClusterSnapshot` is a snapshot of the cluster, with one
 * card per server, and a `InFlightMessage` is a message in flight.
 */
import type { ClusterSnapshot, InFlightMessage } from './cluster-snapshot.ts';

/** Returns true for a sync request whose receiver is not ahead of the sender. */
export function isIdleSyncRequest(
  { message, to }: InFlightMessage,
  { cards }: Pick<ClusterSnapshot, 'cards'>,
): boolean {
  if (message.type !== 'sync_request') return false;
  const receiver = cards.find(({ uid }) => uid === to);
  return receiver === undefined || receiver.instanceNumber <= message.instanceNumber;
}

/** Returns true for a sync request that can change nothing: no server would answer or act on it. */
export function isNoOpSyncRequest(
  { message, to }: InFlightMessage,
  { cards }: ClusterSnapshot,
): boolean {
  if (message.type !== 'sync_request') return false;
  const receiver = cards.find(({ uid }) => uid === to);
  return receiver?.condition !== 'running' || receiver.instanceNumber === message.instanceNumber;
}

/**
 * Returns the oldest message in flight that is not idle traffic, or null if there is none. A step
 * delivers this message and all idle traffic before it.
 */
export function oldestRelevantMessage(stage: ClusterSnapshot): InFlightMessage | null {
  return stage.flights.find((flight) => !isIdleSyncRequest(flight, stage)) ?? null;
}

/** Returns true if no message is in flight and the timers will produce only idle traffic. */
export function isIdle({ cards, flights, hasLeases }: ClusterSnapshot): boolean {
  const running = cards.filter(({ condition }) => condition === 'running');
  const instances = new Set(running.map(({ instanceNumber }) => instanceNumber));
  // `round` is the id of the server's own round, and `waiting` the length of its queue.
  const hasOpenInstance = running.some(
    ({ round, waiting, promisedId }) => round !== null || waiting > 0 || promisedId !== null,
  );
  return !hasLeases && !hasOpenInstance && instances.size <= 1 && flights.length === 0;
}
