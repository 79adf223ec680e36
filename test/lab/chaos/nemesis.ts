/**
 * The nemesis (fault injector) of a chaos run. It applies the planned faults to the server
 * processes, and to the UDP relay between them.
 */
import type { Uid } from '../../../src/composable-paxos.ts';
import { sayLinks } from '../../../src/learn/simulation/nemesis.ts';
import { LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { type Direction, FAIR_WEATHER } from '../../../src/programs/common/udp-relay.ts';
import type { NetworkFaults } from '../../../src/shell/net/udp-messenger.ts';
import { type ChaosCluster, type ChaosServer, waitUntil } from './cluster.ts';
import type { PlannedFault, SeizureName } from './plan.ts';

/** The counters of injected faults. */
export const FAULT_COUNTS = [
  'kills',
  'clean stops',
  'restarts',
  'pauses',
  'cuts',
  'spells of bad weather',
] as const;
export const MASTER_COUNTS = [
  'masters killed',
  'masters stopped',
  'masters paused beyond their lease',
  'masters cut off beyond their lease',
] as const;
export type FaultCount = (typeof FAULT_COUNTS | typeof MASTER_COUNTS)[number];

/** The run's status, and callbacks for progress and counters. */
interface Listener {
  /** Whether all faults must end now. */
  isCalm(): boolean;
  hasFailed(): boolean;
  tell(what: string): void;
  detail(what: string): void;
  count(what: FaultCount): void;
}

/** A fault of a server process: how it begins and ends, and which counters it increments. */
interface ProcessFault {
  readonly begins: (server: ChaosServer) => Promise<void> | void;
  readonly ends: (server: ChaosServer) => Promise<void> | void;
  readonly counts: FaultCount;
  /** Also counted if the server is the master, and the fault lasts at least `leastMs`. */
  readonly ofMaster: FaultCount;
  readonly leastMs: number;
}

const ends = (server: ChaosServer) => server.start();
const PROCESS_FAULTS: Readonly<Record<SeizureName, ProcessFault>> = {
  crash: {
    begins: (server) => server.kill(),
    ends,
    counts: 'kills',
    ofMaster: 'masters killed',
    leastMs: 0,
  },
  stop: {
    begins: (server) => server.end(),
    ends,
    counts: 'clean stops',
    ofMaster: 'masters stopped',
    leastMs: 0,
  },
  pause: {
    begins: (server) => server.pause(),
    ends: (server) => server.wake(),
    counts: 'pauses',
    ofMaster: 'masters paused beyond their lease',
    leastMs: LEASE_WINDOW_MS,
  },
};

export class ChaosNemesis {
  readonly #cluster: ChaosCluster;
  readonly #listener: Listener;

  constructor(cluster: ChaosCluster, listener: Listener) {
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
        return await this.#degradeNetwork({ ...FAIR_WEATHER, ...action.conditions }, forMs);
      case 'cut':
        return await this.#cut(action.links, orMaster, forMs);
      default:
        return await this.#disruptProcess(action.do, this.#victim(action.uid, orMaster), forMs);
    }
  }

  /** Waits, but not beyond the end of the faults. Returns how long it waited, in milliseconds. */
  async rest(forMs: number): Promise<number> {
    const sinceMs = performance.now();
    await waitUntil(() => this.#listener.isCalm(), forMs);
    return performance.now() - sinceMs;
  }

  #victim(uid: Uid, orMaster: boolean): ChaosServer {
    const { master, servers } = this.#cluster;
    if (orMaster && master !== null && !master.isTaken) return master;
    const named = servers.find((server) => server.uid === uid);
    return named ?? servers.at(-1) ?? this.#cluster.server(uid);
  }

  /** Crashes, stops or pauses a server for a while, unless another fault is acting on it. */
  async #disruptProcess(what: SeizureName, server: ChaosServer, forMs: number): Promise<void> {
    const { uid } = server;
    if (server.isTaken) return this.#listener.detail(`skip ${uid}: it already has a fault`);
    server.isTaken = true;
    const isMaster = server === this.#cluster.master;
    const { begins, ends, counts, ofMaster, leastMs } = PROCESS_FAULTS[what];
    this.#listener.tell(`${what} ${uid}${isMaster ? ', the master,' : ''} for ${inSeconds(forMs)}`);
    this.#listener.count(counts);
    await begins(server);
    if (what !== 'pause') this.#listener.detail(`${uid} is down`);
    const lastedMs = await this.rest(forMs);
    if (isMaster && lastedMs >= leastMs) this.#listener.count(ofMaster);
    if (this.#listener.hasFailed()) return;
    if (what !== 'pause') this.#listener.count('restarts');
    await ends(server);
    this.#listener.detail(`${uid} is running again`);
    server.isTaken = false;
  }

  /** Partitions the network. With `orMaster`, the master replaces the most isolated server. */
  async #cut(planned: readonly Direction[], orMaster: boolean, forMs: number): Promise<void> {
    const { master, relay, servers } = this.#cluster;
    const linksOf = (uid: Uid) => planned.filter((link) => link.includes(uid)).length;
    const [named = ''] = planned.flat().sort((a, b) => linksOf(b) - linksOf(a));
    const victim = (orMaster && master?.uid) || named;
    const swapped = (uid: Uid) => (uid === named ? victim : uid === victim ? named : uid);
    const links = planned.map(([from, to]) => [swapped(from), swapped(to)] as const);
    this.#listener.tell(`cut ${sayLinks(links)} for ${inSeconds(forMs)}`);
    this.#listener.count('cuts');
    relay.cut(links);
    const lastedMs = await this.rest(forMs);
    relay.mend(links);
    this.#listener.detail('a cut is removed');
    const isLostMaster = victim === master?.uid && linksOf(named) === 2 * (servers.length - 1);
    if (isLostMaster && lastedMs > LEASE_WINDOW_MS) {
      this.#listener.count('masters cut off beyond their lease');
    }
  }

  async #degradeNetwork(weather: NetworkFaults, forMs: number): Promise<void> {
    const { relay } = this.#cluster;
    const [drop, delayMs] = [Math.round(100 * weather.drop), Math.round(weather.maxDelayMs)];
    this.#listener.tell(`lose ${drop} %, up to ${delayMs} ms late, for ${inSeconds(forMs)}`);
    this.#listener.count('spells of bad weather');
    relay.weather = weather;
    await this.rest(forMs);
    if (relay.weather === weather) relay.weather = FAIR_WEATHER;
    this.#listener.detail('the network is back to normal');
  }
}

export function inSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
