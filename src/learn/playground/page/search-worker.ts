/// <reference lib="dom" />
/**
 * Searches for an invariant violation in a Web Worker, so that the page stays responsive and the
 * user can cancel the search.
 *
 * The search simulates one random seed after another, with one rule of the protocol disabled. It
 * tries to return the failing run as a story: a script of simulator commands that the page can
 * replay.
 */
import { findBug } from '../../simulation/broken/all.ts';
import { type FoundViolation, trySeed } from '../find-violation.ts';
import { startWorker } from './worker.ts';

/**
 * A progress report from the worker. `seed`: this seed is being tried. `fell`: it has failed, and
 * its schedule is being minimised. `found`: the search is over; the result is null if no seed
 * failed.
 */
export type SearchProgress =
  | { readonly kind: 'seed' | 'fell'; readonly seed: number }
  | { readonly kind: 'found'; readonly found: FoundViolation | null; readonly seeds: number }
  | { readonly kind: 'failed'; readonly why: string };

const MAX_SEEDS = 5_000;
/** The search skips violations that no story reproduces, but gives up after this many. */
const MAX_WITHOUT_STORY = 8;
/**
 * The liveness invariant. A story cannot show its violation, so the search stops at the first
 * failing seed.
 */
const LIVENESS_INVARIANT = 10;
/** The number of seeds between two progress reports. */
const SEEDS_PER_REPORT = 10;

/** Starts a search with the broken rule `name`. Returns a function that cancels the search. */
export function startViolationSearch(
  name: string,
  onProgress: (progress: SearchProgress) => void,
): () => void {
  const fail = (reason: string) => onProgress({ kind: 'failed', why: reason });
  return startWorker(name, (data) => onProgress(data as SearchProgress), fail);
}

/** Runs the search inside the worker, and posts its progress to the page. */
export function runViolationSearch(name: string): void {
  const broken = findBug(name);
  const report = (progress: SearchProgress) => postMessage(progress);
  if (broken === null) return report({ kind: 'failed', why: `there is no rule named "${name}"` });
  let withoutStory: FoundViolation | null = null;
  let failures = 0;
  const maxFailures = broken.invariants.every((invariant) => invariant === LIVENESS_INVARIANT)
    ? 1
    : MAX_WITHOUT_STORY;
  for (let seed = 1; seed <= MAX_SEEDS && failures < maxFailures; seed += 1) {
    if (seed % SEEDS_PER_REPORT === 1) report({ kind: 'seed', seed });
    const found = trySeed(broken, seed, () => report({ kind: 'fell', seed }));
    if (found === null) continue;
    if (found.story !== null) return report({ kind: 'found', found, seeds: seed });
    withoutStory ??= found;
    failures += 1;
  }
  report({ kind: 'found', found: withoutStory, seeds: MAX_SEEDS });
}
