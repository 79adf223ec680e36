/**
 * Message authentication and replay protection for servers and clients that share a key. Nothing is
 * encrypted.
 *
 * Without a key, a server trusts every datagram from a peer's address, and addresses can be forged.
 * With a key, every datagram carries a *seal*: an HMAC-SHA256 over its sender, its receiver, a
 * counter and the body. A datagram with a wrong seal is dropped.
 *
 * **Replay protection.** An eavesdropper can record a sealed datagram and send it again later. So
 * each side draws a random nonce when it starts, its *session*, and numbers the datagrams that it
 * sends. A datagram names the sessions of both ends. If it does not name the receiver's current
 * session, it may be a replay. The receiver then drops it and sends a *handshake* datagram, which
 * names the current session and the counter of the dropped datagram. If the dropped datagram named
 * no receiver session at all, its sender seals the body again and resends it. So the first contact
 * costs an extra round trip, but needs no clock and no disk.
 *
 * Each datagram is delivered at most once, even if one end restarts. Datagrams in flight when their
 * receiver restarts are lost, which UDP allows anyway. Datagrams in flight when their *sender*
 * restarts are just late, and are delivered once. Because datagrams can be reordered, the receiver
 * keeps a replay window of the last 256 counters for each sender, and drops anything older. If
 * there are too many senders, it starts a new session, discards all windows, and repeats the
 * handshakes.
 *
 * **What it protects.** Without the key, an attacker cannot forge, modify or replay a message,
 * reflect it to its sender, or redirect it to another server.
 *
 * **What it does not protect.** An eavesdropper can read everything, values included. The network
 * can drop and delay datagrams. Any holder of the key can impersonate any other. A flood costs the
 * receiver one HMAC check per datagram. State files and traces are not protected.
 */
