/**
 * Writes the captions of a space-time diagram: the short phrases beside each row.
 *
 * In a caption, `#3` is an instance and `2.A` is a proposal id.
 */

import type { ProposalId, Uid } from '../../composable-paxos.ts';
import { isImplausibleReason, isLeaseOrVoteReason } from '../../events/reasons.ts';
import type { Promised } from '../../messages.ts';
import type { EventOf, TraceEvent } from '../events.ts';
import { hasNoText } from '../message-text.ts';
import { answerText } from '../store-text.ts';
import { formatId, type LineText } from '../text-providers.ts';
import type { Turn } from './turns.ts';

/**
 * An icon. An acceptance is a square with the instance number (`accepted`), in the colour of the
 * proposer (`owner`). A star marks the first server to learn a chosen value. A `tick` marks the
 * others, and is drawn as a hollow star, because the book's ✓ means chosen, not learned.
 */
export type Icon = { readonly accepted: number; readonly owner: Uid } | 'star' | 'tick';

/** The emphasis of a caption, which selects its colour and font weight. */
export type CaptionEmphasis =
  | 'plain'
  /** A milestone, in bold. */
  | 'strong'
  /** An error, in red. */
  | 'trouble'
  /** A crash or a violated invariant, in bold red. */
  | 'alarm'
  /** A detail, in grey. */
  | 'quiet';

/** One caption: a short text with an optional icon. */
export interface Caption {
  readonly icon: Icon | null;
  readonly words: LineText;
  readonly mood: CaptionEmphasis;
  /** Set if the server shuts down cleanly. That is no alarm, but a fault for its peers. */
  readonly isStop?: true;
}

/** Whether a caption reports a fault, such as a crash, a stop or a violated invariant. */
export function isFault({ mood, isStop }: Caption): boolean {
  return mood === 'alarm' || isStop === true;
}

/** Writes the captions. Pass the turns in order, because a caption depends on earlier ones. */
export class CaptionWriter {
  readonly #started: Set<Uid>;
  readonly #chosen = new Set<number>();
  readonly #chosenUpTo: number;

  /** Takes the state before the first turn: the started servers, and the last chosen instance. */
  constructor(started: Iterable<Uid> = [], chosenUpTo = 0) {
    this.#started = new Set(started);
    this.#chosenUpTo = chosenUpTo;
  }

  /**
   * Returns a turn's captions. `isMaster` says whether the server considers itself master after the
   * turn, and is null if that is unknown.
   */
  captionsFor(turn: Turn, isMaster: boolean | null = null): readonly Caption[] {
    if (turn.events.length === 0) {
      return [alarm('KILLED (inferred from its restart)')];
    }
    const captions: Caption[] = [];
    for (const event of turn.events) {
      const caption = this.#caption(event, turn.events);
      if (caption !== null) captions.push(flagStaleMaster(caption, event, isMaster));
    }
    return captions;
  }

  #caption(event: TraceEvent, turn: readonly TraceEvent[]): Caption | null {
    switch (event.event) {
      case 'start':
        return this.#captionStart(event);
      case 'chosen':
        return this.#captionChosen(event);
      case 'promise':
        return captionPromise(event, turn);
      case 'refuse':
        return captionRefuse(event);
      case 'accept':
        return captionAccept(event);
      case 'send':
        return captionSend(event, turn);
      case 'update':
        return captionUpdate(event, turn);
      default:
        return captionOther(event, turn);
    }
  }

  #captionStart({ server, restored, state }: EventOf<'start'>): Caption {
    const isRestart = this.#started.has(server);
    this.#started.add(server);
    if (!restored) return plain(isRestart ? 'RESTART: nothing was saved' : 'starts');
    const { instanceNumber, promisedId, acceptedId } = state;
    const action = isRestart ? 'RESTART from disk' : 'starts from disk';
    const promised = promisedId === null ? '' : `, promised ${formatId(promisedId)}`;
    const accepted = acceptedId === null ? '' : `, accepted ${formatId(acceptedId)}`;
    const text = `${action}: at #${instanceNumber}${promised}${accepted}`;
    return isRestart ? strong(text) : plain(text);
  }

  /** Gives a star to the first server that sees a value chosen, and a tick to the others. */
  #captionChosen({ instanceNumber, value }: EventOf<'chosen'>): Caption {
    if (instanceNumber <= this.#chosenUpTo || this.#chosen.has(instanceNumber)) {
      return plain({ before: `learns #${instanceNumber} `, value }, 'tick');
    }
    this.#chosen.add(instanceNumber);
    return strong({ before: `#${instanceNumber} CHOSEN `, value }, 'star');
  }
}

