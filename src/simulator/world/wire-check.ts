/**
 * Validates what a simulated server sends, as the socket of a real receiver does. The simulated
 * network passes objects, so it would deliver a message that no real server or client takes.
 */
import { MAX_DATAGRAM_BYTES, MAX_MESSAGE_BYTES } from '../../datagrams.ts';
import type { Message } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { decodeDatagram, encodeDatagram, MESSAGE_SCHEMAS } from '../../trace/all-datagrams.ts';

/**
 * Returns a message as its receiver gets it: without the fields that its schema lacks. Throws if
 * the receiver would reject it. `kind` says whether it goes to a peer or to a client.
 */
export function checkMessage<Sent extends Message>(
  sender: ReplicatedValue,
  kind: 'peer' | 'reply',
  message: Sent,
): Sent {
  const maxBytes = kind === 'peer' ? MAX_MESSAGE_BYTES : MAX_DATAGRAM_BYTES;
  const decoded = decodeDatagram(encodeDatagram(0, message), sender.knownServers, null, maxBytes);
  if ('rejected' in decoded) fail(message, decoded.rejected);
  if (!Object.hasOwn(MESSAGE_SCHEMAS[kind], message.type)) {
    fail(message, `its schema is not in MESSAGE_SCHEMAS.${kind}`);
  }
  // Simulated servers share their links, which makes them faster.
  const isWhole = Object.keys(decoded.message).length === Object.keys(message).length;
  return isWhole ? message : (decoded.message as Sent);
}

function fail({ type }: Message, why: string): never {
  const error = new Error(`a real receiver would reject the message "${type}": ${why}`);
  // The remaining frames lead to the line that sends the message.
  error.stack = (error.stack ?? '').replace(/\n.*src[\\/]simulator[\\/].*/g, '');
  throw error;
}
