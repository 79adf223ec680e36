/**
 * `npm run simulate -- --outage`: simulates one outage for each seed, and prints how long recovery
 * took.
 *
 * During the outage the cluster has no quorum for some seconds, while requests keep arriving at
 * half the cluster's *capacity*, which is its throughput under full load before the outage.
 */
import { performance } from 'node:perf_hooks';
import { rewriteCommandsForNpx } from '../../io/cli/invocation.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { generateOutage, type Outage, runOutage } from '../../simulator/experiments/outage.ts';
import { describeKind, type Kind } from '../../store/modes.ts';
import { flagsForKind } from '../server/mode-flags.ts';

export interface OutageOptions {
  readonly firstSeed: number;
  readonly lastSeed: number;
  /** Real seconds after which no further seed is started. */
  readonly timeLimitSeconds: number;
  readonly servers: number;
  /** What the servers run: a single replicated value or a key-value store, and which protocol. */
  readonly clusterKind: Kind;
}

/** Runs all seeds and prints their results. Returns false at the first failure. */
export function simulateOutages(options: OutageOptions): boolean {
  const { firstSeed, lastSeed, timeLimitSeconds, servers, clusterKind } = options;
  const endMs = performance.now() + timeLimitSeconds * 1_000;
  let seeds = 0;
  let slowestMs = 0;
  printProse(
    `${servers} ${describeKind(clusterKind)}, an outage at half load, from seed ${firstSeed}`,
  );
  for (let seed = firstSeed; seed <= lastSeed && performance.now() < endMs; seed += 1) {
    const outage = generateOutage(clusterKind, seed, servers);
    printProse(`seed ${seed}: ${describeOutage(outage)}`);
    const recovery = runOutage(outage, clusterKind);
    if ('failure' in recovery) {
      const flags = [`--seed ${seed} --servers ${servers}`, ...flagsForKind(clusterKind)];
      const command = rewriteCommandsForNpx(`npm run simulate -- --outage ${flags.join(' ')}`);
      printProse(`  FAILED: ${recovery.failure}`);
      printProse('to repeat this run:', `    ${command}`);
      return false;
    }
    // Both times count from the end of the outage. `resumedMs` ends with the first confirmation of
    // a write that was submitted after the outage began.
    const { capacity, resumedMs, drainedMs } = recovery;
    printProse(
      `  capacity ${Math.round(capacity)}/s; first write after ${formatSeconds(resumedMs)}, ` +
        `backlog gone after ${formatSeconds(drainedMs)}`,
    );
    seeds += 1;
    slowestMs = Math.max(slowestMs, resumedMs);
  }
  const seedCount = seeds === 1 ? '1 seed' : `${seeds} seeds`;
  printProse(`${seedCount}, no failure: the slowest first write took ${formatSeconds(slowestMs)}`);
  return true;
}

function describeOutage({ saveMs, workload, cause, lastsMs }: Outage): string {
  const { keys, isMixed } = workload;
  const operations = isMixed ? 'mixed operations' : 'writes';
  const keyCount = keys === 1 ? '1 key' : `${keys} keys`;
  const onKeys = keys === null ? '' : ` on ${keyCount}`;
  return `${saveMs} ms per save, ${operations}${onKeys}, ${cause} for ${lastsMs / 1_000} s`;
}

function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
