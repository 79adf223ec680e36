/**
 * The captions of a diagram: a few short phrases beside a turn, or none.
 *
 * A *turn* is all that one datagram or timer caused at one server. It is one row of the diagram. In
 * a caption, `#3` is an instance and `2.A` is a proposal id.
 */

import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import type { ProposalId, Uid } from '../../composable-paxos.ts';
import type { Promised } from '../../messages.ts';
import { formatId, type LineText } from '../../trace/event-text.ts';
import { IMPLAUSIBLE_PREFIX } from '../../trouble/plausibility.ts';
import type { Turn } from './turns.ts';

/** An icon: the instance number in a square of the proposer's colour, a star, or a tick. */
export type Icon = { readonly accepted: number; readonly owner: Uid } | 'star' | 'tick';

/**
 * The emphasis of a phrase. `strong`: a milestone. `alarm`: a crash or violation. `quiet`: a
 * detail.
 */
export type CaptionEmphasis = 'plain' | 'strong' | 'trouble' | 'alarm' | 'quiet';

/** One caption: an optional icon, its text and its emphasis. */
export interface Caption {
  readonly icon: Icon | null;
  /** The text: a quoted `value`, with plain text `before` and `after` it. */
  readonly words: LineText;
  /** The emphasis, which selects the colour and the font weight. */
  readonly mood: CaptionEmphasis;
}

/** Writes the captions. Pass the turns in order, because a caption depends on earlier ones. */
export class CaptionWriter {
  readonly #started: Set<Uid>;
  readonly #chosen = new Set<number>();
  readonly #chosenUpTo: number;

  /** Which servers have started, and which instances are known as chosen, before the first turn. */
  constructor(started: Iterable<Uid> = [], chosenUpTo = 0) {
    this.#started = new Set(started);
    this.#chosenUpTo = chosenUpTo;
  }

  /**
   * Returns a turn's captions. `isMaster`: the server's own view after the turn; null if unknown.
   */
  captionsFor(turn: Turn, isMaster: boolean | null = null): readonly Caption[] {
    if (turn.events.length === 0) {
      // A killed server traces nothing, so its turn was inferred from its restart.
      return [alarm('KILLED by now, without a last word')];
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
    if (!restored) return plain(isRestart ? 'RESTART: its disk is empty' : 'starts');
    const { instanceNumber, promisedId, acceptedId } = state;
    const what = isRestart ? 'RESTART from disk' : 'starts from disk';
    const promised = promisedId === null ? '' : `, promised ${formatId(promisedId)}`;
    const accepted = acceptedId === null ? '' : `, accepted ${formatId(acceptedId)}`;
    const words = `${what}: at #${instanceNumber}${promised}${accepted}`;
    return isRestart ? strong(words) : plain(words);
  }

  /** Gives a star to the first server that sees a value chosen, and a tick to the others. */
  #captionChosen({ instanceNumber, value }: EventOf<'chosen'>): Caption {
    if (instanceNumber <= this.#chosenUpTo || this.#chosen.has(instanceNumber)) {
      return {
        icon: 'tick',
        words: { before: `learns #${instanceNumber} `, value },
        mood: 'plain',
      };
    }
    this.#chosen.add(instanceNumber);
    return { icon: 'star', words: { before: `#${instanceNumber} CHOSEN `, value }, mood: 'strong' };
  }
}

/** Replaces the "lease over" caption if a broken server still acts as master. */
function flagStaleMaster(caption: Caption, event: TraceEvent, isMaster: boolean | null): Caption {
  if (event.event !== 'lease' || event.what !== 'over' || isMaster !== true) return caption;
  return alarm('lease over, and it goes on as MASTER');
}

const captionWithMood =
  (mood: CaptionEmphasis) =>
  (words: LineText | string): Caption => {
    return { icon: null, words: typeof words === 'string' ? { before: words } : words, mood };
  };
const plain = captionWithMood('plain');
const quiet = captionWithMood('quiet');
const strong = captionWithMood('strong');
const trouble = captionWithMood('trouble');
const alarm = captionWithMood('alarm');

/** Formats a proposal id and its instance, as in `2.A in #1`. */
function formatProposal(event: {
  readonly proposalId: ProposalId;
  readonly instanceNumber: number;
}) {
  return `${formatId(event.proposalId)} in #${event.instanceNumber}`;
}

/** Captions a promise. A promise to the server itself starts a round. */
function captionPromise(event: EventOf<'promise'>, turn: readonly TraceEvent[]): Caption {
  if (event.to === event.server) return plain(`prepares ${formatProposal(event)}`);
  const answer = turn.find(isPromise)?.message as Promised | undefined;
  const { lastAcceptedId = null, lastAcceptedValue = null } = answer ?? {};
  const before = `promises ${formatProposal(event)}`;
  if (lastAcceptedId === null || lastAcceptedValue === null) return plain({ before });
  return plain({ before: `${before}, has ${formatId(lastAcceptedId)} `, value: lastAcceptedValue });
}

