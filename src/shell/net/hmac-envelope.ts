/**
 * Message authentication and replay protection for servers and clients that share a key. Nothing is
 * encrypted.
 *
 * Without a key, a server trusts every datagram from a peer's address, and addresses can be forged.
 * With a key, every datagram carries a *seal*: an HMAC-SHA256 over its sender, its receiver, a
 * counter and the body. A datagram with a wrong seal is dropped.
 *
 * **Replay protection.** An eavesdropper can record a sealed datagram and send it again later. So
 * each side draws a random nonce at startup, called its *session*, and numbers the datagrams that
 * it sends. A datagram names the sessions of both ends. If it does not name the receiver's current
 * session, it may be a replay. The receiver then drops it and sends a *handshake* datagram, which
 * names the current session and the counter of the dropped datagram. If the dropped datagram named
 * no receiver session at all, its sender seals the body again and resends it. So the first contact
 * costs an extra round trip, but needs no clock and no disk.
 *
 * Each datagram is delivered at most once, even if one end restarts. Datagrams in flight when their
 * receiver restarts are lost, which UDP allows anyway. Datagrams in flight when their *sender*
 * restarts are just late, and are delivered once. Because datagrams can be reordered, the receiver
 * keeps a replay window of the last 256 counters for each sender, and drops anything older. If
 * there are too many senders, the receiver starts a new session, discards all windows, and repeats
 * the handshakes.
 *
 * **What it protects.** Without the key, an attacker cannot forge, modify or replay a message,
 * reflect it to its sender, or redirect it to another server.
 *
 * **What it does not protect.** An eavesdropper can read everything, values included. The network
 * can drop and delay datagrams. Any holder of the key can impersonate any other. A flood costs the
 * receiver one HMAC check per datagram. State files and traces are not protected.
 */
