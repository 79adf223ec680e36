/**
 * A `Channel` gets messages to one peer over a network that loses packets, or drops long datagrams.
 *
 * Paxos survives a lost message, but its retransmission comes after a second, and until then the
 * one open instance holds up every write. A long message is many packets, so it would rarely arrive
 * at all. So a channel sends a message in one of two ways:
 *
 *   - *Whole,* as plain JSON, until the peer has answered a *probe*. A reader's own server need not.
 *   - *In numbered fragments,* which the sender keeps for a while. The receiver reports each gap,
 *     and the sender repeats only what is missing. That costs a round trip.
 *
 * A receiver cannot see a gap at the end of what was sent. So a sender that falls silent sends an
 * *end mark*, and repeats it until the receiver answers with a report. Under load no sender is
 * silent, so a network without loss carries neither.
 *
 * Each fragment fits any network. For speed, one datagram carries many, and IP splits it again. But
 * IP loses the whole datagram with any of its packets, and many firewalls and VPNs drop them all.
 * So after a loss, each datagram has one fragment for a while.
 *
 * The receiver delivers messages in order. If a `chosen_id` overtook the accept that is being
 * repaired, the receiver would fetch that link a second time. A channel still promises nothing: it
 * gives up a message after two seconds.
 */
import {
  type Datagram,
  decode,
  encode,
  encodeGaps,
  FRAGMENT_BYTES,
  hasHeader,
  KIND,
  SAFE_DATAGRAM_BYTES,
} from './fragment-format.ts';
import { Inbox } from './inbox.ts';
import type { OnSendError } from './open-socket.ts';
import { MAX_KEPT_BYTES, Outbox, type Wire } from './outbox.ts';

/** The largest payload of UDP, minus room for the seal. */
const MAX_WHOLE_BYTES = 65_000;
/** How long a peer counts as taking fragments. It may restart as a program that does not. */
const SUPPORT_TTL_MS = 30_000;
const PROBE_INTERVAL_MS = 1_000;
const NEVER = Number.NEGATIVE_INFINITY;

/** The datagram that asks a peer whether it takes fragments. */
export const PROBE = encode({ kind: KIND.probe, index: 1 });

export interface ChannelOptions {
  /**
   * The messages that go in fragments if the peer takes them. A client repeats a short message soon
   * enough by itself, and loopback loses nothing.
   */
  readonly fragments: 'all' | 'long' | 'none';
  /** The bound on the messages that wait for a repair. The default suits a server. */
  readonly maxWaitingBytes?: number;
}

export class Channel {
  readonly #wire: Wire;
  readonly #fragments: ChannelOptions['fragments'];
  readonly #outbox: Outbox;
  readonly #inbox: Inbox;
  /** When the peer last showed that it takes fragments, and that it takes ordered ones. */
  #takesFragmentsAtMs = NEVER;
  #takesOrderedAtMs = NEVER;
  #probedAtMs = NEVER;
  /** When the gap that holds up the inbox was last reported. */
  #reportedAtMs = NEVER;

  constructor(wire: Wire, { fragments, maxWaitingBytes = 2 * MAX_KEPT_BYTES }: ChannelOptions) {
    this.#wire = wire;
    this.#fragments = fragments;
    this.#outbox = new Outbox(wire);
    this.#inbox = new Inbox(maxWaitingBytes);
  }

  send(message: Uint8Array, onError: OnSendError): void {
    const now = this.#wire.now();
    const isLong = message.length > SAFE_DATAGRAM_BYTES;
    const isWanted = this.#fragments === 'all' || (this.#fragments === 'long' && isLong);
    const isOrdered = now < this.#takesOrderedAtMs + SUPPORT_TTL_MS;
    const isTaken = isOrdered || (isLong && now < this.#takesFragmentsAtMs + SUPPORT_TTL_MS);
    if ((isWanted && isTaken) || message.length > MAX_WHOLE_BYTES) {
      this.#outbox.send(message, isOrdered, onError);
    } else {
      this.#wire.send(message, (why, isTooLong) => {
        if (isTooLong) this.#outbox.send(message, /* isOrdered */ false, onError);
        else onError(why, false);
      });
    }
    if (isWanted && !isOrdered && now >= this.#probedAtMs + PROBE_INTERVAL_MS) this.probe();
  }

  /** Asks whether the peer takes fragments. That also tells the peer that we do. */
  probe(): void {
    this.#probedAtMs = this.#wire.now();
    this.#wire.send(PROBE);
  }

  /** Handles a datagram of the peer, and returns the messages to deliver. */
  receive(bytes: Uint8Array): readonly Uint8Array[] {
    const now = this.#wire.now();
    if (!hasHeader(bytes)) {
      // The peer has restarted, perhaps as another program, unless it has only just been probed.
      const hasRestarted = now >= this.#takesOrderedAtMs + PROBE_INTERVAL_MS;
      if (this.#fragments === 'all' && hasRestarted) this.#takesOrderedAtMs = NEVER;
      return [bytes];
    }
    const datagram = decode(bytes);
    this.#takesFragmentsAtMs = now;
    if (takesOrdered(datagram)) this.#takesOrderedAtMs = now;
    switch (datagram.kind) {
      case KIND.fragment:
        return this.#inbox.add(datagram);
      case KIND.orderedFragments:
        return this.#receiveOrdered(datagram, now);
      case KIND.endMark:
        return takesOrdered(datagram) ? this.#receiveEndMark(datagram) : [];
      case KIND.report:
        this.#outbox.receiveReport(datagram);
        return [];
      case KIND.probe:
        this.#wire.send(encode({ kind: KIND.probeAck, index: 1 }));
        return [];
      default:
        return [];
    }
  }

  stop(): void {
    this.#outbox.stop();
  }

  /** Reports at once if a message has ended, but cannot be delivered. */
  #receiveOrdered(datagram: Datagram, nowMs: number): readonly Uint8Array[] {
    const { number, index, count, payload } = datagram;
    const messages = this.#inbox.add(datagram);
    const isLast = payload.length > (count - index - 1) * FRAGMENT_BYTES;
    const isReportDue = nowMs >= this.#reportedAtMs + this.#outbox.patienceMs;
    if (this.#inbox.hasPassed(number)) this.#reportedAtMs = NEVER;
    else if (isLast && isReportDue) this.#report(number, {});
    return messages;
  }

  #receiveEndMark(endMark: Datagram): readonly Uint8Array[] {
    const messages = this.#inbox.markEnd(endMark);
    this.#report(endMark.number, { index: endMark.index, count: 1 });
    return messages;
  }

  #report(last: number, echo: Partial<Datagram>): void {
    const { next, gaps } = this.#inbox.findGaps(last);
    if (gaps.length > 0) this.#reportedAtMs = this.#wire.now();
    const payload = encodeGaps(gaps);
    this.#wire.send(encode({ ...echo, kind: KIND.report, number: next, payload }));
  }
}

/** Tests whether a datagram shows that its sender takes ordered fragments. Release 3.0 does not. */
function takesOrdered({ kind, index, count }: Datagram): boolean {
  if (kind === KIND.probe || kind === KIND.probeAck) return index === 1;
  return kind === KIND.endMark ? count > 0 : kind >= KIND.orderedFragments;
}
