/**
 * Fragmentation and reassembly of long messages, for networks that silently drop datagrams above
 * their MTU.
 *
 * IP fragments a datagram that exceeds the MTU (usually 1,500 bytes), and many firewalls, VPNs and
 * container networks drop IP fragments. A server would then retransmit a long value forever. So
 * this class splits a long message into *parts* that fit any network, until the peer has
 * acknowledged a *probe*: a datagram as long as the message. Probes are repeated periodically.
 *
 * Version 1.0 does not support parts. It does not acknowledge probes, so it gets whole datagrams.
 *
 * Clients that wait for replies use the same protocol. A server sends parts to a client only if
 * that client has sent it a part or a probe.
 */
import type { Lose } from './udp-socket.ts';

/** IPv6 guarantees an MTU of 1,280 bytes. IP and UDP headers and the envelope need the rest. */
export const SHORT_BYTES = 1_100;
/** The first byte gives the kind of datagram. A JSON message never begins with these bytes. */
const PART = 1;
const PROBE = 2;
const ANSWER = 3;
/** The header: kind (1 byte), message number (4), part index (2), part count (2). */
const HEADER_BYTES = 9;
/** How long a peer is assumed to support parts after it showed so. It may be downgraded later. */
const UNDERSTANDS_FOR_MS = 30_000;
const PROBE_AGAIN_AFTER_MS = 1_000;
const LEGACY_PROBE_AGAIN_AFTER_MS = 10_000;
/** How long an acknowledged probe counts as proof that datagrams of its length arrive. */
const ARRIVES_FOR_MS = 60_000;
/** After this much silence a peer may have restarted, possibly with another version. */
const SILENCE_MS = 1_000;
/** More than the longest valid message needs. */
const MAX_PARTS = 64;
/** The maximum number of incomplete messages kept for each sender. */
const MAX_INCOMPLETE = 8;

interface Peer {
  understoodAtMs: number;
  probedAtMs: number;
  heardAtMs: number;
  /** The length of the longest probe that the peer acknowledged, and when it did. */
  longest: number;
  longestAtMs: number;
  readonly incomplete: Map<number, (Uint8Array | undefined)[]>;
}

/** The datagrams that carry a message, and an optional probe whose loss is not an error. */
export interface Cut {
  readonly datagrams: readonly Uint8Array[];
  readonly probe: Uint8Array | null;
}

/** The result of handling a received datagram. */
export interface Joined {
  /** The complete message; null if parts are missing, or for a probe or its acknowledgement. */
  readonly whole: Uint8Array | null;
  /** The acknowledgement of a probe, which the caller must send back. */
  readonly answer: Uint8Array | null;
}

/** Fragments and reassembles messages. A peer is a server's uid or a client's address. */
export class Parts {
  readonly #now: () => number;
  readonly #maxPeers: number;
  readonly #peers = new Map<string, Peer>();
  /** The message counter. It starts at random: peers may still hold parts from before a restart. */
  #messages = Math.floor(Math.random() * 2 ** 32);

  /** Beyond `maxPeers` peers, the oldest is evicted, which may lose a message. */
  constructor(now: () => number, maxPeers = Number.POSITIVE_INFINITY) {
    this.#now = now;
    this.#maxPeers = maxPeers;
  }

  /** Whether a datagram from this peer was handled, or a long message was sent to it. */
  knows(peer: string): boolean {
    return this.#peers.has(peer);
  }

  /** Sends a message with `put`, in parts if it is too long for the network or for this system. */
  send(
    to: string,
    message: Uint8Array,
    put: (datagram: Uint8Array, lose?: Lose) => void,
    lose: Lose,
  ): void {
    const { datagrams, probe } = this.cut(to, message);
    for (const datagram of datagrams) this.sendWholeIfPossible(datagram, put, lose);
    if (probe !== null) put(probe);
  }

  /** Sends a message with `put`, in fragments only if the operating system refuses its length. */
  sendWholeIfPossible(
    message: Uint8Array,
    put: (datagram: Uint8Array, lose?: Lose) => void,
    lose: Lose,
  ): void {
    put(message, (why, isTooLong) => {
      if (!isTooLong) return lose(why, false);
      for (const part of this.partsOf(message)) put(part, lose);
    });
  }

