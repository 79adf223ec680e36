/** Generates the actions of each kind of fault. */
import type { Uid } from '../../composable-paxos.ts';
import { SAVE_STEPS } from '../world/disk.ts';
import { FORGERIES } from '../world/forger.ts';
import { CRASH_POINTS } from '../world/machine.ts';
import type { Conditions } from '../world/network.ts';
import type { Random } from '../world/random.ts';
import {
  type Action,
  changeNetworkConditions,
  immediateCrash,
  type PermanentFault,
  type UntimedAction,
} from './actions.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { generateLoadBurst, generateManyClients } from './load.ts';
import { generateStorms } from './storms.ts';

/** The maximum duration of a graceful shutdown. Each begins at least this long before `healMs`. */
const MAX_STOP_MS = 2_500;

/** The ranges of random durations in milliseconds, as exponents for `Random.powerOfTen`. */
const MS_EXPONENTS = {
  latency: [0.5, 2.8], // 3 ms to 630 ms
  lateDatagram: [2, 4.2], // 100 ms to 16 s
  temporaryFault: [2, 4.3], // 100 ms to 20 s
  pause: [1.5, 4.2], // 30 ms to 16 s
  wallClockJump: [1, 5], // 10 ms to 100 s
  round: [0.3, 3.7], // 2 ms to 5 s
  earlyRestart: [0.5, 2], // 3 ms to 100 ms
  downtime: [0.5, 4.2], // 3 ms to 16 s
} as const;

type ActionGenerator = (random: Random, uids: readonly Uid[], healMs: number) => Action[];

/**
 * Returns a generator of `count` to `2 * count` actions at random times in the fault phase, with
 * none in its last `quietEndMs`.
 */
function atRandomTimes(
  count: number,
  generate: (random: Random, uids: readonly Uid[], remainingMs: number) => UntimedAction,
  quietEndMs = 0,
): ActionGenerator {
  return (random, uids, healMs) => {
    const times = Array.from({ length: count + random.below(count + 1) }, () =>
      random.between(0, Math.max(0, healMs - quietEndMs)),
    );
    return times.map((atMs) => ({ atMs, ...generate(random, uids, healMs - atMs) }));
  };
}

/**
 * Returns a generator of temporary network conditions. Fields that `generate` omits are unchanged.
 */
function networkConditions(generate: (random: Random) => Partial<Conditions>): ActionGenerator {
  return atRandomTimes(2, (random, _, remainingMs) =>
    changeNetworkConditions(generate(random), random.between(1_000, remainingMs + 1_000)),
  );
}

/**
 * The generator for each kind of fault. Add a new kind at the end, so that the runs of seeds
 * that do not pick it stay the same.
 */
