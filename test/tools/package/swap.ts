/** Puts a finished build in place, while projects that link to the checkout may be loading it. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';

/**
 * Gives the directory `target` the contents of `built`, which must be on the same file system.
 * Renames file by file, because Node cannot replace a directory atomically. An unchanged file
 * stays, so that nothing that watches it restarts.
 */
export function swapIn(built: string, target: string): void {
  mkdirSync(target, { recursive: true });
  const obsolete = new Set(readdirSync(target));
  for (const entry of readdirSync(built, { withFileTypes: true })) {
    const [from, to] = [join(built, entry.name), join(target, entry.name)];
    obsolete.delete(entry.name);
    if (entry.isDirectory()) swapIn(from, to);
    else if (!existsSync(to) || !readFileSync(to).equals(readFileSync(from))) renameSync(from, to);
  }
  for (const name of obsolete) removeTree(join(target, name));
}
