/**
 * The messenger of a server whose whole cluster runs on this machine. It encodes, validates and
 * traces messages, and uses a transport (`Carrier`) to send and receive the datagrams.
 *
 * A datagram's source address identifies the peer. Any other sender is a client, and may only send
 * client messages. A datagram between servers names the sender's cluster, and is rejected if that
 * cluster is a different one. `udp-messenger.ts` extends this class to several machines.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress, Messenger } from '../../environment.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../messages.ts';
import {
  decodeDatagram,
  encodeDatagram,
  isClientMessage,
  isPeerMessage,
  UNKNOWN_TYPE,
} from '../../wire/datagrams.ts';
import { firstForm } from '../../wire/legacy-replies.ts';
import type { KnownServers } from '../../wire/shapes.ts';
import { type Address, addressOf, type Cluster, formatAddress } from '../config/cluster.ts';
import type { Turns } from '../runtime/turns.ts';
import type { Parts } from './fragmentation.ts';
import {
  type Arrival,
  type Carrier,
  type Ears,
  LocalPost,
  type Lose,
} from './loopback-transport.ts';
import { isStorageIdQuery, type PeerCheck } from './storage-id-exchange.ts';

/** Fault injection for the datagrams that are sent to peers. */
export interface NetworkFaults {
  /** The probabilities, from 0 to 1, that a datagram is dropped and that it is sent twice. */
  readonly drop: number;
  readonly duplicate: number;
  /** Each copy is delayed by a random time in this range, in milliseconds. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

/** The replica to which messages are delivered. */
export interface Receiver {
  /** The name of the replica's cluster. It never changes. */
  readonly cluster: string;
  /** The servers that a message may name. The default is those in the cluster file. */
  readonly knownServers?: KnownServers;
  receive(from: Uid, message: PeerMessage): void;
  receiveFromClient(client: ClientAddress, message: ClientMessage): void;
}

const NOT_UNDERSTOOD = 'this server does not understand the request';
/** Maximum number of datagrams that wait until the server has started. */
const MAX_EARLY = 256;
const MAX_FRAGMENT_SENDERS = 32;
const OPENING_BRACE = 0x7b;
/** Version 1.2 sends this single byte to find out whether a port is open. It needs no answer. */
const PORT_PROBE = 6;

export class LocalMessenger implements Messenger {
  protected readonly uid: Uid;
  protected readonly servers: Cluster;
  protected readonly turns: Turns;
  protected post!: Carrier; // set by `open`
  protected receiver: Receiver | null = null;
  /** Called when a server with other flags, or with another list of servers, is heard. */
  onOtherCluster: (source: string) => void = () => {};
  #peerCheck: PeerCheck | null = null;
  readonly #faults: NetworkFaults;
  /** The messages that arrived before the server started. */
  #early: Arrival[] = [];
  /** A cache of `receiver.cluster`, which would otherwise be rebuilt for every datagram. */
  #cluster: string | null = null;
  #seq = 0;
  #isClosed = false;
  /** Loaded on demand, like the message types of parts II and III. */
  #parts: Parts | null = null;
  #hasAllMessageTypes = false;

  protected constructor(uid: Uid, servers: Cluster, turns: Turns, faults: NetworkFaults) {
    this.uid = uid;
    this.servers = servers;
    this.turns = turns;
    this.#faults = faults;
  }

  /**
   * Binds the port of server `uid`, which also prevents a second server with that uid from starting
   * on this machine. Throws a `Failure` with advice if binding fails.
   */
  static async open(
    uid: Uid,
    servers: Cluster,
    turns: Turns,
    { faults }: { readonly faults: NetworkFaults },
  ): Promise<LocalMessenger> {
    const messenger = new LocalMessenger(uid, servers, turns, faults);
    messenger.post = await LocalPost.open(servers, addressOf(servers, uid), messenger.ears);
    return messenger;
  }

