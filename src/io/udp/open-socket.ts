/** UDP sockets for servers, and for clients that wait for replies. */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { describeError, errorCodeOf } from '../cli/failure.ts';
import { type Address, formatAddress } from '../cluster.ts';

/** The IP version of a socket or an address. */
export type Family = 4 | 6;

/** Called asynchronously if sending fails. `isTooLong` means that the datagram is too large. */
export type OnSendError = (why: string, isTooLong: boolean) => void;

/** Large enough for any message. With the default size, some systems send at most 9,216 bytes. */
export const SEND_BUFFER_BYTES = 256 * 1_024;
/** Room for a few hundred datagrams that arrive while the server waits for its disk. */
const RECEIVE_BUFFER_BYTES = 4 * 1_024 * 1_024;

const MIN_UNPRIVILEGED_PORT = 1_024;

/** The family of an IP address. Only IPv6 addresses contain a colon. Called for every datagram. */
export function familyOf(host: string): Family {
  return host.includes(':') ? 6 : 4;
}

/** Binds a new socket exclusively to an IP address and port. Throws the system's error. */
export async function openSocket({ host, port }: Address): Promise<Socket> {
  const family = familyOf(host);
  // Node's default lookup calls back on a later tick, so an fsync right after `send` would delay
  // the datagram. Callers pass only IP addresses, so this lookup can call back synchronously.
  const socket = createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    ipv6Only: family === 6, // a separate socket binds the same port for IPv4
    lookup: (host, _options, callback) => callback(null, host, family),
  });
  const listening = once(socket, 'listening'); // `bind` may emit this synchronously
  try {
    socket.bind({ address: host, port, exclusive: true });
    await listening;
  } catch (error) {
    socket.close();
    throw error;
  }
  enlargeBuffers(socket);
  return socket;
}

/** Asks the system for larger buffers. */
export function enlargeBuffers(socket: Socket): void {
  const setters = [
    () => socket.setSendBufferSize(SEND_BUFFER_BYTES),
    () => socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES),
  ];
  for (const setSize of setters) {
    try {
      setSize();
    } catch {
      // Keep the default size. Failed sends are reported, but incoming datagrams may be dropped.
    }
  }
}

/** Explains why a server cannot bind `address`, and what to do about it. */
export function describeBindError(error: unknown, address: Address): string {
  const addressText = formatAddress(address);
  const { port, origin } = address;
  const inOrigin = origin === undefined ? '' : ` in ${origin}`;
  switch (errorCodeOf(error)) {
    case 'EADDRINUSE': {
      const advice = `If another program uses the port, choose a different port${inOrigin}`;
      return `the address ${addressText} is in use: is this server running already? ${advice}`;
    }
    case 'EADDRNOTAVAIL': {
      const advice = `start this server on the right machine, or correct the address${inOrigin}`;
      return `the address ${addressText} does not belong to this machine: ${advice}`;
    }
    case 'EACCES':
      return `${describeDeniedPort(addressText, port)}${inOrigin}`;
    default:
      return `cannot listen on ${addressText}: ${describeError(error)}`;
  }
}

/**
 * Explains EACCES for a UDP or TCP port. Ports below 1024 need privileges. Any other port may be
 * reserved, as Windows does for Hyper-V, or forbidden by a security policy.
 */
export function describeDeniedPort(addressText: string, port: number): string {
  if (port > 0 && port < MIN_UNPRIVILEGED_PORT) {
    return `this user may not listen on ${addressText}: choose a port above 1023`;
  }
  return `the system reserves or blocks ${addressText} (EACCES): choose another port`;
}
