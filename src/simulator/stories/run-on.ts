/** Lets a story go on after its end, so that a verdict can tell a delay from a lasting failure. */
import type { Uid } from '../../composable-paxos.ts';
import type { StoryInterpreter } from './story.ts';

/** Far longer than any timer of a server. */
export const RUN_ON_MINUTES = 10;
const STEP_MS = 100;

export interface RunOn {
  /** How long the servers took to reach the instance; null if they did not. */
  readonly afterMs: number | null;
  /** The servers that are down. A running quorum must do without them, so they stay down. */
  readonly down: readonly Uid[];
}

/**
 * Ends all faults but crashes. Then lets time pass, and delivers every message, until the servers
 * `uids` have reached an instance.
 */
export function runOn(
  story: StoryInterpreter,
  uids: readonly Uid[],
  instanceNumber: number,
): RunOn {
  const machines = [...(story.world?.machines.values() ?? [])];
  story.execute('mend');
  for (const { uid, processState } of machines) {
    if (processState === 'paused') story.execute(`resume ${uid}`);
    if (processState === 'asleep') story.execute(`wake ${uid}`);
  }
  const down = machines.filter(({ replica }) => replica === null).map(({ uid }) => uid);
  const hasArrived = (uid: Uid) =>
    (story.machine(uid).replica?.instanceNumber ?? 0) >= instanceNumber;
  for (let afterMs = 0; afterMs <= RUN_ON_MINUTES * 60_000; afterMs += STEP_MS) {
    story.execute('deliver all');
    if (uids.every(hasArrived)) return { afterMs, down };
    story.execute(`wait ${STEP_MS}`);
  }
  return { afterMs: null, down };
}
