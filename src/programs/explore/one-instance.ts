/**
 * `npm run explore` without a mode: model-checks one instance of Paxos, one size after the other.
 * If it finds only a broken rule or an exception, it searches on for two chosen values.
 */
import { performance } from 'node:perf_hooks';
import { describeError, UsageError } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx } from '../../io/cli/invocation.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { HEAP_ADVICE, hasHeapRoom } from '../../io/heap-room.ts';
import {
  type Exploration,
  Explorer,
  type ExplorerOptions,
  MAX_EXPLORER_STATES,
  type Violation,
} from '../../simulator/explorer/explorer.ts';
import { ignoresLateReplies } from '../../simulator/explorer/server.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatFinding, formatViolationKind, HARMS } from '../../trace/checker/violation.ts';

/** The size of a system. */
export type Size = Pick<ExplorerOptions, 'servers' | 'proposers' | 'proposals' | 'crashes'>;

export interface OneInstanceOptions extends Omit<ExplorerOptions, keyof Size> {
  /** The only size to explore, or null for the default sizes. */
  readonly size: Size | null;
}

/** Each default size allows something that the earlier ones do not. */
const DEFAULT_SIZES: readonly Size[] = [
  { servers: 3, proposers: 2, proposals: 1, crashes: 1 },
  { servers: 3, proposers: 1, proposals: 2, crashes: 1 }, // a second round, after a restart
  { servers: 4, proposers: 2, proposals: 1, crashes: 0 }, // two halves that share no server
  { servers: 5, proposers: 2, proposals: 1, crashes: 0 }, // two votes that are no quorum
  { servers: 3, proposers: 2, proposals: 2, crashes: 0 }, // promises that name different values
];
/** This size takes too long for every run, but is worth the time once a rule is broken. */
const LARGE_SIZE: Size = { servers: 3, proposers: 2, proposals: 2, crashes: 1 };
/** Enough for each of those sizes, unless an edit keeps the explorer from pruning. */
export const MAX_STATES_PER_DEFAULT_SIZE = 400_000;

const COLUMNS = ['servers', 'proposers', 'rounds each', 'crashes', '    states'];
const STATES_PER_PROGRESS_REPORT = 10_000;
const TERMINAL_PROGRESS_INTERVAL_MS = 500;
const FILE_PROGRESS_INTERVAL_MS = 10_000;
const CLEAR_LINE = '\r\u001b[K';

/** The result of a search through several sizes. */
interface SearchResult {
  readonly violation: Violation | null;
  /** Whether every state of every size was checked. */
  readonly isComplete: boolean;
}

/** Runs the search and prints the result. Returns true if no invariant was violated. */
export function exploreOneInstance({ size, ...settings }: OneInstanceOptions): boolean {
  const { invariants, maxStates = size ? MAX_EXPLORER_STATES : MAX_STATES_PER_DEFAULT_SIZE } =
    settings;
  const options = { ...settings, maxStates };
  const { violation, isComplete } = search(size ? [size] : DEFAULT_SIZES, options);
  if (violation === null) {
    const checked = invariants
      ? `invariant ${invariants} is not violated`
      : 'no invariant is violated';
    const sizes = size ? 'this size' : 'these sizes';
    printProse(
      isComplete
        ? `complete: ${checked} in any state of ${sizes}`
        : `not complete: ${checked} so far, but ${sizes} ${size ? 'has' : 'have'} more states`,
    );
    printLimits();
    return true;
  }
  printViolation(violation);
  if (!HARMS.includes(violation.invariant) && invariants === undefined) {
    searchForHarm(size ? [size] : [...DEFAULT_SIZES, LARGE_SIZE], options);
  }
  return false;
}

function searchForHarm(sizes: readonly Size[], options: SearchOptions): void {
  console.log('\nCan two values be chosen? The search goes on, and checks only that.\n');
  const { violation, isComplete } = search(sizes, {
    ...options,
    invariants: [INVARIANT.agreement],
  });
  if (violation?.invariant === INVARIANT.agreement) return printViolation(violation);
  const searched = sizes.length === 1 ? 'this size' : 'these sizes';
  const extent = isComplete ? `any state of ${searched}` : 'any explored state';
  printProse(`no harm found: two values are not chosen in ${extent}. That is no proof of safety.`);
  printLimits();
}

