/** Copies files in a way that works with every supported Node release. */
// biome-ignore lint/style/noRestrictedImports: this file is the replacement
import { cpSync } from 'node:fs';

/**
 * Copies a file or a directory. Without a filter, Node 22 and early Node 24 use native code that,
 * on Windows, aborts or copies nothing if a path is not ASCII (nodejs/node#61878).
 */
export function copyTree(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: () => true });
}
