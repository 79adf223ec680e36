/** Adapts a stormy run (see `storms.ts`) to heartbeats, stores, changing members and EPaxos. */
import type { Kind } from '../../store/modes.ts';
import type { Filter } from '../world/network.ts';
import { Random } from '../world/random.ts';
import { type Action, isClientOperation, type Schedule } from './actions.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { STORM_MIX } from './storms.ts';

type TypeGroups = readonly Filter['types'][];

const PAXOS: TypeGroups = [['prepare', 'promise'], ['accept'], ['accept', 'accepted']];
const HEARTBEATS: TypeGroups = [
  ['heartbeat'],
  ['heartbeat_answer'],
  ['heartbeat', 'accept'],
  ['heartbeat', 'accepted', 'accepted_id', 'chosen_id', 'catchup', 'links'],
];
const STORE: TypeGroups = [
  ['accepted', 'accepted_id'],
  ['accepted', 'chosen_id', 'links'],
  ['accept', 'accepted', 'chosen_id', 'links', 'snapshot_chunk'],
  ['accepted', 'chosen_id', 'extent', 'snapshot_request'],
];
const MEMBERS: TypeGroups = [['level'], ['accepted', 'chosen_id', 'catchup', 'links', 'level']];
const EPAXOS: TypeGroups = [
  ['pre_accept'],
  ['pre_accepted'],
  ['commit'],
  ['pre_accept', 'commit'],
  ['pre_accepted', 'accepted', 'commit'],
  ['commit', 'writers', 'progress', 'snapshot_chunk'],
];
/** Each is in half of the stormy runs: these modes have rules for restarts and new masters. */
const EXTRA_FAULTS = [FAULT.crashes, FAULT.partitions, FAULT.duplication, FAULT.masterTransfers];
/** The clients of a storm. */
const STORM_CLIENT = /^[ab]\d$/;
/** The storms end at this time. In these modes, a run full of them would cost six times as much. */
const STORMS_END_MS = 9_000;
/** A change of members is requested within this time after a storm begins. */
const CHANGE_WITHIN_MS = 1_000;

/** Returns whether the cluster has other messages than those that `storms.ts` aims at. */
function hasMoreMessages({ store, members, leaderless, heartbeats }: Kind): boolean {
  return Boolean(store || members || leaderless || heartbeats);
}

/** Picks the faults of a stormy run. */
export function pickStormMix(kind: Kind, seed: number): readonly Fault[] {
  if (!hasMoreMessages(kind)) return STORM_MIX;
  const random = new Random(seed, 'storm mix');
  return [...STORM_MIX, ...EXTRA_FAULTS.filter(() => random.chance(0.5))];
}

/** Aims each storm at messages of this kind of cluster, and its clients at one key. */
export function withStormsFor(kind: Kind, schedule: Schedule): Schedule {
  if (!hasMoreMessages(kind)) return schedule;
  const random = new Random(schedule.seed, 'mode storms');
  const groups = [
    ...PAXOS,
    ...(kind.heartbeats ? HEARTBEATS : []),
    ...(kind.store ? STORE : []),
    ...(kind.members ? MEMBERS : []),
    ...(kind.leaderless ? EPAXOS : []),
  ];
  const voters = schedule.founders ?? schedule.uids;
  const hasHotKey = random.chance(0.6);
  const adapt = (action: Action): Action[] => {
    if (isClientOperation(action) && STORM_CLIENT.test(action.client)) {
      if (action.atMs >= STORMS_END_MS || !voters.includes(action.options.server)) return [];
      // The clients that change the members are called a1, a2 and so on, too.
      const client = `f${action.client}`;
      return [hasHotKey ? { ...action, client, key: 'hot' } : { ...action, client }];
    }
    if (action.do !== 'filter') return [action];
    if (action.atMs >= STORMS_END_MS) return [];
    const filter = { ...action, types: random.pick(groups) };
    if (!kind.members) return [filter];
    const atMs = action.atMs + random.between(0, CHANGE_WITHIN_MS);
    return [filter, { atMs, do: 'change', uid: random.pick(schedule.uids), luck: random.next() }];
  };
  return { ...schedule, actions: schedule.actions.flatMap(adapt).sort((a, b) => a.atMs - b.atMs) };
}
