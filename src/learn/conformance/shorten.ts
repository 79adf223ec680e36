/** Shortens a run that fails, by taking faults and clients out of its plan. */
import type { Episode, RunPlan } from '../textbook/run-plan.ts';

/**
 * Runs a plan, for at most `maxWork` turns and messages. Returns the work that it has done, and
 * whether it has ended in the mistake that is being shortened.
 */
export type Attempt = (plan: RunPlan, maxWork: number) => Promise<{ work: number; fails: boolean }>;

/** The work of all attempts together. It is no time, so the result is the same on every machine. */
const WORK_BUDGET = 200_000;

/** Returns the shortest plan that it finds. `work` is that of the run of `plan`. */
export async function shorten(plan: RunPlan, work: number, attempt: Attempt): Promise<RunPlan> {
  let best = { plan, work };
  let budget = WORK_BUDGET;
  // After a success, go on at the same place of the new list. End after a whole round without one.
  for (let index = 0, failures = 0; budget > 0; ) {
    const candidates = listSimplerPlans(best.plan);
    const candidate = candidates[index % candidates.length];
    if (candidate === undefined || failures >= candidates.length) break;
    const result = await attempt(candidate, best.work);
    budget -= result.work;
    if (result.fails) {
      best = { plan: candidate, work: result.work };
      failures = 0;
    } else {
      index += 1;
      failures += 1;
    }
  }
  return best.plan;
}

/** Returns the plans that are simpler in one way. Those that would save most come first. */
function listSimplerPlans(plan: RunPlan): RunPlan[] {
  const { episodes, conditions, clientCount, requestsPerClient, crashInSave } = plan;
  const half = Math.ceil(episodes.length / 2);
  const changes: (Partial<RunPlan> | false)[] = [
    half > 1 && { episodes: episodes.slice(half) },
    half > 1 && { episodes: episodes.slice(0, half) },
    ...episodes.map((_, index) => ({ episodes: episodes.toSpliced(index, 1) })),
    clientCount > 1 && { clientCount: clientCount - 1 },
    requestsPerClient > 1 && { requestsPerClient: Math.floor(requestsPerClient / 2) },
    crashInSave > 0 && { crashInSave: 0 },
    ...(['duplicate', 'late', 'drop'] as const).map((fault) => {
      return conditions[fault] > 0 && { conditions: { ...conditions, [fault]: 0 } };
    }),
    ...episodes.flatMap((episode, index) => {
      return listSimplerEpisodes(episode).map((one) => ({ episodes: episodes.with(index, one) }));
    }),
  ];
  return changes.flatMap((change) => (change ? { ...plan, ...change } : []));
}

function listSimplerEpisodes(episode: Episode): Episode[] {
  const changes = [
    episode.cuts.length > 0 && { cuts: [] },
    episode.crash !== null && { crash: null },
    episode.calmMs > 1_000 && { calmMs: Math.floor(episode.calmMs / 2) },
  ];
  return changes.flatMap((change) => (change ? { ...episode, ...change } : []));
}
