/**
 * `npm run chaos`: fault injection against real server processes. Their traces must satisfy the
 * invariants, and the clients' history must be linearizable.
 */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import type { Uid } from '../../../src/composable-paxos.ts';
import { DEFAULT_WINDOW_MS } from '../../../src/heartbeat-strategy.ts';
import { Failure, printFatalError } from '../../../src/io/cli/failure.ts';
import { shellQuote } from '../../../src/io/cli/invocation.ts';
import { printProse } from '../../../src/io/cli/print-prose.ts';
import { parseArguments, parseWholeNumber, runProgram } from '../../../src/io/cli/program.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { readTraces, type Traces } from '../../../src/io/trace-files/read-traces.ts';
import { fireAndForget } from '../../../src/io/udp/fire-and-forget.ts';
import { MAX_RETRY_DELAY_MS } from '../../../src/layers/clients/session.ts';
import { LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { type CheckedHistory, checkHistory } from '../../../src/programs/check/history.ts';
import { compareLogFiles } from '../../../src/programs/check/logs.ts';
import { checkTraces, describeViolation } from '../../../src/programs/check/traces.ts';
import { waitUntil } from '../../../src/programs/cluster/local-cluster.ts';
import { addKindFlags } from '../../../src/programs/server/flags.ts';
import { flagsForKind, validateKind } from '../../../src/programs/server/mode-flags.ts';
import { StoreWorkload } from '../../../src/simulator/clients/store-clients.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { writesOf } from '../../../src/store/groups.ts';
import { describeKind, type Kind, kindWith } from '../../../src/store/modes.ts';
import { compareLogs } from '../../../src/trace/checker/compare-logs.ts';
import { INVARIANTS } from '../../../src/trace/checker/invariants/all.ts';
import type { Violation } from '../../../src/trace/checker/invariants/checker.ts';
import {
  findUndeliveredChange,
  findWatchContradiction,
  replayChanges,
} from '../../../src/trace/checker/watch-history.ts';
import { UdpChaosClient } from './clients.ts';
import { ChaosCluster, type ChaosServer, PROBE_COMMAND } from './cluster.ts';
import { HttpChaosClient } from './http-client.ts';
import { MembersChaos, type MembershipCounter } from './members.ts';
import {
  ChaosNemesis,
  FAULT_COUNTERS,
  findMissedFaults,
  formatAsSeconds,
  MASTER_FAULT_COUNTERS,
} from './nemesis.ts';
import { drawPlan, type Plan } from './plan.ts';
import { ChaosWatcher, WATCHER_COUNTERS } from './watcher.ts';

interface Options {
  readonly seed: number;
  readonly seconds: number;
  readonly uids: readonly Uid[];
  readonly kind: Kind;
  readonly isVerbose: boolean;
}

type ChaosClient = UdpChaosClient | HttpChaosClient;

const HELP = `
Starts a cluster on free ports of this machine, and kills, stops, pauses and isolates its servers. \
Meanwhile some clients write, read and wait for answers, and others fire values without waiting. \
Then the faults stop. Within 15 s (25 s with leases) every waiting client must be answered, and \
within the same time again all servers must converge. At the end the traces are checked against \
the invariants, and the answers that clients got must be those of a single register.

In a run of 45 s or more, one of three or more servers comes back with an empty disk. It must be \
refused. Then it gets its vote back, or, where that is impossible, its disk.

From 45 s with --master, and from 4 s with --heartbeats, the master is killed, and paused and cut \
off for longer than its lease. The run takes longer if it must wait for a master.

--store     Clients set, count, compare and delete keys, some of them over HTTP. Their answers \
must be those of a single store, and all servers must have the same log. Watchers move from server \
to server, and must hear of every change once and in order.
--members   Servers join, are replaced and removed. A removed server must stop by itself. No \
connection is cut, and no client uses HTTP.

The seed fixes the schedule of the faults, not what happens: no two runs of real processes are the \
same. ("npm run simulate" is deterministic.)

A busy machine may need longer, so it gets four times as long before the run fails. If it needed \
that, the run says "too slow here": run it again when nothing else runs.

Exit code 1: an invariant was violated, a server failed, or a fault against the master was never \
applied. The traces and the history are kept.

Examples:
  npm run chaos -- --seconds 60
  npm run chaos -- --seconds 60 --master --seed 7 -v
  npm run chaos -- --seconds 60 --store --master
  npm run chaos -- --seconds 60 --members --store
  npm run chaos -- --seconds 60 --leaderless --thrifty`;

const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;
const SIGNAL_EXIT_CODE_BASE = 128;
/** Windows can kill another process, but can neither pause it nor ask it to stop. */
const HAS_SIGNALS = process.platform !== 'win32';

const POLL_MS = 25;
const UDP_CLIENTS = 4;
/** The number of additional clients that use HTTP, if the servers are stores. */
const HTTP_CLIENTS = 2;
/** The key prefix of each watcher. The empty prefix matches all keys. */
const WATCHED_PREFIXES = ['', '', 'r'];
/** So few that a lagging server or watcher often needs links that were already compacted. */
const KEEP_LINKS_FLAGS = ['--keep-links', '10'];
/** How many answers each client must get once the faults have stopped. */
const MIN_ANSWERS_AFTER_FAULTS = 4;

/** In a run at least this long, one server loses its disk, at this fraction of the time. */
const MIN_RUN_FOR_DISK_LOSS_S = 45;
const DISK_LOSS_FRACTION = 0.4;

const FIRE_AND_FORGET_CLIENTS = 2;
/** How long a fire-and-forget client waits for its value to be chosen before it sends the next. */
const FIRE_AND_FORGET_WAIT_MS = 500;
const MAX_PAUSE_MS = 100;
const BURST_SIZE = 10;

const RECOVERY_TIMEOUT_MS = 15_000;
/** Servers that do not know a lease's age must first wait for a whole lease window. */
const RECOVERY_TIMEOUT_WITH_LEASES_MS = RECOVERY_TIMEOUT_MS + LEASE_WINDOW_MS;
/** Timeouts are multiplied by this, so that a busy machine is not mistaken for a liveness bug. */
const SLOW_FACTOR = 4;
const PROBE_INTERVAL_MS = 1_000;
const PROBE_VALUE = 'healed';
/** The maximum time that a fault aimed at the master waits for one to be elected. */
const MASTER_TIMEOUT_MS = 1.5 * LEASE_WINDOW_MS;

/** The counters that are printed at the end of a run. */
const COMMON_COUNTERS = [
  'writes answered',
  'reads answered',
  'questions given up',
  'values fired',
  'values fired at nobody',
  'values chosen',
  'lost disks',
  ...FAULT_COUNTERS,
  'datagrams lost by the relay',
  'events traced',
] as const;
const LEASE_COUNTERS = ['changes of master', ...MASTER_FAULT_COUNTERS] as const;
const MEMBERSHIP_COUNTERS: readonly MembershipCounter[] = [
  'servers that joined',
  'servers that could not join',
  'changes of members',
  'changes of members given up',
];
type CounterName =
  | (typeof COMMON_COUNTERS | typeof LEASE_COUNTERS | typeof WATCHER_COUNTERS)[number]
  | MembershipCounter;

class ChaosRun {
  readonly #options: Options;
  readonly #plan: Plan;
  readonly #cluster: ChaosCluster;
  readonly #clients: readonly ChaosClient[];
  readonly #watchers: readonly ChaosWatcher[];
  readonly #nemesis: ChaosNemesis;
  readonly #counts: Map<CounterName, number>;
  readonly #startedMs = performance.now();
  /** True once fault injection has ended, because the time is up or something has failed. */
  #areFaultsOver = false;
  #failure: Failure | null = null;
  #shouldKeepFiles = false;
  #members: MembersChaos | null = null;
  /** This program's own longest event-loop delay during the recovery phase. */
  #maxEventLoopDelayMs = 0;
  #lastPollMs = performance.now();

  private constructor(
    options: Options,
    plan: Plan,
    cluster: ChaosCluster,
    clients: readonly ChaosClient[],
    watchers: readonly ChaosWatcher[],
  ) {
    this.#options = options;
    this.#plan = plan;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#watchers = watchers;
    const counters: CounterName[] = [...COMMON_COUNTERS];
    if (options.kind.leases === true) counters.push(...LEASE_COUNTERS);
    if (watchers.length > 0) counters.push(...WATCHER_COUNTERS);
    if (options.kind.members === true) counters.push(...MEMBERSHIP_COUNTERS);
    this.#counts = new Map(counters.map((name) => [name, 0]));
    this.#nemesis = new ChaosNemesis(cluster, leaseMsOf(options.kind), {
      isCalm: () => this.#areFaultsOver,
      hasFailed: () => this.#failure !== null,
      tell: (message) => this.#printProgress(message),
      detail: (message) => this.#printDetail(message),
      count: (counter) => this.#count(counter),
    });
    cluster.whenFailed = (failure) => this.#fail(failure);
    process.on('exit', () => cluster.clear(this.#shouldKeepFiles));
    for (const [signal, number] of Object.entries(SIGNALS)) {
      process.on(signal, () => process.exit(SIGNAL_EXIT_CODE_BASE + number));
    }
  }

  static async prepare(options: Options): Promise<ChaosRun> {
    const { seed, seconds, uids, kind } = options;
    const { leases = false, store = false, members = false } = kind;
    const plan = drawPlan(seed, uids, seconds * 1_000, leaseMsOf(kind), !members, HAS_SIGNALS);
    const random = new Random(seed, 'relay');
    const flags = [...flagsForKind(kind), ...(store ? KEEP_LINKS_FLAGS : [])];
    const cluster = await ChaosCluster.prepare(uids, flags, plan.serverFaults, random);
    const { addresses, history } = cluster;
    const workload = cluster.isStore ? new StoreWorkload() : null;
    const clients = Array.from({ length: UDP_CLIENTS }, (_, index) => {
      const name = `client ${index + 1}`;
      return UdpChaosClient.join(addresses, {
        name,
        history,
        questions: workload,
        mayAskQuorum: !leases,
        random: new Random(seed, name),
      });
    });
    const httpClientCount = workload === null || members ? 0 : HTTP_CLIENTS;
    const httpPorts = new Map(cluster.servers.map(({ uid, httpPort }) => [uid, httpPort]));
    const httpClients = Array.from({ length: httpClientCount }, (_, index) => {
      const name = `http ${index + 1}`;
      const random = new Random(seed, name);
      return new HttpChaosClient(name, httpPorts, history, random, workload as StoreWorkload);
    });
    const hasLog = store && !members;
    const watchers = (hasLog ? WATCHED_PREFIXES : []).map((prefix, index) => {
      const name = `watcher ${index + 1}`;
      return new ChaosWatcher(name, prefix, httpPorts, new Random(seed, name));
    });
    return new ChaosRun(
      options,
      plan,
      cluster,
      [...(await Promise.all(clients)), ...httpClients],
      watchers,
    );
  }

  /** Runs the faults, the recovery and the checks. Returns false if a check or a server failed. */
  async run(): Promise<boolean> {
    this.#printSettings();
    const pollTimer = setInterval(() => this.#poll(), POLL_MS);
    await this.#forAllServers((server) => server.found(this.#options.kind.members === true));
    const clientTasks = [
      ...this.#clients.map((client) => client.askUntil(() => this.#areFaultsOver)),
      ...Array.from({ length: FIRE_AND_FORGET_CLIENTS }, (_, index) =>
        this.#runFireAndForgetClient(`hasty ${index + 1}`),
      ),
    ];
    const watcherTasks = this.#watchers.map((watcher) => watcher.watch());
    const changes = this.#options.kind.members === true ? this.#changeMembers() : null;
    await this.#injectFaults();
    await Promise.all([...clientTasks, changes]);
    const livenessViolation = await this.#checkRecovery();
    for (const watcher of this.#watchers) watcher.leave();
    await Promise.all(watcherTasks);
    this.#printProgress('stop all servers');
    if (this.#failure === null && HAS_SIGNALS) await this.#forAllServers((server) => server.end());
    await this.#forAllServers((server) => server.kill()); // the servers that still run
    clearInterval(pollTimer);
    for (const client of this.#clients) client.leave();
    this.#members?.leave();
    this.#cluster.relay.close();
    return this.#checkAndReport(livenessViolation);
  }

  async #changeMembers(): Promise<void> {
    this.#members = await MembersChaos.open(
      this.#cluster,
      new Random(this.#options.seed, 'members'),
      {
        tell: (message) => this.#printProgress(message),
        count: (counter) => this.#count(counter),
        joined: (uid) => {
          for (const client of this.#clients)
            if (client instanceof UdpChaosClient) client.meet(uid);
        },
      },
    );
    await this.#members.changeUntil(() => this.#areFaultsOver);
  }

  /** Checks that every removed server exits by itself, even if it was killed in the meantime. */
  async #awaitRemovedServers(timeoutMs: number): Promise<Violation | null> {
    if (this.#members === null || this.#failure !== null) return null;
    const stillRunning = await this.#members.settle(SLOW_FACTOR * timeoutMs);
    return stillRunning.length === 0
      ? null
      : recoveryViolation(`${stillRunning.join(', ')} was removed, but is still running`);
  }

  #poll(): void {
    const now = performance.now();
    const delayMs = now - this.#lastPollMs - POLL_MS;
    if (this.#areFaultsOver) {
      this.#maxEventLoopDelayMs = Math.max(this.#maxEventLoopDelayMs, delayMs);
    }
    this.#lastPollMs = now;
    this.#cluster.readOn();
  }

  #printSettings(): void {
    const { seed, seconds, uids, kind, isVerbose } = this.#options;
    printProse(`${uids.length} ${describeKind(kind)}, ${seconds} s of faults, seed ${seed}`);
    const { drop, duplicate, maxDelayMs } = this.#plan.serverFaults;
    const lost = `${Math.round(100 * drop)} %`;
    const twice = `${Math.round(100 * duplicate)} %`;
    printProse(`their datagrams: ${lost} lost, ${twice} sent twice, up to ${maxDelayMs} ms late`);
    if (!HAS_SIGNALS) printProse('no pauses or clean stops: Windows has no signals for them');
    if (!isVerbose) return;
    printProse(`all files are in ${this.#cluster.directory.path}`);
    for (const { uid, port } of this.#cluster.servers) {
      printProse(`server ${uid} listens on ${LOOPBACK}:${port}`);
    }
  }

  // The faults.

  /** Injects the planned faults until the time is up, and waits until all of them are undone. */
  async #injectFaults(): Promise<void> {
    const activeFaults: Promise<void>[] = [];
    const endMs = performance.now() + this.#options.seconds * 1_000;
    const diskLossAtMs = performance.now() + DISK_LOSS_FRACTION * this.#options.seconds * 1_000;
    let isDiskLossDone =
      this.#options.seconds < MIN_RUN_FOR_DISK_LOSS_S || this.#options.uids.length < 3;
    let waitedMs = 0;
    for (const fault of this.#plan.faults) {
      await this.#nemesis.rest(Math.min(fault.afterMs - waitedMs, endMs - performance.now()));
      if (!isDiskLossDone && performance.now() >= diskLossAtMs) {
        isDiskLossDone = true;
        await Promise.all(activeFaults); // its peers must be up to report that it has voted
        await this.#loseDisk();
      }
      if (fault.needsMaster) await this.#waitForMaster();
      if (this.#areFaultsOver) break;
      // A fault against the master runs in full, however late it is.
      waitedMs = fault.needsMaster ? fault.forMs : 0;
      if (fault.needsMaster) await this.#nemesis.do(fault);
      else if (performance.now() < endMs) activeFaults.push(this.#nemesis.do(fault));
    }
    await this.#nemesis.rest(endMs - performance.now());
    this.#areFaultsOver = true;
    await Promise.all(activeFaults);
  }

  /** Wipes a server's disk. If this kind of cluster has no `--rejoin`, the disk is restored. */
  async #loseDisk(): Promise<void> {
    if (this.#areFaultsOver) return;
    const { kind, seed } = this.#options;
    const server = new Random(seed, 'disk').pick(this.#cluster.servers);
    this.#printProgress(`start ${server.uid} with an empty disk`);
    server.isTaken = true;
    await server.loseDisk(kind.leaderless !== true && kind.members !== true);
    server.isTaken = false;
    this.#count('lost disks');
  }

  async #waitForMaster(): Promise<void> {
    const hasMaster = () => this.#areFaultsOver || this.#cluster.master?.isTaken === false;
    await waitUntil(hasMaster, SLOW_FACTOR * MASTER_TIMEOUT_MS);
  }

  async #forAllServers(action: (server: ChaosServer) => Promise<void>): Promise<void> {
    await Promise.all(this.#cluster.servers.map(action));
  }

  #fail(failure: Failure): void {
    this.#failure ??= failure;
    this.#areFaultsOver = true;
  }

  // Client load, and the recovery phase.

  /**
   * Runs a fire-and-forget client: sends a value (sometimes a burst), waits briefly, and repeats.
   */
  async #runFireAndForgetClient(client: string): Promise<void> {
    const random = new Random(this.#options.seed, client);
    for (let n = 1; !this.#areFaultsOver; n += 1) {
      const { master, servers } = this.#cluster;
      const server = master !== null && random.chance(0.8) ? master : random.pick(servers);
      const valueCount = random.chance(0.05) ? BURST_SIZE : 1;
      const values = Array.from({ length: valueCount }, (_, index) =>
        this.#toUpdate(`${client}: ${n}.${index}`),
      );
      await Promise.all(values.map((value) => this.#sendWithoutWaiting(client, server, value)));
      const isChosen = () => values.every((value) => this.#cluster.chosen.has(value));
      await waitUntil(() => this.#areFaultsOver || isChosen(), FIRE_AND_FORGET_WAIT_MS);
      await sleep(random.between(0, MAX_PAUSE_MS));
    }
  }

  /** Returns the value, or for stores a `set` command on a key that is only ever set and read. */
  #toUpdate(value: string): string {
    return this.#cluster.isStore ? `set r${value.length % 3} ${JSON.stringify(value)}` : value;
  }

  async #sendWithoutWaiting(client: string, { port }: ChaosServer, value: string): Promise<void> {
    this.#count('values fired');
    this.#cluster.history.fire(client, value);
    try {
      await fireAndForget({ host: LOOPBACK, port }, { type: 'propose', value });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.#count('values fired at nobody');
    }
  }

  /** Checks liveness after the faults: clients get answers, servers catch up, and reads succeed. */
  async #checkRecovery(): Promise<Violation | null> {
    this.#printProgress('all faults are removed');
    const { everybody, servers } = this.#cluster;
    // A client with a stale member list may time out once on each removed server.
    const removedServersAllowanceMs = (everybody.length - servers.length) * MAX_RETRY_DELAY_MS;
    const baseTimeoutMs =
      this.#options.kind.leases === true ? RECOVERY_TIMEOUT_WITH_LEASES_MS : RECOVERY_TIMEOUT_MS;
    const timeoutMs = baseTimeoutMs + removedServersAllowanceMs;
    return (
      (await this.#awaitAnswers(timeoutMs)) ??
      (await this.#awaitRemovedServers(timeoutMs)) ??
      (await this.#awaitCatchUp(timeoutMs)) ??
      (await this.#finalReads(timeoutMs)) ??
      (await this.#awaitWatchers(timeoutMs))
    );
  }

  /** Checks that every client gets several answers in time. */
  async #awaitAnswers(timeoutMs: number): Promise<Violation | null> {
    const startMs = performance.now();
    const deadlineMs = startMs + SLOW_FACTOR * timeoutMs;
    const isDone = () => this.#failure !== null || performance.now() > deadlineMs;
    const unansweredClients = await Promise.all(
      this.#clients.map(async (client) => {
        const targetCount = client.answered + MIN_ANSWERS_AFTER_FAULTS;
        await client.askUntil(() => isDone() || client.answered >= targetCount);
        return client.answered < targetCount ? client : null;
      }),
    );
    this.#warnIfSlow('answer all clients', performance.now() - startMs, timeoutMs);
    return this.#checkAllAnswered(unansweredClients);
  }

  /** Checks that all servers catch up in time, to a value that was sent after the faults ended. */
  async #awaitCatchUp(timeoutMs: number): Promise<Violation | null> {
    if (this.#failure !== null) return null;
    this.#printProgress('all are answered; the servers must converge');
    const { isStore } = this.#cluster;
    const isDone = () => this.#failure !== null || this.#cluster.isLevelAt(PROBE_VALUE);
    const startMs = performance.now();
    for (let n = 1; performance.now() - startMs < SLOW_FACTOR * timeoutMs; n += 1) {
      this.#members?.forgetWhoLeft();
      const { servers } = this.#cluster;
      const probes = servers.map((server) =>
        this.#sendWithoutWaiting(
          'probe',
          server,
          `${isStore ? PROBE_COMMAND : PROBE_VALUE} ${server.uid}${n}`,
        ),
      );
      await Promise.all(probes);
      if (!(await waitUntil(isDone, PROBE_INTERVAL_MS))) continue;
      if (this.#failure === null) {
        this.#printProgress(
          `the servers converged after ${formatAsSeconds(performance.now() - startMs)}`,
        );
        this.#warnIfSlow('converge', performance.now() - startMs, timeoutMs);
      }
      return null;
    }
    const { servers } = this.#cluster;
    return isStore
      ? recoveryViolation(compareLogs(servers.map(({ log }) => log)).sentence)
      : convergenceViolation(servers);
  }

  /** Makes every client read once more, since a lost write may only show now. */
  async #finalReads(timeoutMs: number): Promise<Violation | null> {
    if (this.#failure !== null) return null;
    this.#printProgress('all clients read once more');
    const unansweredClients = await Promise.all(
      this.#clients.map(async (client) =>
        (await client.read(SLOW_FACTOR * timeoutMs)) ? null : client,
      ),
    );
    return this.#checkAllAnswered(unansweredClients);
  }

  /** Checks that every watcher receives all changes in the log in time. */
  async #awaitWatchers(timeoutMs: number): Promise<Violation | null> {
    if (this.#failure !== null || this.#watchers.length === 0) return null;
    this.#printProgress('all watchers receive the remaining changes');
    const startMs = performance.now();
    const changes = replayChanges(this.#cluster.links);
    const findLaggingWatcher = () =>
      this.#watchers.find((watcher) => findUndeliveredChange(watcher, changes) !== null);
    const isDone = () => this.#failure !== null || findLaggingWatcher() === undefined;
    await waitUntil(isDone, SLOW_FACTOR * timeoutMs);
    const laggingWatcher = this.#failure === null ? findLaggingWatcher() : undefined;
    if (laggingWatcher !== undefined) {
      const missingId = findUndeliveredChange(laggingWatcher, changes)?.id;
      return recoveryViolation(`${laggingWatcher.name} did not receive the change ${missingId}`);
    }
    this.#warnIfSlow('notify the watchers', performance.now() - startMs, timeoutMs);
    return null;
  }

  /** Warns if a step succeeded only within the extended timeout, which suggests a busy machine. */
  #warnIfSlow(step: string, tookMs: number, timeoutMs: number): void {
    if (tookMs <= timeoutMs || tookMs > SLOW_FACTOR * timeoutMs) return;
    const took = formatAsSeconds(tookMs);
    const limit = formatAsSeconds(timeoutMs);
    const delay = formatAsSeconds(this.#maxEventLoopDelayMs);
    printProse(
      `too slow here: to ${step} took ${took}, expected at most ${limit}; ` +
        `this program itself was kept waiting for up to ${delay}. ` +
        'Run it again when nothing else runs on this machine.',
    );
  }

  #checkAllAnswered(clients: readonly (ChaosClient | null)[]): Violation | null {
    const client = clients.find((candidate) => candidate !== null);
    if (client === undefined || client === null || this.#failure !== null) return null;
    return recoveryViolation(`${client.name} got no answer: ${client.lastWord}`);
  }

  // The final checks.

  #checkAndReport(livenessViolation: Violation | null): boolean {
    const { everybody, relay, directory, history } = this.#cluster;
    this.#shouldKeepFiles = true; // in case something is wrong with the traces themselves
    const files = everybody
      .map(({ uid }) => directory.traceFileOf(uid))
      .filter((file) => existsSync(file));
    const traces = readTraces(files);
    // Report the first violation: it says more than its consequences, such as a failed server.
    const traceCheck = checkTraces(traces, false);
    const logMismatch = this.#options.kind.store === true ? this.#compareLogs(files) : null;
    const violation =
      traceCheck.violation ?? logMismatch ?? this.#checkWatchers() ?? livenessViolation;
    const historyCheck = checkHistory([history.path]);
    this.#countTraceEvents(traces);
    this.#countOperations(historyCheck);
    this.#counts.set('datagrams lost by the relay', relay.lostCount);
    for (const [name, number] of this.#counts) printProse(`${String(number).padStart(8)}  ${name}`);
    for (const line of historyCheck.lines) printProse(line);
    for (const remark of traceCheck.remarks) printProse(`note: ${remark}`);
    if (violation !== null) {
      for (const line of describeViolation(violation, traces.placeOf)) printProse(line);
    }
    const missed = findMissedFaults(this.#plan.faults, this.#counts).join(', ');
    if (missed !== '')
      this.#fail(new Failure(`these planned faults were never applied: ${missed}`));
    if (this.#failure !== null) printFatalError(this.#failure);
    this.#shouldKeepFiles = violation !== null || !historyCheck.isRight || this.#failure !== null;
    if (!this.#shouldKeepFiles) {
      printProse('no violation');
      return true;
    }
    printProse(
      `all files are kept in ${directory.path}; for the same faults again:`,
      `    ${this.#formatRerunCommand()}`,
    );
    const checkArgs = [...files, '--history', history.path].map(shellQuote);
    printProse('check them again:', `    npm run check -- ${checkArgs.join(' ')}`);
    return false;
  }

  /** Checks that the servers' logs agree, both in their traces and on their disks. */
  #compareLogs(traceFiles: readonly string[]): Violation | null {
    const { stateDirectory } = this.#cluster.directory;
    const { uids, kind } = this.#options;
    const onDisk = kind.members === true ? [] : [[stateDirectory]];
    for (const paths of uids.length > 1 ? [traceFiles, ...onDisk] : []) {
      const { isSame, sentence } = compareLogFiles(paths);
      printProse(`${paths === traceFiles ? 'as told' : 'on disk'}: ${sentence}`);
      if (!isSame) return createViolation(11, sentence);
    }
    return null;
  }

  /** Checks that the watchers received exactly the changes in the log that the servers traced. */
  #checkWatchers(): Violation | null {
    if (this.#watchers.length === 0 || this.#failure !== null) return null;
    this.#cluster.readOn();
    const changes = replayChanges(this.#cluster.links);
    for (const watcher of this.#watchers) {
      for (const [name, number] of watcher.counts) this.#count(name, number);
      const contradiction = findWatchContradiction(watcher, changes);
      if (contradiction === null) continue;
      const notesFile = join(this.#cluster.directory.path, 'watched.json');
      writeFileSync(notesFile, JSON.stringify(watcher.notes), { mode: 0o600 });
      return createViolation(9, `${contradiction}: ${notesFile}`);
    }
    printProse(
      `${this.#watchers.length} watchers were told what the log says, of ${changes.length} changes`,
    );
    return null;
  }

  #countTraceEvents({ events }: Traces): void {
    const chosen = new Set<string>();
    let master: Uid | null = null;
    let changes = 0;
    for (const event of events) {
      if (event.event === 'chosen') {
        // The writes of a group share its link id.
        for (const write of writesOf(event.value))
          chosen.add('request' in write ? write.request : write.id);
      }
      if (event.event !== 'lease' || event.what !== 'ours') continue;
      if (master !== null && master !== event.server) changes += 1;
      master = event.server;
    }
    this.#counts.set('values chosen', chosen.size);
    if (this.#options.kind.leases === true) this.#counts.set('changes of master', changes);
    this.#counts.set('events traced', events.length);
  }

  #countOperations({ operations, ofStore }: CheckedHistory): void {
    const clients = this.#clients.map(({ name }) => name);
    const writes = operations.map((operation) => ({
      ...operation,
      isWrite: operation.op === 'write',
    }));
    const changes = ofStore.map((operation) => ({
      ...operation,
      isWrite: !operation.line.startsWith('get'),
    }));
    for (const { client, isWrite, outcome } of [...writes, ...changes]) {
      if (outcome === 'ok') this.#count(isWrite ? 'writes answered' : 'reads answered');
      else if (clients.includes(client)) this.#count('questions given up');
    }
  }

  #formatRerunCommand(): string {
    const { seed, seconds, uids, kind } = this.#options;
    const flags = `--seed ${seed} --seconds ${seconds} --servers ${uids.length}`;
    return `npm run chaos -- ${[flags, ...flagsForKind(kind)].join(' ')}`;
  }

  #count(name: CounterName, amount = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + amount);
  }

  /** Prints a progress line with the current step and the clients' counts. */
  #printProgress(message: string): void {
    const fired = this.#counts.get('values fired') ?? 0;
    const answered = this.#clients.reduce((sum, client) => sum + client.answered, 0);
    printProse(
      `${this.#formatElapsed()}  ${message.padEnd(43)}  answered ${answered}, fired ${fired}`,
    );
  }

  #printDetail(message: string): void {
    if (this.#options.isVerbose) printProse(`${this.#formatElapsed()}    ${message}`);
  }

  #formatElapsed(): string {
    return formatAsSeconds(performance.now() - this.#startedMs).padStart(7);
  }
}

/** Returns the lease window of this kind of cluster, or null if it has no master. */
function leaseMsOf({ leases, heartbeats }: Kind): number | null {
  if (leases !== true) return null;
  return heartbeats === true ? DEFAULT_WINDOW_MS : LEASE_WINDOW_MS;
}

function convergenceViolation(servers: readonly ChaosServer[]): Violation {
  const positions = servers.map(({ uid, state }) => {
    const { instanceNumber, currentValue } = state ?? {};
    return `${uid} at instance ${instanceNumber} with ${JSON.stringify(currentValue)}`;
  });
  return recoveryViolation(`the servers have not converged: ${positions.join(', ')}`);
}

function recoveryViolation(problem: string): Violation {
  return createViolation(10, `long after all faults were removed, ${problem}`);
}

function createViolation(invariant: number, why: string): Violation {
  const sentence = INVARIANTS.find(({ number }) => number === invariant)?.sentence ?? '';
  return { invariant, sentence, event: null, why };
}

function readOptions(args: readonly string[]): Options {
  const command = new Command('npm run chaos --')
    .description('Real servers, real clients, a network that fails, processes that are killed.')
    .optionsGroup('The servers, as with server.ts:');
  addKindFlags(command)
    .optionsGroup('Options:')
    .option('--seconds <N>', 'how long faults happen', '30')
    .option('--servers <N>', 'how many servers, 1 to 9', '3')
    .option('--seed <N>', 'the schedule of the faults (default: a new one)')
    .option('-v, --verbose', 'also print when a fault ends, and where the files are')
    .addHelpText('after', HELP);
  parseArguments(command, args);
  const options = command.opts();
  const seed = options['seed'] ?? `${Math.floor(Math.random() * 1e9)}`;
  return {
    seed: parseWholeNumber('--seed', seed, 0, Number.MAX_SAFE_INTEGER),
    seconds: parseWholeNumber('--seconds', options['seconds'], 1, 600, 'seconds'),
    uids: [...'ABCDEFGHI'].slice(0, parseWholeNumber('--servers', options['servers'], 1, 9)),
    kind: validateKind(kindWith(({ flag }) => options[flag] === true)),
    isVerbose: options['verbose'] === true,
  };
}

await runProgram(async (args) => {
  const chaos = await ChaosRun.prepare(readOptions(args));
  process.exitCode = (await chaos.run()) ? 0 : 1;
});
