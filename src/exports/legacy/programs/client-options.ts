/**
 * Keeps the import path `node/client-options.ts` working for programs written for earlier versions.
 * In those versions, `readClientOptions` took a boolean that says whether stdin is a terminal.
 */
import {
  type ClientOptions,
  readClientOptions as currentReadClientOptions,
} from '../../../programs/client/options.ts';

export * from '../../../programs/client/options.ts';

/** @deprecated Use `readClientOptions` of `src/programs/client/options.ts`. */
export function readClientOptions(args: readonly string[], isTerminal: boolean): ClientOptions {
  // A terminal delivers single key presses, and a pipe or file whole lines.
  return currentReadClientOptions(args, isTerminal ? 'keys' : 'lines');
}
export {
  /** @deprecated Use `ReadMode`. */
  type ReadMode as ReadingWay,
  /** @deprecated Use `StdinKind`. */
  type StdinKind as Input,
  /** @deprecated Use `validateValue`. */
  validateValue as whyNoValue,
} from '../../../programs/client/options.ts';