export const GENERATORS: Readonly<Record<Fault, ActionGenerator>> = {
  [FAULT.messageLoss]: networkConditions((random) => ({
    drop: random.between(0.02, random.chance(0.3) ? 0.6 : 0.3),
  })),
  [FAULT.duplication]: networkConditions((random) => ({ duplicate: random.between(0.05, 0.5) })),
  [FAULT.highLatency]: networkConditions((random) => ({
    maxDelayMs: random.powerOfTen(...MS_EXPONENTS.latency),
  })),
  [FAULT.lateDatagrams]: networkConditions((random) => ({
    late: random.between(0.01, 0.2),
    lateMs: random.powerOfTen(...MS_EXPONENTS.lateDatagram),
  })),
  [FAULT.partitions]: atRandomTimes(3, (random, uids) => ({
    do: 'cut',
    links: pickCut(random, uids),
    forMs: random.powerOfTen(...MS_EXPONENTS.temporaryFault),
  })),
  [FAULT.crashes]: atRandomTimes(4, (random, uids) =>
    generateCrash(random, uids, { mayCutPower: false }),
  ),
  [FAULT.powerCuts]: atRandomTimes(4, (random, uids) =>
    generateCrash(random, uids, { mayCutPower: true }),
  ),
  [FAULT.failedSaves]: atRandomTimes(1, (random, uids) => ({
    do: 'fail save',
    uid: random.pick(uids),
    step: random.pick(SAVE_STEPS),
    downMs: pickDownMs(random),
  })),
  [FAULT.gracefulShutdowns]: atRandomTimes(
    2,
    (random, uids) => ({
      do: 'stop',
      uid: random.pick(uids),
      downMs: MAX_STOP_MS + pickDownMs(random),
    }),
    MAX_STOP_MS,
  ),
  [FAULT.processPauses]: atRandomTimes(2, (random, uids) => ({
    do: 'pause',
    uid: random.pick(uids),
    forMs: random.powerOfTen(...MS_EXPONENTS.pause),
  })),
  [FAULT.machineSleeps]: atRandomTimes(1, (random, uids) => ({
    do: 'sleep',
    uid: random.pick(uids),
    forMs: random.powerOfTen(...MS_EXPONENTS.temporaryFault),
  })),
  [FAULT.wallClockJumps]: atRandomTimes(3, (random, uids) => ({
    do: 'set clock',
    uid: random.pick(uids),
    byMs: random.between(-1, 1) * random.powerOfTen(...MS_EXPONENTS.wallClockJump),
  })),
  // Faults without actions are settings of the whole run, which `generateSchedule` applies.
  [FAULT.clockDrift]: () => [],
  [FAULT.extremeClockDrift]: () => [],
  [FAULT.masterTransfers]: atRandomTimes(4, (random, uids) => ({
    do: 'transfer',
    uid: random.pick(uids),
    to: random.pick(uids),
  })),
  [FAULT.leaseToggling]: atRandomTimes(1, (random) => ({
    do: 'switch',
    forMs: random.powerOfTen(...MS_EXPONENTS.temporaryFault),
  })),
  [FAULT.manyClients]: generateManyClients,
  [FAULT.loadBursts]: generateLoadBurst,
  [FAULT.faultyMinority]: generateFaultyMinority,
  [FAULT.slowDisks]: () => [],
  [FAULT.slowNetwork]: () => [],
  [FAULT.lostDisks]: atRandomTimes(2, (random, uids) => ({
    do: 'lose disk',
    uid: random.pick(uids),
    point: random.pick(CRASH_POINTS),
    skip: random.below(3),
    downMs: pickDownMs(random),
  })),
  [FAULT.bitFlips]: atRandomTimes(1, (random, uids) => ({
    do: 'flip bit',
    uid: random.pick(uids),
    downMs: pickDownMs(random),
  })),
  [FAULT.forgedMessages]: atRandomTimes(2, (random, uids) => ({
    do: 'forge',
    type: random.pick(FORGERIES),
    from: random.pick(uids),
    to: random.pick(uids),
  })),
  [FAULT.mismatchedLeaseFlags]: () => [],
  [FAULT.temporarilyEmptyDisks]: generateEmptyDisks,
  [FAULT.earlyRestarts]: generateEarlyRestart,
  [FAULT.fadingConnections]: generateFadingConnections,
  [FAULT.storms]: generateStorms,
};

export const FAULTS = Object.keys(GENERATORS) as readonly Fault[];

/**
 * Gives fewer than half of the servers a permanent fault in the middle of a round. Values are
 * submitted to them just before, and often some connections are cut until `healMs`.
 */
function generateFaultyMinority(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  const maxFaulty = Math.floor((uids.length - 1) / 2);
  if (maxFaulty === 0) return [];
  const faultyUids = new Set<Uid>();
  const count = 1 + random.below(maxFaulty);
  while (faultyUids.size < count) faultyUids.add(random.pick(uids));
  const roundMs = random.powerOfTen(...MS_EXPONENTS.round);
  const failureMs = Math.max(roundMs, healMs * random.between(0.5, 1));
  const permanentFaults = [...faultyUids].map((uid): Action => {
    const others = uids.filter((other) => other !== uid);
    const asItLeads = random.chance(0.5);
    const atMs = asItLeads ? failureMs - roundMs : failureMs;
    const fault = generatePermanentFault(random, others);
    return { atMs, do: 'spoil', uid, asItLeads, ...fault };
  });
  const receivers = [random.pick([...faultyUids])];
  if (random.chance(0.4)) receivers.push(random.pick(uids));
  const submits = receivers.map((to, index): Action => {
    const atMs = failureMs - random.between(0, roundMs);
    return { atMs, do: 'submit', to, value: `middle-${index}` };
  });
  const atMs = failureMs - random.between(0, roundMs);
  const cut: Action = { atMs, do: 'cut', links: pickCut(random, uids), forMs: healMs - atMs };
  const cuts = random.chance(0.4) ? [cut] : [];
  return [...submits, ...cuts, ...permanentFaults];
}

