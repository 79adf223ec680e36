/**
 * Does any server run at an address? Silence does not tell: the network may be slow. But a machine
 * refuses a datagram for a port that nobody has open, and a connected socket hears of that.
 *
 * The datagram is one byte, and servers pass over it. It cannot come from the socket of the server:
 * that one must hear all others meanwhile, and a connected socket hears only one.
 *
 * On Windows, Node does not tell of refusals. There a silence on the same machine has to do.
 */
import { createSocket } from 'node:dgram';
import { type Address, isLoopback } from '../../shell/cluster.ts';
import { familyOf } from '../../shell/udp-socket.ts';

/** `witness.ts` uses the numbers below this one. */
const KNOCK = Uint8Array.of(6);

/** Whether this only asks if a server is there. If one is, it need not answer. */
export function isKnock(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === KNOCK[0];
}

/** A server on the same machine answers sooner, unless the machine is very busy. */
const ANSWERS_WITHIN_MS = 200;

export interface Knock {
  again(): void;
  end(): void;
}

/**
 * Calls `nobody` whenever it turns out that no server runs there.
 * @deprecated Only the deprecated `Witness` uses it.
 */
export function knock(
  { host, port }: Address,
  nobody: () => void,
  platform: NodeJS.Platform = process.platform,
): Knock {
  const hearsNothing = platform === 'win32' && isLoopback({ host });
  const silence = hearsNothing ? setTimeout(nobody, ANSWERS_WITHIN_MS) : undefined;
  const family = familyOf(host);
  const socket = createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    lookup: (_host, _options, answer) => answer(null, host, family),
  });
  // Node cannot close a socket while it connects it.
  let [isSettled, isConnected, isOver] = [false, false, false];
  const again = () => {
    if (isConnected) socket.send(KNOCK, (error) => error !== null && nobody());
  };
  const settle = (error?: Error) => {
    isSettled = true;
    isConnected = error === undefined && !isOver;
    if (isOver) socket.close();
    else if (isConnected) again();
    else nobody();
  };
  socket.on('error', nobody);
  socket.connect(port, host, settle);
  return {
    again,
    end() {
      if (isOver) return;
      isOver = true;
      isConnected = false;
      clearTimeout(silence);
      if (isSettled) socket.close();
    },
  };
}
