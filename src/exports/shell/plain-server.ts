/** Compatibility entry point: `plain-server.ts` with its names of version 1.2. */
import type { PlainOptions } from '../../shell/plain-options.ts';
import { PlainServer as Current } from '../../shell/plain-server.ts';
import { type OldServerHooks, withOldHooks } from './server-hooks.ts';

export type {
  /** @deprecated Use `ClusterMembers`. */
  ClusterMembers as Joined,
} from '../../shell/plain-server.ts';
export * from '../../shell/plain-server.ts';
export { whyItStops } from './state-advice.ts';

export type PlainServer<Options extends PlainOptions = PlainOptions> = Current<Options> &
  OldServerHooks;
export const PlainServer = withOldHooks(Current) as new <
  Options extends PlainOptions = PlainOptions,
>(
  options: Options,
) => PlainServer<Options>;
