/** The command line of `server.ts`: reads the flags, and runs a server. */

import { withStackIfUnexpected } from '../../io/cli/failure.ts';
import { runProgram } from '../../io/cli/program.ts';
import type { ReplicaClass } from '../../io/host/base-server.ts';
import { isPlain, type PlainOptions, readPlainOptions } from './plain-options.ts';
import { PlainServer } from './plain-server.ts';

/**
 * Runs a server with the class that `replicaFor` selects. The code of parts II and III is loaded
 * only if one of their flags is given.
 */
export function main(replicaFor: (options: PlainOptions) => ReplicaClass): Promise<void> {
  const runServer = async (args: readonly string[]) => {
    if (isPlain(args)) {
      const options = await readPlainOptions(args);
      return new PlainServer(options).run(replicaFor(options));
    }
    const { runWithAllFlags } = await import('./run-server.ts');
    await runWithAllFlags(args, replicaFor);
  };
  return runProgram((args) =>
    runServer(args).catch((error) => Promise.reject(withStackIfUnexpected(error))),
  );
}
