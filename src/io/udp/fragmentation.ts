/**
 * Fragmentation and reassembly of long messages, for networks that silently drop datagrams above
 * their MTU.
 *
 * IP fragments a datagram that exceeds the MTU (usually 1,500 bytes), and many firewalls, VPNs and
 * container networks drop IP fragments. A server would then retransmit a long value forever. So
 * this class splits a long message into *fragments* that fit any network. It also sends a *probe*:
 * a datagram as long as the message. Once the peer acknowledges the probe, messages up to that
 * length are sent whole. Probes are repeated periodically.
 *
 * A long message needs many packets, so on a lossy network it rarely arrives in one attempt. A
 * retransmission is therefore always sent in fragments, and under the number of its original: it
 * fills the gaps between the fragments that have arrived.
 *
 * A large batch fits into no datagram. If a probe of the longest length has arrived, the batch goes
 * in a few fragments of that length, and the loss of one costs a retransmission. Otherwise it has so
 * many short fragments that a lossy network would need several retransmissions, during which a rival
 * could preempt a new master. So the sender marks the end of the short fragments, and the receiver
 * asks for the missing ones at once.
 *
 * Support for fragments and probes is optional. A peer therefore gets whole messages unless it has
 * recently sent a fragment, a probe or an acknowledgement.
 *
 * Clients that wait for replies use the same protocol. A server sends fragments to a client only if
 * that client has sent it a fragment or a probe.
 */
import { MAX_MESSAGE_BYTES } from '../../datagrams.ts';
import type { OnSendError } from './open-socket.ts';

/** The 1,280-byte MTU that IPv6 guarantees, minus room for IP and UDP headers, and the seal. */
export const SAFE_DATAGRAM_BYTES = 1_100;
/** The largest payload of UDP, minus room for the seal. */
const LONG_DATAGRAM_BYTES = 65_000;
/** The first byte gives the kind of datagram. A JSON message never begins with these bytes. */
const FRAGMENT = 1;
const PROBE = 2;
const PROBE_ACK = 3;
const END_OF_FRAGMENTS = 4;
/** Its payload has a byte for each fragment: 1 if that is missing. */
const MISSING_FRAGMENTS = 5;
/** The header: kind (1 byte), message number (4), fragment index (2), fragment count (2). */
const HEADER_BYTES = 9;
const PAYLOAD_BYTES = SAFE_DATAGRAM_BYTES - HEADER_BYTES;
const NUMBER_OFFSET = 1;
const INDEX_OFFSET = 5;
const COUNT_OFFSET = 7;
/**
 * How long a peer is assumed to support fragments after it last showed that it does. The time is
 * limited because the peer may restart without that support.
 */
const SUPPORT_TTL_MS = 30_000;
const PROBE_INTERVAL_MS = 1_000;
/** The probe interval for a peer that has not shown that it supports fragments. */
const SLOW_PROBE_INTERVAL_MS = 10_000;
/**
 * How long an acknowledged probe counts as proof that datagrams of its length arrive. This bounds
 * the pause if the network begins to drop them, because one long value can block all writes.
 */
const PROBE_RESULT_TTL_MS = 5_000;
/** After this much silence a peer may have restarted, with or without support for fragments. */
const SILENCE_MS = 1_000;
const MAX_FRAGMENTS = Math.ceil(MAX_MESSAGE_BYTES / PAYLOAD_BYTES);
/** The maximum number of incomplete messages kept for each sender. */
const MAX_INCOMPLETE = 8;
/** The number of long messages to each peer whose retransmissions are recognised. */
const MAX_REMEMBERED = 4;
/** How many fragments later each retransmission begins: fewer than a receive buffer holds. */
const ROTATION_FRAGMENTS = 48;
/** How often the missing fragments of one transmission are sent again. */
const MAX_REPAIRS = 8;
const COMMA = 0x2c;

interface Header {
  readonly kind: number;
  /** The message number of a fragment, or the length of the probe that is acknowledged. */
  readonly number?: number;
  readonly index?: number;
  readonly count?: number;
}

interface Peer {
  /** When the peer last showed that it supports fragments. */
  supportSeenAtMs: number;
  probedAtMs: number;
  lastReceivedAtMs: number;
  /** The length of the longest probe that the peer acknowledged, and when it did. */
  maxAckedBytes: number;
  maxAckedAtMs: number;
  /** The fragments received so far, by message number. */
  readonly incomplete: Map<number, (Uint8Array | undefined)[]>;
  /** The latest long messages to the peer, oldest first. */
  readonly sent: SentMessage[];
}