import { createHmac, type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto';
import { type Envelope, type Opened, UNSEALED } from './envelope.ts';

export * from './envelope.ts';

/**
 * Returns an envelope that authenticates with `key`, or `UNSEALED` if `key` is null. A server
 * passes its uid as `name`. A client omits it, and gets a unique random name.
 */
export function sealer(key: KeyObject | null, name = randomHex()): Envelope {
  return key === null ? UNSEALED : new SealedDatagrams(key, name);
}

// magic, kind, sender's session, receiver's session, counter, length of names, names | body | seal
const MAGIC = Buffer.from('PXS1');
const KIND_AT = 4;
const SENDER_SESSION_AT = 5;
const RECEIVER_SESSION_AT = 13;
const COUNTER_AT = 21;
const NAMES_LENGTH_AT = 27;
const NAMES_AT = 28;
const SESSION_BYTES = 8;
const COUNTER_BYTES = 6;
const SEAL_BYTES = 32;
const MAX_NAMES_LENGTH = 40;
/** A datagram is at most this many bytes longer than its body. */
export const MAX_ENVELOPE_BYTES = NAMES_AT + MAX_NAMES_LENGTH + SEAL_BYTES;

const ORDINARY = 0;
const HANDSHAKE = 1;
const UNKNOWN_SESSION = '00'.repeat(SESSION_BYTES);

const NOT_OURS = 'it is not sealed with our key';
const MAX_REMEMBERED_SENDERS = 10_000;
/** The maximum number of first-contact bodies kept for resending after the handshake. */
export const KEPT_BODIES = 16;

interface Header {
  readonly kind: number;
  readonly from: string;
  readonly to: string;
  readonly senderSession: string;
  readonly receiverSession: string;
  readonly counter: number;
  /** The offset of the body. */
  readonly end: number;
}

interface Kept {
  readonly to: string;
  readonly counter: number;
  readonly body: Uint8Array;
}

export class SealedDatagrams implements Envelope {
  readonly #key: KeyObject;
  readonly #name: string;
  readonly #maxSenders: number;
  #session = randomHex();
  #counter = 0;
  #kept: Kept[] = [];
  /** The latest session of each sender that has been accepted during our current session. */
  readonly #sessions = new Map<string, string>();
  /** The replay window for each pair of sender and sender session. */
  readonly #seen = new Map<string, ReplayWindow>();

  constructor(key: KeyObject, name: string, maxSenders = MAX_REMEMBERED_SENDERS) {
    this.#key = key;
    this.#name = name;
    this.#maxSenders = maxSenders;
  }

  seal(to: string, body: Uint8Array): Uint8Array {
    const receiverSession = this.#sessions.get(to);
    const bytes = this.#write(ORDINARY, to, receiverSession ?? UNKNOWN_SESSION, body);
    if (receiverSession === undefined) this.#keep({ to, counter: this.#counter, body });
    return bytes;
  }

  open(datagram: Uint8Array, mayBe: (name: string) => boolean): Opened {
    const bytes = Buffer.from(datagram.buffer, datagram.byteOffset, datagram.byteLength);
    const head = this.#readHeader(bytes);
    if (head === null) return { rejected: NOT_OURS };

    const { from } = head;
    if (head.to !== this.#name) return { rejected: 'it is sealed for another receiver' };
    if (!mayBe(from))
      return { rejected: 'its authenticated sender does not match its source address' };
    if (head.receiverSession !== this.#session) return { answers: [this.#buildHandshake(head)] };

    if (!this.#windowOf(head).add(head.counter))
      return { rejected: 'duplicate, or older than the replay window' };

    this.#sessions.set(from, head.senderSession);
    const body = bytes.subarray(head.end, -SEAL_BYTES);
    if (head.kind === ORDINARY) return { from, body };
    if (body.length !== COUNTER_BYTES) return { rejected: 'invalid handshake datagram' };
    return { answers: this.#sealAgain(from, body.readUIntBE(0, COUNTER_BYTES)) };
  }

  /** Builds the handshake datagram, which names our session and the dropped datagram's counter. */
  #buildHandshake({ from, senderSession, counter }: Header): Uint8Array {
    if (this.#seen.size >= this.#maxSenders) this.#beginSession();
    const body = Buffer.alloc(COUNTER_BYTES);
    body.writeUIntBE(counter, 0, COUNTER_BYTES);
    return this.#write(HANDSHAKE, from, senderSession, body);
  }

  /**
   * Keeps a body for resending after the handshake. This is safe only if its datagram named no
   * receiver session, since no receiver accepts such a datagram. One that named a session may have
   * been delivered before the receiver restarted.
   */
  #keep(one: Kept): void {
    this.#kept.push(one);
    if (this.#kept.length > KEPT_BODIES) this.#kept.shift();
  }

  #sealAgain(to: string, counter: number): Uint8Array[] {
    const kept = this.#kept.find((one) => one.to === to && one.counter === counter);
    if (kept === undefined) return [];
    this.#kept = this.#kept.filter((one) => one !== kept);
    return [this.seal(to, kept.body)];
  }

  /**
   * Starts a new session and forgets all senders. Every sender needs a handshake to enter a
   * session, so checking the limit during handshakes is enough to bound memory.
   */
  #beginSession(): void {
    this.#session = randomHex();
    this.#seen.clear();
    this.#sessions.clear();
  }

  /** Returns the replay window for the sender's session, creating it if necessary. */
  #windowOf({ from, senderSession }: Header): ReplayWindow {
    const name = `${from} ${senderSession}`;
    const seen = this.#seen.get(name) ?? new ReplayWindow();
    this.#seen.set(name, seen);
    return seen;
  }

  #write(kind: number, to: string, receiverSession: string, body: Uint8Array): Uint8Array {
    const names = `${this.#name} ${to}`;
    if (names.length > MAX_NAMES_LENGTH) throw new Error(`the names ${names} are too long`);
    this.#counter += 1;
    const sealAt = NAMES_AT + names.length + body.length;
    const bytes = Buffer.alloc(sealAt + SEAL_BYTES);
    bytes.set(MAGIC);
    bytes.writeUInt8(kind, KIND_AT);
    bytes.write(this.#session, SENDER_SESSION_AT, 'hex');
    bytes.write(receiverSession, RECEIVER_SESSION_AT, 'hex');
    bytes.writeUIntBE(this.#counter, COUNTER_AT, COUNTER_BYTES);
    bytes.writeUInt8(names.length, NAMES_LENGTH_AT);
    bytes.write(names, NAMES_AT, 'latin1');
    bytes.set(body, NAMES_AT + names.length);
    bytes.set(this.#sealOf(bytes.subarray(0, sealAt)), sealAt);
    return bytes;
  }

  /** Verifies the HMAC, and only then parses the header. Returns null if the HMAC is wrong. */
  #readHeader(bytes: Buffer): Header | null {
    const sealAt = bytes.length - SEAL_BYTES;
    if (sealAt < NAMES_AT || !bytes.subarray(0, MAGIC.length).equals(MAGIC)) return null;
    if (!timingSafeEqual(this.#sealOf(bytes.subarray(0, sealAt)), bytes.subarray(sealAt))) {
      return null;
    }
    const end = NAMES_AT + bytes.readUInt8(NAMES_LENGTH_AT);
    const [from = '', to = ''] = bytes.toString('latin1', NAMES_AT, end).split(' ');
    return {
      kind: bytes.readUInt8(KIND_AT),
      from,
      to,
      senderSession: sessionAt(bytes, SENDER_SESSION_AT),
      receiverSession: sessionAt(bytes, RECEIVER_SESSION_AT),
      counter: bytes.readUIntBE(COUNTER_AT, COUNTER_BYTES),
      end,
    };
  }

  #sealOf(bytes: Uint8Array): Buffer {
    return createHmac('sha256', this.#key).update(bytes).digest();
  }
}

const WINDOW = 256;
const ALL = (1n << BigInt(WINDOW)) - 1n;

/** The recent counters that were seen. It tolerates reordering by fewer than `WINDOW` datagrams. */
class ReplayWindow {
  #highest = 0;
  /** Bit n is set if the counter `#highest - n` was seen. */
  #bits = 0n;

  /** Records a counter. Returns false if it is a duplicate, or older than the window. */
  add(counter: number): boolean {
    const ahead = counter - this.#highest;
    if (ahead > 0) {
      this.#bits = ahead >= WINDOW ? 1n : ((this.#bits << BigInt(ahead)) | 1n) & ALL;
      this.#highest = counter;
      return true;
    }
    const bit = 1n << BigInt(Math.min(-ahead, WINDOW));
    if (-ahead >= WINDOW || (this.#bits & bit) !== 0n) return false;
    this.#bits |= bit;
    return true;
  }
}

function sessionAt(bytes: Buffer, at: number): string {
  return bytes.toString('hex', at, at + SESSION_BYTES);
}

function randomHex(): string {
  return randomBytes(SESSION_BYTES).toString('hex');
}