/** Replaces the "lease over" caption if a server with a bug still acts as master. */
function flagStaleMaster(caption: Caption, event: TraceEvent, isMaster: boolean | null): Caption {
  if (event.event !== 'lease' || event.what !== 'over' || isMaster !== true) return caption;
  return alarm('lease over, but still acts as MASTER');
}

/** Returns a function that creates captions with this emphasis. */
function captionFactory(mood: CaptionEmphasis) {
  return (words: LineText | string, icon: Icon | null = null): Caption => {
    return { icon, words: typeof words === 'string' ? { before: words } : words, mood };
  };
}
const plain = captionFactory('plain');
const muted = captionFactory('quiet');
const strong = captionFactory('strong');
const error = captionFactory('trouble');
const alarm = captionFactory('alarm');

/** Formats a proposal id and its instance, as in `2.A in #1`. */
function formatProposal(event: {
  readonly proposalId: ProposalId;
  readonly instanceNumber: number;
}) {
  return `${formatId(event.proposalId)} in #${event.instanceNumber}`;
}

/** Captions a promise. If a server makes a promise to itself, it is starting a round. */
function captionPromise(event: EventOf<'promise'>, turn: readonly TraceEvent[]): Caption {
  if (event.to === event.server) return plain(`prepares ${formatProposal(event)}`);
  const promise = turn.find(isPromise)?.message as Promised | undefined;
  const { lastAcceptedId = null, lastAcceptedValue = null } = promise ?? {};
  const before = `promises ${formatProposal(event)}`;
  if (lastAcceptedId === null || lastAcceptedValue === null) return plain({ before });
  // The promise reports the proposal that the server has already accepted: `has 1.B` and a value.
  return plain({ before: `${before}, has ${formatId(lastAcceptedId)} `, value: lastAcceptedValue });
}

function isPromise(event: TraceEvent): event is EventOf<'send'> {
  return event.event === 'send' && event.message.type === 'promise';
}

/** Captions an acceptor's refusal of a proposal, which may be the server's own proposal. */
function captionRefuse(event: EventOf<'refuse'>): Caption {
  const { to, server, promisedId } = event;
  const promised = formatId(promisedId);
  const action = to === server ? 'refuses its own proposal' : 'refuses';
  return plain(`${action} ${formatProposal(event)}, promised ${promised}`);
}

/** Captions an acceptance. Skips the server's own proposals, which `captionSend` captions. */
function captionAccept({ server, from, instanceNumber, proposalId, value }: EventOf<'accept'>) {
  if (from === server) return null;
  const icon = { accepted: instanceNumber, owner: proposalId.uid };
  return plain({ before: `accepts #${instanceNumber} `, value }, icon);
}

/** Captions a new proposal. A retransmission is covered by the caption of its timer. */
function captionSend(
  { server, message }: EventOf<'send'>,
  turn: readonly TraceEvent[],
): Caption | null {
  if (hasNoText(message)) return plain(`sends ${message.type}`); // the legend lacks its arrow
  if (message.type !== 'accept') return null;
  const { instanceNumber, proposalId, proposalValue } = message;
  const isSameInstance = (other: TraceEvent) =>
    'instanceNumber' in other && other.instanceNumber === instanceNumber && other.server === server;
  const hasAcceptedOwn = turn.some(
    (other) => other.event === 'accept' && other.from === server && isSameInstance(other),
  );
  const hasStartedPhase2 = turn.some((other) => other.event === 'lead' && isSameInstance(other));
  if (!hasAcceptedOwn && !hasStartedPhase2) return null;
  const icon = hasAcceptedOwn ? { accepted: instanceNumber, owner: proposalId.uid } : null;
  return plain({ before: `proposes #${instanceNumber} `, value: proposalValue }, icon);
}

