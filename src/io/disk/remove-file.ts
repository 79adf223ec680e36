/** Removes one file, on every version of Node. */
// biome-ignore lint/style/noRestrictedImports: this file is the replacement
import { rmSync, unlinkSync } from 'node:fs';
import { errorCodeOf } from '../cli/failure.ts';

/**
 * Removes a file, if it exists. It avoids Node's own `rmSync`: on Windows, that of Node 24.0 to
 * 24.13.0 ignores a path that is not ASCII. A substitute for `node:fs` need not have `unlinkSync`.
 */
export function removeFile(path: string, fs: { readonly rmSync: typeof rmSync }): void {
  try {
    if (fs.rmSync === rmSync) unlinkSync(path);
    else fs.rmSync(path);
  } catch (error) {
    if (errorCodeOf(error) !== 'ENOENT') throw error;
  }
}
