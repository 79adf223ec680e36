/**
 * A simulated network. It drops, duplicates, delays and thereby reorders datagrams, and its
 * connections can be cut in one direction or both. A datagram in flight arrives even if its sender
 * or receiver has restarted meanwhile.
 *
 * The fate of a datagram depends only on the seed and on the datagram's sender, receiver and
 * sequence number. So removing a fault from a run does not change the fate of other datagrams.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import type { Claim } from '../../layers/lost-disk/storage-ids.ts';
import type { Message } from '../../messages.ts';
import { hashNumbers, hashText } from './random.ts';

/** A message in transit. `from` is null if a client sent it. */
export interface Datagram {
  readonly from: Uid | null;
  readonly to: Uid;
  /** The sender's sequence number. */
  readonly seq: number;
  readonly message: Message;
  /** The sender's cluster name, if the sender is a server. */
  readonly cluster?: string;
  /** The storage ids of the sender and its peers, as the sender has recorded them. */
  readonly storageIds?: Claim;
  /** The reply address, if the sender is a client. */
  readonly client?: ClientAddress | undefined;
}

/** What decides the fate of a datagram. */
interface Packet {
  readonly from: Uid | null;
  readonly to: Uid;
  readonly seq: number;
  readonly message: { readonly type: string };
}

/** The loss, duplication and latency of the network. Probabilities are from 0 to 1. */
export interface Conditions {
  /** The probability that a datagram is dropped. */
  readonly drop: number;
  /** The probability that a datagram is delivered twice. */
  readonly duplicate: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** The probability that a datagram gets an extra delay. */
  readonly late: number;
  /** The upper limit of that extra delay. */
  readonly lateMs: number;
}

/** An extra delay of up to `lateMs` on the given connections. */
export interface Delay {
  /** The affected connections, each as `[from, to]`. */
  readonly links: readonly (readonly [Uid, Uid])[];
  readonly lateMs: number;
}

/** Loss and delay of some types of message, on the given connections. */
export interface Filter extends Delay {
  readonly types: readonly Message['type'][];
  /** The probability that such a message is dropped. */
  readonly drop: number;
}

/** A network with low latency and no loss. */
export const RELIABLE_NETWORK: Conditions = {
  drop: 0,
  duplicate: 0,
  minDelayMs: 0.2,
  maxDelayMs: 1,
  late: 0,
  lateMs: 0,
};

/** A network with high latency and no loss. */
export const HIGH_LATENCY_NETWORK: Conditions = {
  ...RELIABLE_NETWORK,
  minDelayMs: 100,
  maxDelayMs: 400,
};

/** The salts that give each decision about a datagram its own, independent random number. */
const SALT = { drop: 1, duplicate: 2, firstCopy: 3, secondCopy: 4, filter: 5 } as const;
/** Added to a copy's salt to get two more random numbers: whether it is late, and by how much. */
const SALT_OFFSET = { isLate: 10, extraDelay: 20 } as const;

export class Network {
  conditions = RELIABLE_NETWORK;
  /** If several filters match a datagram, the last one applies. */
  filters: readonly Filter[] = [];
  /**
   * Servers whose datagrams, in both directions, get the extra latency of `HIGH_LATENCY_NETWORK`.
   */
  readonly slowUids = new Set<Uid>();
  readonly #seed: number;
  #cutConnections = new Set<string>();
  /** The maximum extra delay on each connection, in milliseconds. */
  #maxExtraDelayMs = new Map<string, number>();

  constructor(seed: string | number) {
    this.#seed = hashText(`network/${seed}`);
  }

  /** Replaces the set of cut connections. Each pair is one direction: `[from, to]`. */
  setCuts(connections: Iterable<readonly [Uid, Uid]>): void {
    this.#cutConnections = new Set(Array.from(connections, ([from, to]) => from + to));
  }

  /** Replaces the set of delayed connections. */
  setDelays(delays: Iterable<Delay>): void {
    this.#maxExtraDelayMs.clear();
    for (const { links, lateMs } of delays) {
      for (const [from, to] of links) this.#maxExtraDelayMs.set(from + to, lateMs);
    }
  }

  isCut(from: Uid | null, to: Uid): boolean {
    return this.#cutConnections.size > 0 && from !== null && this.#cutConnections.has(from + to);
  }

  /** Returns the delay of each copy of the datagram in milliseconds; empty if it is dropped. */
  deliveryDelaysMs(datagram: Packet): readonly number[] {
    const { drop, duplicate } = this.conditions;
    if (this.isCut(datagram.from, datagram.to)) return [];
    if (drop > 0 && this.#randomFor(datagram, SALT.drop) < drop) return [];
    const filter = this.filters.findLast((candidate) => matches(candidate, datagram));
    if (filter !== undefined && this.#randomFor(datagram, SALT.filter) < filter.drop) return [];
    const filterMs = filter?.lateMs ?? 0;
    const firstMs = this.#delayMs(datagram, SALT.firstCopy, filterMs);
    if (duplicate > 0 && this.#randomFor(datagram, SALT.duplicate) < duplicate) {
      return [firstMs, this.#delayMs(datagram, SALT.secondCopy, filterMs)];
    }
    return [firstMs];
  }

  /** Returns the delay of the copy with this salt. A filter adds up to `filterMs`. */
  #delayMs(datagram: Packet, salt: number, filterMs: number): number {
    const { late, lateMs } = this.conditions;
    const fraction = this.#randomFor(datagram, salt);
    const isSlow = this.slowUids.has(datagram.to) || this.slowUids.has(datagram.from ?? '');
    const slowServerMs = isSlow ? interpolateDelayMs(HIGH_LATENCY_NETWORK, fraction) : 0;
    const connectionMs = this.#maxExtraDelayMs.get(`${datagram.from}${datagram.to}`) ?? 0;
    const extraMs = (connectionMs + filterMs) * fraction;
    const delayMs = interpolateDelayMs(this.conditions, fraction) + slowServerMs + extraMs;
    const isLate = late > 0 && this.#randomFor(datagram, salt + SALT_OFFSET.isLate) < late;
    if (!isLate) return delayMs;
    return delayMs + lateMs * this.#randomFor(datagram, salt + SALT_OFFSET.extraDelay);
  }

  /** Returns a number in [0, 1) that depends only on the seed, the datagram and `salt`. */
  #randomFor({ from, to, seq }: Packet, salt: number): number {
    const sender = from === null ? 0 : from.charCodeAt(0);
    // Pack the first letters of both uids into one number.
    const connection = sender * 256 + to.charCodeAt(0);
    return hashNumbers(this.#seed, salt, connection, seq);
  }
}

function matches({ types, links }: Filter, { from, to, message }: Packet): boolean {
  return (
    types.some((type) => type === message.type) && links.some(([a, b]) => a === from && b === to)
  );
}

function interpolateDelayMs({ minDelayMs, maxDelayMs }: Conditions, fraction: number): number {
  return minDelayMs + (maxDelayMs - minDelayMs) * fraction;
}
