/**
 * Re-exports the module that reads trace files, and adds deprecated helpers and aliases for
 * backward compatibility.
 */
import { readFileSync } from 'node:fs';
import { describeError, Failure } from '../../../shell/runtime/failure.ts';

export * from '../../../programs/common/read-traces.ts';

/**
 * Reads the lines of a file. Throws a `Failure`, whose message begins with `description`.
 * @deprecated Use `readTraces`, which also reads files that do not fit into a string.
 */
export function readLines(description: string, path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').split('\n');
  } catch (error) {
    throw new Failure(`${description} ${path} cannot be read: ${describeError(error)}`);
  }
}

/**
 * Parses a line of JSON. Returns undefined if it is invalid.
 * @deprecated Use `readTraces`.
 */
export function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
export {
  /** @deprecated Use `LateServerError`. */
  LateServerError as LateServer,
  /** @deprecated Use `TracedServers`. */
  TracedServers as Servers,
} from '../../../programs/common/read-traces.ts';
