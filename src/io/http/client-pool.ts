/** The HTTP server's client sessions, and the ping behind its health check. */
import { performance } from 'node:perf_hooks';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { newClientId, SessionPool } from '../client/session-pool.ts';
import { WriteGroups } from '../client/write-groups.ts';

/** The time after which a ping is repeated. It may have been lost, or have overtaken the poll. */
const PING_INTERVAL_MS = 200;

export class ClientPool extends SessionPool {
  readonly groups = new WriteGroups((write, limits) => this.sendRequest(write, limits));
  /** The server in this process. Its `pollPeers` sends each peer a message between servers. */
  ownServer: { readonly uid: Uid; pollPeers(): void; waitsFor(): readonly Uid[] } | null = null;

  /** Resolves with whether this server has stopped waiting for its peers, and reaches a quorum. */
  async reachesQuorum(timeoutMs: number): Promise<boolean> {
    if (this.ownServer?.waitsFor().length) return false;
    return (await this.pingQuorum(timeoutMs)).size >= quorumOf(this.getVoters().length);
  }

  /** Like `ping`, until the voters that have answered form a quorum. */
  pingQuorum(timeoutMs: number): Promise<ReadonlySet<Uid>> {
    return this.ping(quorumOf(this.getVoters().length), timeoutMs);
  }

  /**
   * Finds voters that can vote with this server. Resolves with them as soon as there are `count`,
   * or when the timeout expires.
   *
   * A server answers clients even if it has lost its vote, or rejects this server because of its
   * flags, cluster file or storage id. So this server polls its peers, and then asks for their
   * status. A peer counts if it has a vote, and reports that it has just heard from this server.
   * While this server waits, it sends no poll. A peer then counts if it answers, and has vouched.
   */
  ping(count: number, timeoutMs: number): Promise<ReadonlySet<Uid>> {
    const requestId = `${newClientId()}-1-1`; // CLIENT-INSTANCE-COUNTER
    const responders = new Set<Uid>();
    const uids = this.getVoters();
    const startMs = performance.now();
    const ping = () => {
      this.ownServer?.pollPeers();
      for (const uid of uids)
        if (!responders.has(uid)) this.send(uid, { type: 'status', requestId });
    };
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timeout);
        clearInterval(interval);
        this.replyHandlers.delete(requestId);
        resolve(responders);
      };
      const timeout = setTimeout(finish, timeoutMs);
      const interval = setInterval(ping, PING_INTERVAL_MS);
      this.replyHandlers.set(requestId, (from, reply) => {
        if (reply.type !== 'status_report' || !uids.includes(from)) return false;
        const elapsedMs = performance.now() - startMs;
        const ownUid = this.ownServer?.uid ?? from;
        const silenceMs = from === ownUid ? 0 : (reply.heardMs[ownUid] ?? Number.POSITIVE_INFINITY);
        const hasVote = reply.rejoin === undefined && reply.waitsFor === undefined;
        const waitsFor = this.ownServer?.waitsFor() ?? [];
        const isUp =
          waitsFor.length > 0 ? !waitsFor.includes(from) : hasVote && silenceMs <= elapsedMs;
        if (isUp) responders.add(from);
        if (responders.size === count) finish();
        return true;
      });
      ping();
    });
  }
}
