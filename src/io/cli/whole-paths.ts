/**
 * Keeps a path with spaces on one row, so that it can be copied. A message does not mark where a
 * path ends. But every path is built from those that the program was given, so the names of their
 * files and directories count as single words.
 */
import { realpathSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { WORD_OR_CODE } from '../../trace/wrap-columns.ts';

const givenPaths = new Set<string>();

/** Records a path from the command line or the configuration. */
export function keepWhole(path: string): void {
  givenPaths.add(path);
}

/** Returns a pattern like `WORD_OR_CODE`, which also takes a path with spaces as one word. */
export function wordOrPath(): RegExp {
  const paths = [...givenPaths, '.', homedir(), tmpdir()];
  const names = paths
    .flatMap((path) => [path, followLinks(path)])
    .flatMap((path) => path.split(/[/\\]/))
    .filter((name) => /\S\s+\S/.test(name))
    .sort((a, b) => b.length - a.length)
    .map((name) => `${name.replace(/[^\w\s]/g, '\\$&')}|`);
  return new RegExp(
    WORD_OR_CODE.source.replace('(?:', () => `(?:${names.join('')}`),
    'g',
  );
}

function followLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}
