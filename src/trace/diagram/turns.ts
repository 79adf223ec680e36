/**
 * Groups trace events into turns, and matches each received datagram with the event that sent it.
 * Diagrams are built from the result. A turn's position is its place in the order of events.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import type { EventOf, TraceEvent } from '../events.ts';

/** All events of one turn at one server. */
export interface Turn {
  /**
   * The sort key. An integer, except for an *inferred kill*: a turn that is inserted between two
   * others where a server must have been killed.
   */
  readonly position: number;
  /** The time in milliseconds. */
  readonly at: number;
  readonly server: Uid;
  /** Empty for an inferred kill, because a killed server traces nothing. */
  readonly events: readonly TraceEvent[];
}

/** One datagram to one server. Each duplicate counts separately. */
export interface Datagram {
  readonly message: Message;
  /** The sender, or null for a client. */
  readonly from: Uid | null;
  readonly to: Uid;
  /** The turn in which it was sent, or null if the send was not traced. */
  readonly sent: Turn | null;
  /** The turn that its arrival caused. If it was lost, the last turn before the loss. */
  readonly ended: Turn;
  /** The outcome. It is `unknown` if no trace shows an arrival or a loss. */
  readonly end: 'arrived' | 'lost' | 'unknown';
}

export interface Turns {
  /** Sorted by position. */
  readonly turns: readonly Turn[];
  readonly datagrams: readonly Datagram[];
  turnOf(event: TraceEvent): Turn | undefined;
}

/** Groups the events of a run. They must be in the order in which they happened. */
export function groupIntoTurns(events: readonly TraceEvent[]): Turns {
  const grouper = new TurnGrouper();
  for (const event of events) grouper.add(event);
  return grouper.result();
}

interface MutableTurn extends Turn {
  readonly events: TraceEvent[];
}

/** A datagram sent to one server. `isSettled` means that it is known to be received or lost. */
interface SentDatagram {
  readonly event: EventOf<'send'>;
  readonly to: Uid;
  readonly turn: Turn;
  isSettled: boolean;
}

/** One incarnation of a server, from one start to the next. */
interface Incarnation {
  readonly number: number;
  lastTurn: Turn | null;
  hasEnded: boolean;
}

