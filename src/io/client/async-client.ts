/**
 * A client with a promise-based API, on the real network. It wraps `ClientSession`, which handles
 * retries and failover but has a callback API.
 */
import { randomBytes } from 'node:crypto';
import type { Uid } from '../../composable-paxos.ts';
import {
  ClientSession,
  type Options,
  type Outcome,
  type SessionRequest,
} from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { Alarm } from '../alarm.ts';
import type { ClientNetwork } from './client-network.ts';

/** Sends one request at a time. */
export class AsyncClient {
  readonly #session: ClientSession;

  /** `onSend` is called with the target server and the message each time a request is sent. */
  constructor(
    network: ClientNetwork,
    onSend: (to: Uid, message: ClientMessage) => void = () => {},
  ) {
    const clientId = randomBytes(8).toString('hex');
    this.#session = new ClientSession(clientId, network.uids, {
      after: (delayMs, callback) => new Alarm(delayMs, callback),
      send: (to, message) => {
        onSend(to, message);
        network.send(to, message);
      },
    });
    network.listen((from, reply) => this.#session.receive(from, reply));
  }

  /** Sends a request, and retries until it is answered, is refused or times out. */
  sendRequest(request: SessionRequest, options: Options): Promise<Outcome> {
    return new Promise((resolve) => this.#session.inquire(request, options, resolve));
  }

  /** Abandons the pending request. Its promise never settles. */
  stop(): void {
    this.#session.stop();
  }
}