function isPromise(event: TraceEvent): event is EventOf<'send'> {
  return event.event === 'send' && event.message.type === 'promise';
}

function captionRefuse(event: EventOf<'refuse'>): Caption {
  const { to, server, promisedId } = event;
  const promised = formatId(promisedId);
  if (to === server) return plain(`has promised ${promised}: no ${formatProposal(event)}`);
  return plain(`refuses ${formatProposal(event)}, promised ${promised}`);
}

/** Captions an acceptance, except of the server's own proposal, which `captionSend` covers. */
function captionAccept({ server, from, instanceNumber, proposalId, value }: EventOf<'accept'>) {
  if (from === server) return null;
  const icon = { accepted: instanceNumber, owner: proposalId.uid };
  return { icon, words: { before: `accepts #${instanceNumber} `, value }, mood: 'plain' } as const;
}

/** Captions a new proposal. A retransmission is covered by the caption of its timer. */
function captionSend(
  { server, message }: EventOf<'send'>,
  turn: readonly TraceEvent[],
): Caption | null {
  if (message.type !== 'accept') return null;
  const { instanceNumber, proposalId, proposalValue: value } = message;
  const isSameInstance = (other: TraceEvent) =>
    'instanceNumber' in other && other.instanceNumber === instanceNumber && other.server === server;
  const accepts = turn.some(
    (other) => other.event === 'accept' && other.from === server && isSameInstance(other),
  );
  const leads = turn.some((other) => other.event === 'lead' && isSameInstance(other));
  if (!accepts && !leads) return null;
  const icon = accepts ? { accepted: instanceNumber, owner: proposalId.uid } : null;
  return { icon, words: { before: `proposes #${instanceNumber} `, value }, mood: 'plain' };
}

/** Captions a change in the server's queue of values to propose. */
function captionUpdate(event: EventOf<'update'>, turn: readonly TraceEvent[]): Caption | null {
  const { what, value, waiting, why } = event;
  switch (what) {
    case 'queued': {
      const startsRound = turn.some(({ event: name }) => name === 'promise' || name === 'lead');
      if (startsRound) return null;
      const queuePosition = waiting > 1 ? `, number ${waiting} in line` : '';
      return quiet({ before: 'keeps ', value, after: ` waiting${queuePosition}` });
    }
    case 'refused':
      return trouble({ before: `no, ${why}: `, value });
    case 'dropped':
      return quiet({ before: 'lets go of ', value, after: `: ${why}` });
    case 'lost':
      return trouble({ before: 'LOSES ', value, after: `: ${why}` });
    default:
      return null;
  }
}

/** Captions a step in forwarding a client's value to the master. */
function captionForward({ what, value, to, server, why }: EventOf<'forward'>): Caption | null {
  switch (what) {
    case 'held':
      return quiet({ before: 'holds ', value, after: `: ${why}` });
    case 'sent':
      return to === server ? null : quiet({ before: 'forwards ', value, after: ` to ${to}` });
    case 'chosen':
      return null;
    default:
      return trouble({ before: 'gives up ', value, after: `: ${why}` });
  }
}

function captionOther(event: TraceEvent, turn: readonly TraceEvent[]): Caption | null {
  switch (event.event) {
    case 'lead':
      return captionLead(event);
    // The server has won phase 1, but has no value to propose.
    case 'rest':
      return quiet(`nothing to propose in #${event.instanceNumber}`);
    case 'advance':
      return captionAdvance(event);
    case 'refused':
      return event.from === event.server ? null : plain(describeStepDown(turn));
    case 'backoff':
      return turn.some((other) => other.event === 'refused' && other.from !== other.server)
        ? null
        : plain(`backs off ${formatWait(event.delayMs)}`);
    case 'ignore':
      if (event.why.startsWith(IMPLAUSIBLE_PREFIX)) return alarm(event.why);
      return isRefusal(event) ? quiet(`no answer: ${event.why}`) : null;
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
      return plain('stops in good order');
    case 'reply':
      return captionReply(event, turn);
    // Two servers are at the same instance with different states.
    case 'differs':
      return alarm(`has another state than ${event.from}: one is wrong`);
    case 'address':
      return plain(event.why);
    case 'reject':
      return trouble(`rejects: ${event.why}`);
    default:
      return null;
  }
}

