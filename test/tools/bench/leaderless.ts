/**
 * `npm run bench -- --leaderless`: compares clusters with and without a leader. It runs in the
 * simulator, where only messages and saves take time, so the results are the same on every machine.
 *
 * Each server has co-located clients, which send one update after another. If there is a master,
 * all clients send to it, so those at other servers pay the network delay.
 */

import type { Uid } from '../../../src/composable-paxos.ts';
import { LeaderlessReplica, ThriftyReplica } from '../../../src/epaxos/replicas.ts';
import { formatTable } from '../../../src/programs/print-table.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../../src/simulator/world/network.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { MasterReplica, PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { MasterStoreReplica } from '../../../src/store/replicas.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { progress } from './progress.ts';

/** The replicas to compare. The numerals are the parts of the tutorial; part III is EPaxos. */
const VARIANTS: readonly (readonly [name: string, replicaClass: ReplicaClass])[] = [
  ['I, no master', PlainReplica],
  ['I, a master', MasterReplica],
  ['II, a master', MasterStoreReplica],
  ['III', LeaderlessReplica],
];
/** By this time a master is elected, and knows its peers' progress. */
const WARM_UP_MS = 15_000;
const MEASUREMENT_MS = 5_000;

export interface LoadSetting {
  readonly servers: number;
  /** How many servers are down throughout the measurement. */
  readonly down: number;
  /** The one-way delay between servers, and the duration of each save. */
  readonly wayMs: number;
  readonly saveMs: number;
  /** The share of commands that change the same key. */
  readonly hot: number;
  /** The number of clients at each server. */
  readonly clientsEach: number;
  /** If true, the clients take turns, so that only one request is in flight. */
  readonly isCalm: boolean;
  /** If true, server A crashes during the measurement, and its clients stop. */
  readonly dies: boolean;
}

interface Measured {
  /** The mean latency for clients at the master, or at A if there is none. */
  readonly firstMs: number;
  /** The mean latency for clients at the other servers. */
  readonly othersMs: number;
  /** Updates per second. */
  readonly aSecond: number;
  readonly slowestMs: number;
  /** The number of datagrams between servers, per update. */
  readonly datagrams: number;
}

/** Simulates one cluster under load, and returns its latency, throughput and message count. */
export function measureSimulated(replicaClass: ReplicaClass, setting: LoadSetting): Measured {
  return new SimulatedLoad(replicaClass, setting).run();
}

/** A simulated cluster and its closed-loop clients. A client's name is `<server>/<index>`. */
class SimulatedLoad {
  readonly #setting: LoadSetting;
  readonly #uids: readonly Uid[];
  readonly #world: World;
  readonly #random = new Random(1, 'keys');
  readonly #sentAtMs = new Map<string, number>();
  /** The latencies of the clients at each server. */
  readonly #latenciesMs = new Map<Uid, number[]>();
  readonly #answeredRequests = new Set<string>();
  #master: Uid | null = null;
  /** The servers that are up when the measurement starts. */
  #liveUids: readonly Uid[] = [];
  #datagrams = 0;

