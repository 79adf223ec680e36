/** Composes the EPaxos replica from its layers. */

import { ClientAnswers } from '../layers/clients/answers.ts';
import type { Constructor } from '../replicated-value.ts';
import { Batches } from '../store/batches.ts';
import { LockExpiry } from '../store/lock-expiry.ts';
import type { Log } from '../store/log/log.ts';
import { Store } from '../store/store.ts';
import type { UpdateQueue } from '../update-queue.ts';
import { Laggards } from './catch-up.ts';
import { Commands } from './commands.ts';
import { Compaction } from './compaction.ts';
import { Leaderless } from './leaderless.ts';
import { MemoryShares } from './memory-shares.ts';
import { Reads } from './reads.ts';
import { Recovery } from './recovery.ts';
import { Status } from './status.ts';
import { Thrifty } from './thrifty.ts';
import { WriteOrder } from './write-order.ts';

/** The EPaxos core, with timeouts, snapshots, catch-up for lagging servers and a command queue. */
const WithCommandQueue = Commands(Laggards(Compaction(Recovery(Leaderless))));

/**
 * The key-value store on top of EPaxos. The layers that were written for Multi-Paxos work
 * unchanged, because `Commands` has every method of `UpdateQueue` and `Log` that they use. The
 * casts are needed because TypeScript does not compare protected members structurally.
 */
const WithStore = WriteOrder(
  Store(ClientAnswers(Batches(WithCommandQueue as unknown as Constructor<UpdateQueue & Log>))),
) as unknown as Constructor<Store & Batches & Commands & Recovery>;

/**
 * The replica of `--leaderless`. It adds the memory limit, linearizable reads, status reports and
 * lock expiry.
 */
export class LeaderlessReplica extends LockExpiry(Status(Reads(MemoryShares(WithStore)))) {}

/** The replica of `--thrifty`. It sends a request to only as many servers as a quorum needs. */
export class ThriftyReplica extends Thrifty(LeaderlessReplica) {}

interface Flags {
  readonly isLeaderless: boolean;
  readonly isThrifty?: boolean;
}

/** Returns the replica class for these flags, or null unless `isLeaderless` is set. */
export function leaderlessReplicaFor({ isLeaderless, isThrifty = false }: Flags) {
  if (!isLeaderless) return null;
  return isThrifty ? ThriftyReplica : LeaderlessReplica;
}
