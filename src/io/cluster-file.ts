/** Loads the cluster configuration from a JSON file or from `config.ts`. */
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import type { ParseError } from 'jsonc-parser';
import { isNestedTooDeeply, TOO_DEEP } from '../validation/json-data.ts';
import { describeError, UsageError } from './cli/failure.ts';
import { readText } from './cli/text-file.ts';
import {
  type Cluster,
  EntryError,
  loadDefaultCluster,
  parseCluster,
  withOrigin,
} from './cluster.ts';

/** Matches the Unicode spaces that come with text that was copied from a web page. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200b\u202f\u3000\ufeff]/g;
const EXPECTED_FORM =
  'write it like {"A": "127.0.0.1:1234", "B": "127.0.0.1:1235"}, with straight double quotes';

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
  try {
    return withOrigin(parseClusterText(readText(path)), origin);
  } catch (error) {
    throw new UsageError(`${origin} cannot be used: ${describeError(error)}`, { cause: error });
  }
}

/**
 * Parses the text of a cluster file: JSON that may have comments and trailing commas. Throws an
 * `Error` that names the line of the first mistake.
 */
export function parseClusterText(fileText: string): Cluster {
  // Loaded here, because a program that uses `config.ts` does not need it.
  const jsonc: typeof import('jsonc-parser') = createRequire(import.meta.url)('jsonc-parser');
  const text = fileText.replace(UNICODE_SPACE, ' ');
  const lineAt = (offset = 0) => `line ${text.slice(0, offset).split('\n').length}`;
  if (isNestedTooDeeply(jsonc.stripComments(text))) throw new Error(`it ${TOO_DEEP}`);

  const errors: ParseError[] = [];
  const root = jsonc.parseTree(text, errors, { allowTrailingComma: true });
  if (text.trim() === '') throw new Error(`it is empty; ${EXPECTED_FORM}`);
  const [mistake] = errors;
  if (mistake !== undefined) {
    // The name of an error is like `CommaExpected`.
    const why = jsonc
      .printParseErrorCode(mistake.error)
      .replace(/\B[A-Z]/g, ' $&')
      .toLowerCase();
    throw new Error(`${lineAt(mistake.offset)} is not JSON: ${why}; ${EXPECTED_FORM}`);
  }

  // The parsed object would silently keep only the last address of a repeated server.
  const offsets = new Map<string, number>();
  for (const { children, offset } of root?.type === 'object' ? (root.children ?? []) : []) {
    const key: string = children?.[0]?.value;
    if (offsets.has(key)) {
      throw new Error(`${lineAt(offset)} has the duplicate key ${JSON.stringify(key)}`);
    }
    offsets.set(key, offset);
  }
  try {
    return parseCluster(root && jsonc.getNodeValue(root));
  } catch (error) {
    if (!(error instanceof EntryError)) throw error;
    throw new Error(`${lineAt(offsets.get(error.key))}: ${error.message}`, { cause: error });
  }
}
