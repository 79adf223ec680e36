/** Builds the scene for the stage at any point of a playback. */
import type { Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/line-content.ts';
import {
  EMPTY_SCENE,
  IDLE_SERVER,
  type Scene,
  type SceneMessage,
  type SceneServer,
  type VoteGroup,
  type Votes,
} from '../playground/scene.ts';
import {
  type ClusterModel,
  type Memory,
  SERVERS,
  type State,
  VALUE_BY_PROPOSER,
} from './checker.ts';
import { type DetailLevel, idOfNumber } from './narration.ts';
import { chosenValues, type Playback, type PlaybackEvent } from './playback.ts';

/** The server that each value was submitted to, which gives the value its colour. */
export const PROPOSER_BY_VALUE: ReadonlyMap<string, Uid> = new Map(
  SERVERS.map((uid) => [VALUE_BY_PROPOSER[uid] as string, uid]),
);
/** More groups would be hard to tell apart on the stage. */
const MAX_GROUPS = 2;

/** A point of a playback. */
interface Point {
  readonly playback: Playback;
  readonly detail: DetailLevel;
  readonly past: readonly PlaybackEvent[];
  readonly state: State;
}

/** Returns the scene after the events `past`. `next` is the event that the next press plays. */
export function buildPlaybackScene(
  playback: Playback,
  detail: DetailLevel,
  past: readonly PlaybackEvent[],
  next: PlaybackEvent | null,
): Scene {
  const { model: world } = playback;
  const point = { playback, detail, past, state: past.at(-1)?.stateAfter ?? world.initialState };
  const arriving = next !== null && isDelivery(world, next) ? [toMessage(point, next)] : [];
  const waiting = proposalsInFlight(point).filter(({ name }) => name !== arriving[0]?.name);
  return {
    ...EMPTY_SCENE,
    chosen: [{ number: 1, values: chosenValues(world, past) }],
    servers: SERVERS.map((uid) => serverAt(point, uid)),
    messages: [...arriving, ...waiting],
    next: arriving[0]?.name ?? null,
    groups: groupsAt(point),
    enough: 'enough',
    owners: PROPOSER_BY_VALUE,
  };
}

/**
 * Returns the scene with the answer to `event` in place of the next message: a nack if the server
 * has refused, and otherwise nothing.
 */
export function withReplyInFlight(
  { model: world }: Playback,
  { showsIds, showsPromises }: DetailLevel,
  scene: Scene,
  event: PlaybackEvent,
): Scene {
  const paused = withoutNextMessage(scene);
  if (!event.isRefused || !isDelivery(world, event)) return paused;
  const id = world.idOfRound(event.round);
  const value = event.stateBefore.rounds[event.round]?.value;
  const prepareRefusal = showsPromises ? 'no, you may not' : 'I will not answer';
  const nack: SceneMessage = {
    name: 'nack',
    from: event.server,
    to: id.uid,
    type: 'nack',
    id: showsIds ? formatId(id) : '',
    instance: '',
    says: value === undefined ? prepareRefusal : `no, I refuse “${value}”`,
    carries: '',
    owner: id.uid,
  };
  return { ...scene, messages: [nack, ...paused.messages], next: nack.name };
}

/** Returns the scene with no message about to arrive. Accept requests stay in flight. */
export function withoutNextMessage(scene: Scene): Scene {
  const messages = scene.messages.filter(({ type }) => type !== 'prepare');
  return { ...scene, messages, next: null };
}

/** Returns whether the event answers a message from another server. */
export function isDelivery(world: ClusterModel, { kind, round, server }: PlaybackEvent): boolean {
  return (kind === 'prepare' || kind === 'accept') && server !== world.idOfRound(round).uid;
}

function toMessage(
  { playback, detail, state }: Point,
  { kind, round, server }: Pick<PlaybackEvent, 'kind' | 'round' | 'server'>,
): SceneMessage {
  const id = playback.model.idOfRound(round);
  const question = detail.showsPromises ? 'may I propose?' : 'anything accepted?';
  return {
    name: `${kind} ${formatId(id)} ${server}`,
    from: id.uid,
    to: server,
    type: kind,
    id: detail.showsIds ? formatId(id) : '',
    instance: '',
    says: kind === 'prepare' ? question : `please accept “${state.rounds[round]?.value}”`,
    carries: '',
    owner: id.uid,
  };
}

/** Returns the accept requests that have been sent, and neither answered nor lost in a crash. */
function proposalsInFlight(point: Point): SceneMessage[] {
  const crashIndex = point.past.findIndex(({ kind }) => kind === 'crash');
  const down = point.past[crashIndex]?.server;
  const recent = point.past.slice(crashIndex + 1);
  const proposals = recent.filter(({ kind }) => kind === 'propose');
  return proposals.flatMap(({ round, server: proposer }) => {
    const answers = recent.filter((event) => event.kind === 'accept' && event.round === round);
    const done = [proposer, down, ...answers.map(({ server }) => server)];
    const receivers = SERVERS.filter((uid) => !done.includes(uid));
    return receivers.map((server) => toMessage(point, { kind: 'accept', round, server }));
  });
}

function serverAt(point: Point, uid: Uid): SceneServer {
  const { playback, detail, past, state } = point;
  const { model: world } = playback;
  const { promised, accepted } = state.memories[uid] as Memory;
  const isDown = past.some(({ kind, server }) => kind === 'crash' && server === uid);
  const round = past.findLast((event) => {
    return event.kind === 'prepare' && world.idOfRound(event.round).uid === uid;
  })?.round;
  const isBusy = round !== undefined && !isDown;
  const showsId = accepted !== null && detail.showsIds;
  const id = showsId ? formatId(idOfNumber(world, accepted.id)) : '';
  const promise = idOfNumber(world, promised);
  const askerName = promise.uid === uid ? 'itself' : promise.uid;
  const asker = detail.showsIds ? formatId(promise) : askerName;
  const note = `${detail.showsPromises ? 'promised' : 'answered'} ${asker}`;
  return {
    ...IDLE_SERVER,
    uid,
    condition: isDown ? 'down' : 'running',
    headline: isDown ? 'is down' : headlineOf(point, uid, round),
    role: isBusy ? 'busy' : 'calm',
    chain: [{ number: 1, isChosen: false, value: accepted?.value ?? '', id }],
    votes: isBusy ? votesIn(point, round) : null,
    notes: promised === 0 ? [] : [note],
  };
}

/** Says what the server is doing. `round` is its latest own round, if it has begun one. */
function headlineOf({ playback, past, state }: Point, uid: Uid, round: number | undefined): string {
  const isBlocked = past.some((event) => event.kind === 'blocked' && event.round === round);
  if (isBlocked) return 'cannot propose';
  const lastDelivery = past.findLast((event) => isDelivery(playback.model, event));
  const isRecent = lastDelivery?.round === past.at(-1)?.round;
  if (lastDelivery?.server === uid && lastDelivery.isRefused && isRecent) return 'refuses';
  if (round === undefined) {
    return playback.schedule.proposers.includes(uid)
      ? `wants “${VALUE_BY_PROPOSER[uid]}”`
      : 'only votes';
  }
  const value = state.rounds[round]?.value;
  return value === undefined ? 'asks first' : `proposes “${value}”`;
}

function votesIn({ playback, detail, past, state }: Point, round: number): Votes | null {
  const proposal = state.rounds[round] ?? null;
  if (proposal === null && !detail.showsPrepare) return null;
  const promises = past.filter((event) => {
    return event.kind === 'prepare' && event.round === round && !event.isRefused;
  });
  const by = proposal?.acceptedBy ?? promises.map(({ server }) => server);
  const missing = Math.max(0, playback.model.acceptQuorum - by.length);
  const prepareLabel = detail.showsPromises ? 'said yes' : 'answered';
  const label = proposal === null ? prepareLabel : 'accepted by';
  return { label, by, servers: SERVERS.length, missing };
}

/**
 * Groups the servers that have accepted the same proposal. Returns the last two groups, or the last
 * two quorums if there are that many. The labels are in the past tense, because a server may have
 * replaced its vote since, and name the attempt, because two attempts may propose the same value.
 */
function groupsAt({ playback: { model: world }, detail, state }: Point): VoteGroup[] {
  const groups = state.rounds.flatMap((proposal, round): VoteGroup[] => {
    if (proposal === null || proposal.acceptedBy.length === 0) return [];
    const { value, acceptedBy: uids } = proposal;
    const owner = PROPOSER_BY_VALUE.get(value) as Uid;
    const isQuorum = uids.length >= world.acceptQuorum;
    const id = world.idOfRound(round);
    const name = detail.showsIds ? `“${value}” under ${formatId(id)}` : `${id.uid}’s “${value}”`;
    return [{ kind: 'accepted', uids, owner, label: `${name} got votes from`, isQuorum }];
  });
  const chosen = groups.filter(({ isQuorum }) => isQuorum);
  return (chosen.length >= MAX_GROUPS ? chosen : groups).slice(-MAX_GROUPS);
}
