/** The steps of `server.ts` before `openReplica`: reads the flags, and adds the layers for them. */

import { UsageError, withStackIfUnexpected } from '../../io/cli/failure.ts';
import { runProgram } from '../../io/cli/program.ts';
import type { ReplicaClass } from '../../io/host/host.ts';
import type { ClientAnswers } from '../../layers/clients/answers.ts';
import { LeaderTracking } from '../../layers/clients/tracking.ts';
import type { MasterLeases } from '../../master-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { ServerOptions } from './extensions.ts';
import { parseCommandLine } from './flags.ts';
import { toPlainOptions } from './plain-options.ts';

export { ProcessHost } from './process-host.ts';

const NO_HEARTBEATS_MESSAGE =
  '--heartbeats needs the layer HeartbeatLeases, which this server does not have: compose it in ' +
  'place of MasterLeases, as HeartbeatReplica in server.ts does, or use --master';

/** Passes the command line's options to `start`. If either step fails, prints why, and exits. */
export function main(start: (options: ServerOptions) => Promise<unknown>): Promise<void> {
  return runProgram(async (args) => {
    try {
      await start(await readOptions(args));
    } catch (error) {
      throw withStackIfUnexpected(error);
    }
  });
}

/** Loads the code of parts II and III only if one of their flags is given. */
async function readOptions(args: readonly string[]): Promise<ServerOptions> {
  const commandLine = parseCommandLine(args);
  if (!commandLine.needsExtensions) return { ...toPlainOptions(commandLine), extensions: null };
  const { withExtensions } = await import('./extensions.ts');
  return withExtensions(commandLine);
}

/**
 * Returns `Stack` with the layers that the flags need, unless it has them already. Throws a
 * `UsageError` if such a layer cannot be added.
 */
export function addLayers(Stack: ReplicaClass, options: ServerOptions): ReplicaClass {
  const { extensions, hasHeartbeats, isMaster } = options;
  let Replica = extensions?.selectStack(Stack) ?? Stack;
  if (hasHeartbeats && !Replica.sendsHeartbeats) throw new UsageError(NO_HEARTBEATS_MESSAGE);
  if (isMaster && !Replica.tracksLeader) {
    Replica = LeaderTracking(Replica as Constructor<MasterLeases & ClientAnswers>);
  }
  return extensions?.addOuterLayers(Replica) ?? Replica;
}
