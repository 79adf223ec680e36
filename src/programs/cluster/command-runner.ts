/** Executes the commands typed at the prompt of `npm run cluster`, and prints their results. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import { wrapAdvice } from '../../io/cli/advice.ts';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { formatHelpList, wrapHelp } from '../../io/cli/program.ts';
import { AsyncClient } from '../../io/client/async-client.ts';
import { ClientNetwork } from '../../io/client/client-network.ts';
import { formatRefusal } from '../../io/client/refusal-text.ts';
import { addressOf } from '../../io/cluster.ts';
import { NO_AUTHENTICATION } from '../../io/udp/envelope.ts';
import { fireAndForget } from '../../io/udp/fire-and-forget.ts';
import type { Options, SessionRequest } from '../../layers/clients/session.ts';
import { printable } from '../../trace/printable.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import {
  formatClientReply,
  formatStatusLine,
  formatStatusReport,
  formatUnknownOutcome,
  wrapAnswer,
} from '../client/format.ts';
import { isClientFlag } from '../client/options.ts';
import {
  type ClusterCommand,
  COMMANDS,
  parseClusterCommand,
  type ServerAction,
} from './commands.ts';
import type { LocalCluster } from './local-cluster.ts';
import { type Direction, NO_NETWORK_FAULTS, type UdpRelay } from './udp-relay.ts';

/** Long enough to wait for a master failover. */
const TIMEOUT_MS = 20_000;
/** Short, because a running server answers a status request immediately. */
const STATUS_TIMEOUT_MS = 1_000;
const STATUS_COLUMNS = 80;
/** Sets the results of commands apart from the servers' lines. */
const PREFIX = '-- ';
const FLAG_REFUSAL =
  'was not sent: this prompt has no flags (see "help"). To set it as a value, put it in quotes';

export class ClusterCommandRunner {
  readonly #cluster: LocalCluster;
  readonly #relay: UdpRelay;
  readonly #network: ClientNetwork;
  readonly #writeLine: (line: string) => void;
  readonly #busyClients = new Set<AsyncClient>();
  readonly #idleClients: AsyncClient[] = [];
  /** The directions in which the relay blocks all datagrams. */
  #cuts: Direction[] = [];

  private constructor(
    cluster: LocalCluster,
    relay: UdpRelay,
    network: ClientNetwork,
    writeLine: (line: string) => void,
  ) {
    this.#cluster = cluster;
    this.#relay = relay;
    this.#network = network;
    this.#writeLine = writeLine;
  }

  /** Creates a runner, with its own client socket to the servers. Call `close` when done. */
  static async connect(
    cluster: LocalCluster,
    relay: UdpRelay,
    writeLine: (line: string) => void,
  ): Promise<ClusterCommandRunner> {
    const network = await ClientNetwork.open(cluster.addresses, NO_AUTHENTICATION, () => {});
    return new ClusterCommandRunner(cluster, relay, network, writeLine);
  }

  /**
   * Executes one line and resolves when it is done. The command `quit` calls `shutdown.abort()`.
   */
  async executeLine(line: string, shutdown: AbortController): Promise<void> {
    const command = parseClusterCommand(line, this.#cluster.uids);
    if (typeof command === 'string') return this.#print(command); // a syntax error
    if (command.kind === 'quit') return shutdown.abort();
    // A value in quotes, or in a script, is meant as it stands.
    const mayBeSlip = process.stdin.isTTY && !line.includes('"');
    if (mayBeSlip && 'value' in command && isClientFlag(command.value)) {
      return this.#print(`${command.value} ${FLAG_REFUSAL}`);
    }
    try {
      await this.#execute(command);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.#print(error.message);
    }
  }

  /** Cancels all pending requests and closes the socket. */
  close(): void {
    for (const client of this.#busyClients) client.stop();
    this.#network.close();
  }

  async #execute(command: ClusterCommand): Promise<void> {
    switch (command.kind) {
      case 'fire':
        return this.#sendWithoutWaiting(command.server, command.value);
      case 'set':
        return this.#set(command.server, command.value);
      case 'read':
        return this.#read(command.server, command.isLocal);
      case 'status':
        return this.#status(command.server === null ? this.#cluster.uids : [command.server]);
      case 'cut':
        this.#relay.cut(command.directions);
        this.#cuts.push(...command.directions);
        return this.#print('the connection is cut; "heal" restores it');
      case 'mend':
        return this.#heal(command.directions);
      case 'loss':
        this.#relay.faults = { ...NO_NETWORK_FAULTS, drop: command.probability };
        return this.#print(
          `datagrams between servers are lost with probability ${command.probability}`,
        );
      case 'kill':
      case 'stop':
      case 'start':
      case 'restart':
      case 'pause':
      case 'resume':
        return this.#controlServer(command.kind, command.server);
      case 'wait':
        return sleep(command.ms, undefined, { ref: false });
      case 'help':
        for (const line of formatHelpList(COMMANDS)) this.#print(line, wrapHelp);
    }
  }

