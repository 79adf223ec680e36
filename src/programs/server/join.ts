/** `--join`: a new server acts as a client to have itself added to a running cluster. */

import type { Uid } from '../../composable-paxos.ts';
import { Failure } from '../../io/cli/failure.ts';
import { AsyncClient } from '../../io/client/async-client.ts';
import { ClientNetwork } from '../../io/client/client-network.ts';
import { formatRefusal } from '../../io/client/refusal-text.ts';
import { type Address, addressOf, formatAddress, parseAddress } from '../../io/cluster.ts';
import type { ClusterMembers } from '../../io/host/host.ts';
import { createEnvelope } from '../../io/udp/encrypted-envelope.ts';
import { hintForNoAnswer } from '../../io/udp/no-answer.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import { clusterName, foundersOf } from '../../messages.ts';
import type { MembersReply } from '../../store/messages/messages.ts';
import { STORE_REASON } from '../../store/messages/reasons.ts';
import type { ExtendedOptions } from './extension-options.ts';
import { describeMissingState } from './member-errors.ts';

const MEMBERS_TIMEOUT_MS = 5_000;
const JOIN_TIMEOUT_MS = 35_000;

/**
 * Asks the server named by `--join` to add this one as a non-voting member. Resolves when a
 * quorum has saved the change. Throws a `Failure` if the request is refused or times out.
 */
export async function join(options: ExtendedOptions, ownAddress: Address): Promise<ClusterMembers> {
  const { uid, cluster } = options;
  const network = await ClientNetwork.open(
    new Map([...cluster].filter(([to]) => to !== uid)),
    createEnvelope(options.protection.key),
    () => {},
  );
  try {
    const client = new AsyncClient(network);
    const report = await fetchMembers(client, options);
    const founders = parseFounders(report, options);
    const existing = report.members[uid];
    if (
      existing?.role === 'voting' ||
      (existing !== undefined && existing.address !== formatAddress(ownAddress))
    ) {
      const reason = `the name ${uid} ${STORE_REASON.nameTaken}`;
      const { freeFrom, members } = report;
      const freeName = freeFrom ? `${uid[0]}${freeFrom}` : newNameFor(uid, Object.keys(members));
      const missingState = describeMissingState(options);
      const problem = `this server cannot act as that member, because ${missingState}`;
      const advice = `if its state is lost, join under a new name, like ${freeName}`;
      throw new Failure(`${reason}, and ${problem}; ${advice}`);
    }
    // Always commit a new join request to the log, even if the report already lists this server as
    // a non-voter after an interrupted attempt. The report may be stale: this server may have
    // become a voter since, and then lost its disk. Only the current membership proves that it
    // never voted.
    await requestJoin(client, options, ownAddress);
    const addresses = Object.entries(report.members).flatMap(([member, { address }]) =>
      address === null ? [] : [[member, parseAddress(member, address)] as const],
    );
    return {
      founders,
      cluster: new Map([...cluster, ...addresses, [uid, ownAddress]]),
      isLetIn: true,
    };
  } finally {
    network.close();
  }
}

/** Returns the name of the server that `--join` names. */
function contactServerOf(options: ExtendedOptions): Uid {
  return options.join ?? '';
}

async function fetchMembers(client: AsyncClient, options: ExtendedOptions): Promise<MembersReply> {
  const server = contactServerOf(options);
  // Ask only that server, and do not move on to another one.
  const requestOptions = { server, timeoutMs: MEMBERS_TIMEOUT_MS, mayMove: false };
  const result = await client.sendRequest({ type: 'members' }, requestOptions);
  if (result.outcome === 'answered' && result.reply.type === 'members_report') return result.reply;
  if (result.outcome === 'refused') throw new Failure(result.lastWord);
  const reason = `server ${server} did not send the member list within ${MEMBERS_TIMEOUT_MS} ms`;
  const hasKey = options.protection.key !== null;
  throw new Failure(`${reason}; ${hintForNoAnswer([addressOf(options.cluster, server)], hasKey)}`);
}

/**
 * Parses the founders from the cluster's name, which lists them and then the cluster's modes:
 * `A B C with members` is a cluster that A, B and C started with `--members`. Throws a `Failure` if
 * this server's flags do not match that name.
 */
function parseFounders(report: MembersReply, options: ExtendedOptions): readonly Uid[] {
  const founders = foundersOf(report.clusterName);
  const { isMaster, hasHeartbeats, isStore } = options;
  const heartbeats = hasHeartbeats ? ' with heartbeats' : '';
  const baseName = clusterName(founders, isMaster && !hasHeartbeats) + heartbeats;
  const store = isStore ? ' with a store' : '';
  const expectedName = `${baseName}${store} with members`;
  if (report.clusterName === expectedName) return founders;
  const advice =
    'start this server with the same --master, --heartbeats and --store flags as the cluster';
  throw new Failure(
    `cannot join: the cluster is "${report.clusterName}", ` +
      `but this server's flags describe "${expectedName}"; ${advice}`,
  );
}

async function requestJoin(
  client: AsyncClient,
  options: ExtendedOptions,
  ownAddress: Address,
): Promise<void> {
  const { uid, isPassive } = options;
  const ownEntry = { [uid]: formatAddress(ownAddress) };
  const change = {
    remove: [],
    vote: {},
    isForced: false,
    join: isPassive ? {} : ownEntry,
    follow: isPassive ? ownEntry : {},
  };
  const server = contactServerOf(options);
  const requestOptions = { server, timeoutMs: JOIN_TIMEOUT_MS, mayMove: true };
  const request = { type: 'change', ...change } as const;
  const result = await client.sendRequest(request, requestOptions);
  if (result.outcome === 'answered') return;
  const advice = 'check with `client.ts --members`, or repeat this command';
  const why =
    result.outcome === 'refused'
      ? formatRefusal(request, result, advice)
      : `no quorum confirmed the join within ${JOIN_TIMEOUT_MS} ms (${result.lastWord})`;
  const warning = result.outcome === 'unknown' ? `; it may still take effect: ${advice}` : '';
  throw new Failure(`server ${uid} cannot start: ${why}${warning}`);
}
