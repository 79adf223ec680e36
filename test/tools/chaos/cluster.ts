/**
 * The cluster of a chaos run: real servers, each in its own process, on a network that loses and
 * delays datagrams. All of them write into one temporary directory.
 */

import { mkdirSync, mkdtempSync, readdirSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isUpdate, type Link } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import { Failure } from '../../../src/io/cli/failure.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import type { Cluster } from '../../../src/io/cluster.ts';
import {
  freePorts,
  freePortsFor,
  LOOPBACK,
  type Ports,
  waitForRelease,
} from '../../../src/io/processes/free-port.ts';
import { type ServerProcess, spawnProgram } from '../../../src/io/processes/server-process.ts';
import type { NetworkFaults } from '../../../src/io/udp/udp-messenger.ts';
import type { ClusterDirectory } from '../../../src/programs/cluster/cluster-directory.ts';
import { LocalCluster, waitUntil } from '../../../src/programs/cluster/local-cluster.ts';
import { UdpRelay } from '../../../src/programs/cluster/udp-relay.ts';
import type { Random } from '../../../src/simulator/world/random.ts';
import type { ServerState } from '../../../src/state.ts';
import { chainOf, unbatchLink } from '../../../src/store/messages/links.ts';
import { compareLogs, TracedLog } from '../../../src/trace/checker/compare-logs.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { leaseEndAfter } from '../../../src/trace/master.ts';
import { HistoryFile } from './clients.ts';

/** The prefix of the probe command, which every server must apply once the faults have ended. */
export const PROBE_COMMAND = 'set healed';
/** The flags that make a server a key-value store, with an HTTP API. */
const STORE_FLAGS = ['--store', '--leaderless'];

/** Parts of the errors with which a server refuses to start on an empty disk. */
const REFUSALS = [
  'remembers an earlier state of it',
  'has no state in',
  'is already taken by a member',
];

const PROCESS_TIMEOUT_MS = 40_000;

/** One server, across all its restarts. */
export class ChaosServer {
  readonly uid: Uid;
  readonly process: ServerProcess;
  readonly port: number;
  readonly httpPort: number;
  /** The server's log as reconstructed from its trace, if it is a store. */
  readonly log: TracedLog;
  /** True while a fault is acting on this server; other faults must then skip it. */
  isTaken = false;
  /** True if its removal was requested, so that it is allowed to exit. */
  mayLeave = false;
  /** True if it was removed and has exited. It is not restarted. */
  isGone = false;
  /** True once it is a member, after which an unexpected exit fails the run. */
  #mustKeepRunning: boolean;
  readonly #directory: ClusterDirectory;
  readonly #flags: readonly string[];
  readonly #onFailure: (failure: Failure) => void;
  #stderr = '';

