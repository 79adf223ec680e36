/**
 * Storms: busy clients at every server, while some types of message are lost or late.
 *
 * In the other runs a round takes two milliseconds, and a client acts every few seconds. So faults
 * rarely meet an open instance, and a fault that stops phase 2 also stops phase 1. In a storm,
 * instances stay open for many rounds, and clients reach a server faster than its peers do.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Filter } from '../world/network.ts';
import { Random } from '../world/random.ts';
import { type Action, isPermanentFault, type Schedule } from './actions.ts';
import { FAULT } from './fault-names.ts';

/** The faults of a stormy run. They are few, so that the servers keep working. */
export const STORM_MIX = [FAULT.wallClockJumps, FAULT.faultyMinority, FAULT.storms];

/** What a storm may disturb: phase 1, the votes, phase 2, or both ways to learn a decision. */
const TYPE_GROUPS: readonly Filter['types'][] = [
  ['prepare', 'promise'],
  ['accept'],
  ['accept', 'accepted'],
  ['accepted', 'catchup'],
];
const STORM_MS = 3_000;
/** The range of a storm's pace, as exponents for `Random.powerOfTen`: 10 ms to 300 ms. */
const PACE_MS_EXPONENTS = [1, 2.5] as const;
/** How often each client of a storm acts. */
const ROUNDS = 2;
/** Makes wall clocks jump by up to a day. A jump of 100 s is over before liveness is checked. */
const CLOCK_JUMP_FACTOR = 1_000;
/** How long before a permanent fault its bad moment is prepared. */
const LEAD_TIME_MS = 1_000;

/** Fills the fault phase with storms. */
export function generateStorms(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  return Array.from({ length: Math.floor(healMs / STORM_MS) }, (_, storm) => {
    const atMs = storm * STORM_MS;
    const paceMs = random.powerOfTen(...PACE_MS_EXPONENTS);
    const links = connectionsTo(random.chance(0.5) ? uids : [random.pick(uids)], uids);
    const fate = random.chance(0.5)
      ? { drop: random.between(0.5, 1), lateMs: 0 }
      : { drop: 0, lateMs: 3 * paceMs };
    const types = random.pick(TYPE_GROUPS);
    const filter: Action = { atMs, do: 'filter', types, links, ...fate, forMs: STORM_MS };
    return [filter, ...generateBusyClients(random, uids, atMs, paceMs, `s${storm + 1}`)];
  }).flat();
}

/** Returns the connections to these receivers from all other servers. */
function connectionsTo(receivers: readonly Uid[], uids: readonly Uid[]): Filter['links'] {
  return receivers.flatMap((to) =>
    uids.filter((from) => from !== to).map((from) => [from, to] as const),
  );
}

/**
 * Generates a reader and a writer for each server. As soon as a write is confirmed, the writer
 * reads at another server, which is when a stale answer is most likely.
 */
function generateBusyClients(
  random: Random,
  uids: readonly Uid[],
  startMs: number,
  paceMs: number,
  valuePrefix: string,
): Action[] {
  const read = { type: 'read', isLocal: false } as const;
  const at = (server: Uid) => ({ server, timeoutMs: STORM_MS, mayMove: true });
  return Array.from({ length: ROUNDS * uids.length }, (_, n): Action[] => {
    const index = n % uids.length;
    const here = uids[index] as Uid;
    const there = uids[(index + 1 + random.below(uids.length - 1)) % uids.length] as Uid;
    const write = { type: 'request', value: `${valuePrefix}-${n + 1}` } as const;
    const [reader, writer] = [`a${index + 1}`, `b${index + 1}`];
    const pickMs = () => startMs + random.between(0, ROUNDS * uids.length * paceMs);
    const atMs = pickMs();
    return [
      { atMs: pickMs(), do: 'ask', client: reader, question: read, options: at(here) },
      { atMs, do: 'ask', client: writer, question: write, options: at(here) },
      { atMs, do: 'ask', client: writer, question: read, options: at(there) },
    ];
  }).flat();
}

/** Sharpens a stormy run: clocks jump further, and servers fail at a bad moment. */
export function withSharperFaults(schedule: Schedule, hasMaster: boolean): Schedule {
  const { seed, uids, actions } = schedule;
  const random = new Random(seed, 'bad moment');
  const firstFault = actions.find(isPermanentFault);
  const sharpen = (action: Action): Action[] => {
    if (action.do === 'set clock')
      return [{ ...action, byMs: Math.round(action.byMs * CLOCK_JUMP_FACTOR) }];
    if (action !== firstFault) return [action];
    const atMs = Math.max(0, action.atMs - LEAD_TIME_MS);
    const preparations = hasMaster
      ? uids.map((uid): Action => ({ atMs, do: 'transfer', uid, to: action.uid }))
      : generateOpenInstance(random, uids, atMs);
    return [...preparations, { ...action, asItLeads: false }];
  };
  return { ...schedule, actions: actions.flatMap(sharpen).sort((a, b) => a.atMs - b.atMs) };
}

/** Generates an instance that stays open: every server proposes a value, and no accept arrives. */
function generateOpenInstance(random: Random, uids: readonly Uid[], atMs: number): Action[] {
  const links = connectionsTo(uids, uids);
  const submit = (to: Uid): Action => {
    const submitMs = atMs + random.between(0, LEAD_TIME_MS);
    return { atMs: submitMs, do: 'submit', to, value: `rival-${to}` };
  };
  return [
    { atMs, do: 'filter', types: ['accept'], links, drop: 1, lateMs: 0, forMs: 2 * LEAD_TIME_MS },
    ...uids.map(submit),
  ];
}
