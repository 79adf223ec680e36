/** Sums up how often the runs of all seeds reached each situation. */

import { printProse } from '../../io/cli/print-prose.ts';
import {
  LEADERLESS_SITUATIONS,
  type LeaderlessSituation,
} from '../../simulator/coverage/leaderless-situations.ts';
import {
  LEASE_READ_SITUATIONS,
  LEASE_SITUATIONS,
  SITUATIONS,
  type Situation,
} from '../../simulator/coverage/situations.ts';
import {
  STORE_SITUATIONS,
  type StoreSituation,
} from '../../simulator/coverage/store-situations.ts';
import { proseColumns, wrap } from '../../trace/wrap-columns.ts';
import type { Options } from './options.ts';

type AnySituation = Situation | StoreSituation | LeaderlessSituation;

/** With fewer seeds than this, a run is not expected to cover every situation. */
const SEEDS_FOR_ALL_SITUATIONS = 200;
/** A situation that occurred this often counts as well covered. */
const WELL_COVERED_COUNT = 100;

/** The counts that the summary of a successful run prints, besides its coverage of situations. */
const MAIN_COUNTS: readonly Situation[] = [
  'a value chosen',
  'a nack to a prepare',
  'a nack after phase 1 succeeded',
  'a backoff',
  'a catch-up',
  'a restart',
  'a change of master',
  'a datagram lost',
  'a request answered',
];

export class Coverage {
  readonly #counts = new Map<AnySituation, number>();

  add(counts: Iterable<readonly [AnySituation, number]>): void {
    for (const [situation, count] of counts) {
      this.#counts.set(situation, this.#count(situation) + count);
    }
  }

  print(seedCount: number, { variant, isVerbose }: Options): void {
    const situations: AnySituation[] = [...SITUATIONS];
    if (variant.leases) situations.push(...LEASE_SITUATIONS);
    if (variant.leaseReads === true) situations.push(...LEASE_READ_SITUATIONS);
    if (variant.store === true) situations.push(...STORE_SITUATIONS);
    if (variant.leaderless === true) situations.push(...LEADERLESS_SITUATIONS);
    const reachedOnce = situations.filter((situation) => this.#count(situation) >= 1).length;
    const reachedOften = situations.filter(
      (situation) => this.#count(situation) >= WELL_COVERED_COUNT,
    ).length;
    for (const situation of isVerbose ? situations : MAIN_COUNTS) {
      const row = `${String(this.#count(situation)).padStart(10)}  ${situation}`;
      const indent = ' '.repeat(12);
      console.log(wrap(row, proseColumns(process.stdout), { indent }).join('\n'));
    }
    if (!variant.leases && this.#count('a change of master') > 0) {
      printProse('note: there were masters, because one fault switches the leases on for a while');
    }
    const total = situations.length;
    console.log(
      seedCount < SEEDS_FOR_ALL_SITUATIONS
        ? `${reachedOnce} of ${total} situations reached; more seeds reach more, and more often`
        : `${reachedOften} of ${total} situations reached at least ${WELL_COVERED_COUNT} times`,
    );
  }

  #count(situation: AnySituation): number {
    return this.#counts.get(situation) ?? 0;
  }
}
