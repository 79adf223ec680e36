/** The stacks of `server.ts`. */
import '../learn/simulation/before-server.ts';

export { HeartbeatReplica, MasterReplica, PlainReplica } from '#server';

import '../learn/simulation/after-server.ts';
