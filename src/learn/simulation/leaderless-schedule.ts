/**
 * Schedules for leaderless (EPaxos) clusters, without the faults that need a master. Half of them
 * concentrate on *absences*, which test compaction.
 *
 * A leaderless server must remember its votes in many instances, until a snapshot replaces them.
 * Bugs in that code show only if a server was away for so long that the others have compacted the
 * instances it lacks. Under a random mix of faults that is rare, so little else happens during an
 * absence. A server is down while the others are busy. Then it gets commands and can send but not
 * receive, so the others recover its instances, some of them as no-ops. Then it installs a snapshot
 * and is killed. In some absences it survives instead, and gets late replies about instances that
 * the snapshot has replaced.
 */
import type { Uid } from '../../composable-paxos.ts';
import { Random } from './random.ts';
import { type Action, type Fault, generateSchedule, isProbe, type Schedule } from './schedule.ts';

/** Faults that do not apply: there are no masters, no mode flags, and no rejoin after disk loss. */
const EXCLUDED_FAULTS: readonly Fault[] = ['transfers', 'switches', 'mixed flags', 'lost disks'];
/** The minimum duration of an absence, including the recovery after it. */
const ABSENCE_MS = 8_000;
/** The share of absences after which answers arrive late. */
const LATE_SHARE = 0.4;

export function generateLeaderlessSchedule(
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  const random = new Random(seed, 'absences');
  const hasAbsences = faults === null && servers > 2 && random.chance(0.5);
  const faultMix = faults ?? generateSchedule(seed, servers, seconds, null).faults;
  const applicableFaults = faultMix.filter((fault) => !EXCLUDED_FAULTS.includes(fault));
  if (!hasAbsences) return generateSchedule(seed, servers, seconds, applicableFaults);
  const sampledFaults = applicableFaults.filter(() => random.chance(0.2));
  const schedule = generateSchedule(seed, servers, seconds, sampledFaults);
  // Absences bring their own load. Keep only the faults, and the probes that check liveness.
  const otherActions = schedule.actions.filter(
    (action) => action.do !== 'ask' && (action.do !== 'submit' || isProbe(action.value)),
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
    lateRandom.chance(LATE_SHARE)
      ? generateLateAnswers(lateRandom, uids, fromMs, durationMs)
      : generateAbsence(random, uids, fromMs, durationMs),
  );
}

/**
 * Generates an absence with late replies. The server restarts and proposes its own commands. Only
 * the first replies reach it, and so late that a snapshot has often replaced those instances.
 */
function generateLateAnswers(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  durationMs: number,
): readonly Action[] {
  const absentUid = random.pick(uids);
  const others = uids.filter((uid) => uid !== absentUid);
  const inbound = others.map((uid) => [uid, absentUid] as const);
  const restartMs = fromMs + durationMs * random.between(0.1, 0.2);
  const cutMs = restartMs + 10 ** random.between(2, 3);
  const reconnectMs = cutMs + durationMs * random.between(0.2, 0.4);
  const endMs = fromMs + durationMs;
  const lateMs = endMs - restartMs;
  const crash = { do: 'crash', uid: absentUid, point: 'now', power: false, skip: 0 } as const;
  return [
    { ...crash, atMs: fromMs, downMs: restartMs - fromMs },
    ...generateSubmits(random, 12, others, fromMs, restartMs),
    { atMs: restartMs, do: 'delay', links: inbound, lateMs, forMs: cutMs - restartMs },
    // A `weather` action changes the network conditions, and `links` are network connections.
    { atMs: restartMs, do: 'weather', conditions: { duplicate: 0.5 }, forMs: cutMs - restartMs },
    ...generateSubmits(random, 6, [absentUid], restartMs, cutMs),
    { atMs: cutMs, do: 'cut', links: inbound, forMs: reconnectMs - cutMs },
    ...generateSubmits(random, 16, others, cutMs, reconnectMs),
    ...generateSubmits(random, 2, uids, reconnectMs, endMs),
  ];
}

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

function generateAbsence(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  durationMs: number,
): readonly Action[] {
  const absentUid = random.pick(uids);
  const others = uids.filter((uid) => uid !== absentUid);
  const randomDelayMs = () => 10 ** random.between(0.5, 3);
  const idleMs = fromMs + durationMs * random.between(0, 0.05);
  const crashMs = idleMs + durationMs * random.between(0, 0.1);
  const restartMs = crashMs + durationMs * random.between(0.1, 0.2);
  const busyMs = restartMs + randomDelayMs();
  const reconnectMs = busyMs + durationMs * random.between(0.1, 0.3);
  const endMs = fromMs + durationMs;
  const lossyMs = (endMs - reconnectMs) / 2;
  const drop = random.between(0, 0.6);
  const conditions = { drop, duplicate: 0.2, late: 0.1, lateMs: 2 * randomDelayMs() };
  const submits = (minCount: number, to: readonly Uid[], sinceMs: number, untilMs: number) =>
    generateSubmits(random, minCount, to, sinceMs, untilMs);
  const crash = { do: 'crash', uid: absentUid, point: 'now', power: false, skip: 0 } as const;
  const inbound = others.map((uid) => [uid, absentUid] as const);
  return [
    ...submits(1, [absentUid], fromMs, idleMs),
    ...submits(8, others, idleMs, crashMs), // so that its own instances are compacted
    { ...crash, atMs: crashMs, downMs: restartMs - crashMs },
    ...submits(12, others, crashMs, restartMs),
    { atMs: restartMs, do: 'cut', links: inbound, forMs: reconnectMs - restartMs },
    ...submits(1, [absentUid], restartMs, busyMs),
    ...submits(5, others, restartMs, busyMs),
    ...submits(1, [absentUid], busyMs, reconnectMs),
    // This crash makes the absent server forget its commands.
    { ...crash, atMs: random.between(busyMs, reconnectMs), downMs: randomDelayMs() },
    { atMs: reconnectMs, do: 'weather', conditions, forMs: lossyMs },
    { ...crash, atMs: reconnectMs, downMs: randomDelayMs(), onceInstalled: true },
    ...submits(2, uids, reconnectMs + lossyMs, endMs),
  ];
}
