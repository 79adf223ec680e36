/**
 * The environment for one test case of the conformance test: loopback sockets, a temporary
 * directory and the process of the server under test. The test acts as that server's peers and as
 * its client, with one socket for each.
 */
import type { Socket } from 'node:dgram';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextImmediate } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import { MAX_DATAGRAMS, type Testbed, type Wait } from '../../learn/conformance/session.ts';
import { CLIENT, TESTED_UID } from '../../learn/conformance/transcript.ts';
import { openSocket } from '../../shell/net/udp-socket.ts';
import { freePort, LOOPBACK } from '../common/free-port.ts';
import { type ServerCommand, ServerUnderTest } from './server-under-test.ts';

/**
 * The timeout is multiplied by this for a server's first datagram, because the server may have to
 * compile its code first.
 */
export const START_TIMEOUT_FACTOR = 4;
/** How long to wait for an optional reply before concluding that the server sends none. */
const OPTIONAL_WAIT_MS = 1_000;
/**
 * The initial interval between resends of a request. `STARTING_RETRY_MS` applies until the server
 * has sent its first datagram, and `RUNNING_RETRY_MS` afterwards.
 */
const STARTING_RETRY_MS = 30;
const RUNNING_RETRY_MS = 400;
/** `onSlowWait` is called after a wait has lasted this long. */
const SLOW_WAIT_MS = 5_000;

export interface TestbedOptions {
  readonly command: ServerCommand;
  /** How long the server may take for each expected message. */
  readonly timeoutMs: number;
  /** Called once for each wait that exceeds `SLOW_WAIT_MS`. */
  readonly onSlowWait: (description: string, limitMs: number) => void;
}

export class UdpTestbed implements Testbed {
  /** Receives each datagram that arrives at the port of a peer. */
  onDatagram: (to: Uid, datagram: Uint8Array, isFromServerPort: boolean) => void = () => {};
  readonly #options: TestbedOptions;
  readonly #directory = mkdtempSync(join(tmpdir(), 'paxos-conform-'));
  readonly #clusterFile = join(this.#directory, 'cluster.json');
  readonly #stateDirectory = join(this.#directory, 'state');
  readonly #movedStateDirectory = join(this.#directory, 'state-moved');
  readonly #sockets = new Map<Uid, Socket>();
  #serverPort = 0;
  #server: ServerUnderTest | null = null;
  #isDiskBroken = false;
  /** The number of datagrams that have arrived since the server was last started. */
  #datagramCount = 0;
  /** Ends the current `#pause` early, so that `wait` checks its condition again. */
  #wake = () => {};

