/**
 * `WriteOrder`: keeps a waiting client at this server while its write could overtake another one.
 *
 * A server that is cut off still proposes fire-and-forget commands in its own instances, and cannot
 * withdraw them: they are committed when the partition heals, however late that is. Suppose that a
 * client meanwhile sends a write of the same key here, gets no answer, and fails over. Its write is
 * confirmed by another server, and later overwritten by the earlier command.
 *
 * So this server answers each retry of such a write by naming itself as the server to ask. If the
 * partition lasts, the client times out with an unknown outcome. Writes of other keys fail over.
 */

import { type ClientLink, isUpdate, type Link, type LinkId } from '../chain.ts';
import type { Drop } from '../contracts.ts';
import type { ClientAddress } from '../environment.ts';
import type { ClientMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { commandConflictKeys } from '../store/machine/commands.ts';
import { unbatchLink } from '../store/messages/links.ts';
import type { Store } from '../store/store.ts';

export function WriteOrder<TBase extends Constructor<Store>>(Base: TBase) {
  return class WriteOrder extends Base implements ReplicatedValue {
    /** This server's fire-and-forget commands that are queued or in flight, by conflict key. */
    readonly #pendingByKey = new Map<string, Set<LinkId>>();

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const isRetry = message.type === 'request' && this.isWaiting(message.requestId);
      super.receiveFromClient(client, message);
      if (!isRetry) return;
      if (!commandConflictKeys(message.value).some((key) => this.#pendingByKey.has(key))) return;
      const why = 'other commands for the same key wait here for a quorum';
      this.refuseClient(client, message.requestId, { why, master: this.uid });
    }

    protected override enqueue(link: ClientLink): void {
      for (const key of fireAndForgetKeysOf(link)) {
        this.#pendingByKey.set(key, (this.#pendingByKey.get(key) ?? new Set()).add(link.id));
      }
      super.enqueue(link);
    }

    protected override advanced(link: Link | null): void {
      if (link !== null) this.#release(link);
      super.advanced(link);
    }

    protected override dropped(link: ClientLink, why: string, isFinal = false, drop?: Drop): void {
      this.#release(link);
      super.dropped(link, why, isFinal, drop);
    }

    #release(link: Link): void {
      if (this.#pendingByKey.size === 0) return;
      for (const innerLink of unbatchLink(link)) {
        for (const key of fireAndForgetKeysOf(innerLink)) {
          const pending = this.#pendingByKey.get(key);
          pending?.delete(innerLink.id);
          if (pending?.size === 0) this.#pendingByKey.delete(key);
        }
      }
    }
  };
}

/** Returns the conflict keys of a fire-and-forget command, and none for any other link. */
function fireAndForgetKeysOf(link: Link): readonly string[] {
  return isUpdate(link) && !('request' in link) ? commandConflictKeys(link.update) : [];
}
