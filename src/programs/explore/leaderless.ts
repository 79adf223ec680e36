/** `npm run explore -- --leaderless`: model-checks EPaxos with conflicting commands. */
import { performance } from 'node:perf_hooks';
import type { Command } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import {
  LEADERLESS_BUG_MIXINS,
  type LeaderlessBug,
} from '../../learn/simulation/broken/leaderless.ts';
import {
  exploreLeaderless,
  type LeaderlessScenario,
} from '../../learn/simulation/explorer/leaderless.ts';
import { parseWholeNumber } from '../../shell/program.ts';
import { UsageError } from '../../shell/runtime/failure.ts';
import { findByName } from '../common/find-by-name.ts';

export interface LeaderlessOptions {
  /** 0 or 1. */
  readonly crashes: number;
  /** The rule to break on purpose, or null. */
  readonly rule: LeaderlessBug | null;
}

/** The flags that apply in this mode. All others are refused. */
const FLAGS = ['leaderless', 'crashes', 'break'];

/** The liveness invariant. The explorer cannot show that a command is never answered. */
const LIVENESS_INVARIANT = 10;
/** The rules that can be broken here. */
export const LEADERLESS_BREAKS = LEADERLESS_BUG_MIXINS.filter(({ invariants }) =>
  invariants.some((invariant) => invariant !== LIVENESS_INVARIANT),
);

export function parseLeaderlessOptions(command: Command): LeaderlessOptions {
  for (const option of command.options) {
    const name = option.attributeName();
    if (FLAGS.includes(name) || command.getOptionValueSource(name) !== 'cli') continue;
    const { long } = option;
    throw new UsageError(`--leaderless cannot be combined with ${long}: its scenarios are fixed`);
  }
  const { crashes, break: name } = command.opts();
  const rule = name === undefined ? null : findByName('--break', name, LEADERLESS_BREAKS);
  return { crashes: parseWholeNumber('--crashes', crashes, 0, 1), rule };
}

/**
 * Yields the named scenarios. In each, A and B change the same key. One server may crash, and one
 * may recover A's command.
 */
export function* leaderlessScenarios(
  crashes: number,
): Generator<readonly [string, LeaderlessScenario]> {
  // The key that each of A, B and C changes; null means that the server has no command.
  const keys = ['a', 'a', null];
  // Lets server `uid` recover instance 1, which holds A's command.
  const recovered = (uid: Uid) => ({ by: [uid], instances: [1] });
  yield ['nobody dies, nobody recovers', { keys }];
  yield ['C recovers the command of A', { keys, recovered: recovered('C') }];
  // C proposes only after executing the other commands (`late`), so it must get commits (`told`).
  const threeCommands = { keys: ['a', 'a', 'a'], late: 'C', told: ['C'] };
  yield ['C changes the key, too, once it has executed both', threeCommands];
  if (crashes === 0) return;
  for (const crashed of 'ABC') {
    for (const uid of 'ABC') {
      const name = `${crashed} dies and starts again, ${uid} recovers the command of A`;
      // `mortal` lists the servers that may crash.
      yield [name, { keys, mortal: [crashed], recovered: recovered(uid) }];
    }
  }
}

/** Explores each scenario and prints the result. Returns true if there is no violation. */
export function exploreScenarios({ crashes, rule }: LeaderlessOptions): boolean {
  for (const [name, world] of leaderlessScenarios(crashes)) {
    const startedMs = performance.now();
    // `breaking` is the mixin that adds the deliberate bug.
    const scenario = rule === null ? world : { ...world, breaking: rule.breaking };
    const { states, violation } = exploreLeaderless(scenario);
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
    console.log(`${name}: ${states.toLocaleString('en')} states in ${seconds} s`);
    if (violation === null) continue;
    console.log(`\nwrong: ${violation.why}\n\na shortest schedule:`);
    for (const [index, step] of violation.steps.entries()) {
      console.log(`${String(index + 1).padStart(4)}. ${step}`);
    }
    return false;
  }
  console.log('complete: there are no other states, and nothing is wrong in any of them');
  return true;
}
