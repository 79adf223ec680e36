/** Keeps track of the *watchers*: the clients with an open `/watch` stream. */
import type { ServerResponse } from 'node:http';
import { finished } from 'node:stream';
import type { HttpResponse } from './context.ts';
import { DeadConnectionDetector, type TcpTableReader } from './dead-connections.ts';
import type { HttpLimits } from './limits.ts';

/** The number of checks for dead watcher connections per `idleMs`. */
const CHECKS_PER_IDLE_TIMEOUT = 12;

/** The last line of a stream that ends for lack of a quorum. The colon makes it a comment. */
const NO_QUORUM_COMMENT =
  ': this server reaches no quorum, and may miss changes: try another one\n\n';

export class Watchers {
  readonly #responses = new Set<ServerResponse>();
  readonly #deadConnections: DeadConnectionDetector;
  readonly #deadConnectionTimer: NodeJS.Timeout;
  readonly #quorumTimer: NodeJS.Timeout;

  constructor(
    { idleMs, heartbeatMs }: HttpLimits,
    reachesQuorum: () => Promise<boolean>,
    tcpTable: TcpTableReader | undefined,
  ) {
    this.#quorumTimer = setInterval(() => this.#endIfCutOff(reachesQuorum), heartbeatMs).unref();
    this.#deadConnections = new DeadConnectionDetector(tcpTable);
    const intervalMs = idleMs / CHECKS_PER_IDLE_TIMEOUT;
    this.#deadConnectionTimer = setInterval(
      () => this.#closeDeadWatchers(idleMs),
      intervalMs,
    ).unref();
  }

  get count(): number {
    return this.#responses.size;
  }

  /** Runs `stream` on a response whose headers are written, until one side ends it. */
  add(response: ServerResponse, stream: NonNullable<HttpResponse['stream']>): void {
    this.#responses.add(response);
    // A watcher that has closed its connection looks like one that has closed only its own side.
    const stopObserving = finished(response.req.socket, { writable: false }, () => response.end());
    void stream(response).then(() => {
      stopObserving();
      this.#responses.delete(response);
    });
  }

  endStreams(): void {
    for (const response of this.#responses) response.end();
  }

  /** Stops the periodic checks. */
  close(): void {
    clearInterval(this.#deadConnectionTimer);
    clearInterval(this.#quorumTimer);
  }

  /**
   * Ends the streams of a server that is cut off from its peers. Its heartbeats would go on, and
   * its watchers would believe that nothing changes.
   */
  async #endIfCutOff(reachesQuorum: () => Promise<boolean>): Promise<void> {
    if (this.count === 0 || (await reachesQuorum())) return;
    for (const response of this.#responses) {
      if (!response.writableEnded) response.end(NO_QUORUM_COMMENT);
    }
  }

  /**
   * Closes the connections of watchers that have vanished. The idle timeout never closes them,
   * because our own heartbeats count as traffic.
   */
  #closeDeadWatchers(idleMs: number): void {
    const sockets = [...this.#responses].flatMap(({ socket }) => socket ?? []);
    const deadSockets = this.#deadConnections.findDead(sockets, performance.now(), idleMs);
    for (const socket of deadSockets) socket.destroy();
  }
}
