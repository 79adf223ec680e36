/**
 * The network layer of a client that waits for replies. A datagram is accepted only if it comes
 * from a server (judged by its seal or, without a key, by its source address), is a valid reply,
 * and answers a pending request. All other datagrams are ignored and counted.
 */

import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import type { MembersReply } from '../../store/messages/messages.ts';
import { decodeDatagram, encodeDatagram, isReply } from '../../trace/all-datagrams.ts';
import { ANY_UID } from '../../validation/shapes.ts';
import { Alarm } from '../alarm.ts';
import { Failure } from '../cli/failure.ts';
import { type Address, addressesOf, type Cluster } from '../cluster.ts';
import { Throttle } from '../throttle.ts';
import { type Lookup, systemLookup } from '../udp/address-book.ts';
import type { Envelope } from '../udp/envelope.ts';
import { type Arrival, UdpTransport } from '../udp/udp-transport.ts';
import { waitAtMost } from '../wait-at-most.ts';

/** Handles a server's reply. Returns false if the reply matches no pending request. */
export type Listener = (from: Uid, reply: Reply) => boolean;

const MAX_LOG_LINES_PER_SECOND = 1;
const MEMBERS_POLL_MS = 100;
/** The pause after a request. It must allow enough attempts on a lossy network. */
const MEMBERS_RETRY_MS = 200;
/** The pause after a report of the members. A server prints a line for each request. */
const MEMBERS_REPEAT_MS = 1_000;
const SLOW_LOOKUP_MS = 5_000;

export class ClientNetwork {
  /** All known servers. The list grows when a server reports other members. */
  readonly uids: Uid[];
  readonly #transport: UdpTransport;
  /** The messages that were already sent, to recognise retransmissions. */
  readonly #sent = new WeakSet<ClientMessage>();
  readonly #logThrottle: Throttle<{ readonly why: string }>;
  readonly #listeners = new Set<Listener>();
  /** The error text of the latest failed DNS lookup. */
  #lookupError = '';
  /** The id of this object's own requests for the membership. */
  readonly #membersRequestId = `${randomBytes(8).toString('hex')}-1-1`;
  /** When `findAddress` may ask each server again; never, after a final refusal. */
  readonly #askAgainAtMs = new Map<Uid, number>();
  #sequenceNumber = 0;
  #ignoredCount = 0;

