/**
 * Compatibility entry point: provides `PlainServer` with its exports and method names from version
 * 1.2. `PlainServer` is the Multi-Paxos server without optional features.
 */
import type { PlainOptions } from '../../../shell/plain-options.ts';
import { PlainServer as CurrentPlainServer } from '../../../shell/plain-server.ts';
import './messengers.ts';
import { type OldServerHooks, withOldHooks } from './server-hooks.ts';

export type {
  /** @deprecated Use `ClusterMembers`. */
  ClusterMembers as Joined,
} from '../../../shell/plain-server.ts';
export * from '../../../shell/plain-server.ts';
export {
  /**
   * Describes the error that stops a server.
   * @deprecated Print the error's message instead.
   */
  whyItStops,
} from './state-advice.ts';

/** The current `PlainServer`, on which subclasses may still override the methods of version 1.2. */
export type PlainServer<Options extends PlainOptions = PlainOptions> = CurrentPlainServer<Options> &
  OldServerHooks;
export const PlainServer = withOldHooks(CurrentPlainServer) as new <
  Options extends PlainOptions = PlainOptions,
>(
  options: Options,
) => PlainServer<Options>;