  /** Undoes the cuts in these directions. Without any, undoes all cuts and the loss of datagrams. */
  #heal(directions?: readonly Direction[]): void {
    const isSelected = ([from, to]: Direction) =>
      directions?.some(([a, b]) => a === from && b === to) ?? true;
    this.#relay.heal(this.#cuts.filter(isSelected));
    this.#cuts = this.#cuts.filter((cut) => !isSelected(cut));
    if (directions !== undefined) return this.#print('these connections are restored');
    this.#relay.faults = NO_NETWORK_FAULTS;
    this.#print('all connections are restored, and no datagrams are dropped');
  }

  async #controlServer(kind: ServerAction, uid: Uid): Promise<void> {
    const server = this.#cluster.server(uid);
    const { isRunning } = server;
    if (kind !== 'start' && kind !== 'restart' && !isRunning) {
      return this.#print(`server ${uid} is not running; "start ${uid}" starts it`);
    }
    if (kind === 'start' && isRunning) return this.#print(`server ${uid} is already running`);
    if (kind === 'kill') {
      await server.kill();
      return this.#print(`server ${uid} was killed`);
    }
    if (kind === 'pause') {
      try {
        server.pause();
      } catch (error) {
        throw new Failure(`this system cannot pause server ${uid}: ${describeError(error)}`);
      }
      return this.#print(`server ${uid} is paused; "resume ${uid}" resumes it`);
    }
    if (kind === 'resume') {
      server.resume();
      return this.#print(`server ${uid} has resumed`);
    }
    if (isRunning) await server.stop();
    if (kind === 'stop') return this.#print(`server ${uid} has stopped`);
    await server.start();
  }

  async #sendWithoutWaiting(server: Uid, value: string): Promise<void> {
    await fireAndForget(addressOf(this.#cluster.addresses, server), { type: 'propose', value });
  }

  async #set(server: Uid, value: string): Promise<void> {
    const request = { type: 'request', value } as const;
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
    this.#print(
      `${value}: ${await this.#requestAndFormat(request, options, formatUnknownOutcome(value))}`,
      wrapAnswer,
    );
  }

  /** Reads the value. A local read asks only `server`, whose answer may be stale. */
  async #read(server: Uid, isLocal: boolean): Promise<void> {
    const request = { type: 'read', isLocal } as const;
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: !isLocal };
    this.#print(await this.#requestAndFormat(request, options, 'the value is unknown'), wrapAnswer);
  }

  async #status(uids: readonly Uid[]): Promise<void> {
    const requests = uids.map(async (server) => {
      const options = { server, timeoutMs: STATUS_TIMEOUT_MS, mayMove: false };
      const result = await this.#sendRequest({ type: 'status' }, options);
      const reply = result.outcome === 'answered' ? result.reply : null;
      return reply?.type === 'status_report' ? reply : null;
    });
    for (const [index, report] of (await Promise.all(requests)).entries()) {
      const uid = uids[index] ?? '';
      if (uids.length > 1) {
        // With the prefix, a row would have no room for the value.
        this.#writeLine(printable(formatStatusLine([uid, report], STATUS_COLUMNS)));
        continue;
      }
      const columns = STATUS_COLUMNS - PREFIX.length;
      const text =
        report === null
          ? formatStatusLine([uid, report], columns)
          : formatStatusReport(uid, report, columns);
      for (const line of text.split('\n')) this.#print(line);
    }
  }

  async #requestAndFormat(
    request: SessionRequest,
    options: Options,
    timeoutText: string,
  ): Promise<string> {
    const result = await this.#sendRequest(request, options);
    if (result.outcome === 'answered')
      return formatClientReply(result.server, result.reply, request);
    if (result.outcome === 'not asked') return 'no server has answered: the request was not sent';
    if (result.outcome === 'refused') return formatRefusal(request, result, 'check with read');
    return `after ${options.timeoutMs} ms ${timeoutText} (${result.lastWord})`;
  }

  async #sendRequest(
    request: SessionRequest,
    options: Options,
  ): ReturnType<AsyncClient['sendRequest']> {
    const client = this.#idleClients.pop() ?? new AsyncClient(this.#network);
    this.#busyClients.add(client);
    const outcome = await client.sendRequest(request, options);
    this.#busyClients.delete(client);
    this.#idleClients.push(client);
    return outcome;
  }

  #print(text: string, layOut = wrapAdvice): void {
    const rows = layOut(printable(text), proseColumns(process.stdout) - PREFIX.length);
    for (const row of rows) this.#writeLine(PREFIX + row);
  }
}