function printLimits(): void {
  const simulate = rewriteCommandsForNpx('npm run simulate');
  const limits =
    'explore runs one instance and no layers, and has only invariants 1, 2, 4, 5 and 6';
  printProse(`note: ${limits}; "${simulate}" has all`);
}

type SearchOptions = Omit<ExplorerOptions, keyof Size> & { readonly maxStates: number };

/**
 * Explores the sizes until one has a violation, and prints a row for each. If only some invariants
 * are checked, an exception counts only if no size violates them.
 */
function search(sizes: readonly Size[], options: SearchOptions): SearchResult {
  const explorers = sizes.map((size) => ({
    size,
    explorer: createExplorer({ ...options, ...size }),
  }));
  let isComplete = true;
  let isEverChosen = false;
  let failure: Violation | null = null;
  console.log(COLUMNS.join('  '));
  // Each explorer is removed from the list, so that its states can be freed.
  for (let next = explorers.shift(); next !== undefined; next = explorers.shift()) {
    const { servers, proposers, proposals, crashes } = next.size;
    const exploration = exploreWithProgress(next.explorer);
    const { states, violation } = exploration;
    const row = [servers, proposers, proposals, crashes, formatCount(states)]
      .map((cell, index) => `${cell}`.padStart(COLUMNS[index]?.length ?? 0))
      .join('  ');
    const hasGivenUp = violation === null && !exploration.isComplete;
    console.log(hasGivenUp ? `${row}  gave up` : row);
    isEverChosen ||= exploration.chosen > 0;
    if (options.invariants && violation?.invariant === INVARIANT.noServerFails) {
      failure ??= violation;
    } else if (violation !== null) return { violation, isComplete: false };
    if (hasGivenUp && states < options.maxStates)
      printProse(`note: the heap is full; ${HEAP_ADVICE}`);
    isComplete &&= !hasGivenUp;
  }
  if (failure !== null) return { violation: failure, isComplete: false };
  if (!isComplete && !ignoresLateReplies(options.rules)) {
    printProse('note: the proposer differs from the original, so the search can skip no states');
  }
  if (isComplete && !isEverChosen) {
    printProse('warning: no value is chosen in any state, so this search shows nothing');
  }
  return { violation: null, isComplete };
}

function createExplorer(options: ExplorerOptions): Explorer {
  try {
    return new Explorer({ ...options, hasRoom: hasHeapRoom });
  } catch (error) {
    throw error instanceof RangeError ? new UsageError(describeError(error)) : error;
  }
}

/** Runs an explorer to its end, and shows its progress on standard error. */
function exploreWithProgress(explorer: Explorer): Exploration {
  const { isTTY } = process.stderr;
  const intervalMs = isTTY ? TERMINAL_PROGRESS_INTERVAL_MS : FILE_PROGRESS_INTERVAL_MS;
  let shownAtMs = performance.now();
  const exploration = explorer.explore(STATES_PER_PROGRESS_REPORT);
  let step = exploration.next();
  for (; step.done !== true; step = exploration.next()) {
    if (performance.now() - shownAtMs < intervalMs) continue;
    shownAtMs = performance.now();
    const { states, depth, frontier } = step.value;
    const line = `${formatCount(states)} states, depth ${depth}, frontier ${formatCount(frontier)}`;
    process.stderr.write(isTTY ? `${CLEAR_LINE}${line}` : `${line}\n`);
  }
  if (isTTY) process.stderr.write(CLEAR_LINE);
  return step.value;
}

function printViolation({ invariant, why, schedule }: Violation): void {
  const steps = schedule.length === 1 ? '1 step' : `${schedule.length} steps`;
  console.log(`\na shortest schedule, ${steps}:`);
  for (const [i, [first, ...others]] of schedule.entries()) {
    console.log(`${String(i + 1).padStart(4)}. ${first}`);
    for (const line of others) console.log(`        ${line}`);
  }
  const finding = formatFinding(`At step ${schedule.length}`, { invariant, why });
  printProse('', ...finding, '', formatViolationKind(invariant));
}

function formatCount(number: number): string {
  return number.toLocaleString('en');
}
