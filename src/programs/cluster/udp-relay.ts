/**
 * A UDP proxy for fault injection. Every datagram between two servers passes through it, and can be
 * dropped, delayed or duplicated. Connections can be cut in one direction or both.
 *
 * Servers identify their peers by source address, so the relay has one socket for each ordered pair
 * (X, Y), which X uses as the address of Y. A datagram that X sends there is forwarded to Y from
 * the socket (Y, X). If a datagram arrives at (X, Y) from a port other than X's, it comes from a
 * client inside X's process. Such a datagram is forwarded from a socket dedicated to that client,
 * and Y's replies go back to the client's port.
 */
import type { Socket } from 'node:dgram';
import type { Uid } from '../../composable-paxos.ts';
import { LOOPBACK, type Ports } from '../../io/processes/free-port.ts';
import { openSocket } from '../../io/udp/open-socket.ts';
import type { NetworkFaults } from '../../io/udp/udp-messenger.ts';
import type { Random } from '../../simulator/world/random.ts';

/** One direction of a connection between two servers. */
export type Direction = readonly [from: Uid, to: Uid];

/** A perfect network: no loss, duplication or delay. */
export const NO_NETWORK_FAULTS: NetworkFaults = {
  drop: 0,
  duplicate: 0,
  minDelayMs: 0,
  maxDelayMs: 0,
};

export class UdpRelay {
  /** The loss, duplication and delay that currently apply to every datagram. */
  faults: NetworkFaults = NO_NETWORK_FAULTS;
  /** How many datagrams did not get through. */
  lostCount = 0;
  readonly #ports: Ports;
  readonly #random: Random;
  readonly #sockets = new Map<string, Socket>();
  /** The sockets dedicated to clients, by server pair and client port. */
  readonly #clientSockets = new Map<string, Promise<Socket>>();
  /** The number of active cuts in each direction. */
  readonly #cuts = new Map<string, number>();
  readonly #delayed = new Set<NodeJS.Timeout>();
  #isClosed = false;

  private constructor(ports: Ports, random: Random) {
    this.#ports = ports;
    this.#random = random;
  }

  /** Opens a relay between servers that listen on these loopback ports. */
  static async open(ports: Ports, random: Random): Promise<UdpRelay> {
    const relay = new UdpRelay(ports, random);
    for (const uid of ports.keys()) {
      for (const peer of ports.keys()) if (peer !== uid) await relay.#openSocket(uid, peer);
    }
    return relay;
  }

  /** Returns the ports that route all traffic of server `uid` through the relay. */
  portsSeenBy(uid: Uid): Ports {
    const ports = new Map(this.#ports);
    for (const peer of this.#ports.keys()) {
      if (peer !== uid) ports.set(peer, this.#socket(uid, peer).address().port);
    }
    return ports;
  }

  /** Blocks these directions. Cuts are counted: each must be undone by its own call of `heal`. */
  cut(directions: readonly Direction[]): void {
    for (const [from, to] of directions) this.#adjustCutCount(directionKey(from, to), 1);
  }

  /** Undoes one cut in each of these directions. */
  heal(directions: readonly Direction[]): void {
    for (const [from, to] of directions) this.#adjustCutCount(directionKey(from, to), -1);
  }

  close(): void {
    this.#isClosed = true;
    for (const timeout of this.#delayed) clearTimeout(timeout);
    for (const socket of this.#sockets.values()) socket.close();
    for (const clientSocket of this.#clientSockets.values())
      void clientSocket.then((socket) => socket.close());
  }

  async #openSocket(uid: Uid, peer: Uid): Promise<void> {
    const socket = await openSocket({ host: LOOPBACK, port: 0 });
    socket.on('error', () => {}); // same as a lost datagram
    socket.on('message', (bytes, { port }) => {
      if (port === this.#ports.get(uid)) {
        return this.#forward(uid, peer, () => this.#deliver(uid, peer, bytes));
      }
      void this.#clientSocketFor(uid, peer, port).then((clientSocket) => {
        if (this.#isClosed) return;
        this.#forward(uid, peer, () => this.#send(clientSocket, bytes, this.#ports.get(peer)));
      });
    });
    this.#sockets.set(directionKey(uid, peer), socket);
  }

  /** Returns the socket that relays between `peer` and a client in the process of `uid`. */
  #clientSocketFor(uid: Uid, peer: Uid, port: number): Promise<Socket> {
    const key = `${directionKey(uid, peer)} ${port}`;
    const existing = this.#clientSockets.get(key);
    if (existing !== undefined) return existing;
    const opened = openSocket({ host: LOOPBACK, port: 0 }).then((clientSocket) => {
      clientSocket.on('error', () => {});
      clientSocket.on('message', (bytes) => {
        this.#forward(peer, uid, () => this.#send(this.#socket(uid, peer), bytes, port));
      });
      return clientSocket;
    });
    this.#clientSockets.set(key, opened);
    return opened;
  }

  #forward(from: Uid, to: Uid, deliver: () => void): void {
    const { drop, duplicate, minDelayMs, maxDelayMs } = this.faults;
    if (this.#isCut(from, to) || this.#random.chance(drop)) {
      this.lostCount += 1;
      return;
    }
    const copies = this.#random.chance(duplicate) ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) {
      if (maxDelayMs === 0) deliver();
      else this.#deliverLater(from, to, deliver, this.#random.between(minDelayMs, maxDelayMs));
    }
  }

  #deliverLater(from: Uid, to: Uid, deliver: () => void, delayMs: number): void {
    const timeout = setTimeout(() => {
      this.#delayed.delete(timeout);
      if (!this.#isCut(from, to)) return deliver();
      this.lostCount += 1;
    }, delayMs);
    this.#delayed.add(timeout);
  }

  #deliver(from: Uid, to: Uid, bytes: Uint8Array): void {
    this.#send(this.#socket(to, from), bytes, this.#ports.get(to));
  }

  #send(socket: Socket, bytes: Uint8Array, port = 0): void {
    socket.send(bytes, port, LOOPBACK, (error) => {
      if (error !== null) this.lostCount += 1;
    });
  }

  /** Returns the socket that `uid` uses as the address of `peer`. */
  #socket(uid: Uid, peer: Uid): Socket {
    const socket = this.#sockets.get(directionKey(uid, peer));
    if (socket === undefined) throw new Error(`there is no relay socket from ${uid} to ${peer}`);
    return socket;
  }

  #isCut(from: Uid, to: Uid): boolean {
    return (this.#cuts.get(directionKey(from, to)) ?? 0) > 0;
  }

  #adjustCutCount(key: string, delta: number): void {
    this.#cuts.set(key, (this.#cuts.get(key) ?? 0) + delta);
  }
}

function directionKey(from: Uid, to: Uid): string {
  return `${from}→${to}`;
}
