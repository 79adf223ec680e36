/** Lists the project's own files, without those that a file manager or an editor leaves behind. */
import { readdirSync } from 'node:fs';
import { sep } from 'node:path';

/**
 * Returns the sorted paths, from `directory` and with `/`, of its files that have this ending. The
 * ending excludes files like `Thumbs.db` and `a.txt~`. Hidden ones, like `._a.txt`, are left out.
 */
export function listFiles(
  directory: string | URL,
  ending: string,
  { recursive = false } = {},
): string[] {
  return readdirSync(directory, { recursive, encoding: 'utf8' })
    .map((path) => path.replaceAll(sep, '/'))
    .filter((path) => path.endsWith(ending) && !/(?:^|\/)[.~]/.test(path))
    .sort();
}
