/** Finds out which servers answer: to pick one for `--any`, and to explain a timeout. */

import { randomInt } from 'node:crypto';
import type { Uid } from '../../composable-paxos.ts';
import { AsyncClient } from '../../io/client/async-client.ts';
import type { ClientNetwork } from '../../io/client/client-network.ts';
import { waitAtMost } from '../../io/wait-at-most.ts';
import type { Outcome, SessionRequest } from '../../layers/clients/session.ts';

/** How long to wait for a status reply before a server counts as down. */
const PROBE_TIMEOUT_MS = 500;
/** How long to wait for a random server's answer, before the first of the others counts. */
const HEAD_START_MS = 100;

/**
 * Sends a request to these servers at once, and returns one outcome. The request must change
 * nothing, and `uids` must not be empty.
 */
export async function askAll(
  network: ClientNetwork,
  uids: readonly Uid[],
  request: SessionRequest,
  timeoutMs: number,
): Promise<Outcome> {
  const attempts = uids.map((server) => {
    const client = new AsyncClient(network);
    return { client, outcome: client.sendRequest(request, { server, timeoutMs, mayMove: false }) };
  });
  const outcomes = attempts.map(({ outcome }) => outcome);
  const fastest = Promise.race(outcomes);
  // Prefer a random server. Otherwise the nearest would always win, even if it has no quorum.
  const preferred = outcomes[randomInt(uids.length)] as Promise<Outcome>;
  await waitAtMost(HEAD_START_MS, preferred);
  const result = await Promise.race([preferred, fastest]);
  for (const { client } of attempts) client.stop();
  return result.outcome === 'answered' ? result : fastest;
}

/** Returns one of these servers that answers promptly, or null if none does. */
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
