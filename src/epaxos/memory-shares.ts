/**
 * `MemoryShares`: keeps a leaderless store within its memory limit.
 *
 * A Multi-Paxos proposer knows the state to which its command will be applied, so it can check that
 * the command fits. An EPaxos server cannot: its peers propose at the same time, and one that is
 * cut off may get its commands committed much later. So each server has a fixed *share* of memory,
 * which the others keep free for it (the escrow method: O'Neil, 1986):
 *
 *   1. A server's commands after its last executed barrier can add at most one share, in any state.
 *      If the server needs more, it first proposes a barrier.
 *   2. A server proposes a command that grows the store only if all shares stay free.
 *
 * Of the servers that have proposed such a command, take one that had executed the latest barrier.
 * It knew of all commands before that barrier. Any others fit into the shares that it left free.
 */

import { type ClientLink, isUpdate, type Link } from '../chain.ts';
import type { Drop } from '../contracts.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { Batches } from '../store/batches.ts';
import type { Snapshot } from '../store/log/snapshot.ts';
import { KeyValue } from '../store/machine/key-value.ts';
import {
  budgetBytes,
  formatUsage,
  MAX_SMALL_LINK_GROWTH,
  MEMORY_BUDGETS,
} from '../store/machine/memory.ts';
import { FULL_ADVICE } from '../store/memory-limit.ts';
import { unbatchLink } from '../store/messages/links.ts';
import type { Store } from '../store/store.ts';
import type { Commands } from './commands.ts';
import type { LeaderlessStateBuilder } from './compaction.ts';
import { type Command, commandOf, isBarrier } from './links.ts';

/** With a share of this size, the barriers for snapshots usually come before it is used up. */
const MAX_SHARE_BYTES = 2 * MAX_SMALL_LINK_GROWTH;
/** All shares together take at most this fraction of the limit. */
const MAX_SHARES_FRACTION = 1 / 8;

const TOO_LARGE_MESSAGE =
  'the command needs more memory than a leaderless server may add at once: split it, or give all ' +
  'servers a larger --max-old-space-size';

/** A command adds the most to an empty store. */
const EMPTY_STORE = new KeyValue();
const maxGrowthByLink = new WeakMap<Link, number>();

/** Returns the most bytes that a command or a batch can add to a store. */
function maxGrowthOf(command: Link): number {
  return unbatchLink(command).reduce((sum, link) => {
    if (!isUpdate(link)) return sum;
    const bytes = maxGrowthByLink.get(link) ?? EMPTY_STORE.estimateGrowth(link.update);
    maxGrowthByLink.set(link, bytes);
    return sum + bytes;
  }, 0);
}

export function MemoryShares<TBase extends Constructor<Store & Batches & Commands>>(Base: TBase) {
  return class MemoryShares extends Base implements ReplicatedValue {
    /** What this server's executed commands have used of its share since the last barrier. */
    #executedBytes = 0;
    /** What its other commands may use, by instance. */
    readonly #unexecutedBytes = new Map<number, number>();

    get #allowedBytes(): number {
      return Math.floor(budgetBytes(MEMORY_BUDGETS.state, this.environment));
    }

    get #shareBytes(): number {
      const allShares = MAX_SHARES_FRACTION * this.#allowedBytes;
      return Math.min(MAX_SHARE_BYTES, Math.floor(allShares / this.uids.length));
    }

    get #usedBytes(): number {
      return this.stateMachine.bytes ?? 0;
    }

    get #fullMessage(): string {
      const usage = formatUsage(this.#usedBytes, this.#allowedBytes);
      const why = `it uses ${usage}, and keeps the rest for writes in flight`;
      return `the store is full: ${why}: ${FULL_ADVICE}`;
    }

    /** What is left of this server's share. */
    #findUnusedBytes(): number {
      let unused = this.#shareBytes - this.#executedBytes;
      for (const [number, bytes] of this.#unexecutedBytes) {
        if (this.executedInstances.has(number)) this.#unexecutedBytes.delete(number);
        else unused -= bytes;
      }
      return Math.max(0, unused);
    }

    /** Counts the commands that this server had in flight before a restart. */
    protected override restore(kept: unknown): void {
      super.restore(kept);
      for (const [number, { state }] of this.instancesInMemory) {
        const command = this.ownerOf(number) === this.uid ? commandOf(state.seen?.link) : null;
        if (command !== null) this.#unexecutedBytes.set(number, maxGrowthOf(command));
      }
    }

    protected override proposeCommand(command: Command): number | null {
      const number = super.proposeCommand(command);
      if (number !== null) this.#unexecutedBytes.set(number, maxGrowthOf(command));
      return number;
    }

    protected override executeCommitted(number: number, command: Command, version: number): void {
      this.#unexecutedBytes.delete(number);
      if (isBarrier(command)) this.#executedBytes = 0;
      else if (this.ownerOf(number) === this.uid) this.#executedBytes += maxGrowthOf(command);
      super.executeCommitted(number, command, version);
    }

    protected override installSnapshot(builder: LeaderlessStateBuilder, snapshot: Snapshot): void {
      super.installSnapshot(builder, snapshot);
      this.#executedBytes = 0;
    }

    /** Rule 1, for a single command. */
    protected override lead(): void {
      const [first] = this.queuedLinks;
      if (first === undefined || maxGrowthOf(first) <= this.#findUnusedBytes()) return super.lead();
      if (this.reasonToDrop(first) === null) this.waitForBarrier();
      else this.dropUnneeded(1);
    }

    /** Rule 1, for a batch. */
    protected override collectBatch(maxBytes: number): readonly ClientLink[] {
      let unused = this.#findUnusedBytes();
      const batch = super.collectBatch(maxBytes);
      const end = batch.findIndex((link) => {
        unused -= maxGrowthOf(link);
        return unused < 0;
      });
      return end === -1 ? batch : batch.slice(0, end);
    }

    /** Rule 2. What a transaction frees does not count, since a peer's may free the same memory. */
    protected override reasonToDrop(link: ClientLink): Drop | null {
      const drop = super.reasonToDrop(link);
      if (drop !== null || !isUpdate(link)) return drop;
      const maxGrowth = maxGrowthOf(link);
      if (maxGrowth > this.#shareBytes) return { why: TOO_LARGE_MESSAGE, isFull: true };
      const freeBytes = this.#allowedBytes - this.uids.length * this.#shareBytes - this.#usedBytes;
      if (maxGrowth <= freeBytes) return null;
      const growth = this.stateMachine.estimateGrowth?.(link.update) ?? 0;
      return growth <= Math.max(0, freeBytes) ? null : { why: this.#fullMessage, isFull: true };
    }
  };
}
