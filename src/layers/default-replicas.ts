/**
 * The replica classes of an unedited `server.ts`. `replica-for.ts` tells a reader's own layers from
 * the project's by them, so they cannot be generated from `server.ts`.
 *
 * Neither CommonJS nor a classic script can load a module with a top-level `await`, as `server.ts`
 * is. For those, `package.json` resolves `#server` to this file.
 */

import { HeartbeatLeases } from '../heartbeat-strategy.ts';
import { MasterLeases } from '../master-strategy.ts';
import { ReplicatedValue } from '../replicated-value.ts';
import { BackoffResolution } from '../resolution-strategy.ts';
import { CatchUp } from '../sync-strategy.ts';
import { UpdateQueue } from '../update-queue.ts';
import { ClientAnswers } from './clients/answers.ts';
import { LeaderTracking } from './clients/tracking.ts';
import { Rejoin } from './lost-disk/rejoin-strategy.ts';

const ActiveReplica = BackoffResolution(CatchUp(ReplicatedValue));

export class PlainReplica extends ClientAnswers(Rejoin(UpdateQueue(ActiveReplica))) {}

export class MasterReplica extends LeaderTracking(
  ClientAnswers(Rejoin(MasterLeases(UpdateQueue(ActiveReplica)))),
) {}

export class HeartbeatReplica extends LeaderTracking(
  ClientAnswers(Rejoin(HeartbeatLeases(UpdateQueue(ActiveReplica)))),
) {}
