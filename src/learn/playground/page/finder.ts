/// <reference lib="dom" />
/**
 * Searches for an invariant violation in a Web Worker, so that the page stays responsive and the
 * user can cancel the search.
 */
import { breakNamed } from '../../simulation/broken/all.ts';
import { type Found, trySeed } from '../find.ts';
import { startWorker } from './worker.ts';

/**
 * A progress report from the worker. `seed`: this seed is being tried. `fell`: it has failed, and
 * its schedule is being minimised. `found`: the search is over; the result is null if no seed
 * failed.
 */
export type News =
  | { readonly kind: 'seed' | 'fell'; readonly seed: number }
  | { readonly kind: 'found'; readonly found: Found | null; readonly seeds: number }
  | { readonly kind: 'failed'; readonly why: string };

const MOST_SEEDS = 5_000;
/** The search skips violations that no story reproduces, but gives up after this many. */
const MOST_UNTOLD = 8;
/**
 * The liveness invariant. A story cannot show its violation, so the search stops at the first
 * failing seed.
 */
const HEALING = 10;
/** The number of seeds between two progress reports. */
const SAID_EVERY = 10;

/** Starts a search with the broken rule `name`. Returns a function that cancels the search. */
export function lookFor(name: string, hear: (news: News) => void): () => void {
  const fail = (why: string) => hear({ kind: 'failed', why });
  return startWorker(name, (data) => hear(data as News), fail);
}

/** Runs the search inside the worker, and posts its progress to the page. */
export function findAsWorker(name: string): void {
  const broken = breakNamed(name);
  const say = (news: News) => postMessage(news);
  if (broken === null) return say({ kind: 'failed', why: 'there is no such rule' });
  let untold: Found | null = null;
  let falls = 0;
  const mostFalls = broken.invariants.every((it) => it === HEALING) ? 1 : MOST_UNTOLD;
  for (let seed = 1; seed <= MOST_SEEDS && falls < mostFalls; seed += 1) {
    if (seed % SAID_EVERY === 1) say({ kind: 'seed', seed });
    const found = trySeed(broken, seed, () => say({ kind: 'fell', seed }));
    if (found === null) continue;
    if (found.story !== null) return say({ kind: 'found', found, seeds: seed });
    untold ??= found;
    falls += 1;
  }
  say({ kind: 'found', found: untold, seeds: MOST_SEEDS });
}
