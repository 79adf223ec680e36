/**
 * The fault schedule of a chaos run, drawn from a seed in advance. It uses those of the simulator's
 * faults that can be applied to real processes. Most faults run one after another; some overlap.
 */
import type { Uid } from '../../../src/composable-paxos.ts';
import type { NetworkFaults } from '../../../src/io/udp/udp-messenger.ts';
import { ELECTION_JITTER_MS } from '../../../src/master-strategy.ts';
import type { Action } from '../../../src/simulator/schedules/actions.ts';
import type { Fault } from '../../../src/simulator/schedules/fault-names.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { Random } from '../../../src/simulator/world/random.ts';

/** The kinds of fault that affect one server process. */
export type ProcessFaultKind = 'crash' | 'stop' | 'pause';
/** `cut` partitions the network, `weather` degrades it, and `switch` kills all servers at once. */
type FaultAction = Action & { readonly do: ProcessFaultKind | 'cut' | 'weather' | 'switch' };

/** A fault that begins `afterMs` after the start of the previous one, and lasts for `forMs`. */
export interface PlannedFault {
  readonly action: FaultAction;
  readonly afterMs: number;
  readonly forMs: number;
  /** Whether the master, if there is one at that time, replaces the planned victim. */
  readonly orMaster: boolean;
  /** Whether the fault waits until there is a master, even if the run then takes longer. */
  readonly needsMaster: boolean;
}

export interface Plan {
  /** The faults that affect the datagrams of every server during the whole run. */
  readonly serverFaults: NetworkFaults;
  readonly faults: readonly PlannedFault[];
}

const PROCESS_FAULTS: readonly Fault[] = ['crashes', 'stops', 'pauses', 'switches'];
/** These need a relay between the servers, and several servers. */
const NETWORK_FAULTS: readonly Fault[] = ['cuts', 'loss', 'delay'];
/** The simulator draws a fixed number of faults per schedule, so long runs use several. */
const SCHEDULE_S = 60;

const MIN_FAULT_MS = 100;
const MAX_FAULT_MS = 6_000;
const MIN_GAP_MS = 300;
const MAX_GAP_MS = 1_500;
const NO_OVERLAP_PROBABILITY = 0.7;

/** A run of at least this many lease windows has time for the scripted faults against a master. */
const MIN_WINDOWS_FOR_SCRIPTED = 4.5;
/** The fraction of the run at which each scripted fault begins. */
const SCRIPTED_START_FRACTIONS = [0.08, 0.36, 0.64] as const;
const ELECTION_MS = 1_000;

/**
 * Draws the plan of a run of `durationMs` milliseconds. The same seed makes the same plan.
 * `leaseMs` is the lease window, or null if the cluster has no master. Without `hasSignals`,
 * no server is stopped or paused.
 */
