/** `server.ts` of b0a1f58, as a reader may have copied it. Only the import paths are adjusted. */
import { ClientAnswers } from '../../../src/client-answers.ts';
import {
  keeping,
  MasterStoreReplica,
  membersReplica,
  StoreReplica,
} from '../../../src/log/replicas.ts';
import { MasterLeases } from '../../../src/master-strategy.ts';
import { runProgram } from '../../../src/node/program.ts';
import { runServer } from '../../../src/node/run-server.ts';
import { readServerOptions } from '../../../src/node/server-options.ts';
import { Rejoin } from '../../../src/rejoin-strategy.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import { CatchUp } from '../../../src/sync-strategy.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';

class PlainReplica extends ClientAnswers(
  Rejoin(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue)))),
) {}

class MasterReplica extends ClientAnswers(
  Rejoin(MasterLeases(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))))),
) {}

await runProgram(async (args) => {
  const options = readServerOptions(args);
  const { isMaster, isStore, keepLinks } = options;
  if (options.hasMembers) return runServer(options, membersReplica(isStore, isMaster, keepLinks));
  if (isStore) {
    return runServer(options, keeping(isMaster ? MasterStoreReplica : StoreReplica, keepLinks));
  }
  await runServer(options, isMaster ? MasterReplica : PlainReplica);
});
