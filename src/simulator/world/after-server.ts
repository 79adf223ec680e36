/**
 * Lets programs start again. `replicas.ts` imports this file just after `server.ts`. Its own body
 * would be too late: it waits for `server.ts`, while other imports go ahead.
 */
import { simulator } from './importing-server.ts';

simulator.isImportingServer = false;