interface SentMessage {
  readonly message: Uint8Array;
  /** The message number in the header of its short fragments. */
  readonly number: number;
  /** How often it was sent in short fragments. */
  splitCount: number;
  /** How many more requests for missing fragments are answered. */
  repairsLeft: number;
}

/** The datagrams that carry a message, and an optional probe whose loss is not an error. */
export interface OutgoingDatagrams {
  readonly datagrams: readonly Uint8Array[];
  readonly probe: Uint8Array | null;
}

/** The result of handling a received datagram. */
export interface ReassemblyResult {
  /** The complete message; null if fragments are missing, or for a probe, an end mark or an answer. */
  readonly whole: Uint8Array | null;
  /** The answer to a probe or to the end of some fragments, which the caller must send back. */
  readonly answer: Uint8Array | null;
  /** The fragments that the peer has asked for, which the caller must send back too. */
  readonly repair?: readonly Uint8Array[];
}

/** Fragments and reassembles messages. A peer is a server's uid or a client's address. */
export class Fragmenter {
  readonly #now: () => number;
  readonly #maxPeers: number;
  readonly #peers = new Map<string, Peer>();
  /**
   * The message counter. It starts at a random number, because peers may still hold fragments from
   * before a restart.
   */
  #messageNumber = Math.floor(Math.random() * 2 ** 32);

  /** Beyond `maxPeers` peers, the oldest is evicted, which may lose a message. */
  constructor(now: () => number, maxPeers = Number.POSITIVE_INFINITY) {
    this.#now = now;
    this.#maxPeers = maxPeers;
  }

  /** Whether a datagram from this peer was handled, or a long message was sent to it. */
  hasPeer(peer: string): boolean {
    return this.#peers.has(peer);
  }

  /**
   * Sends a message with `sendDatagram`, in fragments if it is too long for the network or for the
   * operating system.
   */
  send(
    to: string,
    message: Uint8Array,
    sendDatagram: (datagram: Uint8Array, onError?: OnSendError) => void,
    onError: OnSendError,
  ): void {
    const { datagrams, probe } = this.datagramsFor(to, message);
    for (const datagram of datagrams) this.sendWholeIfPossible(to, datagram, sendDatagram, onError);
    if (probe !== null) sendDatagram(probe);
  }

  /**
   * Sends a message with `sendDatagram`, in fragments only if the operating system refuses its
   * length.
   */
  sendWholeIfPossible(
    to: string,
    message: Uint8Array,
    sendDatagram: (datagram: Uint8Array, onError?: OnSendError) => void,
    onError: OnSendError,
  ): void {
    sendDatagram(message, (why, isTooLong) => {
      if (!isTooLong) return onError(why, false);
      for (const fragment of this.splitIntoFragments(to, message)) sendDatagram(fragment, onError);
    });
  }

