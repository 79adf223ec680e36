/**
 * Compatibility entry point: the UDP transport that version 1.2 had for a cluster on one machine.
 */
import type { Address, Cluster } from '../../../shell/config/cluster.ts';
import { NO_AUTHENTICATION } from '../../../shell/net/envelope.ts';
import { type TransportListener, UdpTransport } from '../../../shell/net/udp-transport.ts';
import { Alarm } from '../../../shell/runtime/alarm.ts';
import { Failure } from '../../../shell/runtime/failure.ts';

export type {
  OnSendError,
  /** @deprecated Use `OnSendError`. */
  OnSendError as Lose,
} from '../../../shell/net/udp-socket.ts';
export type {
  Arrival,
  TransportListener,
  /** @deprecated Use `TransportListener`. */
  TransportListener as Ears,
} from '../../../shell/net/udp-transport.ts';

/**
 * The interface that all transports had in version 1.2.
 * @deprecated Use `UdpTransport`, which is now the only transport.
 */
export type Carrier = Pick<UdpTransport, 'send' | 'answer' | 'open' | 'addressOf' | 'close'>;

/**
 * A UDP transport for loopback addresses, without authentication. Kept for backward compatibility.
 * @deprecated Use `UdpTransport` with `isLoopbackOnly`.
 */
export class LocalPost extends UdpTransport {
  /** Binds `ownAddress`. Throws a `Failure` with advice if that fails. */
  static async open(
    servers: Cluster,
    ownAddress: Address,
    listener: TransportListener,
  ): Promise<LocalPost> {
    let isOpen = false;
    const transport = new LocalPost(servers, {
      own: [ownAddress], // the addresses to listen on
      envelope: NO_AUTHENTICATION,
      isLoopbackOnly: true,
      // Sets a timer that does not keep the process alive.
      after: (delayMs, callback) => new Alarm(delayMs, callback).unref(),
      // `tell` reports the results of DNS lookups. Loopback addresses need no lookup.
      tell: () => {},
      receive: (bytes, source) => listener.receive(bytes, source),
      // Reports socket errors. An error during binding is thrown below instead.
      failed: (reason) => {
        if (isOpen) listener.failed(reason);
      },
    });
    await transport.openSockets();
    const bindError = transport.whyUnreachable(ownAddress);
    if (bindError !== null) {
      transport.close();
      throw new Failure(bindError);
    }
    isOpen = true;
    return transport;
  }
}
