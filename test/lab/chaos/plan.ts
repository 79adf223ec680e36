/**
 * The fault schedule of a chaos run, drawn from a seed in advance. It uses those of the simulator's
 * faults that can be applied to real processes. Most faults run one after another; some overlap.
 */
import type { Uid } from '../../../src/composable-paxos.ts';
import { Random } from '../../../src/learn/simulation/random.ts';
import { type Action, drawSchedule, type Fault } from '../../../src/learn/simulation/schedule.ts';
import { LEASE_WINDOW_MS, STAND_WITHIN_MS } from '../../../src/master-strategy.ts';
import type { NetworkFaults } from '../../../src/shell/net/udp-messenger.ts';

/** The kinds of fault that affect one server process. */
export type SeizureName = 'crash' | 'stop' | 'pause';
/** `switch` kills all servers at once. */
type FaultAction = Action & { readonly do: SeizureName | 'cut' | 'weather' | 'switch' };

/** A fault that begins `afterMs` after the start of the previous one, and lasts for `forMs`. */
export interface PlannedFault {
  readonly action: FaultAction;
  readonly afterMs: number;
  readonly forMs: number;
  /** Whether the master, if there is one at that time, replaces the planned victim. */
  readonly orMaster: boolean;
  /** Whether the fault waits until there is a master. */
  readonly needsMaster: boolean;
}

export interface Plan {
  /** The faults that affect the datagrams of every server during the whole run. */
  readonly serverFaults: NetworkFaults;
  readonly faults: readonly PlannedFault[];
}

const OF_PROCESSES: readonly Fault[] = ['crashes', 'stops', 'pauses', 'switches'];
/** These need a relay between the servers, and several servers. */
const OF_RELAY: readonly Fault[] = ['cuts', 'loss', 'delay'];
/** The simulator draws a fixed number of faults per schedule, so long runs use several. */
const SCHEDULE_S = 60;

const SHORTEST_FAULT_MS = 100;
const LONGEST_FAULT_MS = 6_000;
const SHORTEST_GAP_MS = 300;
const LONGEST_GAP_MS = 1_500;
const HOW_OFTEN_APART = 0.7;

/** A run at least this long has time for the scripted faults that outlast a master's lease. */
const SCRIPTED_FROM_MS = 45_000;
/** The fraction of the run at which each scripted fault begins. */
const SCRIPTED_AT = [0.08, 0.36, 0.64] as const;
/** After this time the others have waited out the lease, and one of them is master. */
const BEYOND_LEASE_MS = LEASE_WINDOW_MS + STAND_WITHIN_MS;
const ELECTION_MS = 1_000;

/** Draws the plan of a run of `endMs` milliseconds. The same seed makes the same plan. */
export function drawPlan(
  seed: number,
  uids: readonly Uid[],
  endMs: number,
  hasLeases: boolean,
  hasRelay = true,
): Plan {
  const ways = new Random(seed, 'servers');
  const serverFaults = {
    drop: ways.chance(0.7) ? ways.between(0, 0.1) : 0,
    duplicate: ways.chance(0.7) ? ways.between(0, 0.2) : 0,
    minDelayMs: 0,
    maxDelayMs: ways.chance(0.7) ? Math.round(ways.between(1, 40)) : 0,
  };
  const random = new Random(seed, 'faults');
  const hasNetwork = hasRelay && uids.length > 1;
  const deeds = drawActions(seed, uids.length, hasNetwork);
  const hasTime = hasLeases && endMs >= SCRIPTED_FROM_MS;
  const pieces = hasTime ? drawScriptedFaults(random, uids, hasNetwork) : [];
  const gapMs = () => random.between(SHORTEST_GAP_MS, LONGEST_GAP_MS);
  // Most faults are short, and some are long, but not in a short run.
  const longestMs = Math.min(LONGEST_FAULT_MS, endMs / 4);
  const faults: PlannedFault[] = [];
  let afterMs = gapMs();
  for (let atMs = afterMs; atMs < endMs; atMs += afterMs) {
    const share = SCRIPTED_AT[SCRIPTED_AT.length - pieces.length] ?? 1;
    const piece = atMs < share * endMs ? undefined : pieces.shift();
    const forMs = SHORTEST_FAULT_MS * (longestMs / SHORTEST_FAULT_MS) ** random.next();
    const drawn = { action: deeds.next().value, forMs, orMaster: random.chance(0.5) };
    const fault = { ...(piece ?? drawn), afterMs, needsMaster: piece !== undefined };
    faults.push(fault);
    const isApart = fault.needsMaster || random.chance(HOW_OFTEN_APART);
    afterMs = (isApart ? fault.forMs : 0) + gapMs();
  }
  return { serverFaults, faults };
}

/** Yields the usable actions of an endless series of simulator schedules. */
function* drawActions(
  seed: number,
  servers: number,
  hasNetwork: boolean,
): Generator<FaultAction, never> {
  const random = new Random(seed, 'ways');
  const faults = hasNetwork ? [...OF_PROCESSES, ...OF_RELAY] : OF_PROCESSES;
  for (let part = 0; ; part += 1) {
    const { actions } = drawSchedule(seed + part, servers, SCHEDULE_S, faults);
    for (const action of actions.filter(isFaultAction)) {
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
) {
  const longMs = () => BEYOND_LEASE_MS + random.between(0.5, 1.5) * ELECTION_MS;
  const links = others.flatMap((other) => [[uid, other] as const, [other, uid] as const]);
  const crash = { do: 'crash', uid, point: 'now', power: false, skip: 0, downMs: 0 } as const;
  const pieces: readonly (readonly [FaultAction, number])[] = [
    [{ ...crash, atMs: 0 }, random.between(ELECTION_MS, 4 * ELECTION_MS)],
    [{ atMs: 0, do: 'pause', uid, forMs: 0 }, longMs()],
    ...(hasNetwork ? [[{ atMs: 0, do: 'cut', links, forMs: 0 }, longMs()] as const] : []),
  ];
  const first = random.below(pieces.length);
  const order = [...pieces.slice(first), ...pieces.slice(0, first)];
  return order.map(([action, forMs]) => ({ action, forMs, orMaster: true }));
}
