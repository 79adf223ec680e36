/**
 * `npm run bench -- --leaderless`: compares clusters with and without a leader. It runs in the
 * simulator, where only messages and saves take time, so the results are the same on every machine.
 *
 * Each server has co-located clients, which send one update after another. If there is a master,
 * all clients send to it, so those at other servers pay the network delay.
 */

import { LeaderlessReplica, ThriftyReplica } from '../../../src/beyond/leaderless/replicas.ts';
import { MasterStoreReplica } from '../../../src/beyond/store/replicas.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { ReplicaClass } from '../../../src/learn/simulation/machine.ts';
import { FAIR_WEATHER } from '../../../src/learn/simulation/network.ts';
import { Random } from '../../../src/learn/simulation/random.ts';
import { MasterReplica, PlainReplica } from '../../../src/learn/simulation/replicas.ts';
import { World } from '../../../src/learn/simulation/world.ts';

const VARIANTS: readonly (readonly [name: string, replicaClass: ReplicaClass])[] = [
  ['I, no master', PlainReplica],
  ['I, a master', MasterReplica],
  ['II, a master', MasterStoreReplica],
  ['III', LeaderlessReplica],
];
/** By this time a master is elected, and knows its peers' progress. */
const WARM_UP_MS = 15_000;
const MEASUREMENT_MS = 5_000;

export interface Setting {
  readonly servers: number;
  readonly down: number;
  /** The one-way delay between servers, and the duration of each save. */
  readonly wayMs: number;
  readonly saveMs: number;
  /** The share of commands that change the same key. */
  readonly hot: number;
  readonly clientsEach: number;
  /** If true, the clients take turns, so that only one request is in flight. */
  readonly isCalm: boolean;
  /** If true, server A crashes during the measurement, and its clients stop. */
  readonly dies: boolean;
}

interface Measured {
  /**
   * The mean latency for clients at the master (or at A), and at the others; updates per second.
   */
  readonly firstMs: number;
  readonly othersMs: number;
  readonly aSecond: number;
  readonly slowestMs: number;
  /** The number of datagrams between servers, per update. */
  readonly datagrams: number;
}