import { createHmac, type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto';
import { type Envelope, NO_AUTHENTICATION, type OpenedDatagram } from './envelope.ts';

/**
 * Returns an envelope that authenticates with `key`, or `NO_AUTHENTICATION` if `key` is null. A
 * server passes its uid as `name`. A client omits it, and gets a unique random name.
 */
export function createEnvelope(key: KeyObject | null, name = randomHex()): Envelope {
  return key === null ? NO_AUTHENTICATION : new HmacEnvelope(key, name);
}

/** Whether a datagram comes from a sender that has a key. Does not verify it. */
export function isSealed(datagram: Uint8Array): boolean {
  return MAGIC.equals(datagram.subarray(0, MAGIC.length));
}

// The layout of a datagram: magic, kind, sender's session, receiver's session, counter, length of
// the names, names of sender and receiver, body, seal.
const MAGIC = Buffer.from('PXS1');
const KIND_OFFSET = 4;
const SENDER_SESSION_OFFSET = 5;
const RECEIVER_SESSION_OFFSET = 13;
const COUNTER_OFFSET = 21;
const NAMES_LENGTH_OFFSET = 27;
const NAMES_OFFSET = 28;
const SESSION_BYTES = 8;
const COUNTER_BYTES = 6;
const HMAC_BYTES = 32;
const MAX_NAMES_LENGTH = 40;
/** A datagram is at most this many bytes longer than its body. */
export const MAX_ENVELOPE_BYTES = NAMES_OFFSET + MAX_NAMES_LENGTH + HMAC_BYTES;

const DATA = 0;
const HANDSHAKE = 1;
const UNKNOWN_SESSION = '00'.repeat(SESSION_BYTES);

export const WRONG_KEY_REASON = 'it is not sealed with our key';
const MAX_REMEMBERED_SENDERS = 10_000;
/** The maximum number of first-contact bodies kept for resending after the handshake. */
export const MAX_PENDING_BODIES = 16;

interface Header {
  readonly kind: number;
  readonly from: string;
  readonly to: string;
  readonly senderSession: string;
  readonly receiverSession: string;
  readonly counter: number;
  readonly bodyOffset: number;
}

interface PendingBody {
  readonly to: string;
  readonly counter: number;
  readonly body: Uint8Array;
}

export class HmacEnvelope implements Envelope {
  readonly #key: KeyObject;
  readonly #name: string;
  readonly #maxSenders: number;
  #session = randomHex();
  #counter = 0;
  #pendingBodies: PendingBody[] = [];
  /** For each sender: its session in the last datagram that we accepted in our current session. */
  readonly #sessions = new Map<string, string>();
  /** The replay window for each pair of sender and sender session. */
  readonly #replayWindows = new Map<string, ReplayWindow>();

  constructor(key: KeyObject, name: string, maxSenders = MAX_REMEMBERED_SENDERS) {
    this.#key = key;
    this.#name = name;
    this.#maxSenders = maxSenders;
  }

  seal(to: string, body: Uint8Array): Uint8Array {
    const receiverSession = this.#sessions.get(to);
    const bytes = this.#encode(DATA, to, receiverSession ?? UNKNOWN_SESSION, body);
    if (receiverSession === undefined) this.#keepForResend({ to, counter: this.#counter, body });
    return bytes;
  }

  open(datagram: Uint8Array, isAllowedSender: (name: string) => boolean): OpenedDatagram {
    const bytes = Buffer.from(datagram.buffer, datagram.byteOffset, datagram.byteLength);
    const header = this.#readHeader(bytes);
    if (header === null) return { rejected: WRONG_KEY_REASON };

    const { from } = header;
    if (header.to !== this.#name) return { rejected: 'it is sealed for another receiver' };
    if (!isAllowedSender(from))
      return { rejected: 'its authenticated sender does not match its source address' };
    // A datagram for another session is not delivered, but answered with a handshake.
    if (header.receiverSession !== this.#session)
      return { answers: [this.#buildHandshake(header)] };

    if (!this.#windowOf(header).add(header.counter))
      return { rejected: 'duplicate, or older than the replay window' };

    this.#sessions.set(from, header.senderSession);
    const body = bytes.subarray(header.bodyOffset, -HMAC_BYTES);
    if (header.kind === DATA) return { from, body };
    if (body.length !== COUNTER_BYTES) {
      return { rejected: `its handshake body has ${body.length} bytes, not ${COUNTER_BYTES}` };
    }
    return { answers: this.#sealAgain(from, body.readUIntBE(0, COUNTER_BYTES)) };
  }

  /** Builds the handshake datagram, which names our session and the dropped datagram's counter. */
  #buildHandshake({ from, senderSession, counter }: Header): Uint8Array {
    if (this.#replayWindows.size >= this.#maxSenders) this.#beginSession();
    const body = Buffer.alloc(COUNTER_BYTES);
    body.writeUIntBE(counter, 0, COUNTER_BYTES);
    return this.#encode(HANDSHAKE, from, senderSession, body);
  }

  /**
   * Keeps a body for resending after the handshake. This is safe only if its datagram named no
   * receiver session, since no receiver accepts such a datagram. A datagram that named a session
   * may have been delivered before the receiver restarted.
   */
  #keepForResend(entry: PendingBody): void {
    this.#pendingBodies.push(entry);
    if (this.#pendingBodies.length > MAX_PENDING_BODIES) this.#pendingBodies.shift();
  }

  #sealAgain(to: string, counter: number): Uint8Array[] {
    const pending = this.#pendingBodies.find(
      (entry) => entry.to === to && entry.counter === counter,
    );
    if (pending === undefined) return [];
    this.#pendingBodies = this.#pendingBodies.filter((entry) => entry !== pending);
    return [this.seal(to, pending.body)];
  }

  /**
   * Starts a new session and forgets all senders. Every sender needs a handshake to enter a
   * session, so checking the limit during handshakes is enough to bound memory.
   */
  #beginSession(): void {
    this.#session = randomHex();
    this.#replayWindows.clear();
    this.#sessions.clear();
  }

  /** Returns the replay window for the sender's session, creating it if necessary. */
  #windowOf({ from, senderSession }: Header): ReplayWindow {
    const name = `${from} ${senderSession}`;
    const window = this.#replayWindows.get(name) ?? new ReplayWindow();
    this.#replayWindows.set(name, window);
    return window;
  }

  #encode(kind: number, to: string, receiverSession: string, body: Uint8Array): Uint8Array {
    const names = `${this.#name} ${to}`;
    if (names.length > MAX_NAMES_LENGTH) {
      throw new Error(
        `the sender and receiver names "${names}" exceed ${MAX_NAMES_LENGTH} characters`,
      );
    }
    this.#counter += 1;
    const hmacOffset = NAMES_OFFSET + names.length + body.length;
    const bytes = Buffer.alloc(hmacOffset + HMAC_BYTES);
    bytes.set(MAGIC);
    bytes.writeUInt8(kind, KIND_OFFSET);
    bytes.write(this.#session, SENDER_SESSION_OFFSET, 'hex');
    bytes.write(receiverSession, RECEIVER_SESSION_OFFSET, 'hex');
    bytes.writeUIntBE(this.#counter, COUNTER_OFFSET, COUNTER_BYTES);
    bytes.writeUInt8(names.length, NAMES_LENGTH_OFFSET);
    bytes.write(names, NAMES_OFFSET, 'latin1');
    bytes.set(body, NAMES_OFFSET + names.length);
    bytes.set(this.#computeHmac(bytes.subarray(0, hmacOffset)), hmacOffset);
    return bytes;
  }

  /** Verifies the HMAC, and only then parses the header. Returns null if the HMAC is wrong. */
  #readHeader(bytes: Buffer): Header | null {
    const hmacOffset = bytes.length - HMAC_BYTES;
    if (hmacOffset < NAMES_OFFSET || !bytes.subarray(0, MAGIC.length).equals(MAGIC)) return null;
    if (
      !timingSafeEqual(this.#computeHmac(bytes.subarray(0, hmacOffset)), bytes.subarray(hmacOffset))
    ) {
      return null;
    }
    const bodyOffset = NAMES_OFFSET + bytes.readUInt8(NAMES_LENGTH_OFFSET);
    const [from = '', to = ''] = bytes.toString('latin1', NAMES_OFFSET, bodyOffset).split(' ');
    return {
      kind: bytes.readUInt8(KIND_OFFSET),
      from,
      to,
      senderSession: readSession(bytes, SENDER_SESSION_OFFSET),
      receiverSession: readSession(bytes, RECEIVER_SESSION_OFFSET),
      counter: bytes.readUIntBE(COUNTER_OFFSET, COUNTER_BYTES),
      bodyOffset,
    };
  }

  #computeHmac(bytes: Uint8Array): Buffer {
    return createHmac('sha256', this.#key).update(bytes).digest();
  }
}

const WINDOW_SIZE = 256;
const WINDOW_MASK = (1n << BigInt(WINDOW_SIZE)) - 1n;

/**
 * The counters recently received from one sender. The window tolerates reordering by fewer than
 * `WINDOW_SIZE` datagrams.
 */
class ReplayWindow {
  #highest = 0;
  /** Bit n is set if the counter `#highest - n` was seen. */
  #bits = 0n;

  /** Records a counter. Returns false if it is a duplicate, or older than the window. */
  add(counter: number): boolean {
    const ahead = counter - this.#highest;
    if (ahead > 0) {
      this.#bits = ahead >= WINDOW_SIZE ? 1n : ((this.#bits << BigInt(ahead)) | 1n) & WINDOW_MASK;
      this.#highest = counter;
      return true;
    }
    const bit = 1n << BigInt(Math.min(-ahead, WINDOW_SIZE));
    if (-ahead >= WINDOW_SIZE || (this.#bits & bit) !== 0n) return false;
    this.#bits |= bit;
    return true;
  }
}

function readSession(bytes: Buffer, offset: number): string {
  return bytes.toString('hex', offset, offset + SESSION_BYTES);
}

function randomHex(): string {
  return randomBytes(SESSION_BYTES).toString('hex');
}
