/** What the comparison needs from a cluster, whether it is a store or etcd. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../../src/io/cli/failure.ts';
import type { ServerProcess } from '../../../src/io/processes/server-process.ts';

const ELECTION_TIMEOUT_MS = 120_000;
const POLL_MS = 100;

/** A server, and its clients: over HTTP for a store, and over gRPC for etcd. */
export interface Member {
  readonly process: ServerProcess;
  isLeader(): Promise<boolean>;
  /** Resolves when the write is confirmed, and rejects on any other outcome. */
  put(key: string, value: string): Promise<unknown>;
  /** Makes a linearizable read. */
  get(key: string): Promise<unknown>;
}

/** Polls the servers until `isWanted` holds for one. Throws a `Failure` if that takes too long. */
export async function pollServers<Server>(
  servers: readonly Server[],
  isWanted: (server: Server) => Promise<boolean>,
): Promise<Server> {
  for (let waitedMs = 0; waitedMs < ELECTION_TIMEOUT_MS; waitedMs += POLL_MS) {
    for (const server of servers) if (await isWanted(server)) return server;
    await sleep(POLL_MS);
  }
  throw new Failure(`the cluster had no leader for ${ELECTION_TIMEOUT_MS / 1_000} s`);
}

/** Waits for a leader. A member that fails to answer may still be starting, and is asked again. */
export function findLeader(members: readonly Member[]): Promise<Member> {
  return pollServers(members, (member) => member.isLeader().catch(() => false));
}