function captionReply({ message }: EventOf<'reply'>, turn: readonly TraceEvent[]): Caption | null {
  switch (message.type) {
    case 'chosen':
      return quiet(`answers: chosen in #${message.instanceNumber}`);
    case 'value':
      return captionReadResult(message.value, 'no value yet', message.isCurrent);
    case 'answered':
      return quiet({ before: 'answers ', value: message.answer });
    case 'found':
      return captionReadResult(message.found, 'not there', message.isCurrent);
    case 'reached':
      return quiet(`answers: the chain is at #${message.instanceNumber}`);
    case 'refused':
      if (turn.some(({ event }) => event === 'update')) return null; // the update has a caption
      return trouble(`no, ${message.why}`);
    default:
      return null;
  }
}

function captionReadResult(value: string | null, emptyText: string, isCurrent: boolean): Caption {
  const after = isCurrent ? '' : ', may be old';
  if (value === null) return quiet(`answers: ${emptyText}${after}`);
  return quiet({ before: 'answers ', value, after });
}

/** Captions a timer. A send without a new promise or acceptance is a retransmission. */
function captionTimer({ why }: EventOf<'timer'>, turn: readonly TraceEvent[]): Caption {
  const sentType = turn.find((other) => other.event === 'send')?.message.type;
  const isNew = turn.some(({ event }) => event === 'promise' || event === 'accept');
  return quiet(sentType === undefined || isNew ? why : `no quorum yet: ${sentType} again`);
}

/** Captions a won phase 1. A master skips that phase (`count` is 0) and gets no caption. */
function captionLead({
  proposalId,
  count,
  servers,
  bound: adoptedValue,
}: EventOf<'lead'>): Caption | null {
  if (count === 0) return null;
  const end = adoptedValue === null ? '' : ', must finish';
  return strong(`${count} of ${servers}: LEADS ${formatId(proposalId)}${end}`);
}

/** Captions a catch-up. An advance by one link is covered by the `chosen` caption. */
function captionAdvance({ instanceNumber, chain }: EventOf<'advance'>): Caption | null {
  if (chain === null) return null;
  const { currentValue: value } = chain;
  const before = `jumps to #${instanceNumber}`;
  const words = value === null ? { before } : { before: `${before}: `, value };
  return { icon: 'tick', words, mood: 'plain' };
}

function describeStepDown(turn: readonly TraceEvent[]): string {
  const backoff = turn.find((other) => other.event === 'backoff');
  const wait = backoff === undefined ? '' : `, backs off ${formatWait(backoff.delayMs)}`;
  return `steps down${wait}`;
}

function formatWait(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

/** Captions a lease event. A server that "stands" is a candidate for master. */
function captionLease(event: EventOf<'lease'>): Caption | null {
  const { server, what, holder, lastsMs } = event;
  const isHolder = holder === server;
  switch (what) {
    case 'wanted':
      if (isHolder) return plain('asks for its lease again');
      return plain(holder === null ? 'no master: stands' : `lease of ${holder} over: stands`);
    case 'handing back':
      return plain('hands its lease back');
    case 'ours':
      return strong(`MASTER for ${(lastsMs / 1_000).toFixed(1)} s`);
    case 'unknown':
      return quiet(isHolder ? 'its lease may be over' : `${holder} may be master: waits`);
    case 'over':
      if (isHolder) return strong('lease over: MASTER NO MORE');
      return quiet('no master any more');
    default:
      return null;
  }
}

/** Captions a step by which a server that has lost its disk regains its vote. */
function captionRejoin({ what, votesFrom, answers, quorum }: EventOf<'rejoin'>): Caption {
  switch (what) {
    case 'asking':
      return trouble('LOST ITS VOTES: asks the others');
    case 'counting':
      return quiet(`${answers} of ${quorum} others have told it`);
    case 'waiting':
      return plain(`will vote from #${votesFrom} on`);
    case 'voting':
      return strong('has a VOTE again');
    case 'stuck':
      return trouble('cannot rejoin: too many have lost their state');
  }
}

function captionSnapshot({ what, instanceNumber, from }: EventOf<'snapshot'>): Caption | null {
  switch (what) {
    case 'taken':
      return plain(`takes a snapshot before #${instanceNumber}`);
    case 'reading':
      return plain(`reads the snapshot of ${from}`);
    default:
      return null; // the start or the catch-up has its own caption
  }
}

/** Returns whether a message was ignored because of a lease or a lost vote, not for being late. */
export function isRefusal({ why }: EventOf<'ignore'>): boolean {
  return why.includes('lease') || why.includes('vote');
}

function describeCrashLoss({ lost }: EventOf<'crash'>): string {
  switch (lost) {
    case 'save':
      return 'memory lost, and the latest save';
    case 'file':
      return 'memory lost, and the file is empty';
    case 'disk':
      return 'memory and disk lost';
    default:
      return 'memory lost, disk kept';
  }
}

function describeCrashPoint({ where }: EventOf<'crash'>): string {
  return where === 'now' ? '' : ` at ${where}`;
}
