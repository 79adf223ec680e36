/**
 * Terminal output that hides retransmissions. A server without a quorum retransmits every second,
 * for as long as it takes. Its terminal shows the first retransmission, names the servers that have
 * not answered, and stays quiet until something changes. Trace files and simulations show every
 * retransmission. The events of one turn are shown or hidden together.
 */
import { quorumOf, type Uid } from '../composable-paxos.ts';
import type { Message } from '../messages.ts';
import { ConsoleLines, type ConsoleOptions } from './console.ts';
import type { EventOf, TraceEvent } from './environment-events.ts';
import { textLineContent } from './line-content.ts';
import { RecentMap } from './recent.ts';
import type { LineTone } from './text-providers.ts';
import { formatId } from './text-providers.ts';

/** Maps each request that is repeated until a quorum answers to the types of its answers. */
const ANSWERS: Readonly<Record<string, readonly string[]>> = {
  prepare: ['promise'],
  accept: ['accepted', 'accepted_id'],
  pre_accept: ['pre_accepted'],
  rejoin_request: ['rejoin_answer'],
};
const RETRANSMITTED_TYPES = new Set(Object.entries(ANSWERS).flat(2));
/** A turn that has only these events has changed nothing. */
const ROUTINE_EVENTS = new Set([
  'timer',
  'promise',
  'accept',
  'refuse',
  'count',
  'heard',
  'ignore',
  'lost',
]);
/**
 * The messages and events of proposers that keep preempting each other while there is no quorum.
 */
const DUEL_STEPS = new Set(['prepare', 'promise', 'nack', 'refused', 'backoff', 'save']);
/** A message is shown when it is new, and at its first retransmission. */
const MAX_TIMES_SHOWN = 2;
/** How long a message must go unanswered before its retransmission reports a missing quorum. */
const NO_QUORUM_AFTER_MS = 900;
const REMEMBERED_MESSAGES = 4_096;

/** How often one message was sent or received. */
interface MessageCount {
  times: number;
  /** The sequence number of the latest datagram that carried it. A duplicate has the same one. */
  seq: number;
  readonly firstAtMs: number;
}

/** Shows the events of one server like `ConsoleLines`, without endless retransmissions. */
export class RetransmissionFilter {
  readonly #lines: ConsoleLines;
  readonly #isVerbose: boolean;
  readonly #servers: number;
  readonly #counts = new RecentMap<string, MessageCount>(REMEMBERED_MESSAGES);
  /** This turn's events, held back in case it is only a retransmission; null once it is shown. */
  #held: TraceEvent[] | null = [];
  /** Whether this turn has an event to hide, such as a retransmission that was shown before. */
  #hasRedundantEvent = false;
  /**
   * The sequence number of the last hidden datagram. If a later turn reports that datagram as lost,
   * the report is hidden too.
   */
  #hiddenSeq: number | null = null;
  /** The servers that have not answered; null unless too few others are left for a quorum. */
  #missing: Set<Uid> | null = null;
  /** Whether the latest line about the quorum says that there is none. */
  #hasReportedNoQuorum = false;

  constructor(options: ConsoleOptions) {
    this.#lines = new ConsoleLines(options);
    this.#isVerbose = options.verbose;
    this.#servers = options.uids.length;
  }

