/**
 * The loopback transport, for a cluster that runs on this machine: one UDP socket and fixed
 * addresses. `udp-transport.ts` is the transport that reaches other machines.
 */
import type { Socket } from 'node:dgram';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import { type Address, type Cluster, formatAddress, splitAddress } from '../config/cluster.ts';
import { codeOf, describe, Failure } from '../runtime/failure.ts';
import { openSocket, whyNotBound } from './udp-socket.ts';

/** A received datagram and its sender. */
export interface Arrival {
  readonly body: Uint8Array;
  /** The server that sent it, or null if the sender is a client. */
  readonly peer: Uid | null;
  /** The address for replies. */
  readonly client: ClientAddress;
  /** The sender's name in error reports: a uid or an address. */
  readonly source: string;
}

/** Called asynchronously if sending fails. `isTooLong` means EMSGSIZE. */
export type Lose = (why: string, isTooLong: boolean) => void;

/**
 * A transport: it sends and receives raw datagrams. The messenger above it encodes and validates
 * messages.
 */
export interface Carrier {
  /** Sends a datagram to a server. It is handed to the operating system before this returns. */
  send(to: Uid, body: Uint8Array, lose?: Lose): void;
  /** Sends a datagram to the `client` address of an `Arrival`. */
  answer(client: ClientAddress, body: Uint8Array, lose?: Lose): void;
  /**
   * Unwraps a received datagram and identifies its sender, or returns why it is rejected. Returns
   * null if there is nothing to deliver, as for a handshake or an incomplete message.
   */
  open(bytes: Uint8Array, from: Address): Arrival | { source: string; rejected: string } | null;
  /** Returns a server's address, or null if the server cannot be reached. */
  addressOf(uid: Uid): Address | null;
  /** Stops sending and receiving. */
  close(): void;
}

/** A transport listener: the callbacks for received datagrams and socket errors. */
export interface Ears {
  receive(bytes: Uint8Array, source: Address): void;
  /** Called on a socket error, for example when an earlier datagram went to a closed port. */
  failed(why: string): void;
}

export class LocalPost implements Carrier {
  readonly #servers: Cluster;
  readonly #owners: ReadonlyMap<string, Uid>;
  readonly #socket: Socket;

  private constructor(servers: Cluster, socket: Socket, ears: Ears) {
    this.#servers = servers;
    this.#owners = new Map([...servers].map(([uid, address]) => [formatAddress(address), uid]));
    this.#socket = socket;
    socket.on('message', (bytes, { address: host, port }) => ears.receive(bytes, { host, port }));
    socket.on('error', (error) => ears.failed(describe(error)));
  }

  /** Binds the address `own`. Throws a `Failure` with advice if that fails. */
  static async open(servers: Cluster, own: Address, ears: Ears): Promise<LocalPost> {
    try {
      return new LocalPost(servers, await openSocket(own), ears);
    } catch (error) {
      throw new Failure(whyNotBound(error, own));
    }
  }

  send(to: Uid, body: Uint8Array, lose: Lose = () => {}): void {
    const address = this.addressOf(to);
    if (address !== null) this.#sendTo(address, body, lose);
  }

  answer(client: ClientAddress, body: Uint8Array, lose: Lose = () => {}): void {
    this.#sendTo(splitAddress(client), body, lose);
  }

  open(body: Uint8Array, from: Address): Arrival {
    const client = formatAddress(from);
    const peer = this.#owners.get(client) ?? null;
    return { body, peer, client, source: peer ?? client };
  }

  addressOf(uid: Uid): Address | null {
    return this.#servers.get(uid) ?? null;
  }

  close(): void {
    this.#socket.close();
  }

  #sendTo({ host, port }: Address, bytes: Uint8Array, lose: Lose): void {
    this.#socket.send(bytes, port, host, (error) => {
      if (error !== null) lose(describe(error), codeOf(error) === 'EMSGSIZE');
    });
  }
}