  /** Returns the datagrams to send for a message: the whole message or its parts. */
  cut(to: string, message: Uint8Array): Cut {
    const { length } = message;
    const whole = { datagrams: [message], probe: null };
    if (length <= SHORT_BYTES) return whole;
    const peer = this.#peerOf(to);
    const now = this.#now();
    const understands = now < peer.understoodAtMs + UNDERSTANDS_FOR_MS;
    const arrives = length <= peer.longest && now < peer.longestAtMs + ARRIVES_FOR_MS;
    if (understands && arrives) return whole;
    const datagrams = understands ? this.partsOf(message) : whole.datagrams;
    const againMs = understands ? PROBE_AGAIN_AFTER_MS : LEGACY_PROBE_AGAIN_AFTER_MS;
    if (now < peer.probedAtMs + againMs) return { datagrams, probe: null };
    peer.probedAtMs = now;
    // A short probe fits any network, so it tests only whether the peer still supports probes.
    const isSure = now < peer.understoodAtMs + UNDERSTANDS_FOR_MS / 2;
    const rest = new Uint8Array(isSure ? length - HEADER_BYTES : 0);
    return { datagrams, probe: withHeader(PROBE, 0, 0, 0, rest) };
  }

  /** Handles a received datagram: a whole message, a part, a probe or an acknowledgement. */
  join(from: string, datagram: Uint8Array): Joined {
    const peer = this.#peerOf(from);
    const now = this.#now();
    if (now >= peer.heardAtMs + SILENCE_MS) peer.probedAtMs = Number.NEGATIVE_INFINITY;
    peer.heardAtMs = now;
    if (!isOfParts(datagram)) return { whole: datagram, answer: null };
    const [kind] = datagram;
    peer.understoodAtMs = now;
    const view = new DataView(datagram.buffer, datagram.byteOffset, HEADER_BYTES);
    const number = view.getUint32(1);
    if (kind === PROBE) return { whole: null, answer: withHeader(ANSWER, datagram.length, 0, 0) };
    if (kind === PART) {
      const part = datagram.subarray(HEADER_BYTES);
      const whole = addPart(peer, number, view.getUint16(5), view.getUint16(7), part);
      return { whole, answer: null };
    }
    if (number >= peer.longest || now >= peer.longestAtMs + ARRIVES_FOR_MS) {
      peer.longest = number;
      peer.longestAtMs = now;
    }
    return { whole: null, answer: null };
  }

  /** Splits a message into parts, whether or not the receiver supports them. */
  partsOf(message: Uint8Array): readonly Uint8Array[] {
    this.#messages = (this.#messages + 1) % 2 ** 32;
    const room = SHORT_BYTES - HEADER_BYTES;
    const count = Math.ceil(message.length / room);
    return Array.from({ length: count }, (_, index) => {
      const part = message.subarray(index * room, (index + 1) * room);
      return withHeader(PART, this.#messages, index, count, part);
    });
  }

  #peerOf(name: string): Peer {
    const known = this.#peers.get(name);
    if (known !== undefined) return known;
    const [oldest] = this.#peers.keys();
    if (this.#peers.size >= this.#maxPeers && oldest !== undefined) this.#peers.delete(oldest);
    const [never, incomplete] = [Number.NEGATIVE_INFINITY, new Map()];
    const seen = { heardAtMs: never, understoodAtMs: never };
    const times = { ...seen, probedAtMs: never, longestAtMs: never };
    const peer = { ...times, longest: 0, incomplete };
    this.#peers.set(name, peer);
    return peer;
  }
}

/** Whether a datagram is a part, a probe or the acknowledgement of a probe. */
export function isOfParts({ 0: kind = 0, length }: Uint8Array): boolean {
  return kind >= PART && kind <= ANSWER && length >= HEADER_BYTES;
}

/** A probe that fits any network. Version 1.0 does not acknowledge it. */
export const SHORT_PROBE = withHeader(PROBE, 0, 0, 0);

function withHeader(
  kind: number,
  number: number,
  index: number,
  count: number,
  rest: Uint8Array = new Uint8Array(),
): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + rest.length);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, kind);
  view.setUint32(1, number);
  view.setUint16(5, index);
  view.setUint16(7, count);
  bytes.set(rest, HEADER_BYTES);
  return bytes;
}

/** Stores a part. Returns the reassembled message if it is now complete, and otherwise null. */
function addPart(
  { incomplete }: Peer,
  number: number,
  index: number,
  count: number,
  part: Uint8Array,
): Uint8Array | null {
  if (index >= count || count > MAX_PARTS || part.length > SHORT_BYTES) return null;
  const parts = incomplete.get(number) ?? new Array(count).fill(undefined);
  if (parts.length !== count) return null;
  parts[index] = part;
  incomplete.set(number, parts);
  if (parts.includes(undefined)) {
    const [oldest] = incomplete.keys();
    if (incomplete.size > MAX_INCOMPLETE && oldest !== undefined) incomplete.delete(oldest);
    return null;
  }
  incomplete.delete(number);
  return Buffer.concat(parts as Uint8Array[]);
}