  /** Shows an event now, at the end of its turn, or not at all. */
  show(event: TraceEvent): void {
    const count =
      event.event === 'send' || event.event === 'receive' ? this.#countMessage(event) : null;
    const isRedundant = this.#isFutile(event) || (count !== null && count.times > MAX_TIMES_SHOWN);
    this.#hasRedundantEvent ||=
      isRedundant || (event.event === 'lost' && event.seq === this.#hiddenSeq);
    if (this.#isVerbose || !(isRedundant || ROUTINE_EVENTS.has(event.event)))
      this.#showHeldEvents();
    if (this.#held === null) this.#lines.show(event);
    else this.#held.push(event);

    if (event.event === 'send' && count !== null) this.#reportMissing(event, count);
    else if (this.#hasReportedNoQuorum) this.#reportQuorum(event);
  }

  /** Ends the turn. The caller must call this after each one. */
  endTurn(): void {
    if (!this.#hasRedundantEvent) this.#showHeldEvents();
    this.#hiddenSeq =
      this.#held?.findLast((event) => event.event === 'send')?.seq ?? this.#hiddenSeq;
    this.#held = [];
    this.#hasRedundantEvent = false;
    this.#lines.endTurn();
  }

  /** Shows the events that were held, and lets the rest of the turn through. */
  #showHeldEvents(): void {
    for (const event of this.#held ?? []) this.#lines.show(event);
    this.#held = null;
  }

  /** Returns true for a step of phase 1 that cannot succeed without the missing servers. */
  #isFutile(event: TraceEvent): boolean {
    if (this.#missing === null) return false;
    // The first message from a missing server is always shown.
    if (event.event === 'receive' && this.#missing.delete(event.from ?? '')) {
      if (this.#servers - this.#missing.size >= quorumOf(this.#servers)) this.#missing = null;
      return false;
    }
    return DUEL_STEPS.has('message' in event ? event.message.type : event.event);
  }

  /** Counts a message. Returns null if it is not of a type that is retransmitted. */
  #countMessage(event: EventOf<'send' | 'receive'>): MessageCount | null {
    const { message, seq, at } = event;
    if (!RETRANSMITTED_TYPES.has(message.type)) return null;
    const key = keyOf(event.event === 'send' ? event.server : event.from, message.type, message);
    const count = this.#counts.get(key) ?? { times: 1, seq, firstAtMs: at };
    if (count.seq !== seq) count.times += 1;
    count.seq = seq;
    this.#counts.set(key, count);
    return count;
  }

  /** Prints which servers have not answered, once a request has waited long enough. */
  #reportMissing(event: EventOf<'send'>, { firstAtMs }: MessageCount): void {
    const { message, to, at } = event;
    const answers = ANSWERS[message.type];
    if (answers === undefined || this.#missing !== null) return;
    if (at - firstAtMs < NO_QUORUM_AFTER_MS) return;
    const hasAnswered = (uid: Uid) =>
      answers.some((type) => this.#counts.has(keyOf(uid, type, message)));
    const missing = to.filter((uid) => !hasAnswered(uid));
    if (missing.length === 0) return;
    this.#missing = new Set(missing);
    if (this.#hasReportedNoQuorum) return;
    this.#hasReportedNoQuorum = true;
    // Turns `A, B, C` into `A, B and C`.
    const names = missing.join(', ').replace(/, (?=\w+$)/, ' and ');
    this.#showQuorumLine(event, `missing: no answer from ${names}; I keep asking`, 'trouble');
  }

  /** Prints that the quorum is back, if this event proves it. */
  #reportQuorum(event: TraceEvent): void {
    if (provesQuorum(event))
      this.#showQuorumLine(event, 'restored: enough servers answer again', 'quorum');
    // After an advance, the pending request is obsolete. The next request will show whether there
    // is a quorum.
    if (!provesQuorum(event) && event.event !== 'advance') return;
    this.#missing = null;
    this.#hasReportedNoQuorum = false;
  }

  /** Prints `text` after the verb `quorum`, as in "quorum missing" or "quorum restored". */
  #showQuorumLine(event: TraceEvent, text: string, mood: LineTone): void {
    this.#showHeldEvents();
    this.#lines.showLine(event, textLineContent('quorum', text, mood));
  }
}

/** Returns a key that combines `sender`, `type` and the round to which `message` belongs. */
function keyOf(sender: Uid | null, type: string, message: Message): string {
  // A rejoin request and its answers share a nonce, in their field `question`.
  if ('question' in message) return `${sender} ${type} ${message.question}`;
  const instance = 'instanceNumber' in message ? message.instanceNumber : '';
  const id = 'proposalId' in message ? formatId(message.proposalId) : '';
  return `${sender} ${type} ${instance} ${id}`;
}

function provesQuorum(event: TraceEvent): boolean {
  // If a master has skipped phase 1, the count is 0 and proves no quorum.
  if (event.event === 'lead') return event.count > 0;
  // A rejoining server reports `waiting` once a quorum has answered it.
  if (event.event === 'rejoin') return event.what === 'waiting';
  return event.event === 'chosen';
}
