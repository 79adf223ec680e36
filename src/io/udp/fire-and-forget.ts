/** Fire and forget: a client sends one message to a server, and does not wait for a reply. */

import type { KeyObject } from 'node:crypto';
import type { Socket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import type { Uid } from '../../composable-paxos.ts';
import { encodeDatagram } from '../../datagrams.ts';
import type { Message } from '../../messages.ts';
import { describeError, Failure } from '../cli/failure.ts';
import { type Address, formatAddress } from '../cluster.ts';
import { createEnvelope } from './encrypted-envelope.ts';
import type { Envelope } from './envelope.ts';
import { hintForNoAnswer } from './no-answer.ts';
import { openSocket } from './open-socket.ts';

/** The handshake timeout. A running server responds immediately. */
const HANDSHAKE_TIMEOUT_MS = 2_000;
const NO_SEQ = 0; // this client does not number its datagrams

/** The target server, and the key that the client shares with it. */
export interface ServerCredentials {
  readonly uid: Uid;
  readonly key: KeyObject;
}

/**
 * Sends one message to a server, after a handshake if `credentials` is given. The caller does not
 * learn whether it arrives. Throws a `Failure` if it cannot be sent.
 */
export async function fireAndForget(
  address: Address,
  message: Message,
  credentials: ServerCredentials | null = null,
): Promise<void> {
  let socket: Socket | undefined;
  try {
    const { address: host, family } = await lookup(address.host);
    const server = { ...address, host };
    socket = await openSocket({ host: family === 6 ? '::' : '0.0.0.0', port: 0 });
    const body = encodeDatagram(NO_SEQ, message);
    if (credentials === null) return await send(socket, body, server);

    // The first datagram opens a session. The server's response lets the envelope send the body.
    const envelope = createEnvelope(credentials.key);
    const [datagrams] = await Promise.all([
      waitForHandshake(socket, envelope, credentials.uid, address),
      send(socket, envelope.seal(credentials.uid, body), server),
    ]);
    for (const bytes of datagrams) await send(socket, bytes, server);
  } catch (error) {
    if (error instanceof Failure) throw error;
    const target = formatAddress(address);
    throw new Failure(`cannot send the message to ${target}: ${describeError(error)}`);
  } finally {
    socket?.close();
  }
}

/** Passes a datagram to the kernel. Rejects if the kernel refuses it, as a firewall rule may. */
function send(socket: Socket, bytes: Uint8Array, { host, port }: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.send(bytes, port, host, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Waits for the server's first handshake response, and returns the datagrams to send next. */
function waitForHandshake(
  socket: Socket,
  envelope: Envelope,
  uid: Uid,
  address: Address,
): Promise<readonly Uint8Array[]> {
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.on('message', (bytes) => {
      const opened = envelope.open(bytes, (name) => name === uid);
      if ('answers' in opened && opened.answers.length > 0) resolve(opened.answers);
    });
    setTimeout(() => {
      const reason = `server ${uid} has not answered within ${HANDSHAKE_TIMEOUT_MS} ms`;
      const hint = hintForNoAnswer([address], true);
      const failure = new Failure(`${reason}, so the message was not delivered; ${hint}`);
      setImmediate(reject, failure); // after a stall, the response may be waiting
    }, HANDSHAKE_TIMEOUT_MS).unref();
  });
}
