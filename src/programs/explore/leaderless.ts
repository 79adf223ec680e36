/** `npm run explore -- --leaderless`: model-checks EPaxos with conflicting commands. */
import { performance } from 'node:perf_hooks';
import type { Command } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import { UsageError } from '../../io/cli/failure.ts';
import { findByName } from '../../io/cli/find-by-name.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseWholeNumber } from '../../io/cli/program.ts';
import { HEAP_ADVICE, hasHeapRoom } from '../../io/heap-room.ts';
import { LEADERLESS_BUG_MIXINS, type LeaderlessBug } from '../../simulator/bugs/leaderless.ts';
import { exploreLeaderless, type LeaderlessScenario } from '../../simulator/explorer/leaderless.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatFinding, formatViolationKind } from '../../trace/checker/violation.ts';

/** The parsed flags. */
export interface LeaderlessOptions {
  /** The maximum number of crashes: 0 or 1. */
  readonly crashes: number;
  /** The deliberate bug to inject, which breaks one rule of the protocol, or null. */
  readonly rule: LeaderlessBug | null;
}

/** The flags that apply in this mode. All others are refused. */
const SUPPORTED_FLAGS = ['leaderless', 'crashes', 'break'];

/** The deliberate bugs that the explorer can find. It cannot find those that only harm liveness. */
export const EXPLORABLE_LEADERLESS_BUGS = LEADERLESS_BUG_MIXINS.filter(({ invariants }) =>
  invariants.some((invariant) => invariant !== INVARIANT.liveness),
);

export function parseLeaderlessOptions(command: Command): LeaderlessOptions {
  for (const option of command.options) {
    const name = option.attributeName();
    if (SUPPORTED_FLAGS.includes(name) || command.getOptionValueSource(name) !== 'cli') continue;
    const { long } = option;
    throw new UsageError(
      `--leaderless cannot be combined with ${long}: its scenarios are fixed, ` +
        'so it takes only --crashes and --break',
    );
  }
  const options = command.opts();
  const rule =
    options['break'] === undefined
      ? null
      : findByName('--break', options['break'], EXPLORABLE_LEADERLESS_BUGS);
  return { crashes: parseWholeNumber('--crashes', options['crashes'], 0, 1), rule };
}

/**
 * Yields the scenarios with their names. In each, A and B write the same key. One server may crash,
 * and one may run the recovery protocol to finish A's command.
 */
export function* leaderlessScenarios(
  crashes: number,
): Generator<readonly [string, LeaderlessScenario]> {
  const keys = ['a', 'a', null];
  const instanceOfA = 1; // the servers own instances in rotation, starting with A
  const recoveryBy = (uid: Uid) => ({ by: [uid], instances: [instanceOfA] });
  yield ['no crash, no recovery', { keys }];
  yield ['C recovers the command of A', { keys, recovered: recoveryBy('C') }];
  // C proposes only after it has executed the other two commands, so it must receive their commits.
  const threeCommands = { keys: ['a', 'a', 'a'], late: 'C', told: ['C'] };
  yield ['C also writes the key, after executing the commands of A and B', threeCommands];
  if (crashes === 0) return;
  for (const crashed of 'ABC') {
    for (const uid of 'ABC') {
      const name = `${crashed} crashes and restarts, ${uid} recovers the command of A`;
      yield [name, { keys, mortal: [crashed], recovered: recoveryBy(uid) }];
    }
  }
}

/** Explores each scenario and prints the result. Returns true if there is no violation. */
export function exploreScenarios({ crashes, rule }: LeaderlessOptions): boolean {
  for (const [name, scenario] of leaderlessScenarios(crashes)) {
    const startedMs = performance.now();
    const { states, violation, isComplete } = exploreLeaderless({
      ...scenario,
      ...(rule === null ? {} : { breaking: rule.breaking }),
      hasRoom: hasHeapRoom,
    });
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
    printProse(`${name}: ${states.toLocaleString('en')} states in ${seconds} s`);
    if (isComplete) continue;
    if (violation === null) {
      printProse(`note: this scenario has too many states; ${HEAP_ADVICE}`);
      console.log('not complete: the search ends here; no violation so far');
      return true;
    }
    console.log('\na shortest schedule:');
    for (const [index, step] of violation.steps.entries()) {
      console.log(`${String(index + 1).padStart(4)}. ${step}`);
    }
    // Each violation that this explorer knows lets servers execute different commands or orders.
    const { invariant = INVARIANT.sameExecutionOrder, why } = violation;
    const finding = formatFinding(`At step ${violation.steps.length}`, { invariant, why });
    printProse('', ...finding, '', formatViolationKind(invariant));
    return false;
  }
  console.log('complete: there are no other states, and no invariant is violated');
  return true;
}
