/** Fire and forget: a client sends one message to a server, and does not wait for a reply. */

import type { KeyObject } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setImmediate as afterPendingIo, setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import { encodeDatagram } from '../../wire/datagrams.ts';
import { type Address, formatAddress } from '../config/cluster.ts';
import { describeError, errorCodeOf, Failure } from '../runtime/failure.ts';
import type { Envelope } from './envelope.ts';
import { createEnvelope } from './hmac-envelope.ts';
import { formatOrigin, hintForNoAnswer } from './no-answer.ts';
import { enlargeBuffers, openSocket } from './udp-socket.ts';

/**
 * How long to wait for an ICMP "port unreachable" error, which comes promptly or not at all. This
 * pause is also the only flow control for piped values. The client's help states the rate.
 */
const ICMP_WAIT_MS = 50;
/** The handshake timeout. A running server responds immediately. */
const HANDSHAKE_TIMEOUT_MS = 2_000;
const NO_SEQ = 0; // this client does not number its datagrams

/** The target server, and the key that the client shares with it. */
export interface ServerCredentials {
  readonly uid: Uid;
  readonly key: KeyObject;
}

/**
 * Sends one message to a server, authenticated if `credentials` is given. Delivery is not
 * guaranteed. Throws a `Failure` if the message is known not to have been delivered.
 */
export async function fireAndForget(
  address: Address,
  message: Message,
  credentials: ServerCredentials | null = null,
): Promise<void> {
  const { host, port } = address;
  const bytes = encodeDatagram(NO_SEQ, message);
  try {
    const resolved = await lookup(host);
    const socket = createSocket(resolved.family === 6 ? 'udp6' : 'udp4');
    try {
      socket.connect(port, resolved.address);
      await once(socket, 'connect');
      enlargeBuffers(socket);
      await (credentials === null
        ? send(socket, bytes)
        : sendAuthenticated(socket, bytes, credentials, address));
    } finally {
      socket.close();
    }
  } catch (error) {
    if (error instanceof Failure) throw error;
    const target = formatAddress(address);
    if (errorCodeOf(error) !== 'ECONNREFUSED') {
      throw new Failure(`cannot send the message to ${target}: ${describeError(error)}`);
    }
    const advice = 'start that server, or ask another one';
    throw new Failure(`no server listens on ${target}${formatOrigin(address)}: ${advice}`);
  }
}

/** Sends a datagram, and waits briefly for the ECONNREFUSED that a connected socket may report. */
async function send(socket: Socket, bytes: Uint8Array): Promise<void> {
  const refused = once(socket, 'error').then(([error]) => Promise.reject(error));
  const waited = transmit(socket, bytes)
    .then(() => sleep(ICMP_WAIT_MS))
    .then(() => afterPendingIo()); // after a stall, timers run before a waiting error is read
  await Promise.race([refused, waited]);
}

/** Passes a datagram to the kernel. Rejects if the kernel refuses it, as a firewall rule may. */
function transmit(socket: Socket, bytes: Uint8Array, to?: AddressInfo): Promise<void> {
  return new Promise((resolve, reject) => {
    const done = (error: Error | null) => (error === null ? resolve() : reject(error));
    if (to === undefined) socket.send(bytes, done);
    else socket.send(bytes, to.port, to.address, done);
  });
}

/**
 * Sends an authenticated message. The first datagram only triggers the server's handshake response;
 * the body is then sent again with the server's session nonce.
 *
 * A server may respond from another of its addresses, which only an unconnected socket accepts. But
 * only the connected `socket` reports a closed port. So both send the first datagram, and one copy
 * that gets through is enough.
 */
async function sendAuthenticated(
  socket: Socket,
  body: Uint8Array,
  { uid, key }: ServerCredentials,
  address: Address,
): Promise<void> {
  const envelope = createEnvelope(key);
  const first = envelope.seal(uid, body); // sealed once, so that the body is resent only once
  const remote = socket.remoteAddress();
  const wildcard = remote.family === 'IPv6' ? '::' : '0.0.0.0';
  const unconnected = await openSocket({ host: wildcard, port: 0 });
  try {
    const handshake = waitForHandshake([socket, unconnected], envelope, uid, address);
    const sent = Promise.any([transmit(socket, first), transmit(unconnected, first, remote)]).catch(
      ({ errors }: AggregateError) => Promise.reject(errors[0]),
    );
    const [answers] = await Promise.all([handshake, sent]);
    for (const bytes of answers) await send(socket, bytes);
  } finally {
    unconnected.close();
  }
}

/** Waits for the server's first handshake response, and returns the datagrams to send next. */
function waitForHandshake(
  sockets: readonly Socket[],
  envelope: Envelope,
  uid: Uid,
  address: Address,
): Promise<readonly Uint8Array[]> {
  return new Promise((resolve, reject) => {
    for (const socket of sockets) {
      socket.on('error', reject);
      socket.on('message', (bytes) => {
        const opened = envelope.open(bytes, (name) => name === uid);
        if ('answers' in opened && opened.answers.length > 0) resolve(opened.answers);
      });
    }
    setTimeout(() => {
      const reason = `server ${uid} has not answered within ${HANDSHAKE_TIMEOUT_MS} ms`;
      const hint = hintForNoAnswer([address], true);
      const failure = new Failure(`${reason}, so the message was not delivered; ${hint}`);
      setImmediate(reject, failure); // after a stall, the response may be waiting
    }, HANDSHAKE_TIMEOUT_MS).unref();
  });
}