/** Captions a change in the server's queue of values to propose. */
function captionUpdate(event: EventOf<'update'>, turn: readonly TraceEvent[]): Caption | null {
  const { what, value, waiting, why } = event;
  switch (what) {
    // A queued value gets a caption only if it must wait, instead of starting a round at once.
    case 'queued': {
      const startsRound = turn.some((other) => other.event === 'promise' || other.event === 'lead');
      if (startsRound) return null;
      const queuePosition = waiting > 1 ? `, position ${waiting} in the queue` : '';
      return muted({ before: 'keeps ', value, after: ` waiting${queuePosition}` });
    }
    case 'refused':
      return error({ before: 'refuses ', value, after: `: ${why}` });
    case 'dropped':
      return muted({ before: 'drops ', value, after: `: ${why}` });
    case 'lost':
      return error({ before: 'may LOSE ', value, after: `: ${why}` });
    default:
      return null;
  }
}

/** Captions a step in forwarding a client's value to the master. */
function captionForward(event: EventOf<'forward'>): Caption | null {
  const { what, value, to, server, why } = event;
  switch (what) {
    case 'held':
      return muted({ before: 'holds ', value, after: `: ${why}` });
    case 'sent':
      return to === server ? null : muted({ before: 'forwards ', value, after: ` to ${to}` });
    case 'chosen':
      return null;
    default:
      return error({ before: 'gives up forwarding ', value, after: `: ${why}` });
  }
}

function captionOther(event: TraceEvent, turn: readonly TraceEvent[]): Caption | null {
  switch (event.event) {
    case 'lead':
      return captionLead(event);
    case 'rest':
      return muted(`nothing to propose in #${event.instanceNumber}`);
    case 'advance':
      return captionAdvance(event);
    case 'refused':
      return event.from === event.server ? null : plain(describeStepDown(turn));
    case 'backoff':
      return turn.some((other) => other.event === 'refused' && other.from !== other.server)
        ? null
        : plain(`backs off ${formatWait(event.delayMs)}`);
    case 'ignore':
      if (isImplausibleReason(event.why)) return alarm(event.why);
      return isRefusal(event) ? muted(`stays silent: ${event.why}`) : null;
    case 'timer':
      return captionTimer(event, turn);
    case 'forward':
      return captionForward(event);
    case 'lease':
      return captionLease(event);
    case 'rejoin':
      return captionRejoin(event);
    case 'snapshot':
      return captionSnapshot(event);
    case 'crash':
      return alarm(`CRASH${describeCrashPoint(event)}: ${describeCrashLoss(event)}`);
    case 'fail':
      return alarm(`FAILS: ${event.why}`);
    case 'stop':
      return { ...plain('shuts down cleanly'), isStop: true };
    case 'reply':
      return captionReply(event, turn);
    case 'differs':
      return alarm(`state differs from ${event.from}'s: one is wrong`);
    case 'address':
      return plain(event.why);
    case 'reject':
      return error(`rejects: ${event.why}`);
    default:
      return null;
  }
}

function captionReply({ message }: EventOf<'reply'>, turn: readonly TraceEvent[]): Caption | null {
  switch (message.type) {
    case 'chosen':
      return muted(`answers: chosen in #${message.instanceNumber}`);
    case 'value':
      return captionReadResult(message.value, 'no value yet', message.isCurrent);
    case 'answered':
      if (message.writes !== undefined) return muted(`answers the writes of ${message.answer}`);
      return muted(answerText('answers ', message.answer));
    case 'found':
      return captionReadResult(message.found, 'not found', message.isCurrent);
    case 'reached':
      return muted(`answers: the chain is at #${message.instanceNumber}`);
    case 'refused':
      if (turn.some(({ event }) => event === 'update')) return null; // the update has a caption
      return error(`refuses: ${message.why}`);
    default:
      return null;
  }
}

function captionReadResult(value: string | null, emptyText: string, isCurrent: boolean): Caption {
  const after = isCurrent ? '' : ', may be stale';
  if (value === null) return muted(`answers: ${emptyText}${after}`);
  return muted({ before: 'answers ', value, after });
}

/**
 * Captions a timer that has fired. If the server sends a message in this turn, but neither promises
 * nor accepts anything, the message is a retransmission.
 */
