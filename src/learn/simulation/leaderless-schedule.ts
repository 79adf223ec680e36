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
import { type Action, drawSchedule, type Fault, isProbe, type Schedule } from './schedule.ts';

/** Faults that do not apply: there are no masters, no mode flags, and no rejoin after disk loss. */
const LEFT_OUT: readonly Fault[] = ['transfers', 'switches', 'mixed flags', 'lost disks'];
/** The minimum duration of an absence, including the recovery after it. */
const ABSENCE_MS = 8_000;
/** The share of absences after which answers arrive late. */
const LATE_SHARE = 0.4;

export function drawLeaderlessSchedule(
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  const random = new Random(seed, 'absences');
  const isAboutAbsences = faults === null && servers > 2 && random.chance(0.5);
  const drawn = faults ?? drawSchedule(seed, servers, seconds, null).faults;
  const kept = drawn.filter((fault) => !LEFT_OUT.includes(fault));
  if (!isAboutAbsences) return drawSchedule(seed, servers, seconds, kept);
  const few = kept.filter(() => random.chance(0.2));
  const schedule = drawSchedule(seed, servers, seconds, few);
  const others = schedule.actions.filter(
    (action) => action.do !== 'ask' && (action.do !== 'submit' || isProbe(action.value)),
  );
  const lateness = new Random(seed, 'late answers');
  const actions = [...drawAbsences(random, lateness, schedule), ...others];
  return { ...schedule, actions: actions.sort((a, b) => a.atMs - b.atMs) };
}

function drawAbsences(
  random: Random,
  lateness: Random,
  { uids, healMs }: Schedule,
): readonly Action[] {
  const count = Math.max(1, Math.floor(healMs / ABSENCE_MS));
  const lastsMs = healMs / count;
  const turns = Array.from({ length: count }, (_, turn) => turn * lastsMs);
  return turns.flatMap((fromMs) =>
    lateness.chance(LATE_SHARE)
      ? drawLateAnswers(lateness, uids, fromMs, lastsMs)
      : drawAbsence(random, uids, fromMs, lastsMs),
  );
}

/**
 * Generates an absence with late replies. The server restarts and proposes its own commands. Only
 * the first replies reach it, and so late that a snapshot has often replaced those instances.
 */
function drawLateAnswers(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  lastsMs: number,
): readonly Action[] {
  const away = random.pick(uids);
  const others = uids.filter((uid) => uid !== away);
  const links = others.map((uid) => [uid, away] as const);
  const backMs = fromMs + lastsMs * random.between(0.1, 0.2);
  const deafMs = backMs + 10 ** random.between(2, 3);
  const hearsMs = deafMs + lastsMs * random.between(0.2, 0.4);
  const endMs = fromMs + lastsMs;
  const lateMs = endMs - backMs;
  const crash = { do: 'crash', uid: away, point: 'now', power: false, skip: 0 } as const;
  return [
    { ...crash, atMs: fromMs, downMs: backMs - fromMs },
    ...drawSubmits(random, 12, others, fromMs, backMs),
    { atMs: backMs, do: 'delay', links, lateMs, forMs: deafMs - backMs },
    { atMs: backMs, do: 'weather', conditions: { duplicate: 0.5 }, forMs: deafMs - backMs },
    ...drawSubmits(random, 6, [away], backMs, deafMs),
    { atMs: deafMs, do: 'cut', links, forMs: hearsMs - deafMs },
    ...drawSubmits(random, 16, others, deafMs, hearsMs),
    ...drawSubmits(random, 2, uids, hearsMs, endMs),
  ];
}

function drawSubmits(
  random: Random,
  least: number,
  to: readonly Uid[],
  sinceMs: number,
  untilMs: number,
): readonly Action[] {
  return Array.from({ length: least + random.below(least + 1) }, (): Action => {
    const atMs = random.between(sinceMs, untilMs);
    return { atMs, do: 'submit', to: random.pick(to), value: `w${Math.round(atMs * 1_000)}` };
  });
}

function drawAbsence(
  random: Random,
  uids: readonly Uid[],
  fromMs: number,
  lastsMs: number,
): readonly Action[] {
  const away = random.pick(uids);
  const others = uids.filter((uid) => uid !== away);
  const soon = () => 10 ** random.between(0.5, 3);
  const idleMs = fromMs + lastsMs * random.between(0, 0.05);
  const goesMs = idleMs + lastsMs * random.between(0, 0.1);
  const backMs = goesMs + lastsMs * random.between(0.1, 0.2);
  const busyMs = backMs + soon();
  const hearsMs = busyMs + lastsMs * random.between(0.1, 0.3);
  const endMs = fromMs + lastsMs;
  const lossyMs = (endMs - hearsMs) / 2;
  const drop = random.between(0, 0.6);
  const conditions = { drop, duplicate: 0.2, late: 0.1, lateMs: 2 * soon() };
  const submits = (least: number, to: readonly Uid[], sinceMs: number, untilMs: number) =>
    drawSubmits(random, least, to, sinceMs, untilMs);
  const crash = { do: 'crash', uid: away, point: 'now', power: false, skip: 0 } as const;
  const deaf = others.map((uid) => [uid, away] as const);
  return [
    ...submits(1, [away], fromMs, idleMs),
    ...submits(8, others, idleMs, goesMs), // it compacts its own instances
    { ...crash, atMs: goesMs, downMs: backMs - goesMs },
    ...submits(12, others, goesMs, backMs),
    { atMs: backMs, do: 'cut', links: deaf, forMs: hearsMs - backMs },
    ...submits(1, [away], backMs, busyMs),
    ...submits(5, others, backMs, busyMs),
    ...submits(1, [away], busyMs, hearsMs),
    { ...crash, atMs: random.between(busyMs, hearsMs), downMs: soon() }, // it forgets the commands
    { atMs: hearsMs, do: 'weather', conditions, forMs: lossyMs },
    { ...crash, atMs: hearsMs, downMs: soon(), onceInstalled: true },
    ...submits(2, uids, hearsMs + lossyMs, endMs),
  ];
}