function generatePermanentFault(random: Random, others: readonly Uid[]): PermanentFault {
  const how = random.pick([
    'down',
    'cut off',
    'deaf',
    'mute',
    'heard by one',
    'paused',
    'slow disk',
    'slow network',
  ] as const);
  if (how === 'down') {
    const deferredPoints = CRASH_POINTS.filter((point) => point !== 'now');
    return { how, point: random.pick(deferredPoints), skip: random.below(3) };
  }
  if (how === 'heard by one') return { how, by: random.pick(others) };
  if (how === 'slow disk') return { how, saveMs: random.between(500, 2_000) };
  return { how };
}

/**
 * Generates restarts in which one or two servers come back without their state. Some other servers
 * crash at the same moment. Their downtimes differ, so they come back in any order.
 */
function generateEmptyDisks(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  const times = Array.from({ length: 1 + random.below(3) }, () => random.between(0, healMs));
  return times.flatMap((atMs) => {
    const first = random.pick(uids);
    const second = random.chance(0.3) ? random.pick(uids) : first;
    return uids.flatMap((uid): Action[] => {
      const downMs = pickDownMs(random);
      if (uid === first || uid === second) {
        return [
          {
            atMs,
            do: 'wipe disk',
            uid,
            downMs,
            leftover: random.pick(['nothing', 'ids'] as const),
          },
        ];
      }
      return random.chance(0.4) ? [] : [{ atMs, ...immediateCrash(uid), downMs }];
    });
  });
}

/**
 * Generates a read at the very start, when no server has a state. Another server restarts just
 * afterwards, and cannot reach the reader until `healMs`.
 */
function generateEarlyRestart(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  if (uids.length < 2) return [];
  const reader = random.pick(uids);
  const uid = random.pick(uids.filter((other) => other !== reader));
  // `generateClients` uses the names up to c4. In a store, the name selects the kind of read.
  const client = `c${5 + random.below(5)}`;
  const options = { server: reader, timeoutMs: 5_000, mayMove: true };
  const question = { type: 'read', isLocal: false } as const;
  const atMs = Math.min(healMs, random.powerOfTen(...MS_EXPONENTS.earlyRestart));
  return [
    { atMs: 0, do: 'ask', client, question, options },
    { atMs, ...immediateCrash(uid), downMs: pickDownMs(random) },
    { atMs, do: 'cut', links: [[uid, reader]], forMs: healMs - atMs },
  ];
}

/**
 * Generates connections that fade: one server hears the others late, and later they do not hear it
 * at all. As master, it learns late that its lease is chosen, and then cannot renew that lease.
 */
function generateFadingConnections(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  const uid = random.pick(uids);
  const others = uids.filter((other) => other !== uid);
  const incoming = others.map((other): [Uid, Uid] => [other, uid]);
  const outgoing = others.map((other): [Uid, Uid] => [uid, other]);
  const cutMs = healMs * random.between(0.2, 0.5);
  const delayMs = cutMs / 4;
  const lateMs = random.between(2_000, 8_000);
  return [
    { atMs: delayMs, do: 'delay', links: incoming, lateMs, forMs: healMs - delayMs },
    { atMs: cutMs, do: 'cut', links: outgoing, forMs: healMs - cutMs },
  ];
}

function generateCrash(
  random: Random,
  uids: readonly Uid[],
  { mayCutPower }: { readonly mayCutPower: boolean },
): UntimedAction {
  return {
    do: 'crash',
    uid: random.pick(uids),
    point: random.pick(CRASH_POINTS),
    power: mayCutPower && random.chance(0.7),
    skip: random.below(3),
    downMs: pickDownMs(random),
  };
}

/** Picks a downtime, from too short to be noticed to longer than a lease. */
function pickDownMs(random: Random): number {
  return random.powerOfTen(...MS_EXPONENTS.downtime);
}

/**
 * Picks a cut: one direction of one connection, one isolated server, or a split into two groups.
 */
function pickCut(random: Random, uids: readonly Uid[]): [Uid, Uid][] {
  const isLeft = new Map(uids.map((uid) => [uid, random.chance(0.5)]));
  const isolatedUid = random.pick(uids);
  const kind = random.pick(['one direction', 'isolated server', 'partition'] as const);
  const pairs = uids.flatMap((a) => uids.filter((b) => b !== a).map((b): [Uid, Uid] => [a, b]));
  if (kind === 'one direction') return pairs.length === 0 ? [] : [random.pick(pairs)];
  if (kind === 'isolated server') {
    return pairs.filter(([a, b]) => a === isolatedUid || b === isolatedUid);
  }
  return pairs.filter(([a, b]) => isLeft.get(a) !== isLeft.get(b));
}
