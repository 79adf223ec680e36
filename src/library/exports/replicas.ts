/** The stacks of `server.ts`. */
import '../../simulator/world/before-server.ts';

export { HeartbeatReplica, MasterReplica, PlainReplica } from '#server';

import '../../simulator/world/after-server.ts';
