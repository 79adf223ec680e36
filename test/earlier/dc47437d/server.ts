/** `server.ts` of dc47437d, as a reader may have copied it. Only the import paths are adjusted. */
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

// To swap a strategy, change this line: see `src/learn/strategies/README.adoc`.
const ActiveReplica = BackoffResolution(CatchUp(ReplicatedValue));

/** A replica without a master: every server may propose. */
class PlainReplica extends ClientAnswers(Rejoin(UpdateQueue(ActiveReplica))) {}

/** The replica for `--master`. */
class MasterReplica extends ClientAnswers(Rejoin(MasterLeases(UpdateQueue(ActiveReplica)))) {}

const replicaFor = ({ isMaster: usesLeases }: PlainOptions) =>
  usesLeases ? MasterReplica : PlainReplica;

await runProgram(async (args) => {
  const needsNoExtension = isPlain(args);
  if (needsNoExtension) {
    const options = await readPlainOptions(args);
    return new PlainServer(options).run(replicaFor(options));
  }
  const { runWithAllFlags } = await import('../../../src/beyond/shell/run-server.ts');
  await runWithAllFlags(args, replicaFor);
});
