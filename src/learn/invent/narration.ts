/**
 * Narrates a Paxos run for the tutorial "Invent it", one event at a time, using only terms that the
 * reader has met. In the tutorial's example, the value to agree on is the customer who gets the
 * last seat.
 */
import type { Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/text-providers.ts';
import {
  type Accepted,
  type AcceptorMemory,
  type ClusterModel,
  type Round,
  VALUE_BY_PROPOSER,
} from './checker.ts';
import { completesQuorum, type Playback, type PlaybackEvent } from './playback.ts';
import { formatNameList } from './transcript.ts';

/**
 * The parts of the protocol that the page shows. The tutorial hides each part until it is needed.
 */
export interface DetailLevel {
  readonly showsPrepare: boolean;
  readonly showsIds: boolean;
  /** Whether a prepare message asks for a promise, or only for the accepted value. */
  readonly showsPromises: boolean;
}

export const FULL_DETAIL: DetailLevel = { showsPrepare: true, showsIds: true, showsPromises: true };

/** Returns the full proposal id for a proposal number that an acceptor has stored. */
export function idOfNumber(model: ClusterModel, number: number) {
  const roundIndex = number - model.firstId;
  return model.idOfRound(roundIndex);
}

/** Returns the label of the button that plays this event. */
export function labelEvent({ model, schedule }: Playback, event: PlaybackEvent): string {
  const { kind, round, server, stateAfter } = event;
  const proposer = model.idOfRound(round).uid;
  const value = `“${stateAfter.rounds[round]?.value}”`;
  if (kind === 'crash') return `${server} goes down`;
  if (kind === 'accept') {
    const isLate = stateAfter.rounds.slice(round + 1).some((later) => later !== null);
    if (server === proposer) return `${server} votes on ${value}`;
    return `Deliver ${isLate ? 'the late ' : ''}${value} to ${server}`;
  }
  if (kind === 'prepare' && server !== proposer) return `${proposer} asks ${server}`;
  // If the scheduled rounds have chosen no value, one extra round tests whether progress is
  // possible.
  const isExtraRound = round === schedule.proposers.length;
  if (isExtraRound) return `${proposer} tries to sell the seat`;
  return kind === 'propose' ? `${proposer} proposes ${value}` : `${proposer} starts`;
}

/** Describes an event in one or two sentences. Returns '' if there is nothing to tell. */
export function describeEvent(
  model: ClusterModel,
  event: PlaybackEvent,
  detail: DetailLevel,
): string {
  const { kind, server } = event;
  switch (kind) {
    case 'prepare':
      return describePrepare(model, event, detail);
    case 'propose':
      return describeProposal(model, event, detail);
    case 'accept':
      return event.isRefused ? describeRefusal(model, event) : describeVote(model, event);
    case 'blocked':
      return describeMissingQuorum(model, server, detail);
    case 'crash':
      return event.stateBefore.rounds.every((round) => round === null)
        ? `${server} goes down.`
        : `${server} goes down, and all messages in flight are lost.`;
  }
}

function describeMissingQuorum(model: ClusterModel, server: Uid, detail: DetailLevel): string {
  const reply = detail.showsPrepare && !detail.showsPromises ? 'an answer' : 'a yes';
  return `${server} needs ${reply} from ${model.acceptQuorum} servers, and cannot get that many.`;
}

function describePrepare(model: ClusterModel, event: PlaybackEvent, detail: DetailLevel): string {
  const { showsIds, showsPromises } = detail;
  const { round, server, isRefused, stateBefore } = event;
  const { promised, accepted } = stateBefore.memories[server] as AcceptorMemory;
  const id = model.idOfRound(round);
  const isProposer = server === id.uid;
  if (isRefused) {
    const earlier = idOfNumber(model, promised);
    const promisedTo = showsIds ? formatId(earlier) : earlier.uid;
    const reason = `it has already ${showsPromises ? 'said yes to' : 'answered'} ${promisedTo}`;
    const refusal = showsPromises ? 'says no' : 'refuses to answer';
    // A proposer that refuses its own request cannot count itself towards its quorum.
    return `${server} ${isProposer ? 'cannot count itself' : refusal}: ${reason}.`;
  }
  const report = accepted === null ? 'nothing' : formatAccepted(model, accepted, showsIds);
  if (isProposer) return accepted === null ? '' : `${server} itself has accepted ${report}.`;
  if (!showsPromises) return `${server} answers that it has accepted ${report}.`;
  return `${server} says yes to ${formatId(id)}, and has accepted ${report}.`;
}

function formatAccepted(model: ClusterModel, accepted: Accepted, showsIds: boolean): string {
  const { id, value } = accepted;
  return showsIds ? `“${value}” under ${formatId(idOfNumber(model, id))}` : `“${value}”`;
}

function describeProposal(
  model: ClusterModel,
  event: PlaybackEvent,
  { showsIds }: DetailLevel,
): string {
  const { round, server, stateAfter } = event;
  const { value } = stateAfter.rounds[round] as Round;
  const id = showsIds ? ` under ${formatId(model.idOfRound(round))}` : '';
  const ownValue = VALUE_BY_PROPOSER[server];
  const change = value === ownValue ? '' : `, instead of “${ownValue}”`;
  return `${server} proposes “${value}”${id}${change}.`;
}

function describeVote(model: ClusterModel, event: PlaybackEvent): string {
  const { round, server, stateBefore, stateAfter } = event;
  const { value, acceptedBy } = stateAfter.rounds[round] as Round;
  const previous = stateBefore.memories[server]?.accepted?.value ?? value;
  const dropped = previous === value ? '' : ` and drops “${previous}”`;
  const vote = `${server} accepts “${value}”${dropped}`;
  if (acceptedBy.length > model.acceptQuorum) return `${vote}.`;
  if (!completesQuorum(model, event)) {
    return `${vote}: ${acceptedBy.length} of the ${model.acceptQuorum} votes needed.`;
  }
  const chosenBefore = model.chosenValues(stateBefore);
  const againOrToo = chosenBefore.includes(value) ? ' again' : ' too';
  const chosen = chosenBefore.length === 0 ? 'chosen' : `chosen${againOrToo}`;
  return `${vote}. Now “${value}” is ${chosen}, by ${formatNameList(acceptedBy)}.`;
}

function describeRefusal(
  model: ClusterModel,
  { round, server, stateBefore }: PlaybackEvent,
): string {
  const memory = stateBefore.memories[server] as AcceptorMemory;
  const { value } = stateBefore.rounds[round] as Round;
  const id = model.idOfRound(round);
  // The promise is the reason if the server would accept without it.
  const isRefusedByPromise =
    model.protocol.accept({ ...memory, promised: 0 }, id.number, value) !== null;
  const promise = formatId(idOfNumber(model, memory.promised));
  const reason = isRefusedByPromise
    ? `it has promised ${promise}, and ${formatId(id)} is older`
    : `it keeps “${memory.accepted?.value}”`;
  const verb = server === id.uid ? 'cannot vote for' : 'refuses';
  return `${server} ${verb} “${value}”: ${reason}.`;
}
