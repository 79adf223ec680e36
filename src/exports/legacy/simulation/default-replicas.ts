/**
 * The replica classes of an unedited `server.ts`. The simulator runs them if it cannot get those of
 * the real file: a `server.ts` of version 1.3 or earlier exports none, and neither CommonJS nor a
 * classic script can load a module with a top-level `await`. For the last two cases, `package.json`
 * resolves `#server` to this file.
 *
 * `replica-for.ts` tells a reader's own layers from the project's by these classes. So they cannot
 * be generated from `server.ts`, which the reader may have edited.
 */
import { ClientAnswers } from '../../../client/answers.ts';
import { LeaderTracking } from '../../../client/tracking.ts';
import { HeartbeatLeases } from '../../../heartbeat-strategy.ts';
import { MasterLeases } from '../../../master-strategy.ts';
import { ReplicatedValue } from '../../../replicated-value.ts';
import { BackoffResolution } from '../../../resolution-strategy.ts';
import { CatchUp } from '../../../sync-strategy.ts';
import { Rejoin } from '../../../trouble/rejoin-strategy.ts';
import { UpdateQueue } from '../../../update-queue.ts';

const ActiveReplica = BackoffResolution(CatchUp(ReplicatedValue));

export class PlainReplica extends ClientAnswers(Rejoin(UpdateQueue(ActiveReplica))) {}

export class MasterReplica extends LeaderTracking(
  ClientAnswers(Rejoin(MasterLeases(UpdateQueue(ActiveReplica)))),
) {}

export class HeartbeatReplica extends LeaderTracking(
  ClientAnswers(Rejoin(HeartbeatLeases(UpdateQueue(ActiveReplica)))),
) {}
