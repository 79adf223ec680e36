/** The simulator's replica classes: those of `server.ts`, and stores with small limits. */

import './before-server.ts';
import * as server from '#server';
import './after-server.ts';
import { MAX_REMEMBERED_CLIENTS } from '../../chain.ts';
import type { ExecutedSet } from '../../epaxos/order.ts';
import { LeaderlessReplica } from '../../epaxos/replicas.ts';
import { Thrifty } from '../../epaxos/thrifty.ts';
import * as defaults from '../../layers/default-replicas.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { Batches } from '../../store/batches.ts';
import type { LogSender } from '../../store/log/log-sender.ts';
import type { Kind } from '../../store/modes.ts';
import {
  HeartbeatStoreReplica,
  MasterStoreReplica,
  MembersHeartbeatReplica,
  MembersHeartbeatStoreReplica,
  MembersMasterReplica,
  MembersMasterStoreReplica,
  MembersReplica,
  MembersStoreReplica,
  StoreReplica,
} from '../../store/replicas.ts';
import type { Store } from '../../store/store.ts';
import type { ReplicaClass } from './machine.ts';

/** Returns the classes that `server.ts` exports, and the default for each one that it lacks. */
function serverClasses(): typeof defaults {
  try {
    return { ...defaults, ...(server as object) };
  } catch {
    return defaults; // `server.ts` itself imports the simulator, before it defines its classes
  }
}

export const { HeartbeatReplica, MasterReplica, PlainReplica } = serverClasses();
export type HeartbeatReplica = defaults.HeartbeatReplica;
export type MasterReplica = defaults.MasterReplica;
export type PlainReplica = defaults.PlainReplica;

/** A small number of links between snapshots, so that every run takes several of them. */
const SNAPSHOT_AFTER_LINKS = 4;
/** A small byte limit, so that some snapshots are triggered by the log's size, not its length. */
const SNAPSHOT_AFTER_BYTES = 1_000;
/** A small part length, so that a snapshot takes several datagrams and several steps to write. */
const PART_LENGTH = 200;
/** A small window, so that the receiver of a snapshot must ask for further parts. */
const DATAGRAMS_IN_FLIGHT = 3;
/** A short idle timeout, so that a server sometimes replaces a snapshot during its download. */
const DOWNLOAD_IDLE_MS = 5;
/**
 * A short timeout, so that a leaderless server sometimes starts to recover an instance on which
 * another server is still working.
 */
const EARLY_RECOVERY_MS = 20;
const EARLY_RECOVERY_PROBABILITY = 0.3;
/**
 * A small client table, so that a run with many clients causes evictions. It is slightly larger
 * than the chain's `requests`.
 */
export const SMALL_CLIENT_TABLE_SIZE = MAX_REMEMBERED_CLIENTS + 5;
/** A small limit, so that the waiting requests do not always fit into one batch. */
export const SMALL_BATCH_BYTES = 400;

/** A layer that gives a key-value store small limits, so that every run reaches all of its code. */
function SmallReplica<TBase extends Constructor<Store & Batches & LogSender>>(Base: TBase) {
  return class SmallReplica extends Base {
    protected override get keepLinks(): number {
      return SNAPSHOT_AFTER_LINKS;
    }

    protected override get keepBytes(): number {
      return SNAPSHOT_AFTER_BYTES;
    }

    protected override get partLength(): number {
      return PART_LENGTH;
    }

    protected override get charactersPerStep(): number {
      return PART_LENGTH;
    }

    protected override get maxDatagramsInFlight(): number {
      return DATAGRAMS_IN_FLIGHT;
    }

    protected override get downloadIdleMs(): number {
      return DOWNLOAD_IDLE_MS;
    }

    protected override get maxBatchBytes(): number {
      return SMALL_BATCH_BYTES;
    }

    protected override get maxRememberedClients(): number {
      return SMALL_CLIENT_TABLE_SIZE;
    }
  };
}

export class SmallStoreReplica extends SmallReplica(StoreReplica) {}

export class SmallMasterStoreReplica extends SmallReplica(MasterStoreReplica) {}

export class SmallMembersStoreReplica extends SmallReplica(MembersStoreReplica) {}

export class SmallMembersMasterStoreReplica extends SmallReplica(MembersMasterStoreReplica) {}

export class SmallHeartbeatStoreReplica extends SmallReplica(HeartbeatStoreReplica) {}

class SmallMembersHeartbeatStoreReplica extends SmallReplica(MembersHeartbeatStoreReplica) {}

/** The instances that a snapshot of a leaderless replica covers. */
interface SnapshotCoverage {
  /** The barrier at which the snapshot was taken. */
  readonly moment: number;
  /**
   * The instances that the snapshot replaces, as two lists. Each instance belongs to one server.
   * The first list gives, for each server, the number up to which all its instances are covered.
   * The second list has the remaining covered instances.
   */
  readonly replaced: ExecutedSet['serialized'];
}

/**
 * A leaderless replica with small limits. It sometimes recovers an instance while the server that
 * proposed it is still working on it.
 */
export class SmallLeaderlessReplica extends LeaderlessReplica {
  /** Describes what the current snapshot covers. */
  get includes(): SnapshotCoverage {
    const [contiguousEnds, laterInstances] = this.instancesInSnapshot;
    const sortedInstances = [...laterInstances].sort((a, b) => a - b);
    return { moment: this.snapshotInstance, replaced: [contiguousEnds, sortedInstances] };
  }

  protected override get recoveryTimeoutMs(): number {
    return this.environment.random() < EARLY_RECOVERY_PROBABILITY
      ? EARLY_RECOVERY_MS
      : super.recoveryTimeoutMs;
  }

  protected override get instancesPerBarrier(): number {
    return SNAPSHOT_AFTER_LINKS;
  }

  protected override get partLength(): number {
    return PART_LENGTH;
  }

  protected override get maxRememberedClients(): number {
    return SMALL_CLIENT_TABLE_SIZE;
  }
}

/** Returns the replica class for a kind of cluster. Ignores `kind.thrifty`: see `withThrifty`. */
export function replicaClassForKind(kind: Kind): ReplicaClass {
  const { store = false, leases = false, members, leaderless } = kind;
  if (leaderless === true) return SmallLeaderlessReplica;
  if (leases && kind.heartbeats === true) {
    if (store) return members ? SmallMembersHeartbeatStoreReplica : SmallHeartbeatStoreReplica;
    return members ? MembersHeartbeatReplica : HeartbeatReplica;
  }
  return members === true
    ? changingMembersReplicaClass(store, leases)
    : fixedMembersReplicaClass(store, leases);
}

/** Returns the replica class for a cluster with fixed members. */
export function fixedMembersReplicaClass(isStore: boolean, hasLeases: boolean): ReplicaClass {
  if (isStore) return hasLeases ? SmallMasterStoreReplica : SmallStoreReplica;
  return hasLeases ? MasterReplica : PlainReplica;
}

/** Returns the replica class for a cluster whose members may change. */
export function changingMembersReplicaClass(isStore: boolean, hasLeases: boolean): ReplicaClass {
  if (isStore) return hasLeases ? SmallMembersMasterStoreReplica : SmallMembersStoreReplica;
  return hasLeases ? MembersMasterReplica : MembersReplica;
}

/**
 * Adds the `Thrifty` layer to a leaderless replica, so it asks only as many servers as it needs.
 */
export function withThrifty(Replica: ReplicaClass): ReplicaClass {
  return Thrifty(Replica as Constructor<LeaderlessReplica>);
}
