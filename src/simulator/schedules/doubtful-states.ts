/** Adds the faults that make servers wait for their peers: see `layers/lost-disk/vouching.ts`. */

import { Random } from '../world/random.ts';
import { type Action, immediateCrash, type Schedule } from './actions.ts';
import { FAULT } from './fault-names.ts';

const UNFOUNDED_SHARE = 0.4;
/** Ranges for `Random.powerOfTen`, in milliseconds. */
const MS_EXPONENTS = {
  /** From the start of a wait to a crash: 0.1 ms to 300 ms. */
  crash: [-1, 2.5],
  down: [1, 3.7], // 10 ms to 5 s
  backupAge: [1, 4], // 10 ms to 10 s
} as const;

/** Adds a founding, old copies and moves to a schedule that has wiped disks. */
export function withDoubtfulStates(schedule: Schedule): Schedule {
  const { seed, uids, faults, healMs } = schedule;
  if (!faults.includes(FAULT.temporarilyEmptyDisks) || uids.length === 1) return schedule;
  const random = new Random(seed, 'doubtful states');
  const pickDownMs = () => random.powerOfTen(...MS_EXPONENTS.down);
  /** Crashes some servers soon after `fromMs`, with or without a power cut. */
  const crashesAfter = (fromMs: number) =>
    uids
      .filter(() => random.chance(0.5))
      .map((uid): Action => {
        const atMs = fromMs + random.powerOfTen(...MS_EXPONENTS.crash);
        return { atMs, ...immediateCrash(uid), power: random.chance(0.5), downMs: pickDownMs() };
      });
  const added: Action[] = [];
  for (let count = 1 + random.below(3); count > 0; count -= 1) {
    const uid = random.pick(uids);
    const atMs = random.between(0, healMs);
    const backupMs = Math.max(0, atMs - random.powerOfTen(...MS_EXPONENTS.backupAge));
    const downMs = pickDownMs();
    added.push(
      { atMs: backupMs, do: 'back up', uid },
      { atMs, do: 'wipe disk', uid, downMs, leftover: 'old copy' },
    );
    if (random.chance(0.5)) {
      added.push(...crashesAfter(atMs));
      continue;
    }
    // The worst case: a server that has missed the later votes returns as the witnesses go down.
    const others = uids.filter((other) => other !== uid);
    const absent = random.pick(others);
    for (const other of others) {
      const [fromMs, forMs] = other === absent ? [backupMs, atMs - backupMs] : [atMs, downMs];
      added.push({ atMs: fromMs, ...immediateCrash(other), downMs: forMs });
    }
  }
  // A server waits for all its peers, so these faults need every server to come back.
  const allReturn = schedule.founders === undefined && !faults.includes(FAULT.faultyMinority);
  const isUnfounded = allReturn && random.chance(UNFOUNDED_SHARE);
  if (isUnfounded) added.push(...crashesAfter(0));
  // A peer that has lost its disk cannot vouch for a copy, and cannot rejoin without it.
  if (allReturn && !faults.includes(FAULT.lostDisks)) {
    const atMs = random.between(0, healMs);
    const downMs = pickDownMs();
    for (const uid of uids)
      if (random.chance(0.6)) added.push({ atMs, do: 'move files', uid, downMs });
    added.push(...crashesAfter(atMs + downMs));
  }
  const actions = [...schedule.actions, ...added.filter(({ atMs }) => atMs < healMs)];
  return { ...schedule, isUnfounded, actions: actions.sort((a, b) => a.atMs - b.atMs) };
}
