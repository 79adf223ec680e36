/**
 * A port probe, which finds out whether a server is running at an address. The exported names call
 * a probe a "knock", for backward compatibility.
 *
 * Silence proves nothing, since the network may be slow. But a machine answers a datagram to a
 * closed port with an ICMP error, which a connected socket reports.
 *
 * The probe is one byte, which servers ignore. It needs its own socket, because a connected socket
 * receives from only one peer, and the server's socket must keep receiving from all.
 *
 * On Windows, Node does not report these errors, so a port on a loopback address counts as closed
 * if the caller has not ended the probe within a timeout.
 */
import { createSocket } from 'node:dgram';
import { type Address, isLoopback } from '../../../shell/config/cluster.ts';
import { familyOf } from '../../../shell/net/udp-socket.ts';

/**
 * The probe's only byte. It must not be 4 or 5, because `witness.ts` uses those values: 4 asks a
 * peer whether it has a record that the sender once saved state, and 5 marks the answer.
 */
const PROBE = Uint8Array.of(6);

/** Whether a datagram is a port probe, which needs no answer. */
export function isKnock(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === PROBE[0];
}

/** A server on the same machine answers within this time, unless the machine is very busy. */
const LOOPBACK_TIMEOUT_MS = 200;

/** A running port probe. */
export interface Knock {
  /** Sends the probe again. */
  again(): void;
  /** Stops probing, and closes the socket. */
  end(): void;
}

/**
 * Probes a port, and calls `onClosed` each time that it is found closed.
 * @deprecated Only the deprecated check for a lost state file (`Witness`) uses it.
 */
export function knock(
  { host, port }: Address,
  onClosed: () => void,
  platform: NodeJS.Platform = process.platform,
): Knock {
  const lacksIcmpErrors = platform === 'win32' && isLoopback({ host });
  const timeout = lacksIcmpErrors ? setTimeout(onClosed, LOOPBACK_TIMEOUT_MS) : undefined;
  const family = familyOf(host);
  const socket = createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    lookup: (_host, _options, callback) => callback(null, host, family),
  });
  // Node cannot close a socket while it is connecting.
  let hasConnectFinished = false;
  let isConnected = false;
  let isEnded = false;
  const sendProbe = () => {
    if (isConnected) socket.send(PROBE, (error) => error !== null && onClosed());
  };
  const onConnectFinished = (error?: Error) => {
    hasConnectFinished = true;
    isConnected = error === undefined && !isEnded;
    if (isEnded) socket.close();
    else if (isConnected) sendProbe();
    else onClosed();
  };
  socket.on('error', onClosed);
  socket.connect(port, host, onConnectFinished);
  return {
    again: sendProbe,
    end() {
      if (isEnded) return;
      isEnded = true;
      isConnected = false;
      clearTimeout(timeout);
      if (hasConnectFinished) socket.close();
    },
  };
}
