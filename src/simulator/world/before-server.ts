/** Keeps `server.ts` from starting a server. `replicas.ts` imports this file just before it. */
import { simulator } from './importing-server.ts';

simulator.isImportingServer = true;
