/**
 * Schedules for leaderless clusters, without the faults that need a master. Half of the schedules
 * test compaction with *absences*: periods in which one server is down or cut off while the others
 * go on.
 *
 * A leaderless server must remember its votes in many instances, until a snapshot replaces them.
 * Bugs in that code show only if a server was away for so long that the others have compacted the
 * instances it lacks. That is rare under a random mix of faults. So a schedule with absences has
 * few other faults.
 *
 * An absence has three phases:
 *
 *   1. One server is down while the others are busy.
 *   2. That server restarts and gets commands from clients. It can send to its peers, but receives
 *      nothing from them. So the others finish (recover) the instances that it starts, some of them
 *      as no-ops.
 *   3. The server installs a snapshot and is killed. In some absences it survives instead, and gets
 *      late replies about instances that the snapshot has replaced.
 */
import type { Uid } from '../../composable-paxos.ts';
import { Random } from '../world/random.ts';
import {
  type Action,
  changeNetworkConditions,
  immediateCrash,
  isClientOperation,
  type Schedule,
} from './actions.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { isProbeAction } from './load.ts';
import { generateSchedule } from './schedule.ts';

/** Faults that do not apply: this mode has no master, no leases, and no recovery of a lost disk. */
export const FAULTS_NOT_IN_EPAXOS: readonly Fault[] = [
  FAULT.masterTransfers,
  FAULT.leaseToggling,
  FAULT.mismatchedLeaseFlags,
  FAULT.lostDisks,
];
/** The minimum time allotted to an absence, including the time to catch up afterwards. */
const ABSENCE_MS = 8_000;
/** The share of absences after which replies arrive late. */
const LATE_REPLIES_SHARE = 0.4;
/** The probability that a schedule with absences keeps each of its other kinds of fault. */
const OTHER_FAULT_PROBABILITY = 0.2;

/** Generates the schedule for a seed. If `faults` is null, the seed also selects the faults. */
export function generateLeaderlessSchedule(
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  const random = new Random(seed, 'absences');
  const hasAbsences = faults === null && servers > 2 && random.chance(0.5);
  const faultMix = faults ?? generateSchedule(seed, servers, seconds, null).faults;
  const applicableFaults = faultMix.filter((fault) => !FAULTS_NOT_IN_EPAXOS.includes(fault));
  if (!hasAbsences) return generateSchedule(seed, servers, seconds, applicableFaults);
  const sampledFaults = applicableFaults.filter(() => random.chance(OTHER_FAULT_PROBABILITY));
  const schedule = generateSchedule(seed, servers, seconds, sampledFaults);
  // Absences come with their own writes. Of the other actions, keep only the faults and the probes.
  const otherActions = schedule.actions.filter(
    (action) => !isClientOperation(action) && (action.do !== 'submit' || isProbeAction(action)),
  );
  // A separate random stream, so that these choices do not shift the others.
  const lateRandom = new Random(seed, 'late answers');
  const actions = [...generateAbsences(random, lateRandom, schedule), ...otherActions];
  return { ...schedule, actions: actions.sort((a, b) => a.atMs - b.atMs) };
}

function generateAbsences(
  random: Random,
  lateRandom: Random,
  { uids, healMs }: Schedule,
): readonly Action[] {
  const count = Math.max(1, Math.floor(healMs / ABSENCE_MS));
  const durationMs = healMs / count;
  const startTimes = Array.from({ length: count }, (_, index) => index * durationMs);
  return startTimes.flatMap((fromMs) =>
    lateRandom.chance(LATE_REPLIES_SHARE)
      ? generateAbsenceWithLateReplies(lateRandom, uids, fromMs, durationMs)
      : generateAbsence(random, uids, fromMs, durationMs),
  );
}

/**
 * Generates an absence with late replies. The server restarts and proposes its own commands. Only
 * the first replies reach it. They are delayed so long that a snapshot has often replaced their
 * instances by then.
 */
