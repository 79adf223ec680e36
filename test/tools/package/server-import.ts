/**
 * In the package, `#server` is a module with the replica classes of `server.ts`, and without the
 * code that starts a server. So CommonJS can require it, because it has no top-level `await`, and a
 * bundler for browsers finds no Node module in it.
 */
import { posix } from 'node:path';

/** The path of that module, beside `server.ts` and without an extension. */
export const SERVER_CLASSES = 'server-classes';

/** Makes the code of the file at `path` import that module in place of `#server`. */
export function withServerClasses(code: string, path: string, extension: '.js' | '.ts'): string {
  const specifier = posix.relative(posix.dirname(path), SERVER_CLASSES + extension);
  return code.replaceAll("from '#server'", `from '${specifier}'`);
}