  private constructor(
    cluster: Cluster,
    envelope: Envelope,
    log: (line: string) => void,
    lookup: Lookup,
  ) {
    this.uids = [...cluster.keys()];
    this.#logThrottle = new Throttle(MAX_LOG_LINES_PER_SECOND, setBackgroundTimer, ({ why }) =>
      log(why),
    );
    const onLookupResult = ({ address, why }: { address: unknown; why: string }) => {
      if (address === null) this.#lookupError = why;
      log(why);
    };
    this.#transport = new UdpTransport(cluster, {
      envelope,
      lookup,
      after: setBackgroundTimer,
      tell: onLookupResult,
      failed: (why) => this.#ignore(`a network error: ${why}`),
      receive: (bytes, source) => this.#receive(bytes, source),
    });
  }

  /**
   * Resolves the servers' host names and opens the sockets. Slow or failed lookups go on in the
   * background. If the lookup of the `required` server is slow, waits for all lookups instead.
   * `log` gets changed addresses, DNS outages, and rate-limited lines about ignored datagrams.
   * Throws a `Failure` if no host can be resolved.
   */
  static async open(
    cluster: Cluster,
    envelope: Envelope,
    log: (line: string) => void,
    lookup: Lookup = systemLookup,
    required: Uid | null = null,
  ): Promise<ClientNetwork> {
    const network = new ClientNetwork(cluster, envelope, log, lookup);
    const { addressBook } = network.#transport;
    const lookups = addressBook.open();
    await waitAtMost(SLOW_LOOKUP_MS, lookups);
    const lacksRequired = required !== null && addressBook.isResolving(required);
    if (lacksRequired || addressBook.allAddresses.length === 0) await lookups;
    await network.#transport.openSockets();
    if (addressBook.allAddresses.length > 0) return network;
    network.close();
    throw new Failure(network.#lookupError);
  }

  /** The number of datagrams ignored so far. */
  get ignoredCount(): number {
    return this.#ignoredCount;
  }

  listen(listener: Listener): void {
    this.#listeners.add(listener);
  }

  /** Sends a message to a server. Delivery is not guaranteed. */
  send(to: Uid, message: ClientMessage): void {
    if (!this.#transport.addressBook.has(to)) return this.#askForMembers(this.uids);
    if (this.#transport.addressOf(to) === null) return; // the failed lookup was already reported
    this.#sequenceNumber += 1;
    // If this is a retransmission, the reply may have been too long for the network. So first send
    // a short datagram that tells the server that it may fragment its replies to this client.
    if (this.#sent.has(message)) this.#transport.probe(to);
    this.#sent.add(message);
    // If the datagram is lost, the client retries.
    const bytes = encodeDatagram(this.#sequenceNumber, message);
    this.#transport.send(to, bytes, (why) => this.#logThrottle.report({ why }));
  }

  /**
   * Returns a server's address, asking the known servers if the cluster file does not list it.
   * Returns null if none of them reports it within the timeout.
   */
  async findAddress(uid: Uid, timeoutMs: number): Promise<Address | null> {
    const deadlineMs = performance.now() + timeoutMs;
    // A server may learn of the member late, so the last request comes just before the deadline.
    let lastRequestMs = deadlineMs - MEMBERS_RETRY_MS;
    this.#askAgainAtMs.clear();
    while (!this.#transport.addressBook.has(uid) && performance.now() < deadlineMs) {
      const isLast = performance.now() >= lastRequestMs;
      if (isLast) lastRequestMs = Number.POSITIVE_INFINITY;
      const dueByMs = isLast ? Number.MAX_VALUE : performance.now();
      this.#askForMembers(
        this.uids.filter((server) => (this.#askAgainAtMs.get(server) ?? 0) <= dueByMs),
      );
      await sleep(MEMBERS_POLL_MS);
    }
    return this.#transport.addressBook.configuredAddressOf(uid);
  }

  /** Asks these servers for the membership, to find a server that the cluster file lacks. */
  #askForMembers(uids: readonly Uid[]): void {
    for (const uid of uids) {
      this.send(uid, { type: 'members', requestId: this.#membersRequestId });
      this.#pauseAsking(uid, MEMBERS_RETRY_MS);
    }
  }

  #pauseAsking(uid: Uid, pauseMs: number): void {
    this.#askAgainAtMs.set(uid, performance.now() + pauseMs);
  }

  #addMembers({ members }: MembersReply): void {
    this.setAddresses(addressesOf(members));
  }

  /** Adds or updates the addresses of these servers. */
  setAddresses(cluster: Cluster): void {
    for (const [uid, address] of cluster) {
      this.#transport.addressBook.setAddress(uid, address);
      if (!this.uids.includes(uid)) this.uids.push(uid);
    }
    void this.#transport.openSockets();
  }

  close(): void {
    this.#transport.close();
  }

  #receive(bytes: Uint8Array, source: Address): void {
    const opened = this.#transport.open(bytes, source);
    if ('rejected' in opened) return this.#ignore(`${opened.source}: ${opened.rejected}`);
    for (const arrival of opened) this.#deliver(arrival);
  }

  #deliver(arrival: Arrival): void {
    const { peer } = arrival;
    if (peer === null) return this.#ignore(`${arrival.source} is not the address of a server`);
    const decoded = decodeDatagram(arrival.body, ANY_UID);
    if ('rejected' in decoded) return this.#ignore(`${peer}: ${decoded.rejected}`);
    const { message } = decoded;
    if (!isReply(message)) return this.#ignore(`${peer}: ${message.type} is not a reply`);

    if (message.type === 'members_report') this.#addMembers(message);
    if (message.requestId === this.#membersRequestId) {
      const isFinal = message.type === 'refused' && message.isFinal;
      return this.#pauseAsking(peer, isFinal ? Number.POSITIVE_INFINITY : MEMBERS_REPEAT_MS);
    }
    const isHandled = [...this.#listeners].some((listener) => listener(peer, message));
    if (!isHandled) this.#ignore(`${peer}: this ${message.type} matches no pending request`);
  }

  #ignore(why: string): void {
    this.#ignoredCount += 1;
    this.#logThrottle.report({ why: `ignored: ${why}` });
  }
}

/** Starts a timer that does not keep the process alive. */
function setBackgroundTimer(delayMs: number, callback: () => void) {
  return new Alarm(delayMs, callback).unref();
}
