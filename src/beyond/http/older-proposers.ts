/**
 * Create-only locks during an upgrade. A server before version 1.14 rejects a request with the
 * field `isCreateOnly`. So that server, and no other, gets the request without the field.
 */
import type { RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import type {} from '../store/messages.ts'; // adds `isCreateOnly` to a request
import { STORE_REASON } from '../store/reasons.ts';

interface Host {
  send(to: Uid, message: ClientMessage): void;
  isInFlight(request: RequestId): boolean;
  /** Whether this server runs version 1.0, which rejects an unknown field without a reply. */
  isOldest(uid: Uid): boolean;
}

export class OlderProposers {
  readonly #host: Host;
  /** For each create-only request: where it was last sent, and its form without the field. */
  readonly #sent = new Map<RequestId, { readonly to: Uid; readonly plain: ClientMessage }>();

  constructor(host: Host) {
    this.#host = host;
  }

  send(to: Uid, message: ClientMessage): void {
    if (message.type !== 'request' || !message.isCreateOnly) return this.#host.send(to, message);
    const { isCreateOnly: _, ...plain } = message;
    for (const id of this.#sent.keys()) if (!this.#host.isInFlight(id)) this.#sent.delete(id);
    this.#sent.set(message.requestId, { to, plain });
    this.#host.send(to, this.#host.isOldest(to) ? plain : message);
  }

  /** Sends a request again if this reply rejects its field. Returns whether it did. */
  resendIfRejected(from: Uid, reply: Reply): boolean {
    const sent = this.#sent.get(reply.requestId);
    const isRejection = reply.type === 'refused' && reply.why.startsWith(STORE_REASON.unknownField);
    if (!isRejection || sent?.to !== from) return false;
    this.#sent.delete(reply.requestId);
    this.#host.send(from, sent.plain);
    return true;
  }
}