  constructor(replicaClass: ReplicaClass, setting: LoadSetting) {
    this.#setting = setting;
    this.#uids = 'ABCDEFGHI'.slice(0, setting.servers).split('');
    this.#world = new World({
      uids: this.#uids,
      replicaClass,
      seed: 1,
      wrong: (_, why) => {
        throw new Error(why);
      },
      trace: (event) => this.#observe(event),
    });
  }

  run(): Measured {
    const { clientsEach, isCalm, dies } = this.#setting;
    this.#startCluster();
    for (const uid of isCalm ? this.#liveUids.slice(0, 1) : this.#liveUids) {
      for (let index = 0; index < clientsEach; index += 1) this.#sendUpdate(`${uid}/${index}`, 1);
    }
    this.#datagrams = 0;
    if (dies) {
      this.#world.runUntil(WARM_UP_MS + 2_000);
      this.#world.machine('A').crash('now', false);
    }
    this.#world.runUntil(WARM_UP_MS + 1_000 + MEASUREMENT_MS);
    return this.#summarize();
  }

  /** Starts all servers, waits for an election, and crashes the servers that should be down. */
  #startCluster(): void {
    const { down, wayMs, saveMs } = this.#setting;
    const world = this.#world;
    world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: wayMs, maxDelayMs: wayMs };
    for (const uid of this.#uids) {
      world.machine(uid).saveMs = saveMs;
      world.machine(uid).start();
    }
    world.runUntil(WARM_UP_MS);
    this.#master = this.#uids.find((uid) => world.machine(uid).replica?.isMaster) ?? null;
    const others = this.#uids.filter((uid) => uid !== (this.#master ?? 'A'));
    for (const uid of others.slice(others.length - down)) world.machine(uid).crash('now', false);
    world.runUntil(WARM_UP_MS + 1_000);
    this.#liveUids = this.#uids.filter((uid) => world.machine(uid).replica !== null);
  }

  #observe(event: TraceEvent): void {
    // Progress messages are periodic, and do not depend on the number of updates.
    if (event.event === 'send' && event.message.type !== 'progress') {
      this.#datagrams += event.to.length;
    }
    if (event.event !== 'reply' || !isAnswer(event.message.type)) return;
    const { requestId } = event.message;
    if (this.#answeredRequests.has(requestId)) return;
    this.#answeredRequests.add(requestId);
    this.#onAnswer(event.to, requestId, event.at);
  }

  #sendUpdate(client: string, number: number): void {
    const world = this.#world;
    const [uid = ''] = client.split('/');
    const to = this.#master ?? uid;
    const requestId = `${formatClientId(client)}-1-${number}`;
    const key = this.#random.chance(this.#setting.hot) ? 'hot' : `of-${client}`;
    this.#sentAtMs.set(requestId, world.nowMs);
    const message = { type: 'request', requestId, value: `set ${key} ${number}` } as const;
    const datagram = { from: null, to, seq: number, message, client };
    world.later(this.#clientDelayMs(uid), () => world.machine(to).receive(datagram));
  }

  /** Records the latency of a request that was answered at `atMs`, and schedules the next one. */
  #onAnswer(client: string, requestId: string, atMs: number): void {
    const [uid = ''] = client.split('/');
    const delayMs = this.#clientDelayMs(uid);
    const latenciesMs = this.#latenciesMs.get(uid) ?? [];
    latenciesMs.push(atMs + delayMs - (this.#sentAtMs.get(requestId) ?? 0));
    this.#latenciesMs.set(uid, latenciesMs);
    const number = Number(requestId.split('-')[2]) + 1;
    const live = this.#liveUids;
    const nextUid = live[(live.indexOf(uid) + 1) % live.length] ?? uid;
    const nextClient = this.#setting.isCalm ? `${nextUid}/0` : client;
    const waitMs = Math.max(0, atMs - this.#world.nowMs) + delayMs;
    this.#world.later(waitMs, () => this.#sendUpdate(nextClient, number));
  }

  /** Returns the one-way delay between a client at `uid` and the server that it sends to. */
  #clientDelayMs(uid: Uid): number {
    return (this.#master ?? uid) === uid ? 0 : this.#setting.wayMs;
  }

  #summarize(): Measured {
    const firstUid = this.#master ?? 'A';
    const otherLatenciesMs = this.#liveUids
      .filter((uid) => uid !== firstUid)
      .flatMap((uid) => this.#latenciesMs.get(uid) ?? []);
    const allLatenciesMs = [...this.#latenciesMs.values()].flat();
    return {
      firstMs: mean(this.#latenciesMs.get(firstUid) ?? []),
      othersMs: mean(otherLatenciesMs),
      aSecond: allLatenciesMs.length / (MEASUREMENT_MS / 1_000),
      // A fast run has more latencies than a call of `Math.max` can take arguments.
      slowestMs: allLatenciesMs.reduce((a, b) => Math.max(a, b), 0),
      datagrams: this.#datagrams / allLatenciesMs.length,
    };
  }
}

function isAnswer(type: string): boolean {
  return type === 'answered' || type === 'chosen';
}

function formatClientId(client: string): string {
  const [uid = '', index = ''] = client.split('/');
  return `${uid.charCodeAt(0).toString(16)}${index}`.padStart(16, '0');
}

function mean(values: readonly number[]): number {
  return values.length === 0
    ? Number.NaN
    : values.reduce((sum, value) => sum + value, 0) / values.length;
}

const SCENARIOS: readonly (readonly [string, Partial<LoadSetting>])[] = [
  ['one client at a time', { isCalm: true }],
  ['the same, one server down', { isCalm: true, down: 1 }],
  ['clients at all servers', {}],
  ['2 % change one key', { hot: 0.02 }],
  ['all change one key', { hot: 1 }],
  ['one server down', { down: 1 }],
];
export const BASE_SETTING = {
  servers: 3,
  down: 0,
  saveMs: 0,
  hot: 0,
  clientsEach: 1,
  isCalm: false,
  dies: false,
};
/** Typical LAN values for the one-way delay and for a save. */
const LAN = { wayMs: 0.1, saveMs: 1 };
const CLIENTS = 63;

/** Yields the lines of the latency and throughput tables. */
export function* leaderlessTables(): Generator<string> {
  yield 'Milliseconds until a client has its answer: at the master, or A / at the others';
  for (const [servers, wayMs] of [
    [3, 20],
    [3, 50],
    [5, 50],
  ] as const) {
    yield `\n${servers} servers, ${wayMs} ms from one to another`;
    yield* latencyTable({ ...BASE_SETTING, servers, wayMs });
  }
  const { wayMs, saveMs } = LAN;
  yield `\n3 servers in one room, ${wayMs} ms from one to another, ${saveMs} ms for a save`;
  yield* latencyTable({ ...BASE_SETTING, ...LAN });
  yield `\nThe same room with ${CLIENTS} clients: changes a second`;
  const clientsEach = CLIENTS / BASE_SETTING.servers;
  const variants = [...VARIANTS, ['III, thrifty', ThriftyReplica] as const];
  const throughputs = variants.map(([name, replicaClass]) => {
    progress(`simulating ${CLIENTS} clients: ${name}`);
    return measureSimulated(replicaClass, { ...BASE_SETTING, ...LAN, clientsEach }).aSecond.toFixed(
      0,
    );
  });
  yield* formatTable([
    ['', ...variants.map(([name]) => name)],
    ['', ...throughputs],
  ]);
}

function* latencyTable(base: LoadSetting): Generator<string> {
  const rows = [['', ...VARIANTS.map(([name]) => name)]];
  for (const [name, setting] of SCENARIOS) {
    progress(`simulating ${base.servers} servers, ${base.wayMs} ms apart: ${name}`);
    const cells = VARIANTS.map(([, replicaClass]) => {
      const { firstMs, othersMs } = measureSimulated(replicaClass, { ...base, ...setting });
      return [firstMs, othersMs].map((ms) => formatLatency(ms, base.wayMs < 1 ? 1 : 0)).join(' / ');
    });
    rows.push([`  ${name}`, ...cells]);
  }
  yield* formatTable(rows);
}

/** Formats a latency. It is NaN if duelling proposers kept a server from answering any client. */
function formatLatency(ms: number, digits: number): string {
  return Number.isNaN(ms) ? '-' : ms.toFixed(digits);
}
