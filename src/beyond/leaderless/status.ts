/**
 * `Status`: adapts the client interface to EPaxos, which has no single log. It reports versions
 * instead of log positions, and refuses requests that need a leader or a chain.
 *
 * A command's *version* is a number that all servers agree on, and that grows with each change of a
 * key.
 */

import type { RequestId, UpdateLink } from '../../chain.ts';
import type { ClientAddress } from '../../environment.ts';
import { type ClientMessage, clusterName, type Reply } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { FNV_OFFSET, mixText } from '../../wire/digest.ts';
import { MAX_CLIENT_TABLE_SIZE } from '../store/client-table.ts';
import type { Change } from '../store/state-machine.ts';
import type { Reads } from './reads.ts';

const FIXED_MEMBERS_MESSAGE = 'without a leader, the members are always those of the cluster file';
/** The reason for refusing each type of request that EPaxos does not support. */
const REFUSAL_MESSAGES: { readonly [Type in ClientMessage['type']]?: string } = {
  read: 'a store has no single value: read a key',
  transfer: 'a leaderless cluster has no master',
  members: FIXED_MEMBERS_MESSAGE,
  change: FIXED_MEMBERS_MESSAGE,
};

export function Status<TBase extends Constructor<Reads>>(Base: TBase) {
  return class Status extends Base {
    /** A digest of each of the latest requests, and whether it created a key. */
    readonly #effects = new Map<RequestId, { readonly command: number; readonly isNew: boolean }>();

    override get cluster(): string {
      return `${clusterName(this.configuredServers, false)} with no leader`;
    }

    /** Commands have no common order, so there is no log, and nothing to watch. */
    override get hasOneOrder(): boolean {
      return false;
    }

    // The HTTP server expects these members of a log and a change feed. Here they are empty.
    readonly watchableFrom = 1;

    override linksFrom(): null {
      return null;
    }

    changesFrom(): null {
      return null;
    }

    watch(): () => void {
      return () => {};
    }

    /** The first version at which a request that is made now can take effect. */
    get reached(): number {
      // `conflictIndex.floor` is the last executed barrier, which all later commands are ordered after.
      return this.conflictIndex.lastBarrier.version + 1;
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const why = REFUSAL_MESSAGES[message.type];
      if (why === undefined || !('requestId' in message)) {
        return super.receiveFromClient(client, message);
      }
      this.refuseClient(client, message.requestId, { why, master: null, isFinal: true });
    }

    /** Replaces the log position in a reply by a version, or by the latest instance. */
    protected override reply(client: ClientAddress, message: Reply): void {
      switch (message.type) {
        case 'reached':
        case 'value':
        case 'found':
          return super.reply(client, { ...message, instanceNumber: this.reached });
        case 'status_report':
          return super.reply(client, {
            ...message,
            instanceNumber: Math.max(1, ...this.highestInstances),
          });
        default:
          return super.reply(client, message);
      }
    }

    /** Records a request's effect for `effectOf`, since there is no log to look it up in. */
    protected override onCommandApplied(changes: readonly Change[], link: UpdateLink): void {
      super.onCommandApplied(changes, link);
      if (!('request' in link)) return;
      const isNew = changes.some((change) => change.isNew === true);
      const command = mixText(FNV_OFFSET, link.update);
      this.#effects.set(link.request as RequestId, { command, isNew });
      const [oldest] = this.#effects.keys();
      if (this.#effects.size > MAX_CLIENT_TABLE_SIZE && oldest) this.#effects.delete(oldest);
    }

    /** Returns a digest of a request's command and whether it created a key, if still known. */
    effectOf(requestId: RequestId) {
      return this.#effects.get(requestId);
    }
  };
}
