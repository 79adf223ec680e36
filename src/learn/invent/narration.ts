/** Describes the events of a playback in words, using only terms that the reader has met. */
import type { Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/line-content.ts';
import {
  type Accepted,
  type ClusterModel,
  type Memory,
  type Round,
  VALUE_BY_PROPOSER,
} from './checker.ts';
import { completesQuorum, type Playback, type PlaybackEvent } from './playback.ts';
import { formatNameList } from './transcript.ts';

/** The parts of the protocol that the page shows. The tour hides each one until it is needed. */
export interface DetailLevel {
  readonly showsPrepare: boolean;
  readonly showsIds: boolean;
  /** Whether a prepare message asks for a promise, or only for the accepted value. */
  readonly showsPromises: boolean;
}

export const FULL_DETAIL: DetailLevel = { showsPrepare: true, showsIds: true, showsPromises: true };

/** Returns the proposal id that a server's memory stores as `number`. */
export function idOfNumber(world: ClusterModel, number: number) {
  return world.idOfRound(number - world.idOfRound(0).number);
}

/** Returns the label of the button that plays this event. */
export function labelEvent({ model: world, schedule }: Playback, event: PlaybackEvent): string {
  const { kind, round, server, stateAfter: after } = event;
  const proposer = world.idOfRound(round).uid;
  const value = `“${after.rounds[round]?.value}”`;
  if (kind === 'crash') return `${server} goes down`;
  if (kind === 'accept') {
    const isOld = after.rounds.slice(round + 1).some((later) => later !== null);
    if (server === proposer) return `${server} votes on ${value}`;
    return `Deliver ${isOld ? 'the late ' : ''}${value} to ${server}`;
  }
  if (kind === 'prepare' && server !== proposer) return `${proposer} asks ${server}`;
  if (round === schedule.proposers.length) return `${proposer} tries to sell the seat`;
  return kind === 'propose' ? `${proposer} proposes ${value}` : `${proposer} starts`;
}

/** Describes an event in one or two sentences. Returns '' if there is nothing to tell. */
export function describeEvent(
  world: ClusterModel,
  event: PlaybackEvent,
  detail: DetailLevel,
): string {
  const { kind, server } = event;
  switch (kind) {
    case 'prepare':
      return describePrepare(world, event, detail);
    case 'propose':
      return describeProposal(world, event, detail);
    case 'accept':
      return event.isRefused ? describeRefusal(world, event) : describeVote(world, event);
    case 'blocked':
      return describeBlocked(world, server, detail);
    case 'crash':
      return event.stateBefore.rounds.every((round) => round === null)
        ? `${server} goes down.`
        : `${server} goes down, and all messages in flight are lost.`;
  }
}

function describeBlocked(world: ClusterModel, server: Uid, detail: DetailLevel): string {
  const reply = detail.showsPrepare && !detail.showsPromises ? 'an answer' : 'a yes';
  return `${server} needs ${reply} from ${world.acceptQuorum} servers, and cannot get that many.`;
}

function describePrepare(world: ClusterModel, event: PlaybackEvent, detail: DetailLevel): string {
  const { showsIds, showsPromises } = detail;
  const { round, server, isRefused, stateBefore: before } = event;
  const { promised, accepted } = before.memories[server] as Memory;
  const id = world.idOfRound(round);
  const isProposer = server === id.uid;
  if (isRefused) {
    const earlier = idOfNumber(world, promised);
    const asker = showsIds ? formatId(earlier) : earlier.uid;
    const reason = `it has already ${showsPromises ? 'said yes to' : 'answered'} ${asker}`;
    const refusal = showsPromises ? 'says no' : 'refuses to answer';
    return `${server} ${isProposer ? 'cannot count itself' : refusal}: ${reason}.`;
  }
  const report = accepted === null ? 'nothing' : formatAccepted(world, accepted, showsIds);
  if (isProposer) return accepted === null ? '' : `${server} itself has accepted ${report}.`;
  if (!showsPromises) return `${server} answers that it has accepted ${report}.`;
  return `${server} says yes to ${formatId(id)}, and has accepted ${report}.`;
}

function formatAccepted(world: ClusterModel, { id, value }: Accepted, showsIds: boolean): string {
  return showsIds ? `“${value}” under ${formatId(idOfNumber(world, id))}` : `“${value}”`;
}

function describeProposal(
  world: ClusterModel,
  event: PlaybackEvent,
  { showsIds }: DetailLevel,
): string {
  const { round, server, stateAfter: after } = event;
  const { value } = after.rounds[round] as Round;
  const id = showsIds ? ` under ${formatId(world.idOfRound(round))}` : '';
  const ownValue = VALUE_BY_PROPOSER[server];
  const change = value === ownValue ? '' : `, instead of “${ownValue}”`;
  return `${server} proposes “${value}”${id}${change}.`;
}

function describeVote(world: ClusterModel, event: PlaybackEvent): string {
  const { round, server, stateBefore: before, stateAfter: after } = event;
  const { value, acceptedBy } = after.rounds[round] as Round;
  const previous = before.memories[server]?.accepted?.value ?? value;
  const dropped = previous === value ? '' : ` and drops “${previous}”`;
  const vote = `${server} accepts “${value}”${dropped}`;
  if (acceptedBy.length > world.acceptQuorum) return `${vote}.`;
  if (!completesQuorum(world, event)) {
    return `${vote}: ${acceptedBy.length} of the ${world.acceptQuorum} votes needed.`;
  }
  const chosenBefore = world.chosenValues(before);
  const repeat = chosenBefore.includes(value) ? ' again' : ' too';
  const chosen = chosenBefore.length === 0 ? 'chosen' : `chosen${repeat}`;
  return `${vote}. Now “${value}” is ${chosen}, by ${formatNameList(acceptedBy)}.`;
}

function describeRefusal(
  world: ClusterModel,
  { round, server, stateBefore: before }: PlaybackEvent,
): string {
  const memory = before.memories[server] as Memory;
  const { value } = before.rounds[round] as Round;
  const id = world.idOfRound(round);
  // The promise is the reason if the server would accept without it.
  const isPromiseKept =
    world.protocol.accept({ ...memory, promised: 0 }, id.number, value) !== null;
  const promise = formatId(idOfNumber(world, memory.promised));
  const reason = isPromiseKept
    ? `it has promised ${promise}, and ${formatId(id)} is older`
    : `it keeps “${memory.accepted?.value}”`;
  const verb = server === id.uid ? 'cannot vote for' : 'refuses';
  return `${server} ${verb} “${value}”: ${reason}.`;
}
