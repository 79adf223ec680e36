/**
 * `Status`: adapts the replies and status reports for clients to EPaxos, which has no single log.
 * It refuses requests that need a leader or a log, and reports versions instead of log positions.
 */

import type { RequestId, UpdateLink } from '../chain.ts';
import type { ClientAddress } from '../environment.ts';
import { provisionalRefusal } from '../layers/clients/messages.ts';
import { type ClientMessage, clusterName, type Reply } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { MAX_CLIENT_TABLE_SIZE } from '../store/client-table.ts';
import type { Change } from '../store/machine/state-machine.ts';
import type { Reads } from './reads.ts';

const FIXED_MEMBERS_MESSAGE =
  'a leaderless cluster cannot list or change its members: they are those of its cluster file';
/** The reason for refusing each type of request that EPaxos does not support. */
const REFUSAL_MESSAGES: { readonly [Type in ClientMessage['type']]?: string } = {
  read: 'this server is a key-value store, so a read must name a key',
  transfer: 'cannot transfer the master lease: a leaderless cluster has no master',
  members: FIXED_MEMBERS_MESSAGE,
  change: FIXED_MEMBERS_MESSAGE,
};
/** A server does not know which commands will precede its own: see `store/create-only.ts`. */
const NO_CREATE_ONLY_MESSAGE =
  'isCreateOnly is not supported with --leaderless: omit it, and give each client an owner name ' +
  'of its own';

/** What a request did. */
export interface Effect {
  /** Whether the command created a key. */
  readonly isNew: boolean;
}

export function Status<TBase extends Constructor<Reads>>(Base: TBase) {
  return class Status extends Base implements ReplicatedValue {
    /** The effects of the latest requests, oldest first. */
    readonly #effects = new Map<RequestId, Effect>();

    /** The cluster's name. Its suffix makes this server reject peers that do not run EPaxos. */
    override get cluster(): string {
      return `${clusterName(this.configuredServers, /* hasLeases */ false)} with no leader`;
    }

    /** Whether all commands have one total order. In EPaxos they do not, so there is no log. */
    override get hasOneOrder(): boolean {
      return false;
    }

    override pollPeers(): void {
      this.onHeartbeatTimer();
    }

    // The HTTP server expects a log, and a feed of changes that clients can watch. EPaxos has
    // neither, so the next four members are stubs.

    /** The first instance whose changes a client can watch. */
    readonly watchableFrom = 1;

    /** Returns null, because there are no links to list. */
    override linksFrom(): null {
      return null;
    }

    /** Returns null, because there are no changes to list. */
    changesFrom(): null {
      return null;
    }

    /** Ignores a subscription to changes. Returns an unsubscribe function that does nothing. */
    watch(): () => void {
      return () => {};
    }

    /**
     * The version that this server has reached: the lowest at which a new request can take effect.
     * In Multi-Paxos, replies and request ids contain the current log position. In EPaxos they
     * contain this version instead.
     */
    override get reached(): number {
      // Every new command is ordered after the last executed barrier.
      return this.conflictIndex.lastBarrier.version + 1;
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const isCreateOnly = message.type === 'request' && message.isCreateOnly;
      const why = isCreateOnly ? NO_CREATE_ONLY_MESSAGE : REFUSAL_MESSAGES[message.type];
      if (why === undefined || !('requestId' in message)) {
        return super.receiveFromClient(client, message);
      }
      this.refuseClient(client, message.requestId, provisionalRefusal(why));
    }

    /** A status report names the highest EPaxos instance that this server knows of. */
    protected override reply(client: ClientAddress, message: Reply): void {
      if (message.type !== 'status_report') return super.reply(client, message);
      super.reply(client, { ...message, instanceNumber: Math.max(1, ...this.highestInstances) });
    }

    /** Records a request's effect for `effectOf`, since there is no log to look it up in. */
    protected override onCommandApplied(changes: readonly Change[], link: UpdateLink): void {
      super.onCommandApplied(changes, link);
      if (!('request' in link)) return;
      const isNew = changes.some((change) => change.isNew === true);
      this.#effects.set(link.request as RequestId, { isNew });
      const [oldest] = this.#effects.keys();
      if (this.#effects.size > MAX_CLIENT_TABLE_SIZE && oldest) this.#effects.delete(oldest);
    }

    /** Returns what a request did; undefined if the request is too old or unknown. */
    effectOf(requestId: RequestId): Effect | undefined {
      return this.#effects.get(requestId);
    }
  };
}