  constructor(options: TestbedOptions) {
    this.#options = options;
    process.on('exit', this.#cleanUp);
  }

  /** The tail of the stderr output of the server's latest process. */
  get stderr(): string {
    return this.#server?.stderr ?? '';
  }

  /** Binds the ports of the peers and the client, and writes the cluster file. */
  async open(uids: readonly Uid[]): Promise<void> {
    this.#serverPort = await freePort();
    for (const uid of [...uids.filter((uid) => uid !== TESTED_UID), CLIENT]) {
      const socket = await openSocket({ host: LOOPBACK, port: 0 });
      this.#sockets.set(uid, socket);
      // Some systems raise an error on the socket after it has sent a datagram to a closed port.
      socket.on('error', () => {});
      if (uid === CLIENT) continue;
      socket.on('message', (datagram, { port }) => {
        this.#datagramCount += 1;
        this.onDatagram(uid, datagram, port === this.#serverPort);
        this.#wake();
      });
    }
    const addresses = uids.map((uid) => {
      return [uid, `${LOOPBACK}:${this.#sockets.get(uid)?.address().port ?? this.#serverPort}`];
    });
    writeFileSync(this.#clusterFile, JSON.stringify(Object.fromEntries(addresses)));
    mkdirSync(this.#stateDirectory);
  }

  send(from: Uid, datagram: Uint8Array): void {
    this.#sockets.get(from)?.send(datagram, this.#serverPort, LOOPBACK, () => {});
  }

  /** Starts the server, after restoring its state directory if `breakDisk` has replaced it. */
  async start(): Promise<void> {
    if (this.#isDiskBroken) {
      rmSync(this.#stateDirectory, { recursive: true, force: true });
      renameSync(this.#movedStateDirectory, this.#stateDirectory);
      this.#isDiskBroken = false;
    }
    this.#datagramCount = 0;
    const args = [TESTED_UID, '--cluster', this.#clusterFile, '--state-dir', this.#stateDirectory];
    this.#server = new ServerUnderTest(this.#options.command, args, () => this.#wake());
    await this.#server.spawned();
  }

  async kill(): Promise<void> {
    await this.#server?.kill();
    await this.#readPendingDatagrams();
  }

  /**
   * Replaces the state directory with a file. Unlike a change of permissions, that makes writes
   * fail even for the root user.
   */
  breakDisk(): void {
    try {
      renameSync(this.#stateDirectory, this.#movedStateDirectory);
    } catch (error) {
      // Windows cannot move a directory with an open file. The disk then keeps working.
      if (process.platform === 'win32') return;
      throw error;
    }
    this.#isDiskBroken = true;
    writeFileSync(this.#stateDirectory, '');
  }

  /**
   * Sends a request repeatedly until `isSatisfied` holds, and then returns null. If the server
   * exits or the time runs out first, returns the reason and whether the server is still running.
   */
  async wait({
    description,
    isSatisfied,
    sendRequest,
    isOptional,
  }: Wait): ReturnType<Testbed['wait']> {
    let startMs = performance.now();
    let isStarting = this.#datagramCount === 0;
    let nextResendAtMs = 0;
    let hasNotified = false;
    while (!isSatisfied()) {
      const exitDescription = this.#server?.exitDescription ?? null;
      if (exitDescription !== null) {
        await this.kill();
        return isSatisfied()
          ? null
          : { why: `${TESTED_UID} ${exitDescription}.`, isRunning: false };
      }
      if (isStarting && this.#datagramCount > 0) {
        isStarting = false;
        startMs = performance.now();
      }
      const waitedMs = performance.now() - startMs;
      const limitMs = isOptional ? OPTIONAL_WAIT_MS : this.#limitMs(isStarting);
      if (waitedMs >= limitMs) {
        // The answer may be waiting unread in a socket, if this process was suspended.
        await this.#readPendingDatagrams();
        return isSatisfied()
          ? null
          : { why: describeTimeout(limitMs, isStarting), isRunning: true };
      }
      if (waitedMs >= SLOW_WAIT_MS && !hasNotified) {
        hasNotified = true;
        this.#options.onSlowWait(description, limitMs);
      }
      if (performance.now() >= nextResendAtMs) {
        sendRequest();
        // The pauses grow with the time waited, more slowly while the server is starting.
        const pauseMs = isStarting ? STARTING_RETRY_MS + waitedMs / 4 : RUNNING_RETRY_MS + waitedMs;
        nextResendAtMs = performance.now() + pauseMs;
      }
      await this.#pause(Math.min(nextResendAtMs, startMs + limitMs) - performance.now());
    }
    return null;
  }

  /** Closes the sockets and removes the directory. Call `kill` first. */
  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
    this.#cleanUp();
    process.off('exit', this.#cleanUp);
  }

  readonly #cleanUp = (): void => {
    this.#server?.killNow();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  };

  #limitMs(isStarting: boolean): number {
    return this.#options.timeoutMs * (isStarting ? START_TIMEOUT_FACTOR : 1);
  }

  /** Waits for a datagram or the server's exit, but at most this long. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.min(Math.max(0, ms), RUNNING_RETRY_MS));
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /**
   * Runs the event loop until it has polled the sockets without finding a datagram. Gives up if the
   * server floods its peers, which means more than `MAX_DATAGRAMS` since its start.
   */
  async #readPendingDatagrams(): Promise<void> {
    let previousCount: number;
    do {
      previousCount = this.#datagramCount;
      // The event loop polls the sockets at least once between two immediates.
      await nextImmediate();
      await nextImmediate();
    } while (this.#datagramCount > previousCount && this.#datagramCount <= MAX_DATAGRAMS);
  }
}

function describeTimeout(limitMs: number, isStarting: boolean): string {
  const seconds = limitMs / 1_000;
  if (!isStarting) {
    return (
      `${TESTED_UID} did not send the expected message within ${seconds} s. ` +
      'If it is meant to wait that long, raise --timeout.'
    );
  }
  return (
    `${TESTED_UID} has sent nothing in the ${seconds} s since its start. ` +
    'Does it listen on its address in the cluster file?'
  );
}
