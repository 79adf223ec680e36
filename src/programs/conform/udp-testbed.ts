/**
 * The real surroundings of one scenario: the server's process, a temporary directory, and a
 * loopback socket for each peer and for the client.
 */
import type { Socket } from 'node:dgram';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextImmediate } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import { removeTree } from '../../io/cli/remove-tree.ts';
import { freePort, LOOPBACK } from '../../io/processes/free-port.ts';
import { openSocket } from '../../io/udp/open-socket.ts';
import {
  MAX_DATAGRAMS,
  type Ping,
  type Testbed,
  type Wait,
  type WaitFailure,
} from '../../learn/conformance/session.ts';
import { CLIENT, TESTED_UID } from '../../learn/conformance/transcript.ts';
import { PING_INTERVAL_MS, Pinger } from './pinger.ts';
import { type ServerCommand, ServerUnderTest, startError } from './server-under-test.ts';
import { Terminal } from './terminal.ts';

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
/** `onSlowWait` is called after a wait has lasted this long, or as soon as there is a diagnosis. */
const SLOW_WAIT_MS = 5_000;
/** The tester looks for a wrong address when a server has been silent this long since its start. */
const ADDRESS_CHECK_MS = 2_000;

export interface TestbedOptions {
  readonly command: ServerCommand;
  /** How long the server may take for each expected message. */
  readonly timeoutMs: number;
  /** Whether a wait ends early if the server is idle, although it should have answered at once. */
  readonly failsFast?: boolean;
  /** Called once for each slow wait. `diagnosis` is empty if the tester knows no cause. */
  readonly onSlowWait: (description: string, limitMs: number, diagnosis: string) => void;
}

const STILL_ANSWERS = `${TESTED_UID} is running and reacts to other messages.`;

export class UdpTestbed implements Testbed {
  /** Receives each datagram that arrives at the port of a peer. */
  onDatagram: (to: Uid, datagram: Uint8Array, isFromServerPort: boolean) => void = () => {};
  /** The total time spent waiting for the server's first datagram after each start. */
  startUpMs = 0;
  readonly #options: TestbedOptions;
  readonly #isFirstStage: boolean;
  readonly #directory = mkdtempSync(join(tmpdir(), 'paxos-conform-'));
  readonly #clusterFile = join(this.#directory, 'cluster.json');
  readonly #stateDirectory = join(this.#directory, 'state');
  readonly #movedStateDirectory = join(this.#directory, 'state-moved');
  readonly #sockets = new Map<Uid, Socket>();
  #serverPort = 0;
  #server: ServerUnderTest | null = null;
  #terminal: Terminal | null = null;
  #isDiskBroken = false;
  /** The number of datagrams that have arrived since the server was last started. */
  #datagramCount = 0;
  /** Ends the current `#pause` early, so that `wait` checks its condition again. */
  #wake = () => {};

  constructor(options: TestbedOptions, { isFirstStage } = { isFirstStage: false }) {
    this.#isFirstStage = isFirstStage;
    this.#options = options;
    process.on('exit', this.#cleanUp);
  }

  /** The end of what the server's latest process has printed. Complete after `close`. */
  get stdout(): string {
    return this.#server?.stdout ?? '';
  }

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
    this.#terminal = await Terminal.open();
  }

  send(from: Uid, datagram: Uint8Array): void {
    this.#sockets.get(from)?.send(datagram, this.#serverPort, LOOPBACK, () => {});
  }

