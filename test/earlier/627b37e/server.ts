/** `server.ts` of 627b37e, as a reader may have copied it. Only the import paths are adjusted. */
import { ClientAnswers } from '../../../src/client-answers.ts';
import { MasterLeases } from '../../../src/master-strategy.ts';
import { runProgram } from '../../../src/node/program.ts';
import { runServer } from '../../../src/node/run-server.ts';
import { readServerOptions } from '../../../src/node/server-options.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import { CatchUp } from '../../../src/sync-strategy.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';

class PlainReplica extends ClientAnswers(
  UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))),
) {}

class MasterReplica extends ClientAnswers(
  MasterLeases(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue)))),
) {}

await runProgram(async (args) => {
  const options = readServerOptions(args);
  await runServer(options, options.isMaster ? MasterReplica : PlainReplica);
});