export function drawPlan(
  seed: number,
  uids: readonly Uid[],
  durationMs: number,
  leaseMs: number | null,
  hasRelay = true,
  hasSignals = true,
): Plan {
  const networkRandom = new Random(seed, 'servers');
  const serverFaults = {
    drop: networkRandom.chance(0.7) ? networkRandom.between(0, 0.1) : 0,
    duplicate: networkRandom.chance(0.7) ? networkRandom.between(0, 0.2) : 0,
    minDelayMs: 0,
    maxDelayMs: networkRandom.chance(0.7) ? Math.round(networkRandom.between(1, 40)) : 0,
  };
  const random = new Random(seed, 'faults');
  const hasNetwork = hasRelay && uids.length > 1;
  const isPossible = (action: FaultAction) => hasSignals || !['stop', 'pause'].includes(action.do);
  const actions = drawActions(seed, uids.length, hasNetwork, isPossible);
  const hasScriptedFaults = leaseMs !== null && durationMs >= MIN_WINDOWS_FOR_SCRIPTED * leaseMs;
  const scriptedFaults = hasScriptedFaults
    ? drawScriptedFaults(random, uids, hasNetwork, leaseMs).filter(({ action }) =>
        isPossible(action),
      )
    : [];
  const drawGapMs = () => random.between(MIN_GAP_MS, MAX_GAP_MS);
  // Most faults are short, and some are long, but not in a short run.
  const maxDurationMs = Math.min(MAX_FAULT_MS, durationMs / 4);
  const faults: PlannedFault[] = [];
  let afterMs = drawGapMs();
  for (let atMs = afterMs; atMs < durationMs || scriptedFaults.length > 0; atMs += afterMs) {
    const startFraction =
      SCRIPTED_START_FRACTIONS[SCRIPTED_START_FRACTIONS.length - scriptedFaults.length] ?? 1;
    const scriptedFault = atMs < startFraction * durationMs ? undefined : scriptedFaults.shift();
    const forMs = MIN_FAULT_MS * (maxDurationMs / MIN_FAULT_MS) ** random.next();
    const randomFault = { action: actions.next().value, forMs, orMaster: random.chance(0.5) };
    const fault = {
      ...(scriptedFault ?? randomFault),
      afterMs,
      needsMaster: scriptedFault !== undefined,
    };
    faults.push(fault);
    const avoidsOverlap = fault.needsMaster || random.chance(NO_OVERLAP_PROBABILITY);
    afterMs = (avoidsOverlap ? fault.forMs : 0) + drawGapMs();
  }
  return { serverFaults, faults };
}

/** Yields the usable actions of an endless series of simulator schedules. */
function* drawActions(
  seed: number,
  servers: number,
  hasNetwork: boolean,
  isPossible: (action: FaultAction) => boolean,
): Generator<FaultAction, never> {
  const random = new Random(seed, 'ways');
  const faults = hasNetwork ? [...PROCESS_FAULTS, ...NETWORK_FAULTS] : PROCESS_FAULTS;
  for (let seedOffset = 0; ; seedOffset += 1) {
    const { actions } = generateSchedule(seed + seedOffset, servers, SCHEDULE_S, faults);
    for (const action of actions.filter(isFaultAction).filter(isPossible)) {
      if (action.do !== 'cut' || random.chance(0.5)) {
        yield action;
        continue;
      }
      // Make the partition asymmetric: cut only one direction of each connection.
      const links = action.links.filter(([from, to]) => from < to);
      yield links.length > 0 ? { ...action, links } : action;
    }
  }
}

function isFaultAction(action: Action): action is FaultAction {
  if (action.do === 'cut') return action.links.length > 0; // some partitions have one side only
  return ['crash', 'stop', 'pause', 'switch', 'weather'].includes(action.do);
}

/**
 * Draws the scripted hard cases: the master is killed, or partitioned or paused beyond its lease.
 */
function drawScriptedFaults(
  random: Random,
  [uid = '', ...others]: readonly Uid[],
  hasNetwork: boolean,
  leaseMs: number,
) {
  // After this time the others have waited out the lease, and one of them is master.
  const drawLongDurationMs = () =>
    leaseMs + ELECTION_JITTER_MS + random.between(0.5, 1.5) * ELECTION_MS;
  const links = others.flatMap((other) => [[uid, other] as const, [other, uid] as const]);
  const crash = { do: 'crash', uid, point: 'now', power: false, skip: 0, downMs: 0 } as const;
  const scriptedFaults: [action: FaultAction, forMs: number][] = [
    [{ ...crash, atMs: 0 }, random.between(ELECTION_MS, 4 * ELECTION_MS)],
    [{ atMs: 0, do: 'pause', uid, forMs: 0 }, drawLongDurationMs()],
  ];
  if (hasNetwork) {
    scriptedFaults.push([{ atMs: 0, do: 'cut', links, forMs: 0 }, drawLongDurationMs()]);
  }
  const first = random.below(scriptedFaults.length);
  const rotated = [...scriptedFaults.slice(first), ...scriptedFaults.slice(0, first)];
  return rotated.map(([action, forMs]) => ({ action, forMs, orMaster: true }));
}