  /** Starts the server, after restoring its state directory if `breakDisk` has replaced it. */
  async start(): Promise<void> {
    if (this.#isDiskBroken) {
      removeTree(this.#stateDirectory);
      renameSync(this.#movedStateDirectory, this.#stateDirectory);
      this.#isDiskBroken = false;
    }
    this.#datagramCount = 0;
    const args = [TESTED_UID, '--cluster', this.#clusterFile, '--state-dir', this.#stateDirectory];
    const { command } = this.#options;
    try {
      this.#server = new ServerUnderTest(command, args, () => this.#wake(), this.#terminal);
    } catch (error) {
      throw startError(error, command);
    }
    await this.#server.spawned();
  }

  async kill(): Promise<void> {
    await this.#server?.kill();
    await this.readPendingDatagrams();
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
   * Sends a request repeatedly until `isSatisfied` holds. Fails if the server exits, is idle, or
   * runs out of time.
   */
  async wait(wait: Wait): ReturnType<Testbed['wait']> {
    const startMs = performance.now();
    let failure = await this.#waitWhile(wait, true);
    this.startUpMs += performance.now() - startMs;
    failure ??= await this.#waitWhile(wait, false);
    if (failure === null) return null;
    // The answer may be waiting unread in a socket, if this process was suspended.
    await (failure.isRunning ? this.readPendingDatagrams() : this.kill());
    return wait.isSatisfied() ? null : failure;
  }

  /** Closes the sockets and removes the directory. Call `kill` first. */
  async close(): Promise<void> {
    for (const socket of this.#sockets.values()) socket.close();
    this.#cleanUp();
    process.off('exit', this.#cleanUp);
    await this.#terminal?.close();
  }

  /** Runs one phase of a wait: before the server's first datagram (`isStarting`), or after it. */
  async #waitWhile(wait: Wait, isStarting: boolean): Promise<WaitFailure | null> {
    const { timeoutMs, failsFast, onSlowWait } = this.#options;
    const requiredMs = timeoutMs * (isStarting ? START_TIMEOUT_FACTOR : 1);
    const limitMs = wait.isOptional ? OPTIONAL_WAIT_MS : requiredMs;
    const pinger = new Pinger(() => this.#ping(wait), wait.isImmediate === true);
    const startMs = performance.now();
    let [resendAtMs, hasNotified] = [0, false];
    let retryMs = isStarting ? STARTING_RETRY_MS : RUNNING_RETRY_MS;
    let datagramCount = this.#datagramCount;
    let addressHint: string | undefined;
    while (!wait.isSatisfied() && !(isStarting && this.#datagramCount > 0)) {
      const exitDescription = this.#server?.exitDescription ?? null;
      if (exitDescription !== null)
        return { why: `${TESTED_UID} ${exitDescription}.`, isRunning: false };
      const waitedMs = performance.now() - startMs;
      if (isStarting && waitedMs >= ADDRESS_CHECK_MS) addressHint ??= this.#describeWrongAddress();
      if (this.#datagramCount > datagramCount) pinger.noteDatagram(waitedMs);
      datagramCount = this.#datagramCount;
      if (!wait.isOptional && !isStarting) pinger.update(waitedMs);
      const isIgnored = pinger.isServerIdle && wait.isImmediate;
      if (waitedMs >= limitMs || (isIgnored && failsFast)) {
        return { ...this.#explainSilence(wait, pinger, isStarting, waitedMs), isRunning: true };
      }
      const diagnosis = pinger.isServerIdle ? STILL_ANSWERS : (addressHint ?? '');
      if (!hasNotified && (waitedMs >= SLOW_WAIT_MS || diagnosis !== '')) {
        hasNotified = true;
        onSlowWait(wait.description, limitMs, diagnosis);
      }
      if (waitedMs >= resendAtMs) {
        wait.sendRequest();
        // The pauses grow with the attempts, not with the clock. So the third attempt, which some
        // correct servers need, precedes the last ping even if this process is suspended.
        resendAtMs = waitedMs + retryMs;
        retryMs *= isStarting ? 1.25 : 2;
      }
      await this.#pause(Math.min(resendAtMs, limitMs) - waitedMs);
    }
    return null;
  }

  /** In the first stage, a server may answer nothing yet. Then it shows life by printing. */
  #ping(wait: Wait): ReturnType<Ping> {
    // A server that waits for a busy disk is not idle, so the ping waits for the disk too.
    writeFileSync(join(this.#directory, 'ping'), 'ping', { flush: true });
    const isAnswered = wait.ping?.() ?? null;
    if (isAnswered !== null || !this.#isFirstStage) return isAnswered;
    const printCount = this.#server?.printCount;
    wait.sendRequest();
    return () => this.#server?.printCount !== printCount;
  }

  #explainSilence(
    wait: Wait,
    { isServerIdle }: Pinger,
    isStarting: boolean,
    waitedMs: number,
  ): Omit<WaitFailure, 'isRunning'> {
    const seconds = Math.floor(waitedMs / 1_000);
    const stateHint = this.#describeUnusedDirectory();
    if (isStarting) {
      return {
        why: `${TESTED_UID} has sent nothing in the ${seconds} s since its start.`,
        advice:
          this.#describeWrongAddress() ||
          stateHint ||
          'Does it listen on its address in the cluster file, and answer from there?',
      };
    }
    const why = `${TESTED_UID} did not send the expected message within ${seconds} s.`;
    if (!isServerIdle) {
      return {
        why,
        advice:
          stateHint ||
          'Is this part written? Is the server stuck? If it is only slow, raise --timeout.',
      };
    }
    const part = wait.isImmediate ? 'This part' : 'This part, or its timer,';
    const advice = `${part} is probably not written yet. (To wait longer, set --timeout.)`;
    return { why: `${why} It is running, and reacts to other messages.`, advice };
  }

  /** Returns a hint if a server that is past the first stage has saved nothing; otherwise ''. */
  #describeUnusedDirectory(): string {
    if (this.#isFirstStage || this.#isDiskBroken) return '';
    if (!existsSync(this.#stateDirectory) || readdirSync(this.#stateDirectory).length > 0)
      return '';
    return (
      'Its state directory is empty. If it saves elsewhere, it remembers an earlier stage.\n' +
      'If it is only slow, raise --timeout.'
    );
  }

  /** Says where the server listens, if that is only on other addresses; otherwise returns ''. */
  #describeWrongAddress(): string {
    const addresses = this.#server?.listeningAddresses() ?? [];
    const [own, wildcard] = [`${LOOPBACK}:${this.#serverPort}`, `*:${this.#serverPort}`];
    if (addresses.length === 0 || addresses.includes(own) || addresses.includes(wildcard))
      return '';
    const bound = addresses.join(' and ');
    return `It is bound to ${bound}, but its address in the cluster file is ${own}.`;
  }

  readonly #cleanUp = (): void => {
    this.#server?.killNow();
    removeTree(this.#directory);
  };

  /** Waits for a datagram, the server's output or its exit, but at most this long. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.min(Math.max(0, ms), PING_INTERVAL_MS));
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /**
   * Runs the event loop until it has polled the sockets without finding a datagram. Gives up if the
   * server floods its peers.
   */
  async readPendingDatagrams(): Promise<void> {
    const maxCount = this.#datagramCount + MAX_DATAGRAMS;
    let previousCount: number;
    do {
      previousCount = this.#datagramCount;
      // The event loop polls the sockets at least once between two immediates.
      await nextImmediate();
      await nextImmediate();
    } while (this.#datagramCount > previousCount && this.#datagramCount <= maxCount);
  }
}