function captionTimer({ why }: EventOf<'timer'>, turn: readonly TraceEvent[]): Caption {
  const sentType = turn.find((other) => other.event === 'send')?.message.type;
  const isNew = turn.some(({ event }) => event === 'promise' || event === 'accept');
  return muted(sentType === undefined || isNew ? why : `no quorum yet: ${sentType} again`);
}

/**
 * Captions a successful phase 1. In `2 of 3: LEADS 2.A`, two of three servers have promised, so the
 * proposer may start phase 2. Returns null for a master, which skips phase 1.
 */
function captionLead(event: EventOf<'lead'>): Caption | null {
  const { proposalId, count, servers, bound } = event;
  if (count === 0) return null;
  const adoption = bound === null ? '' : ', adopts a value';
  return strong(`${count} of ${servers}: LEADS ${formatId(proposalId)}${adoption}`);
}

/** Captions a catch-up. An advance by one link is covered by the `chosen` caption. */
function captionAdvance({ instanceNumber, chain }: EventOf<'advance'>): Caption | null {
  if (chain === null) return null;
  const before = `jumps to #${instanceNumber}`;
  return plain(
    chain.currentValue === null ? { before } : { before: `${before}: `, value: chain.currentValue },
    'tick',
  );
}

function describeStepDown(turn: readonly TraceEvent[]): string {
  const backoff = turn.find((other) => other.event === 'backoff');
  const wait = backoff === undefined ? '' : `, backs off ${formatWait(backoff.delayMs)}`;
  return `steps down${wait}`;
}

function formatWait(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

/** Captions a change of the master lease. */
function captionLease(event: EventOf<'lease'>): Caption | null {
  const { server, what, holder, lastsMs } = event;
  const isHolder = holder === server;
  switch (what) {
    case 'wanted':
      if (isHolder) return plain('asks to renew its lease');
      if (holder === null) return plain('sees no master: asks for the lease');
      return plain('sees no renewal: asks for the lease');
    case 'handing back':
      return plain('releases its lease');
    case 'ours':
      return strong(`MASTER for ${(lastsMs / 1_000).toFixed(1)} s`);
    case 'unknown':
      return muted(isHolder ? 'its lease may be over' : `${holder} may be master: waits`);
    case 'over':
      if (isHolder) return strong('lease over: NO LONGER MASTER');
      return muted(holder === null ? 'knows of no lease holder' : `the lease of ${holder} is over`);
    default:
      return null;
  }
}

/** Captions a step by which a server that has lost its disk regains its vote. */
function captionRejoin({ what, votesFrom, answers, quorum }: EventOf<'rejoin'>): Caption {
  switch (what) {
    case 'asking':
      return error('LOST ITS STATE: asks the others');
    case 'counting':
      return muted(`${answers} of ${quorum} peers have answered`);
    case 'waiting':
      return plain(`will vote from #${votesFrom} on`);
    case 'voting':
      return strong('has a VOTE again');
    case 'stuck':
      return error('may be stuck: too many have lost their state');
  }
}

function captionSnapshot(event: EventOf<'snapshot'>): Caption | null {
  const { what, instanceNumber, from } = event;
  switch (what) {
    case 'taken':
      return plain(`takes a snapshot before #${instanceNumber}`);
    case 'reading':
      return plain(`downloads the snapshot of ${from}`);
    default:
      return null; // the start or the catch-up has its own caption
  }
}

/** Returns whether a server ignored a message because of a lease or because it may not vote. */
export function isRefusal({ why }: EventOf<'ignore'>): boolean {
  return isLeaseOrVoteReason(why);
}

/** Describes what a crash has destroyed. */
function describeCrashLoss({ lost }: EventOf<'crash'>): string {
  switch (lost) {
    case 'save':
      return 'memory and the latest save lost';
    case 'file':
      return 'memory lost, and the state file is empty';
    case 'disk':
      return 'memory and disk lost';
    default:
      return 'memory lost, disk kept';
  }
}

/** Names the point at which a simulation injected the crash. */
function describeCrashPoint({ where }: EventOf<'crash'>): string {
  return where === 'now' ? '' : ` at ${where}`;
}
