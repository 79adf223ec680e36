/** Finds out which servers answer: to pick one for `--any`, and to explain a timeout. */

import { randomInt } from 'node:crypto';
import { AsyncClient } from '../../beyond/shell/client/async-client.ts';
import type { ClientNetwork } from '../../beyond/shell/client/client-network.ts';
import type { Outcome, SessionRequest } from '../../client/session.ts';
import type { Uid } from '../../composable-paxos.ts';

/** How long to wait for a status reply before a server counts as down. */
const PROBE_TIMEOUT_MS = 500;

/**
 * Sends a request to these servers at once, and returns the first outcome. The request must change
 * nothing, and `uids` must not be empty.
 */
export async function askAll(
  network: ClientNetwork,
  uids: readonly Uid[],
  request: SessionRequest,
  timeoutMs: number,
): Promise<Outcome> {
  // The server that is asked first tends to answer first, so a random start spreads the load.
  const start = randomInt(uids.length);
  const attempts = [...uids.slice(start), ...uids.slice(0, start)].map((server) => {
    const client = new AsyncClient(network);
    return { client, outcome: client.sendRequest(request, { server, timeoutMs, mayMove: false }) };
  });
  const first = await Promise.race(attempts.map(({ outcome }) => outcome));
  for (const { client } of attempts) client.stop();
  return first;
}

/** Returns the first of these servers to answer, or null if none does so promptly. */
export async function findRunningServer(
  network: ClientNetwork,
  uids: readonly Uid[],
): Promise<Uid | null> {
  if (uids.length === 0) return null;
  const result = await askAll(network, uids, { type: 'status' }, PROBE_TIMEOUT_MS);
  return result.outcome === 'answered' ? result.server : null;
}

/** Returns all of these servers that answer promptly. */
export async function listRunningServers(
  network: ClientNetwork,
  uids: readonly Uid[],
): Promise<Uid[]> {
  const found = await Promise.all(uids.map((uid) => findRunningServer(network, [uid])));
  return found.filter((uid) => uid !== null);
}
