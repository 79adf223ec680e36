/**
 * Turns a counterexample into scenes for the stage, one per button press. The checker asks a whole
 * quorum in one step. Here the proposer asks one server at a time, so that each answer is visible.
 */
import type { Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/line-content.ts';
import {
  EMPTY_SCENE,
  type Group,
  IDLE_SERVER,
  type MessageOnStage,
  type Scene,
  type ServerOnStage,
} from '../playground/scene.ts';
import { type Memory, OWN_VALUES, SERVERS, type State, type Step, type World } from './checker.ts';
import { explainLivenessFailure, formatNameList } from './transcript.ts';
import type { Fault } from './trials.ts';

/** What the page shows between two button presses. */
export interface Moment {
  readonly scene: Scene;
  /** A sentence on what has just happened. Empty at the beginning. */
  readonly told: string;
  /** The label of the next press, or null at the end of the schedule. */
  readonly next: string | null;
  /** The number of completed steps of the schedule. */
  readonly steps: number;
}

/** The effect of one button press, which delivers at most one message. */
interface Press {
  readonly label: string;
  readonly told: string;
  /** The delivered message, or null if the server acts alone. */
  readonly delivery: Delivery | null;
  /** The servers that have already said yes to the proposer that is now asking. */
  readonly promisedBy: readonly Uid[];
  readonly step: number;
}

type Delivery = Pick<MessageOnStage, 'type' | 'to' | 'says'> & { readonly round: number };

const OWNERS = new Map(SERVERS.map((uid) => [OWN_VALUES[uid] as string, uid]));
/** More groups would be hard to tell apart on the stage. */
const MAX_GROUPS = 2;

export function buildMoments(fault: Fault): readonly Moment[] {
  const { world, schedule, down } = fault;
  const states = [world.start, ...schedule.map(({ state }) => state)];
  const presses = schedule.flatMap(({ step, state }, index) =>
    'asked' in step
      ? preparePresses(world, states[index] as State, step, state, index)
      : [acceptPress(world, state, step, index)],
  );
  const moments = [...presses, null].map((next, index): Moment => {
    const last = presses[index - 1] ?? null;
    const steps = next?.step ?? schedule.length;
    const state = stateAt(states, next, steps);
    const scene = sceneAt(world, state, next);
    return { scene, told: last?.told ?? '', next: next?.label ?? null, steps };
  });
  return down === null ? moments : withCrash(fault, moments, down);
}

function preparePresses(
  world: World,
  before: State,
  step: Extract<Step, { asked: unknown }>,
  after: State,
  index: number,
): Press[] {
  const { round, asked } = step;
  const { uid } = world.idOf(round);
  const id = formatId(world.idOf(round));
  const proposalText = `proposes “${after.rounds[round]?.value}” under ${id}`;
  const others = asked.filter((server) => server !== uid);
  const self = asked.filter((server) => server === uid);
  if (others.length === 0) {
    const narration = `${uid} asks itself, and says yes. One is enough: it ${proposalText}.`;
    return [
      { label: `${uid} starts`, told: narration, delivery: null, promisedBy: [], step: index },
    ];
  }
  return others.map((to, position) => {
    const { accepted } = before.memories[to] as Memory;
    const reply = accepted === null ? 'yes' : `yes, and I have accepted “${accepted.value}”`;
    const isLast = position === others.length - 1;
    const outcomeText = isLast ? ` ${uid} has enough, and ${proposalText}.` : '';
    return {
      label: `${uid} asks ${to}`,
      told: `${to} says: ${reply}.${outcomeText}`,
      delivery: { type: 'prepare', to, says: 'may I propose?', round },
      promisedBy: [...self, ...others.slice(0, position)],
      step: index,
    };
  });
}

function acceptPress(
  world: World,
  after: State,
  step: Extract<Step, { acceptor: Uid }>,
  index: number,
): Press {
  const { round, acceptor } = step;
  const { uid } = world.idOf(round);
  const id = formatId(world.idOf(round));
  const { value, acceptedBy } = after.rounds[round] as NonNullable<State['rounds'][number]>;
  const isSuperseded = after.rounds.some((other, number) => other !== null && number > round);
  const isChosen = acceptedBy.length === world.quorum;
  const outcomeText = isChosen
    ? ` Now “${value}” is chosen, by ${formatNameList(acceptedBy)}.`
    : '';
  const narration = `${acceptor} accepts “${value}” under ${id}.${outcomeText}`;
  if (acceptor === uid) {
    return {
      label: `${uid} accepts “${value}”`,
      told: narration,
      delivery: null,
      promisedBy: [],
      step: index,
    };
  }
  const text = `please accept “${value}”`;
  const label = `Deliver ${isSuperseded ? 'the old ' : ''}“${value}” to ${acceptor}`;
  return {
    label,
    told: narration,
    delivery: { type: 'accept', to: acceptor, says: text, round },
    promisedBy: [],
    step: index,
  };
}

/** Returns the state before a press, including the promises given so far within its step. */
function stateAt(states: readonly State[], next: Press | null, steps: number): State {
  const before = states[steps] as State;
  const after = states[steps + 1];
  if (next === null || after === undefined || next.promisedBy.length === 0) return before;
  const updatedMemories = next.promisedBy.map((uid) => [uid, after.memories[uid] as Memory]);
  return { ...before, memories: { ...before.memories, ...Object.fromEntries(updatedMemories) } };
}

/** Appends a moment in which `down` has crashed and the other servers are stuck. */
function withCrash(fault: Fault, moments: readonly Moment[], down: Uid): readonly Moment[] {
  const last = moments.at(-1) as Moment;
  const servers = last.scene.servers.map((server): ServerOnStage => {
    return server.uid === down ? { ...server, condition: 'down', headline: 'is down' } : server;
  });
  const scene = { ...last.scene, servers };
  return [
    ...moments.slice(0, -1),
    { ...last, next: `${down} goes down` },
    { scene, told: explainLivenessFailure(fault, down), next: null, steps: last.steps + 1 },
  ];
}

function sceneAt(world: World, state: State, next: Press | null): Scene {
  const delivery = next?.delivery ?? null;
  const arriving = delivery === null ? [] : [toStageMessage(world, delivery)];
  const waiting = messagesInFlight(world, state).filter(({ name }) => name !== arriving[0]?.name);
  return {
    ...EMPTY_SCENE,
    servers: SERVERS.map((uid) => serverAt(world, state, next, uid)),
    messages: [...arriving, ...waiting],
    next: arriving[0]?.name ?? null,
    groups: groupsAt(world, state),
    enough: 'enough',
    owners: OWNERS,
  };
}

function toStageMessage(world: World, { round, type, to, says }: Delivery): MessageOnStage {
  const { uid } = world.idOf(round);
  const id = formatId(world.idOf(round));
  const name = `${type} ${id} ${to}`;
  return { name, from: uid, to, type, id, instance: '', says, carries: '', owner: uid };
}

/**
 * Returns an accept message for each server that has not yet accepted a proposal. Such a message
 * may be delayed or lost.
 */
function messagesInFlight(world: World, { rounds }: State): MessageOnStage[] {
  return rounds.flatMap((roundState, round) => {
    const { uid } = world.idOf(round);
    const others = SERVERS.filter((to) => to !== uid && !roundState?.acceptedBy.includes(to));
    const text = `please accept “${roundState?.value}”`;
    return roundState === null
      ? []
      : others.map((to) => toStageMessage(world, { round, type: 'accept', to, says: text }));
  });
}

function serverAt(world: World, state: State, next: Press | null, uid: Uid): ServerOnStage {
  const { promised, accepted } = state.memories[uid] as Memory;
  const formatIdNumber = (number: number) => formatId(world.idOf(number - 2));
  const rounds = state.rounds.map((roundState, round) => ({ begun: roundState, round }));
  const latest = rounds.findLast(({ begun: roundState, round }) => {
    return roundState !== null && world.idOf(round).uid === uid;
  });
  const isAsking =
    next?.delivery?.type === 'prepare' && world.idOf(next.delivery.round).uid === uid;
  const voters = isAsking ? next.promisedBy : (latest?.begun?.acceptedBy ?? []);
  const isBusy = isAsking || latest !== undefined;
  const missing = Math.max(0, world.quorum - voters.length);
  const label = isAsking ? 'said yes' : 'accepted by';
  return {
    ...IDLE_SERVER,
    uid,
    headline: world.proposers.includes(uid) ? `wants “${OWN_VALUES[uid]}”` : 'only votes',
    role: isBusy ? 'busy' : 'calm',
    chain: [
      {
        number: 1,
        isChosen: false,
        value: accepted?.value ?? '',
        id: accepted === null ? '' : formatIdNumber(accepted.id),
      },
    ],
    votes: isBusy ? { label, by: voters, servers: SERVERS.length, missing } : null,
    notes: promised === 0 ? [] : [`promised ${formatIdNumber(promised)}`],
  };
}

/**
 * Groups the servers that have accepted the same proposal. Returns the last two groups, or the last
 * two quorums if there are that many.
 */
function groupsAt(world: World, { rounds }: State): Group[] {
  const groups = rounds.flatMap((roundState, round): Group[] => {
    if (roundState === null || roundState.acceptedBy.length === 0) return [];
    const { value, acceptedBy: uids } = roundState;
    const isQuorum = uids.length >= world.quorum;
    const label = `accepted “${value}”`;
    return [{ kind: 'accepted', uids, owner: world.idOf(round).uid, label, isQuorum }];
  });
  const chosen = groups.filter(({ isQuorum }) => isQuorum);
  return (chosen.length >= MAX_GROUPS ? chosen : groups).slice(-MAX_GROUPS);
}
