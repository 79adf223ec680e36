/** Backward compatibility: exports `FullServer` under the names that version 1.2 used. */
import { FullServer } from '../../../beyond/shell/full-server.ts';
import type { ServerOptions } from '../../../beyond/shell/server-options.ts';
import { type OldServerHooks, withOldHooks } from './server-hooks.ts';

/** @deprecated Use `FullServer`. */
export type WholeServer = FullServer & OldServerHooks;
/** @deprecated Use `FullServer`. */
export const WholeServer = withOldHooks(FullServer) as new (options: ServerOptions) => WholeServer;