class TurnGrouper {
  readonly #turns: MutableTurn[] = [];
  readonly #turnsByKey = new Map<string, MutableTurn>();
  readonly #turnOfEvent = new Map<TraceEvent, Turn>();
  readonly #incarnations = new Map<Uid, Incarnation>();
  readonly #sent: SentDatagram[] = [];
  readonly #sentByKey = new Map<string, SentDatagram>();
  readonly #datagrams: Datagram[] = [];
  /** The ranges of turn positions in which a server was down. `to` is exclusive. */
  readonly #downtimes: { readonly uid: Uid; readonly from: number; to: number }[] = [];
  /** Starts that follow no stop, crash or failure: the server must have been killed before. */
  readonly #restartsAfterKill: {
    readonly uid: Uid;
    /** The server's last turn before the kill, and the turn in which it restarted. */
    readonly lastTurn: Turn | null;
    readonly startTurn: Turn;
  }[] = [];

  add(event: TraceEvent): void {
    if (event.event === 'lost') return this.#recordLoss(event);
    const previousIncarnation = this.#incarnations.get(event.server);
    if (event.event === 'start') this.#beginIncarnation(event);
    const turn = this.#turnOf(event);
    turn.events.push(event);
    this.#turnOfEvent.set(event, turn);
    const incarnation = this.#incarnation(event.server);
    incarnation.lastTurn = turn;
    if (event.event === 'send') return this.#recordSend(event, turn);
    if (event.event === 'receive') return this.#recordReceive(event, turn);
    if (event.event === 'start') this.#recordRestart(event, previousIncarnation, turn);
    if (!['stop', 'crash', 'fail'].includes(event.event)) return;
    incarnation.hasEnded = true;
    this.#downtimes.push({ uid: event.server, from: turn.position, to: Number.POSITIVE_INFINITY });
  }

  result(): Turns {
    const kills = this.#restartsAfterKill.map(({ uid, lastTurn, startTurn }) =>
      this.#inferKill(uid, lastTurn, startTurn),
    );
    const turns = [...this.#turns, ...kills].sort((a, b) => a.position - b.position);
    for (const { event, to, turn, isSettled } of this.#sent) {
      if (isSettled) continue;
      const end = this.#isDown(to, turn) ? 'lost' : 'unknown';
      const { server, message } = event;
      this.#datagrams.push({ message, from: server, to, sent: turn, ended: turn, end });
    }
    return {
      turns,
      datagrams: this.#datagrams,
      turnOf: (event) => this.#turnOfEvent.get(event),
    };
  }

  #incarnation(uid: Uid): Incarnation {
    let incarnation = this.#incarnations.get(uid);
    if (incarnation === undefined) {
      incarnation = { number: 0, lastTurn: null, hasEnded: true };
      this.#incarnations.set(uid, incarnation);
    }
    return incarnation;
  }

  #beginIncarnation({ server }: TraceEvent): void {
    const { number } = this.#incarnation(server);
    this.#incarnations.set(server, { number: number + 1, lastTurn: null, hasEnded: false });
  }

  #recordRestart({ server }: TraceEvent, previous: Incarnation | undefined, startTurn: Turn): void {
    const downtime = this.#downtimes.findLast((entry) => entry.uid === server);
    if (downtime !== undefined) downtime.to = Math.min(downtime.to, startTurn.position);
    if (previous === undefined || previous.hasEnded) return;
    this.#restartsAfterKill.push({ uid: server, lastTurn: previous.lastTurn, startTurn });
  }

  #isDown(uid: Uid, { position }: Turn): boolean {
    return this.#downtimes.some((down) => {
      return down.uid === uid && down.from <= position && position < down.to;
    });
  }

  /** Finds or creates an event's turn. Turn numbers start over when a server restarts. */
  #turnOf({ server, turn, at }: TraceEvent): MutableTurn {
    const key = `${server} ${this.#incarnation(server).number} ${turn}`;
    let found = this.#turnsByKey.get(key);
    if (found === undefined) {
      found = { position: this.#turns.length, at, server, events: [] };
      this.#turns.push(found);
      this.#turnsByKey.set(key, found);
    }
    return found;
  }

  #recordSend(event: EventOf<'send'>, turn: Turn): void {
    for (const to of event.to) {
      const sent = { event, to, turn, isSettled: false };
      this.#sent.push(sent);
      // Sequence numbers are reused after a restart, so the latest send replaces an earlier one.
      this.#sentByKey.set(datagramKey(event.server, event.seq, to), sent);
    }
  }

  #recordReceive({ server, from, seq, message }: EventOf<'receive'>, turn: Turn): void {
    const sent = from === null ? undefined : this.#sentByKey.get(datagramKey(from, seq, server));
    const isSame = sent !== undefined && isSameMessage(sent.event.message, message);
    if (isSame) sent.isSettled = true;
    const origin = isSame ? sent.turn : null;
    this.#datagrams.push({ message, from, to: server, sent: origin, ended: turn, end: 'arrived' });
  }

  #recordLoss(event: EventOf<'lost'>): void {
    const { server, seq } = event;
    const ended = this.#turns.at(-1);
    for (const to of event.to) {
      // `seq` is the sender's sequence number. If `server` is the receiver, `seq` therefore does
      // not identify one of its own sends, and the loss is skipped.
      const sent = to === server ? undefined : this.#sentByKey.get(datagramKey(server, seq, to));
      if (sent === undefined || ended === undefined) continue;
      sent.isSettled = true;
      const { message } = sent.event;
      this.#datagrams.push({ message, from: server, to, sent: sent.turn, ended, end: 'lost' });
      this.#turnOfEvent.set(event, sent.turn);
    }
  }

  /**
   * Infers the turn in which a server was killed, somewhere between its last event and its restart.
   * If the server missed datagrams, the kill is placed just after the first of them was sent.
   * Otherwise it is placed just before the restart.
   */
  #inferKill(server: Uid, lastTurn: Turn | null, startTurn: Turn): Turn {
    const missed = this.#sent.find(
      ({ to, turn, isSettled }) =>
        to === server &&
        !isSettled &&
        turn.position > (lastTurn?.position ?? -1) &&
        turn.position < startTurn.position,
    );
    // The half step places the kill between two traced turns.
    const position = missed === undefined ? startTurn.position - 0.5 : missed.turn.position + 0.5;
    this.#downtimes.push({ uid: server, from: Math.floor(position), to: startTurn.position });
    return { position, at: missed?.turn.at ?? startTurn.at, server, events: [] };
  }
}

function datagramKey(sender: Uid, seq: number, receiver: Uid): string {
  return `${sender} ${seq} ${receiver}`;
}

/** Compares type, instance and proposal, because a restarted sender reuses sequence numbers. */
function isSameMessage(a: Message, b: Message): boolean {
  return a.type === b.type && proposalKey(a) === proposalKey(b);
}

/** Returns a key for the instance and proposal that a message refers to. */
function proposalKey(message: Message): string {
  const instanceNumber = 'instanceNumber' in message ? message.instanceNumber : 0;
  const id = 'proposalId' in message ? message.proposalId : null;
  return `${instanceNumber} ${id?.number} ${id?.uid}`;
}