  /** Returns the datagrams to send for a message: the whole message or its fragments. */
  datagramsFor(to: string, message: Uint8Array): OutgoingDatagrams {
    const { length } = message;
    const whole = { datagrams: [message], probe: null };
    if (length <= SAFE_DATAGRAM_BYTES) return whole;
    const peer = this.#getOrAddPeer(to);
    const now = this.#now();
    const supportsFragments = now < peer.supportSeenAtMs + SUPPORT_TTL_MS;
    const pathBytes = now < peer.maxAckedAtMs + PROBE_RESULT_TTL_MS ? peer.maxAckedBytes : 0;
    const probeBytes = Math.min(length, LONG_DATAGRAM_BYTES);
    const isTooLong = length > LONG_DATAGRAM_BYTES;
    const isRetransmission = findOriginal(peer, message) !== undefined;
    this.#remember(peer, message);
    if (supportsFragments && probeBytes <= pathBytes && !isRetransmission) {
      if (!isTooLong) return whole;
      return { datagrams: split(message, this.#newNumber(), probeBytes), probe: null };
    }
    const isSplit = supportsFragments || isTooLong;
    const datagrams = isSplit ? this.splitIntoFragments(to, message) : whole.datagrams;
    const probeIntervalMs = supportsFragments ? PROBE_INTERVAL_MS : SLOW_PROBE_INTERVAL_MS;
    if (now < peer.probedAtMs + probeIntervalMs) return { datagrams, probe: null };
    peer.probedAtMs = now;
    // A short probe fits any network, so it tests only whether the peer still supports probes.
    const isSupportRecent = now < peer.supportSeenAtMs + SUPPORT_TTL_MS / 2;
    const payload = new Uint8Array(isSupportRecent ? probeBytes - HEADER_BYTES : 0);
    return { datagrams, probe: withHeader({ kind: PROBE }, payload) };
  }

  /** Handles a received datagram: a whole message, a fragment, or one about probes or repairs. */
  receive(from: string, datagram: Uint8Array): ReassemblyResult {
    const peer = this.#getOrAddPeer(from);
    const now = this.#now();
    if (now >= peer.lastReceivedAtMs + SILENCE_MS) peer.probedAtMs = Number.NEGATIVE_INFINITY;
    peer.lastReceivedAtMs = now;
    if (!isFragmentationDatagram(datagram)) return { whole: datagram, answer: null };
    const [kind] = datagram;
    peer.supportSeenAtMs = now;
    const view = new DataView(datagram.buffer, datagram.byteOffset, HEADER_BYTES);
    const number = view.getUint32(NUMBER_OFFSET);
    if (kind === PROBE)
      return { whole: null, answer: withHeader({ kind: PROBE_ACK, number: datagram.length }) };
    if (kind === FRAGMENT) {
      const fragment = datagram.subarray(HEADER_BYTES);
      const index = view.getUint16(INDEX_OFFSET);
      const count = view.getUint16(COUNT_OFFSET);
      return { whole: addFragment(peer, number, index, count, fragment), answer: null };
    }
    if (kind === END_OF_FRAGMENTS) return { whole: null, answer: listMissing(peer, number) };
    if (kind === MISSING_FRAGMENTS) {
      const isMissing = datagram.subarray(HEADER_BYTES);
      return { whole: null, answer: null, repair: repair(peer, number, isMissing) };
    }
    // This is an acknowledgement, whose number field holds the length of the probe.
    if (number >= peer.maxAckedBytes || now >= peer.maxAckedAtMs + PROBE_RESULT_TTL_MS) {
      peer.maxAckedBytes = number;
      peer.maxAckedAtMs = now;
    }
    return { whole: null, answer: null };
  }

  /**
   * Splits a message into short fragments, whether or not the receiver supports them. A full receive
   * buffer loses the end of a burst, so each retransmission begins at another fragment.
   */
  splitIntoFragments(to: string, message: Uint8Array): readonly Uint8Array[] {
    const sent = this.#remember(this.#getOrAddPeer(to), message);
    const fragments = split(message, sent.number, SAFE_DATAGRAM_BYTES);
    const first = (sent.splitCount * ROTATION_FRAGMENTS) % fragments.length;
    sent.splitCount += 1;
    const rotated = [...fragments.slice(first), ...fragments.slice(0, first)];
    if (message.length <= LONG_DATAGRAM_BYTES) return rotated;
    sent.repairsLeft = MAX_REPAIRS;
    return [...rotated, withHeader({ kind: END_OF_FRAGMENTS, number: sent.number })];
  }

  /** Returns the record of a message's original, or else makes a new one. */
  #remember(peer: Peer, message: Uint8Array): SentMessage {
    const original = findOriginal(peer, message);
    if (original !== undefined) return original;
    const sent = { message, number: this.#newNumber(), splitCount: 0, repairsLeft: 0 };
    peer.sent.push(sent);
    if (peer.sent.length > MAX_REMEMBERED) peer.sent.shift();
    return sent;
  }

  #newNumber(): number {
    this.#messageNumber = (this.#messageNumber + 1) % 2 ** 32;
    return this.#messageNumber;
  }

  #getOrAddPeer(name: string): Peer {
    const existing = this.#peers.get(name);
    if (existing !== undefined) return existing;
    const [oldest] = this.#peers.keys();
    if (this.#peers.size >= this.#maxPeers && oldest !== undefined) this.#peers.delete(oldest);
    const never = Number.NEGATIVE_INFINITY;
    const peer: Peer = {
      supportSeenAtMs: never,
      probedAtMs: never,
      lastReceivedAtMs: never,
      maxAckedBytes: 0,
      maxAckedAtMs: never,
      incomplete: new Map(),
      sent: [],
    };
    this.#peers.set(name, peer);
    return peer;
  }
}

/** Tests whether a datagram is one of the kinds of this file, and so no whole message. */
export function isFragmentationDatagram(datagram: Uint8Array): boolean {
  const kind = datagram[0] ?? 0;
  return kind >= FRAGMENT && kind <= MISSING_FRAGMENTS && datagram.length >= HEADER_BYTES;
}

/** Tests for a fragment above the safe length. Only a server sends one, for a large batch. */
export function isLongFragment(datagram: Uint8Array): boolean {
  return datagram[0] === FRAGMENT && datagram.length > SAFE_DATAGRAM_BYTES;
}

function split(message: Uint8Array, number: number, datagramBytes: number): Uint8Array[] {
  const payloadBytes = datagramBytes - HEADER_BYTES;
  const count = Math.ceil(message.length / payloadBytes);
  return Array.from({ length: count }, (_, index) => {
    const fragment = message.subarray(index * payloadBytes, (index + 1) * payloadBytes);
    return withHeader({ kind: FRAGMENT, number, index, count }, fragment);
  });
}

/** Asks for the fragments that a message lacks. Returns null if it is complete, or unknown. */
function listMissing({ incomplete }: Peer, number: number): Uint8Array | null {
  const fragments = incomplete.get(number);
  if (fragments === undefined) return null;
  const isMissing = Uint8Array.from(fragments, (fragment) => Number(fragment === undefined));
  return withHeader({ kind: MISSING_FRAGMENTS, number }, isMissing);
}

/** Returns the missing fragments of a message that was sent, and marks their end again. */
function repair(peer: Peer, number: number, isMissing: Uint8Array): readonly Uint8Array[] {
  const sent = peer.sent.find((earlier) => earlier.number === number);
  if (sent === undefined || sent.repairsLeft === 0) return [];
  sent.repairsLeft -= 1;
  const fragments = split(sent.message, number, SAFE_DATAGRAM_BYTES);
  const missing = fragments.filter((_, index) => isMissing[index] === 1);
  return [...missing, withHeader({ kind: END_OF_FRAGMENTS, number })];
}

function findOriginal({ sent }: Peer, message: Uint8Array): SentMessage | undefined {
  return sent.find((earlier) => differOnlyInSeq(earlier.message, message));
}

/**
 * Tests whether two messages are equal after their first two fields, `type` and `seq`. They then
 * differ only in their first fragments, so any mix of their fragments gives one of the two.
 */
function differOnlyInSeq(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  const first = a.subarray(0, PAYLOAD_BYTES);
  const start = first.indexOf(COMMA, first.indexOf(COMMA) + 1) + 1;
  return Buffer.compare(a.subarray(start), b.subarray(start)) === 0;
}

/** A probe that fits any network. */
export const SHORT_PROBE = withHeader({ kind: PROBE });

function withHeader(
  { kind, number = 0, index = 0, count = 0 }: Header,
  payload: Uint8Array = new Uint8Array(),
): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + payload.length);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, kind);
  view.setUint32(NUMBER_OFFSET, number);
  view.setUint16(INDEX_OFFSET, index);
  view.setUint16(COUNT_OFFSET, count);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

/** Stores a fragment. Returns the reassembled message if it is now complete, and otherwise null. */
function addFragment(
  { incomplete }: Peer,
  messageNumber: number,
  index: number,
  count: number,
  fragment: Uint8Array,
): Uint8Array | null {
  const isTooLong = count > MAX_FRAGMENTS || (count - 1) * fragment.length > MAX_MESSAGE_BYTES;
  if (index >= count || isTooLong) return null;
  const fragments = incomplete.get(messageNumber) ?? new Array(count).fill(undefined);
  if (fragments.length !== count) return null;
  fragments[index] = fragment;
  incomplete.set(messageNumber, fragments);
  if (fragments.includes(undefined)) {
    const [oldest] = incomplete.keys();
    if (incomplete.size > MAX_INCOMPLETE && oldest !== undefined) incomplete.delete(oldest);
    return null;
  }
  incomplete.delete(messageNumber);
  return Buffer.concat(fragments as Uint8Array[]);
}
