/** The command line of the small server. */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Uid } from '../../composable-paxos.ts';
import { FailureWithAdvice, printFatalError } from '../../io/cli/failure.ts';
import { keepLoggingAfterFailure } from '../../io/cli/redirected.ts';
import { type Cluster, isLoopback } from '../../io/cluster.ts';
import { readClusterFile } from '../../io/cluster-file.ts';
import { resolveStateDirectory } from '../../io/disk/directories.ts';
import { hasFiles } from '../../io/disk/extension-files.ts';
import { createUnlessLost } from '../../io/disk/used-files.ts';

/** Returns the arguments, or exits if they are invalid. Prepares the state directory and log. */
export function readArguments(): { uid: Uid; cluster: Cluster; statePath: string } {
  try {
    const options = { cluster: { type: 'string' }, 'state-dir': { type: 'string' } } as const;
    const { positionals, values } = parseArgs({ options, allowPositionals: true });
    const [uid, ...excess] = positionals.map((name) => name.toUpperCase());
    if (!uid || excess.length > 0 || !values.cluster || !values['state-dir']) {
      throw new Error('expected one name and both flags');
    }
    const cluster = readClusterFile(values.cluster);
    if (!cluster.has(uid)) throw new Error(`there is no server ${uid} in ${values.cluster}`);
    if ([...cluster.values()].some((address) => !isLoopback(address) || address.host === '::1')) {
      throw new Error('this server authenticates nobody, so every host must be like 127.0.0.1');
    }
    const directory = resolveStateDirectory(values['state-dir']);
    if (hasFiles(directory, uid)) {
      throw new Error(`a real ${uid} has run in ${directory}: give all servers a new directory`);
    }
    const statePath = join(directory, `${uid}.small.json`);
    createUnlessLost(statePath, 'null\n');
    keepLoggingAfterFailure();
    return { uid, cluster, statePath };
  } catch (error) {
    if (error instanceof FailureWithAdvice) process.exit(printFatalError(error));
    if (!process.argv.includes('--help')) printFatalError(error);
    console.error('usage: small-server/server.ts NAME --cluster FILE --state-dir DIR');
    process.exit(2);
  }
}
