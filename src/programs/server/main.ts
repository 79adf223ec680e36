/** The command line of `server.ts`: reads the flags, and runs a server. */

import { withStackIfUnexpected } from '../../io/cli/failure.ts';
import { runProgram } from '../../io/cli/program.ts';
import type { ReplicaClass } from '../../io/host/base-server.ts';
import { parseCommandLine } from './flags.ts';
import { type PlainOptions, toPlainOptions } from './plain-options.ts';
import { PlainServer } from './plain-server.ts';

/**
 * Runs a server with the class that `replicaFor` selects. The code of parts II and III is loaded
 * only if one of their flags is given.
 */
export function main(replicaFor: (options: PlainOptions) => ReplicaClass): Promise<void> {
  const runServer = async (args: readonly string[]) => {
    const commandLine = parseCommandLine(args);
    if (!commandLine.needsExtensions) {
      const options = toPlainOptions(commandLine);
      return new PlainServer(options).run(replicaFor(options));
    }
    const { runWithAllFlags } = await import('./run-server.ts');
    await runWithAllFlags(commandLine, replicaFor);
  };
  return runProgram((args) =>
    runServer(args).catch((error) => Promise.reject(withStackIfUnexpected(error))),
  );
}
