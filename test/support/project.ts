/** The location of the checkout. Tests find files through it, not through their own location. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

export const PROJECT = join(import.meta.dirname, '..', '..');

/** Returns the `file:` URL of a path from the project's root. Keeps a trailing slash. */
export function projectUrl(path: string): URL {
  return pathToFileURL(join(PROJECT, path));
}
