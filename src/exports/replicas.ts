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

export {
  /** @deprecated Use `leaderlessReplicaFor`. */
  leaderlessReplicaFor as leaderlessReplica,
} from '../beyond/leaderless/replicas.ts';
export {
  /** @deprecated Use `LogReplica`. */
  LogReplica as Logged,
  /** @deprecated Use `ReplicaFlags`. */
  type ReplicaFlags as Kind,
  /** @deprecated Use `selectReplicaClass`. */
  selectReplicaClass as databaseReplica,
} from '../beyond/store/replicas.ts';
export {
  /** @deprecated Use `changingMembersReplicaClass`. */
  changingMembersReplicaClass as membersReplicaOf,
  /** @deprecated Use `fixedMembersReplicaClass`. */
  fixedMembersReplicaClass as replicaOf,
  /** @deprecated Use `replicaClassForKind`. */
  replicaClassForKind as replicaOfKind,
  /** @deprecated Use `SMALL_CLIENT_TABLE_SIZE`. */
  SMALL_CLIENT_TABLE_SIZE as FEW_CLIENTS,
  /** @deprecated Use `withThrifty`. */
  withThrifty as thrifty,
} from '../learn/simulation/replicas.ts';
