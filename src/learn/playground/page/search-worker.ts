/// <reference lib="dom" />
/**
 * Searches for an invariant violation in a Web Worker, so that the page stays responsive and the
 * user can cancel the search.
 *
 * The search simulates one random seed after another, with one rule of the protocol disabled (a
 * deliberate *bug*). It tries to return the failing run as a story that the page can replay.
 */

import { findBug } from '../../../simulator/bugs/all.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import { type FoundViolation, trySeed } from '../find-violation.ts';
import { startWorker } from './worker.ts';

/** The worker is trying a seed, or is `shrinking` its run, which violates an invariant. */
export interface SeedReport {
  readonly kind: 'seed' | 'shrinking';
  readonly seed: number;
  /** How far the shrinking has come. */
  readonly step?: string;
}

/** A progress report from the worker. */
export type SearchProgress =
  | SeedReport
  /** The search is over. If `found` is null, none that it tried, up to `seeds`, has failed. */
  | { readonly kind: 'found'; readonly found: FoundViolation | null; readonly seeds: number }
  /** An error has ended the search. */
  | { readonly kind: 'failed'; readonly why: string };

const MAX_SEEDS = 5_000;
/**
 * If a failing run cannot be replayed as a story, the search continues with the next seed. After
 * this many such runs, it stops and reports the first one.
 */
const MAX_WITHOUT_STORY = 8;
/** The number of seeds between two progress reports. */
const SEEDS_PER_REPORT = 10;
/** The least time between two reports on shrinking, because the page renders after each. */
const REPORT_INTERVAL_MS = 250;

/** Starts a search on servers with the bug `name`. Returns a function that cancels the search. */
export function startViolationSearch(
  name: string,
  onProgress: (progress: SearchProgress) => void,
): () => void {
  const fail = (why: string) => onProgress({ kind: 'failed', why });
  return startWorker(name, (data) => onProgress(data as SearchProgress), fail);
}

/** Runs the search inside the worker, and posts its progress to the page. */
export function runViolationSearch(name: string): void {
  const bug = findBug(name);
  const report = (progress: SearchProgress) => postMessage(progress);
  if (bug === null) {
    return report({ kind: 'failed', why: `cannot disable the unknown protocol rule "${name}"` });
  }
  let withoutStory: FoundViolation | null = null;
  let failures = 0;
  // No story can show a violation of liveness, so that search stops at the first failing seed.
  const breaksOnlyLiveness = bug.invariants.every((number) => number === INVARIANT.liveness);
  const maxFailures = breaksOnlyLiveness ? 1 : MAX_WITHOUT_STORY;
  const { firstSeed = 1 } = bug;
  for (let seed = firstSeed; seed <= MAX_SEEDS && failures < maxFailures; seed += 1) {
    if ((seed - firstSeed) % SEEDS_PER_REPORT === 0) report({ kind: 'seed', seed });
    let reportedAtMs = Number.NEGATIVE_INFINITY;
    const show = (step: string) => {
      if (performance.now() - reportedAtMs < REPORT_INTERVAL_MS) return;
      reportedAtMs = performance.now();
      report({ kind: 'shrinking', seed, step });
    };
    const violation = trySeed(bug, seed, () => report({ kind: 'shrinking', seed }), show);
    if (violation === null) continue;
    if (violation.story !== null) return report({ kind: 'found', found: violation, seeds: seed });
    withoutStory ??= violation;
    failures += 1;
  }
  report({ kind: 'found', found: withoutStory, seeds: MAX_SEEDS });
}
