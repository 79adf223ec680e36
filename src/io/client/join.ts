/** Joining: a new server acts as a client to have itself added to a running cluster. */

import type { KeyObject } from 'node:crypto';
import type { Uid } from '../../composable-paxos.ts';
import type { Outcome } from '../../layers/clients/session.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import { foundersOf } from '../../messages.ts';
import { votersOf } from '../../store/messages/members-link.ts';
import { isRoster, type MembersReply, NO_CHANGE } from '../../store/messages/messages.ts';
import { ANY_UID, isListOf, isRecord, isUid } from '../../validation/shapes.ts';
import { type Address, addressesOf, type Cluster, formatAddress } from '../cluster.ts';
import type { ClusterMembers } from '../host/host.ts';
import { createEnvelope } from '../udp/encrypted-envelope.ts';
import { AsyncClient } from './async-client.ts';
import { ClientNetwork } from './client-network.ts';

export const MEMBERS_TIMEOUT_MS = 5_000;
export const JOIN_TIMEOUT_MS = 35_000;

type Unanswered = Exclude<Outcome, { outcome: 'answered' }>;

/** Why a server could not join. */
export type JoinProblem =
  | { readonly kind: 'no member list'; readonly result: Unanswered }
  | { readonly kind: 'name taken'; readonly freeName: Uid }
  | { readonly kind: 'not confirmed'; readonly result: Unanswered };

/** A server that wants to join. */
export interface Joiner {
  readonly uid: Uid;
  readonly address: Address;
  /** The addresses of some members. */
  readonly cluster: Cluster;
  readonly key: KeyObject | null;
  /** The member to ask first, and whether another one may send the member list. */
  readonly contact: Uid;
  readonly mayMove: boolean;
  /** Whether the server is never to vote. */
  readonly isPassive: boolean;
  /** Throws unless the server fits the cluster with this name. */
  checkClusterName(name: string): void;
  /** Returns the error to throw. */
  explain(problem: JoinProblem): Error;
}

/** Adds a server as a non-voting member. Resolves when a quorum has saved the change. */
export async function joinCluster(joiner: Joiner): Promise<ClusterMembers> {
  const { uid, address, cluster } = joiner;
  const peers = new Map([...cluster].filter(([to]) => to !== uid));
  const network = await ClientNetwork.open(peers, createEnvelope(joiner.key), () => {});
  try {
    const client = new AsyncClient(network);
    const { server, report } = await fetchMembers(client, joiner);
    const { clusterName, members, freeFrom } = report;
    joiner.checkClusterName(clusterName);
    const existing = members[uid];
    if (existing && (existing.role === 'voting' || existing.address !== formatAddress(address))) {
      const freeName = freeFrom ? `${uid[0]}${freeFrom}` : newNameFor(uid, Object.keys(members));
      throw joiner.explain({ kind: 'name taken', freeName });
    }
    // Always commit a new join request to the log, even if the report already lists this server as
    // a non-voter after an interrupted attempt. The report may be stale: this server may have
    // become a voter since, and then lost its disk. Only the current membership proves that it
    // never voted.
    await requestJoin(client, server, joiner);
    return {
      founders: foundersOf(clusterName),
      cluster: new Map([...cluster, ...addressesOf(members), [uid, address]]),
      isLetIn: true,
    };
  } finally {
    network.close();
  }
}

/**
 * Returns the founders of a server that does not have to join. Its configuration may list later
 * members, even if the server has missed their addition, so its `stored` state decides.
 */
export function findFounders(stored: unknown, cluster: Cluster): Uid[] {
  const members = isRecord(stored) ? stored['members'] : null;
  return isListOf(isUid)(members, ANY_UID) ? [...members] : [...cluster.keys()];
}

/** Returns the voters in a `stored` state, or null if it has had no change of members. */
export function findVoters(stored: unknown): readonly Uid[] | null {
  const { members } = Object(Object(stored).membership);
  return isRoster(members, ANY_UID) ? votersOf(members) : null;
}

async function fetchMembers(client: AsyncClient, joiner: Joiner) {
  const options = {
    server: joiner.contact,
    timeoutMs: MEMBERS_TIMEOUT_MS,
    mayMove: joiner.mayMove,
  };
  const result = await client.sendRequest({ type: 'members' }, options);
  if (result.outcome !== 'answered') throw joiner.explain({ kind: 'no member list', result });
  return { server: result.server, report: result.reply as MembersReply };
}

async function findMaster(client: AsyncClient, server: Uid): Promise<Uid | null> {
  const options = { server, timeoutMs: MEMBERS_TIMEOUT_MS, mayMove: false };
  const result = await client.sendRequest({ type: 'status' }, options);
  const reply = result.outcome === 'answered' ? result.reply : null;
  return reply?.type === 'status_report' ? reply.master : null;
}

async function requestJoin(client: AsyncClient, server: Uid, joiner: Joiner): Promise<void> {
  const { uid, address, isPassive } = joiner;
  const ownEntry = { [uid]: formatAddress(address) };
  const change = { ...NO_CHANGE, ...(isPassive ? { follow: ownEntry } : { join: ownEntry }) };
  // A redirect would send a second copy, after which no refusal is definite.
  const master = await findMaster(client, server);
  const options = { server: master ?? server, timeoutMs: JOIN_TIMEOUT_MS, mayMove: true };
  const result = await client.sendRequest({ type: 'change', ...change }, options);
  if (result.outcome !== 'answered') throw joiner.explain({ kind: 'not confirmed', result });
}
