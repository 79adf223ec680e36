/** `server.ts` of 3fe5297, as a reader may have copied it. Only the import paths are adjusted. */
import { ClientAnswers } from '../../../src/client/answers.ts';
import { MasterLeases } from '../../../src/master-strategy.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import { isPlain, type PlainOptions, readPlainOptions } from '../../../src/shell/plain-options.ts';
import { PlainServer } from '../../../src/shell/plain-server.ts';
import { runProgram } from '../../../src/shell/program.ts';
import { CatchUp } from '../../../src/sync-strategy.ts';
import { Rejoin } from '../../../src/trouble/rejoin-strategy.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';

class PlainReplica extends ClientAnswers(
  Rejoin(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue)))),
) {}

class MasterReplica extends ClientAnswers(
  Rejoin(MasterLeases(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))))),
) {}

const replicaFor = ({ isMaster }: PlainOptions) => (isMaster ? MasterReplica : PlainReplica);

await runProgram(async (args) => {
  if (isPlain(args)) {
    const options = await readPlainOptions(args);
    return new PlainServer(options).run(replicaFor(options));
  }
  const { runWithAllFlags } = await import('../../../src/beyond/shell/run-server.ts');
  await runWithAllFlags(args, replicaFor);
});
