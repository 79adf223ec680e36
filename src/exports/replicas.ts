/** The replicas that programs extend. Their layers may use hooks under their old names. */
import './old-hooks.ts';
import { LeaderlessReplica } from '../beyond/leaderless/replicas.ts';
import { CallbackReads, StoreSize } from './leaderless/removed-hooks.ts';

export * from '../beyond/leaderless/replicas.ts';
export * from '../beyond/store/replicas.ts';
export * from '../learn/simulation/replicas.ts';

// Inserted below the class, so that it keeps its identity and its subclasses get the hooks too.
const Parent: typeof LeaderlessReplica = Object.getPrototypeOf(LeaderlessReplica);
const WithRemovedHooks = StoreSize(CallbackReads(Parent));
Object.setPrototypeOf(LeaderlessReplica, WithRemovedHooks);
Object.setPrototypeOf(LeaderlessReplica.prototype, WithRemovedHooks.prototype);
