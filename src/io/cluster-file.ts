/** Loads the cluster configuration from a JSON file or from `config.ts`. */
import { basename } from 'node:path';
import { describeError, UsageError } from './cli/failure.ts';
import { lineOfKey, parseJson } from './cli/lenient-json.ts';
import { readText } from './cli/text-file.ts';
import {
  type Cluster,
  EntryError,
  loadDefaultCluster,
  parseCluster,
  withOrigin,
} from './cluster.ts';

/** Reads the given cluster file, or uses `config.ts` if there is none. Throws a `UsageError`. */
export function loadCluster(file: string | undefined): Cluster {
  return file === undefined ? loadDefaultCluster() : readClusterFile(file);
}

/** Reads a cluster file. Throws a `UsageError` that names the file and what is wrong with it. */
export function readClusterFile(path: string): Cluster {
  if (basename(path) === 'config.ts') {
    throw new UsageError('--cluster takes a JSON file: leave it out to use config.ts');
  }
  const origin = `the cluster file ${path}`;
  let text = '';
  try {
    text = readText(path);
    return withOrigin(parseCluster(parseJson(text)), origin);
  } catch (error) {
    const line = error instanceof EntryError ? `line ${lineOfKey(text, error.key)}: ` : '';
    const why = `${origin} cannot be used: ${line}${describeError(error)}`;
    throw new UsageError(why, { cause: error });
  }
}
