/**
 * The nemesis (fault injector) of a chaos run. It applies the planned faults to the server
 * processes, and to the UDP relay between them.
 */
import type { Uid } from '../../../src/composable-paxos.ts';
import type { NetworkFaults } from '../../../src/io/udp/udp-messenger.ts';
import { waitUntil } from '../../../src/programs/cluster/local-cluster.ts';
import { type Direction, NO_NETWORK_FAULTS } from '../../../src/programs/cluster/udp-relay.ts';
import { formatConnections } from '../../../src/simulator/schedules/nemesis.ts';
import type { ChaosCluster, ChaosServer } from './cluster.ts';
import type { PlannedFault, ProcessFaultKind } from './plan.ts';

/** The counters of injected faults. */
export const FAULT_COUNTERS = [
  'kills',
  'clean stops',
  'restarts',
  'pauses',
  'cuts',
  'spells of bad weather',
] as const;
export const MASTER_FAULT_COUNTERS = [
  'masters killed',
  'masters stopped',
  'masters paused beyond their lease',
  'masters cut off beyond their lease',
] as const;
export type FaultCounter = (typeof FAULT_COUNTERS | typeof MASTER_FAULT_COUNTERS)[number];

/** The run's status, and callbacks for progress and counters. */
interface Listener {
  /** Whether all faults must end now. */
  isCalm(): boolean;
  hasFailed(): boolean;
  /** Prints a progress line. */
  tell(message: string): void;
  /** Prints a line, but only with `--verbose`. */
  detail(message: string): void;
  count(counter: FaultCounter): void;
}

/** A fault of a server process: how it begins and ends, and which counters it increments. */
interface ProcessFault {
  readonly inject: (server: ChaosServer) => Promise<void> | void;
  readonly undo: (server: ChaosServer) => Promise<void> | void;
  readonly counter: FaultCounter;
  /** Also counted if the server is the master. A pause counts only if it outlasts the lease. */
  readonly masterCounter: FaultCounter;
}

const restart = (server: ChaosServer) => server.start();
const PROCESS_FAULTS: Readonly<Record<ProcessFaultKind, ProcessFault>> = {
  crash: {
    inject: (server) => server.kill(),
    undo: restart,
    counter: 'kills',
    masterCounter: 'masters killed',
  },
  stop: {
    inject: (server) => server.end(),
    undo: restart,
    counter: 'clean stops',
    masterCounter: 'masters stopped',
  },
  pause: {
    inject: (server) => server.process.pause(),
    undo: (server) => server.process.resume(),
    counter: 'pauses',
    masterCounter: 'masters paused beyond their lease',
  },
};

/** Returns the counters of the faults that a plan aims at the master, but that never hit one. */
export function findMissedFaults(
  faults: readonly PlannedFault[],
  counts: ReadonlyMap<string, number>,
): FaultCounter[] {
  const counterOf = ({ action }: PlannedFault) =>
    action.do === 'crash' || action.do === 'pause'
      ? PROCESS_FAULTS[action.do].masterCounter
      : 'masters cut off beyond their lease';
  const counters = faults.filter(({ needsMaster }) => needsMaster).map(counterOf);
  return counters.filter((counter) => (counts.get(counter) ?? 0) === 0);
}

export class ChaosNemesis {
  readonly #cluster: ChaosCluster;
  readonly #listener: Listener;
  readonly #leaseMs: number;

  constructor(cluster: ChaosCluster, leaseMs: number | null, listener: Listener) {
    this.#leaseMs = leaseMs ?? Number.POSITIVE_INFINITY;
    this.#cluster = cluster;
    this.#listener = listener;
  }

