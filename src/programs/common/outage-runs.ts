/**
 * `npm run simulate -- --outage`: one outage run for each seed, and how long recovery took.
 *
 * An *outage run* simulates a cluster that loses its quorum for some seconds while requests keep
 * arriving.
 */
import { performance } from 'node:perf_hooks';
import { describeKind, type Kind } from '../../beyond/kinds.ts';
import { flagsForKind } from '../../beyond/shell/kind-flags.ts';
import { generateOutage, type Outage, runOutage } from '../../learn/simulation/outage.ts';
import { rewriteCommandsForNpx } from '../../shell/runtime/invocation.ts';

export interface OutageOptions {
  readonly firstSeed: number;
  readonly lastSeed: number;
  /** Real seconds after which no further seed is begun. */
  readonly forSeconds: number;
  readonly servers: number;
  /** The kind of cluster. */
  readonly variant: Kind;
}

/** Runs all seeds and prints their results. Returns false at the first failure. */
export function simulateOutages(options: OutageOptions): boolean {
  const { firstSeed, lastSeed, forSeconds, servers, variant } = options;
  const endMs = performance.now() + forSeconds * 1_000;
  let seeds = 0;
  let slowestMs = 0;
  console.log(
    `${servers} ${describeKind(variant)}, an outage at half load, from seed ${firstSeed}`,
  );
  for (let seed = firstSeed; seed <= lastSeed && performance.now() < endMs; seed += 1) {
    const outage = generateOutage(variant, seed, servers);
    console.log(`seed ${seed}: ${describeOutage(outage)}`);
    const recovery = runOutage(outage, variant);
    if ('failure' in recovery) {
      const command = ['npm run simulate -- --outage', `--seed ${seed} --servers ${servers}`];
      console.log(`  FAILED: ${recovery.failure}`);
      console.log(
        `to repeat this run: ${rewriteCommandsForNpx([...command, ...flagsForKind(variant)].join(' '))}`,
      );
      return false;
    }
    const { capacity, resumedMs, drainedMs } = recovery;
    console.log(
      `  capacity ${Math.round(capacity)}/s; first write after ${formatSeconds(resumedMs)}, ` +
        `backlog gone after ${formatSeconds(drainedMs)}`,
    );
    seeds += 1;
    slowestMs = Math.max(slowestMs, resumedMs);
  }
  const seedCount = seeds === 1 ? '1 seed' : `${seeds} seeds`;
  console.log(`${seedCount}, no failure: the slowest first write took ${formatSeconds(slowestMs)}`);
  return true;
}

function describeOutage({ saveMs, workload, cause, lastsMs }: Outage): string {
  const { keys, isMixed } = workload;
  const operations = isMixed ? 'mixed operations' : 'writes';
  const keyCount = keys === 1 ? '1 key' : `${keys} keys`;
  const where = keys === null ? '' : ` on ${keyCount}`;
  return `${saveMs} ms a save, ${operations}${where}, ${cause} for ${lastsMs / 1_000} s`;
}

function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
