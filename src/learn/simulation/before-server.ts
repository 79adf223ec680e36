/** Keeps `server.ts` from starting a server. `replicas.ts` imports this file just before it. */
import { simulator } from '../../shell/runtime/simulator.ts';

simulator.isImportingServer = true;