function generateAbsenceWithLateReplies(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  durationMs: number,
): readonly Action[] {
  const absentUid = random.pick(uids);
  const others = uids.filter((uid) => uid !== absentUid);
  const links = others.map((uid) => [uid, absentUid] as const);
  const restartAtMs = fromMs + durationMs * random.between(0.1, 0.2);
  const cutAtMs = restartAtMs + random.powerOfTen(2, 3); // 100 ms to 1 s
  const reconnectAtMs = cutAtMs + durationMs * random.between(0.2, 0.4);
  const endMs = fromMs + durationMs;
  const maxDelayMs = endMs - restartAtMs;
  const crash = immediateCrash(absentUid);
  return [
    { ...crash, atMs: fromMs, downMs: restartAtMs - fromMs },
    ...generateSubmits(random, 12, others, fromMs, restartAtMs),
    {
      atMs: restartAtMs,
      do: 'delay',
      links,
      lateMs: maxDelayMs,
      forMs: cutAtMs - restartAtMs,
    },
    { atMs: restartAtMs, ...changeNetworkConditions({ duplicate: 0.5 }, cutAtMs - restartAtMs) },
    ...generateSubmits(random, 6, [absentUid], restartAtMs, cutAtMs),
    { atMs: cutAtMs, do: 'cut', links, forMs: reconnectAtMs - cutAtMs },
    ...generateSubmits(random, 16, others, cutAtMs, reconnectAtMs),
    ...generateSubmits(random, 2, uids, reconnectAtMs, endMs),
  ];
}

/**
 * Generates `minCount` to `2 * minCount` writes at random times, each to one of the servers `to`. A
 * simulated server takes a snapshot every few instances, so a large `minCount` causes compaction.
 */
function generateSubmits(
  random: Random,
  minCount: number,
  to: readonly Uid[],
  sinceMs: number,
  untilMs: number,
): readonly Action[] {
  return Array.from({ length: minCount + random.below(minCount + 1) }, (): Action => {
    const atMs = random.between(sinceMs, untilMs);
    return { atMs, do: 'submit', to: random.pick(to), value: `w${Math.round(atMs * 1_000)}` };
  });
}

/** Generates an absence that ends with a crash right after the server has installed a snapshot. */
function generateAbsence(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  durationMs: number,
): readonly Action[] {
  const absentUid = random.pick(uids);
  const others = uids.filter((uid) => uid !== absentUid);
  const randomDelayMs = () => random.powerOfTen(0.5, 3); // 3 ms to 1 s
  const idleAtMs = fromMs + durationMs * random.between(0, 0.05);
  const crashAtMs = idleAtMs + durationMs * random.between(0, 0.1);
  const restartAtMs = crashAtMs + durationMs * random.between(0.1, 0.2);
  const busyAtMs = restartAtMs + randomDelayMs();
  const reconnectAtMs = busyAtMs + durationMs * random.between(0.1, 0.3);
  const endMs = fromMs + durationMs;
  const lossyForMs = (endMs - reconnectAtMs) / 2;
  const drop = random.between(0, 0.6);
  const conditions = { drop, duplicate: 0.2, late: 0.1, lateMs: 2 * randomDelayMs() };
  const submits = (minCount: number, to: readonly Uid[], sinceMs: number, untilMs: number) =>
    generateSubmits(random, minCount, to, sinceMs, untilMs);
  const crash = immediateCrash(absentUid);
  const links = others.map((uid) => [uid, absentUid] as const);
  return [
    ...submits(1, [absentUid], fromMs, idleAtMs),
    // These writes make the other servers compact the absent server's instances.
    ...submits(8, others, idleAtMs, crashAtMs),
    { ...crash, atMs: crashAtMs, downMs: restartAtMs - crashAtMs },
    ...submits(12, others, crashAtMs, restartAtMs),
    { atMs: restartAtMs, do: 'cut', links, forMs: reconnectAtMs - restartAtMs },
    ...submits(1, [absentUid], restartAtMs, busyAtMs),
    ...submits(5, others, restartAtMs, busyAtMs),
    ...submits(1, [absentUid], busyAtMs, reconnectAtMs),
    // This crash makes the absent server forget its commands.
    { ...crash, atMs: random.between(busyAtMs, reconnectAtMs), downMs: randomDelayMs() },
    { atMs: reconnectAtMs, ...changeNetworkConditions(conditions, lossyForMs) },
    { ...crash, atMs: reconnectAtMs, downMs: randomDelayMs(), onceInstalled: true },
    ...submits(2, uids, reconnectAtMs + lossyForMs, endMs),
  ];
}