  constructor(
    uid: Uid,
    [port, httpPort]: readonly [number, number],
    cluster: LocalCluster,
    flags: readonly string[],
    onFailure: (failure: Failure) => void,
  ) {
    const http = flags.some((flag) => STORE_FLAGS.includes(flag)) ? ['--http', `${httpPort}`] : [];
    this.#mustKeepRunning = cluster.uids.includes(uid);
    this.uid = uid;
    this.process = cluster.server(uid);
    this.port = port;
    this.httpPort = httpPort;
    this.log = new TracedLog(uid);
    this.#directory = cluster.directory;
    this.#flags = ['--quiet', ...flags, ...http];
    this.#onFailure = onFailure;
    this.process.onExit = (status, isRequested) => {
      if (isRequested || !this.#mustKeepRunning || (this.mayLeave && status === 0)) return;
      this.#fail(`exited unexpectedly with ${status}: ${this.#stderr.trim()}`);
    };
  }

  get isRunning(): boolean {
    return this.process.isRunning;
  }

  /** The events that it has traced so far. */
  get events(): readonly TraceEvent[] {
    return this.#directory.eventsOf(this.uid);
  }

  get state(): ServerState | null {
    return this.#directory.stateOf(this.uid);
  }

  /** Starts or restarts it with these extra flags, and waits until it runs or has exited. */
  async start(...flags: readonly string[]): Promise<void> {
    if (!(await this.#tryStart(flags)) && this.isRunning)
      this.#fail('did not start within the timeout');
  }

  /** Starts it for the first time, and waits until its peers have vouched for it. */
  async found(hasMembers: boolean): Promise<void> {
    await this.start(...(hasMembers ? ['--new-cluster'] : []));
    const isDone = () => !this.isRunning || this.#directory.hasVote(this.uid);
    if (!(await waitUntil(isDone, PROCESS_TIMEOUT_MS)))
      this.#fail('got no vote within the timeout');
  }

  async kill(): Promise<void> {
    await this.process.kill();
    await waitForRelease(this.port);
  }

  /** Starts a server that joins the cluster. If it is not admitted, kills it and returns false. */
  async join(): Promise<boolean> {
    this.#mustKeepRunning = await this.#tryStart([]);
    if (!this.#mustKeepRunning) await this.kill();
    return this.#mustKeepRunning;
  }

  /**
   * Kills the server, and checks that it refuses to start with an empty disk. Then, if
   * `shouldRejoin`, deletes its state and restarts it with `--rejoin`; otherwise restarts it with
   * its old state.
   */
  async loseDisk(shouldRejoin: boolean): Promise<void> {
    await this.kill();
    const { path, stateDirectory } = this.#directory;
    const emptyDirectory = mkdtempSync(join(path, 'empty-'));
    this.#mustKeepRunning = false;
    await this.#spawn([
      '--state-dir',
      emptyDirectory,
      '--trace',
      join(emptyDirectory, 'trace.ndjson'),
    ]);
    const isRefused = () => !this.isRunning && REFUSALS.some((text) => this.#stderr.includes(text));
    if (!(await waitUntil(isRefused, PROCESS_TIMEOUT_MS))) {
      return this.#fail('did not refuse to start with an empty disk');
    }
    await this.kill(); // waits until its exit has been reported
    this.#mustKeepRunning = true;
    if (!shouldRejoin) return await this.start();
    for (const name of readdirSync(stateDirectory)) {
      if (name.startsWith(`${this.uid}.`)) unlinkSync(join(stateDirectory, name));
    }
    await this.start('--rejoin');
  }

  /** Stops the server as Ctrl-C does, and waits until it has exited. */
  async end(): Promise<void> {
    if (!this.isRunning) return;
    const status = await this.process.stop(PROCESS_TIMEOUT_MS);
    if (status === 'SIGKILL') this.#fail('did not stop within the timeout');
    else if (status !== 0) this.#fail(`was stopped and exited with ${status}, expected 0`);
  }

  /** Returns true if the server has traced its start in time, and still runs. */
  async #tryStart(flags: readonly string[]): Promise<boolean> {
    const eventCount = this.events.length;
    await this.#spawn(flags);
    const hasStarted = () => this.events.slice(eventCount).some(({ event }) => event === 'start');
    await waitUntil(() => !this.isRunning || hasStarted(), PROCESS_TIMEOUT_MS);
    return this.isRunning && hasStarted();
  }

  #spawn(flags: readonly string[]): Promise<void> {
    const started = this.process.start(...this.#flags, ...flags);
    this.#stderr = '';
    this.process.child.stderr?.setEncoding('utf8').on('data', (text) => (this.#stderr += text));
    return started;
  }

  #fail(problem: string): void {
    this.#onFailure(new Failure(`server ${this.uid} ${problem}`));
  }
}

export class ChaosCluster {
  readonly directory: ClusterDirectory;
  readonly relay: UdpRelay;
  /** All servers, including removed ones. */
  readonly everybody: ChaosServer[];
  readonly history: HistoryFile;
  /** Called when a server does not start, or exits unexpectedly. */
  whenFailed: (failure: Failure) => void = () => {};
  /** Whether the servers are key-value stores. */
  readonly isStore: boolean;
  readonly #isLeaderless: boolean;
  /** The values that a server has announced as chosen. */
  readonly chosen = new Set<string>();
  /** In a leaderless cluster, the probe commands that each server has executed. */
  readonly #executedProbes = new Map<Uid, Set<string>>();
  /** The wall-clock time in milliseconds at which each server's own lease ends. */
  readonly #leaseEnds = new Map<Uid, number | null>();
  readonly #cluster: LocalCluster;
  readonly #flags: readonly string[];
  readonly #eventsRead = new Map<ChaosServer, number>();

  private constructor(
    cluster: LocalCluster,
    relay: UdpRelay,
    httpPorts: Ports,
    flags: readonly string[],
  ) {
    this.isStore = flags.some((flag) => STORE_FLAGS.includes(flag));
    this.#isLeaderless = flags.includes('--leaderless');
    this.#cluster = cluster;
    this.directory = cluster.directory;
    this.relay = relay;
    this.history = new HistoryFile(join(this.directory.path, 'history.ndjson'), this.isStore);
    const onFailure = (failure: Failure) => this.whenFailed(failure);
    this.#flags = flags;
    this.everybody = [...cluster.addresses].map(([uid, { port }]) => {
      return new ChaosServer(uid, [port, httpPorts.get(uid) ?? 0], cluster, flags, onFailure);
    });
  }

  /** Prepares a cluster of these servers, with these flags. None of them is started yet. */
  static async prepare(
    uids: readonly Uid[],
    layerFlags: readonly string[],
    faults: NetworkFaults,
    random: Random,
  ): Promise<ChaosCluster> {
    const cluster = await LocalCluster.create({
      uids,
      directory: mkdtempSync(join(tmpdir(), 'paxos-chaos-')),
      spawn: (args) => spawnProgram('server.ts', args),
    });
    mkdirSync(cluster.directory.stateDirectory, { mode: 0o700 });
    // With --members, the chain gives all servers the same addresses, so none can point to a relay.
    const relay = layerFlags.includes('--members')
      ? await UdpRelay.open(new Map(), random)
      : await cluster.openRelay(random);
    const flags = [...networkFaultFlags(faults), ...layerFlags];
    return new ChaosCluster(cluster, relay, await freePortsFor(uids), flags);
  }

  /** The addresses at which clients find the servers. */
  get addresses(): Cluster {
    return new Map(this.servers.map(({ uid, port }) => [uid, { host: LOOPBACK, port }]));
  }

  /** The servers that have not left the cluster. */
  get servers(): readonly ChaosServer[] {
    return this.everybody.filter(({ isGone }) => !isGone);
  }

  /** Creates a server that will join through `contact`, without starting it or adding it here. */
  async newcomer(uid: Uid, contact: ChaosServer): Promise<ChaosServer> {
    const [port = 0, httpPort = 0] = await freePorts(2);
    const joinFlags = [
      '--join',
      `${contact.uid}=${LOOPBACK}:${contact.port}`,
      '--listen',
      `${LOOPBACK}:${port}`,
    ];
    const flags = [...this.#flags.filter((flag) => flag !== '--members'), ...joinFlags];
    const onFailure = (failure: Failure) => this.whenFailed(failure);
    this.#cluster.add(uid);
    return new ChaosServer(uid, [port, httpPort], this.#cluster, flags, onFailure);
  }

  add(server: ChaosServer): void {
    this.everybody.push(server);
  }

  server(uid: Uid): ChaosServer {
    const server = this.everybody.find((candidate) => candidate.uid === uid);
    if (server === undefined) throw new Error(`there is no server ${uid}`);
    return server;
  }

  /** A server that currently considers itself master, or null. */
  get master(): ChaosServer | null {
    const now = Date.now();
    return this.servers.find(({ uid }) => (this.#leaseEnds.get(uid) ?? 0) > now) ?? null;
  }

  /** Reads what the servers have traced since the last call. */
  readOn(): void {
    for (const server of this.everybody) {
      const { events } = server;
      for (const event of events.slice(this.#eventsRead.get(server) ?? 0)) {
        this.#observe(server, event);
      }
      this.#eventsRead.set(server, events.length);
    }
  }

  /** Whether all servers have caught up with each other, at a value that begins with `prefix`. */
  isLevelAt(prefix: string): boolean {
    if (this.#isLeaderless) return this.#haveAllExecutedProbe();
    if (this.isStore) return this.#haveStoresConverged();
    const [first, ...others] = this.servers.map(({ state }) => state);
    if (first === null || first === undefined) return false;
    return (
      (first.currentValue ?? '').startsWith(prefix) &&
      others.every(
        (state) =>
          state?.instanceNumber === first.instanceNumber &&
          isDeepStrictEqual(chainOf(state), chainOf(first)),
      )
    );
  }

  /** The links of the log by instance number, merged from all servers' traces. */
  get links(): ReadonlyMap<number, Link> {
    return new Map(this.servers.flatMap(({ log }) => [...log.links]));
  }

  /** Kills all servers that are still running. Removes all files unless `keepFiles`. */
  clear(keepFiles: boolean): void {
    this.#cluster.closeNow();
    // A killed server may be in the middle of writing.
    if (!keepFiles) removeTree(this.directory.path);
  }

  #haveStoresConverged(): boolean {
    const logs = this.servers.map(({ log }) => log);
    const isProbeChosen = [...this.chosen].some((command) => command.startsWith(PROBE_COMMAND));
    return (
      isProbeChosen && new Set(logs.map(({ end }) => end)).size === 1 && compareLogs(logs).isLevel
    );
  }

  /**
   * Whether all servers have executed the same probe. A leaderless cluster has no single log to
   * compare, but executing a command implies executing all its dependencies.
   */
  #haveAllExecutedProbe(): boolean {
    const [first, ...others] = this.servers.map(({ uid }) => this.#executedProbes.get(uid));
    return [...(first ?? [])].some((probe) => others.every((executed) => executed?.has(probe)));
  }

  #observe(server: ChaosServer, event: TraceEvent): void {
    if (this.isStore && !this.#isLeaderless) server.log.observe(event);
    switch (event.event) {
      case 'done': {
        const updates = unbatchLink(event.value).filter(isUpdate);
        const probes = updates.filter(({ update }) => update.startsWith(PROBE_COMMAND));
        const executed = this.#executedProbes.get(event.server) ?? new Set<string>();
        for (const { update } of probes) executed.add(update);
        this.#executedProbes.set(event.server, executed);
        return;
      }
      case 'chosen':
        for (const { update } of unbatchLink(event.value).filter(isUpdate)) this.chosen.add(update);
        return;
      case 'lease':
        this.#leaseEnds.set(
          server.uid,
          leaseEndAfter(event, this.#leaseEnds.get(server.uid) ?? null),
        );
        return;
      case 'start':
      case 'stop':
        this.#leaseEnds.delete(event.server);
    }
  }
}

function networkFaultFlags({ drop, duplicate, minDelayMs, maxDelayMs }: NetworkFaults): string[] {
  const delay = `${minDelayMs}-${maxDelayMs}`;
  return ['--drop', drop.toFixed(2), '--duplicate', duplicate.toFixed(2), '--delay', delay];
}
