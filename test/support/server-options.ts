/** Turns the arguments of `server.ts` into options, without starting a server. */
import {
  type ExtendedOptions,
  toExtendedOptions,
} from '../../src/programs/server/extension-options.ts';
import { parseCommandLine } from '../../src/programs/server/flags.ts';

export function readServerOptions(args: readonly string[]): ExtendedOptions {
  return toExtendedOptions(parseCommandLine(args));
}