  protected get ears(): Ears {
    return {
      receive: (bytes, source) => this.turns.run(() => this.#receive(bytes, source)),
      failed: (why) => this.turns.run(() => this.#reject('the network', why)),
    };
  }

  /** Starts delivering messages to `receiver`, one per turn, including those that came early. */
  deliverTo(receiver: Receiver): void {
    this.receiver = receiver;
    this.#cluster = receiver.cluster;
    for (const arrival of this.#early.splice(0)) {
      setImmediate(() => this.turns.run(() => this.#decodeAndDeliver(receiver, arrival)));
    }
  }

  /** Applies this check to all datagrams between servers from now on. */
  checkPeersWith(check: PeerCheck): void {
    this.#peerCheck = check;
  }

  /** Sends bytes to a peer as they are, without a trace event. */
  sendDatagram(to: Uid, datagram: Uint8Array): void {
    if (!this.#isClosed) this.post.send(to, datagram);
  }

  send(to: readonly Uid[], message: PeerMessage): void {
    if (this.#isClosed) return;
    this.moves();
    this.#seq += 1;
    const seq = this.#seq;
    const bytes = encodeDatagram(seq, message, this.#cluster, this.#peerCheck?.suffix());
    this.turns.trace({ event: 'send', to, seq, message });

    const dropped = to.filter(() => Math.random() < this.#faults.drop);
    if (dropped.length > 0) {
      this.turns.trace({ event: 'lost', to: dropped, seq, why: 'dropped on purpose' });
    }
    for (const peer of to) {
      if (!dropped.includes(peer)) this.#sendCopies(peer, bytes, seq);
    }
  }

  /**
   * Sends a reply in the current format and, where one exists, also in the legacy format. A
   * client ignores the one that it does not understand.
   */
  reply(to: ClientAddress, message: Reply): void {
    if (this.#isClosed) return;
    this.#seq += 1;
    const seq = this.#seq;
    this.turns.trace({ event: 'reply', to, seq, message });
    for (const form of [message, firstForm(message) as Reply | null]) {
      if (form === null) continue;
      const lose = this.#sendErrorHandler([], seq, 'an answer to a client: ');
      this.post.answer(to, encodeDatagram(seq, form), lose);
    }
  }

  /** Stops sending and receiving. Datagrams that `--delay` still holds back are dropped. */
  close(): void {
    if (!this.#isClosed) this.post.close();
    this.#isClosed = true;
  }

  // Hooks for `UdpMessenger`.

  /** Called before each send and receive, so that a subclass can update the peers' addresses. */
  protected moves(): void {}

  /** Called for each server-to-server message. `peer` is null if its sender is not a server. */
  protected heard(_peer: Uid | null, _body: Uint8Array): void {}

  // On one machine, a message is fragmented only if the operating system refuses to send it whole.
  // But older versions and clients may also send fragments.

  /** Loads the fragmenter. Returns null if its module cannot be imported. */
  async #loadParts(): Promise<Parts | null> {
    const loaded = await import('./fragmentation.ts').catch(() => null);
    if (loaded !== null) {
      this.#parts ??= new loaded.Parts(() => performance.now(), MAX_FRAGMENT_SENDERS);
    }
    return this.#parts;
  }

  async #sendParts(peer: Uid, bytes: Uint8Array, lose: Lose): Promise<void> {
    const parts = await this.#loadParts();
    if (this.#isClosed) return;
    if (parts === null) return lose('it is too long for this system', false);
    for (const part of parts.partsOf(bytes)) this.post.send(peer, part, lose);
  }

  async #joinParts(arrival: Arrival): Promise<void> {
    const { body, peer, client } = arrival;
    const joined = (await this.#loadParts())?.join(peer ?? client, body);
    const { whole, answer } = joined ?? { whole: body, answer: null };
    if (this.#isClosed) return;
    if (answer !== null) this.post.answer(client, answer);
    if (whole !== null) this.turns.run(() => this.#deliverOrQueue({ ...arrival, body: whole }));
  }

  #sendCopies(peer: Uid, bytes: Uint8Array, seq: number): void {
    const { duplicate, minDelayMs, maxDelayMs } = this.#faults;
    for (let copies = Math.random() < duplicate ? 2 : 1; copies > 0; copies -= 1) {
      const delayMs = minDelayMs + Math.random() * (maxDelayMs - minDelayMs);
      if (maxDelayMs === 0) this.#sendNow(peer, bytes, seq);
      else setTimeout(() => this.#sendNow(peer, bytes, seq), delayMs).unref();
    }
  }

  #sendNow(peer: Uid, bytes: Uint8Array, seq: number): void {
    if (this.#isClosed) return;
    const lose = this.#sendErrorHandler([peer], seq);
    this.post.send(peer, bytes, (why, isTooLong) => {
      if (isTooLong) void this.#sendParts(peer, bytes, lose);
      else lose(why, false);
    });
  }

  #sendErrorHandler(to: readonly Uid[], seq: number, what = ''): Lose {
    return (why) =>
      this.turns.run(() => {
        this.turns.report({ event: 'lost', to, seq, why: `${what}${why}` });
      });
  }

  #receive(bytes: Uint8Array, source: Address): void {
    if (this.receiver === null && this.#peerCheck === null) return;
    if (bytes.length === 1 && bytes[0] === PORT_PROBE) return;
    this.moves();
    // A forged datagram can have source port 0, to which the system refuses to send a reply.
    if (source.port === 0) {
      return this.#reject(formatAddress(source), 'cannot reply to source port 0');
    }
    const arrival = this.post.open(bytes, source);
    if (arrival === null) return;
    if ('rejected' in arrival) return this.#reject(arrival.source, arrival.rejected);
    const { peer, body } = arrival;
    if (peer !== null && this.#peerCheck?.receiveControl(peer, body)) return;
    if (isStorageIdQuery(body)) return this.onOtherCluster(arrival.source);
    if (body[0] === OPENING_BRACE) this.#deliverOrQueue(arrival);
    else void this.#joinParts(arrival);
  }

  #deliverOrQueue(arrival: Arrival): void {
    if (this.receiver !== null) return this.#decodeAndDeliver(this.receiver, arrival);
    if (this.#early.length < MAX_EARLY) this.#early.push(arrival);
  }

  #decodeAndDeliver(receiver: Receiver, arrival: Arrival): void {
    const { body, peer, client, source } = arrival;
    const known = receiver.knownServers ?? [...this.servers.keys()];
    const decoded = decodeDatagram(body, known, this.#cluster);
    if ('rejected' in decoded) {
      const { rejected, asked } = decoded;
      const isUnknown = rejected.startsWith(UNKNOWN_TYPE);
      if (isUnknown && !this.#hasAllMessageTypes) return void this.#loadTypesAndRetry(arrival);
      if (decoded.isOtherCluster) this.onOtherCluster(source);
      if (peer === null && asked !== undefined) this.#refuse(client, asked, rejected);
      return this.#reject(source, rejected);
    }

    const { seq, message } = decoded;
    if (peer === null) {
      if (isClientMessage(message)) {
        this.turns.trace({ event: 'receive', from: null, seq, message });
        return receiver.receiveFromClient(client, message);
      }
      this.heard(null, body);
      const advice = 'send it from the address of a server of the cluster';
      return this.#reject(client, `only a server may send ${message.type}: ${advice}`);
    }
    if (!isPeerMessage(message)) {
      return this.#reject(peer, `${message.type} is not a message between servers`);
    }
    this.heard(peer, body);
    const conflict = this.#peerCheck?.admit(peer, body, message) ?? null;
    if (conflict !== null) return this.#reject(peer, conflict);
    this.turns.trace({ event: 'receive', from: peer, seq, message });
    receiver.receive(peer, message);
  }

  /**
   * Loads the message types of parts II and III, and decodes the datagram again. It may be meant
   * for another kind of server, and a helpful reply requires knowing its type. If those parts are
   * not installed, the type stays unknown.
   */
  async #loadTypesAndRetry(arrival: Arrival): Promise<void> {
    await import('../../beyond/register-all.ts').catch(() => {});
    this.#hasAllMessageTypes = true;
    this.turns.run(() => this.#deliverOrQueue(arrival));
  }

  /** Refuses a request, but not finally: another server may run a version that understands it. */
  #refuse(client: ClientAddress, requestId: string, rejected: string): void {
    const why = `${NOT_UNDERSTOOD}: ${rejected}`;
    this.reply(client, { type: 'refused', requestId, why, master: null, isFinal: false });
  }

  #reject(from: string, why: string): void {
    if (this.receiver === null) return; // a server's trace must begin with its start event
    this.turns.report({ event: 'reject', from, why });
  }
}