  /** Injects a planned fault, and returns when it is over. */
  async do({ action, forMs, orMaster }: PlannedFault): Promise<void> {
    const { servers } = this.#cluster;
    switch (action.do) {
      case 'switch':
        await Promise.all(servers.map((server) => this.#disruptProcess('crash', server, forMs)));
        return;
      case 'weather':
        return await this.#degradeNetwork({ ...NO_NETWORK_FAULTS, ...action.conditions }, forMs);
      case 'cut':
        return await this.#cut(action.links, orMaster, forMs);
      default:
        return await this.#disruptProcess(action.do, this.#pickVictim(action.uid, orMaster), forMs);
    }
  }

  /** Waits, but not beyond the end of the faults. Returns how long it waited, in milliseconds. */
  async rest(forMs: number): Promise<number> {
    const startMs = performance.now();
    await waitUntil(() => this.#listener.isCalm(), forMs);
    return performance.now() - startMs;
  }

  #pickVictim(uid: Uid, orMaster: boolean): ChaosServer {
    const { master, servers } = this.#cluster;
    if (orMaster && master !== null && !master.isTaken) return master;
    const plannedVictim = servers.find((server) => server.uid === uid);
    return plannedVictim ?? servers.at(-1) ?? this.#cluster.server(uid);
  }

  /** Crashes, stops or pauses a server for a while, unless another fault is acting on it. */
  async #disruptProcess(kind: ProcessFaultKind, server: ChaosServer, forMs: number): Promise<void> {
    const { uid } = server;
    if (server.isTaken) return this.#listener.detail(`skip ${uid}: it already has a fault`);
    server.isTaken = true;
    const isMaster = server === this.#cluster.master;
    const { inject, undo, counter, masterCounter } = PROCESS_FAULTS[kind];
    const target = isMaster ? `${uid}, the master,` : uid;
    this.#listener.tell(`${kind} ${target} for ${formatAsSeconds(forMs)}`);
    this.#listener.count(counter);
    await inject(server);
    if (kind !== 'pause') this.#listener.detail(`${uid} is down`);
    const lastedMs = await this.rest(forMs);
    const hasEndedLease = kind !== 'pause' || lastedMs > this.#leaseMs;
    if (isMaster && hasEndedLease) this.#listener.count(masterCounter);
    if (this.#listener.hasFailed()) return;
    if (kind !== 'pause') this.#listener.count('restarts');
    await undo(server);
    this.#listener.detail(`${uid} is running again`);
    server.isTaken = false;
  }

  /** Partitions the network. With `orMaster`, the master replaces the most isolated server. */
  async #cut(
    plannedDirections: readonly Direction[],
    orMaster: boolean,
    forMs: number,
  ): Promise<void> {
    const { master, relay, servers } = this.#cluster;
    const countCuts = (uid: Uid) =>
      plannedDirections.filter((direction) => direction.includes(uid)).length;
    const [plannedVictim = ''] = plannedDirections
      .flat()
      .sort((a, b) => countCuts(b) - countCuts(a));
    const victim = (orMaster && master?.uid) || plannedVictim;
    const swapVictim = (uid: Uid) => {
      if (uid === plannedVictim) return victim;
      return uid === victim ? plannedVictim : uid;
    };
    const directions = plannedDirections.map(
      ([from, to]) => [swapVictim(from), swapVictim(to)] as const,
    );
    this.#listener.tell(`cut ${formatConnections(directions)} for ${formatAsSeconds(forMs)}`);
    this.#listener.count('cuts');
    relay.cut(directions);
    const lastedMs = await this.rest(forMs);
    relay.heal(directions);
    this.#listener.detail('a cut is removed');
    const isMasterIsolated =
      victim === master?.uid && countCuts(plannedVictim) === 2 * (servers.length - 1);
    if (isMasterIsolated && lastedMs > this.#leaseMs) {
      this.#listener.count('masters cut off beyond their lease');
    }
  }

  async #degradeNetwork(conditions: NetworkFaults, forMs: number): Promise<void> {
    const { relay } = this.#cluster;
    const dropPercent = Math.round(100 * conditions.drop);
    const delayMs = Math.round(conditions.maxDelayMs);
    this.#listener.tell(
      `lose ${dropPercent} %, up to ${delayMs} ms late, for ${formatAsSeconds(forMs)}`,
    );
    this.#listener.count('spells of bad weather');
    relay.faults = conditions;
    await this.rest(forMs);
    if (relay.faults === conditions) relay.faults = NO_NETWORK_FAULTS;
    this.#listener.detail('the network is back to normal');
  }
}

export function formatAsSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
