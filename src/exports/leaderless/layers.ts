/**
 * Compatibility entry point: three layers of part III, as programs for earlier releases compose
 * them. There, `Forgetting` (compaction) also helped lagging servers catch up, `Commands` was a
 * complete store, and `Reads` was below `Commands`.
 *
 * Part III is the leaderless protocol (EPaxos), and a layer is a mixin class of the server.
 */

import { Laggards } from '../../beyond/leaderless/catch-up.ts';
import { Commands as CommandQueue } from '../../beyond/leaderless/commands.ts';
import { Compaction as CompactionOnly } from '../../beyond/leaderless/compaction.ts';
import type { Leaderless } from '../../beyond/leaderless/leaderless.ts';
import { Reads as CurrentReads } from '../../beyond/leaderless/reads.ts';
import type { Recovery } from '../../beyond/leaderless/recovery.ts';
import { Status } from '../../beyond/leaderless/status.ts';
import { Batches } from '../../beyond/store/batches.ts';
import { Store } from '../../beyond/store/store.ts';
import { ClientAnswers } from '../../client/answers.ts';
import type { Constructor } from '../../replicated-value.ts';
import { CallbackReads, StoreSize } from './removed-hooks.ts';

export type Forgetting = Laggards;
/** Adds compaction, and catch-up for lagging servers (`Laggards`). */
export function Forgetting<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return Laggards(CompactionOnly(Base));
}

/** Adds quorum reads that end in a callback. */
export function Reads<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return CallbackReads(Base);
}

/** Adds a complete key-value store, with batches, client requests, reads and status reports. */
export function Commands<TBase extends Constructor<Forgetting & Recovery>>(Base: TBase) {
  const WithStore = Store(ClientAnswers(Batches(CommandQueue(Base) as never)));
  const WithReads = CurrentReads(
    WithStore as unknown as Constructor<Store & CommandQueue & Recovery>,
  );
  // `CurrentReads` would take the answers that a `CallbackReads` below it waits for.
  return StoreSize(CallbackReads(Status(WithReads)));
}
