/**
 * The replica classes that compare each combination of two strategies: how a server catches up, and
 * how competing proposers retry (`Resolution`). By default, a server polls its peers (`CatchUp`)
 * and retries with backoff (`BackoffResolution`). `Gossip` replaces `CatchUp`, and `TakingTurns`
 * replaces `BackoffResolution`.
 */

import type { Resolution } from '../../contracts.ts';
import { ClientAnswers } from '../../layers/clients/answers.ts';
import { LeaderTracking } from '../../layers/clients/tracking.ts';
import { Rejoin } from '../../layers/lost-disk/rejoin-strategy.ts';
import { MasterLeases } from '../../master-strategy.ts';
import { type Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { BackoffResolution } from '../../resolution-strategy.ts';
import type { ReplicaClass } from '../../simulator/world/machine.ts';
import { CatchUp } from '../../sync-strategy.ts';
import { UpdateQueue } from '../../update-queue.ts';
import { Gossip } from './gossip.ts';
import { TakingTurns } from './taking-turns.ts';

/**
 * Each combination of strategies, by name. To run one on real servers, use it as `ActiveReplica` in
 * `server.ts`.
 */
export const STRATEGIES: Readonly<Record<string, Constructor<Resolution>>> = {
  default: BackoffResolution(CatchUp(ReplicatedValue)),
  TakingTurns: TakingTurns(CatchUp(ReplicatedValue)),
  Gossip: BackoffResolution(Gossip(ReplicatedValue)),
  both: TakingTurns(Gossip(ReplicatedValue)),
};

/**
 * Adds the layers that a simulated run needs, with or without master leases. They are the same for
 * every strategy, and need not follow a change of `server.ts`.
 */
export function addRemainingLayers(
  ReplicaWithStrategies: Constructor<Resolution>,
  hasLeases: boolean,
): ReplicaClass {
  const Queued = UpdateQueue(ReplicaWithStrategies);
  if (hasLeases) return LeaderTracking(ClientAnswers(Rejoin(MasterLeases(Queued))));
  return ClientAnswers(Rejoin(Queued));
}