export function measure(replicaClass: ReplicaClass, setting: Setting): Measured {
  const { servers, down, wayMs, saveMs, hot, clientsEach, isCalm, dies } = setting;
  const uids = 'ABCDEFGHI'.slice(0, servers).split('');
  const askedAtMs = new Map<string, number>();
  const tookMs = new Map<Uid, number[]>();
  const answered = new Set<string>();
  let datagrams = 0;
  const world: World = new World({
    uids,
    replicaClass,
    seed: 1,
    wrong: (_, why) => {
      throw new Error(why);
    },
    // A reply to a co-located client arrives at once. For other clients, `next` adds the delay.
    trace: ({ event, at, ...more }) => {
      // Progress messages are periodic, and do not depend on the number of updates.
      if (event === 'send' && 'to' in more && 'message' in more) {
        if (more.message.type !== 'progress') datagrams += more.to.length;
      }
      if (event !== 'reply' || !('message' in more) || !isAnswer(more.message.type)) return;
      const { requestId } = more.message as { requestId: string };
      if (answered.has(requestId)) return;
      answered.add(requestId);
      next(`${'to' in more ? more.to : ''}`, requestId, at);
    },
  });
  world.network.conditions = { ...FAIR_WEATHER, minDelayMs: wayMs, maxDelayMs: wayMs };
  for (const uid of uids) {
    world.machine(uid).saveMs = saveMs;
    world.machine(uid).start();
  }
  world.runUntil(WARM_UP_MS);
  const master = uids.find((uid) => world.machine(uid).replica?.isMaster) ?? null;
  const others = uids.filter((uid) => uid !== (master ?? 'A'));
  for (const uid of others.slice(others.length - down)) world.machine(uid).crash('now', false);
  world.runUntil(WARM_UP_MS + 1_000);
  const random = new Random(1, 'keys');
  const ask = (client: string, number: number) => {
    const [uid = ''] = client.split('/');
    const to = master ?? uid;
    const way = to === uid ? 0 : wayMs;
    const requestId = `${formatClientId(client)}-1-${number}`;
    const key = random.chance(hot) ? 'hot' : `of-${client}`;
    askedAtMs.set(requestId, world.nowMs);
    const message = { type: 'request', requestId, value: `set ${key} ${number}` } as const;
    const datagram = { from: null, to, seq: number, message, client };
    world.later(way, () => world.machine(to).receive(datagram));
  };
  const next = (client: string, requestId: string, atMs: number) => {
    const [uid = ''] = client.split('/');
    const way = (master ?? uid) === uid ? 0 : wayMs;
    const took = atMs + way - (askedAtMs.get(requestId) ?? 0);
    tookMs.set(uid, [...(tookMs.get(uid) ?? []), took]);
    const number = Number(requestId.split('-')[2]) + 1;
    const after = isCalm ? (live[(live.indexOf(uid) + 1) % live.length] ?? uid) : uid;
    const then = isCalm ? `${after}/0` : client;
    world.later(Math.max(0, atMs - world.nowMs) + way, () => ask(then, number));
  };
  const live = uids.filter((uid) => world.machine(uid).replica !== null);
  for (const uid of isCalm ? live.slice(0, 1) : live) {
    for (let one = 0; one < clientsEach; one += 1) ask(`${uid}/${one}`, 1);
  }
  datagrams = 0;
  if (dies) {
    world.runUntil(WARM_UP_MS + 2_000);
    world.machine('A').crash('now', false);
  }
  world.runUntil(WARM_UP_MS + 1_000 + MEASUREMENT_MS);
  const first = master ?? 'A';
  const rest = live.filter((uid) => uid !== first).flatMap((uid) => tookMs.get(uid) ?? []);
  const all = [...tookMs.values()].flat();
  return {
    firstMs: mean(tookMs.get(first) ?? []),
    othersMs: mean(rest),
    aSecond: all.length / (MEASUREMENT_MS / 1_000),
    slowestMs: Math.max(...all),
    datagrams: datagrams / all.length,
  };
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

const SCENARIOS: readonly (readonly [string, Partial<Setting>])[] = [
  ['one client at a time', { isCalm: true }],
  ['the same, one server down', { isCalm: true, down: 1 }],
  ['clients at all servers', {}],
  ['2 % change one key', { hot: 0.02 }],
  ['all change one key', { hot: 1 }],
  ['one server down', { down: 1 }],
];
export const BASE = {
  ...{ servers: 3, down: 0, saveMs: 0, hot: 0 },
  ...{ clientsEach: 1, isCalm: false, dies: false },
};
/** Typical LAN values for the one-way delay and for a save. */
const LAN = { wayMs: 0.1, saveMs: 1 };
const CLIENTS = 63;

/** Yields the lines of the latency and throughput tables. */
export function* leaderlessTables(): Generator<string> {
  yield 'Milliseconds until a client has its answer: next to the master, or A / next to the others';
  for (const [servers, wayMs] of [
    [3, 20],
    [3, 50],
    [5, 50],
  ] as const) {
    yield `\n${servers} servers, ${wayMs} ms from one to another`;
    yield* latencyTable({ ...BASE, servers, wayMs });
  }
  const { wayMs, saveMs } = LAN;
  yield `\n3 servers in one room, ${wayMs} ms from one to another, ${saveMs} ms for a save`;
  yield* latencyTable({ ...BASE, ...LAN });
  yield `\nThe same room with ${CLIENTS} clients: changes a second`;
  const clientsEach = CLIENTS / BASE.servers;
  const variants = [...VARIANTS, ['III, thrifty', ThriftyReplica] as const];
  yield formatRow(
    '',
    variants.map(([name]) => name),
  );
  const throughputs = variants.map(([, replicaClass]) => {
    return measure(replicaClass, { ...BASE, ...LAN, clientsEach }).aSecond.toFixed(0);
  });
  yield formatRow('', throughputs);
}

function* latencyTable(base: Setting): Generator<string> {
  yield formatRow(
    '',
    VARIANTS.map(([name]) => name),
  );
  for (const [name, setting] of SCENARIOS) {
    const cells = VARIANTS.map(([, replicaClass]) => {
      const { firstMs, othersMs } = measure(replicaClass, { ...base, ...setting });
      return [firstMs, othersMs].map((ms) => formatLatency(ms, base.wayMs < 1 ? 1 : 0)).join(' / ');
    });
    yield formatRow(name, cells);
  }
}

/** Formats a latency. It is NaN if duelling proposers kept a server from answering any client. */
function formatLatency(ms: number, digits: number): string {
  return Number.isNaN(ms) ? '-' : ms.toFixed(digits);
}

function formatRow(name: string, cells: readonly string[]): string {
  return `  ${name.padEnd(26)}${cells.map((cell) => cell.padStart(14)).join('')}`;
}
