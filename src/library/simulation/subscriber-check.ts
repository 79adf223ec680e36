/** `SubscriberCheck`: judges what the simulated nodes tell their subscribers. */

import type { Uid } from '../../composable-paxos.ts';
import type { Schedule } from '../../simulator/schedules/actions.ts';
import { FAULT } from '../../simulator/schedules/fault-names.ts';
import type { World } from '../../simulator/world/world.ts';
import type { LocalState, NodeStatus } from '../layers/api.ts';
import type { NodeReplica } from '../layers/replica.ts';
import type { AgreedOrder } from './agreed-order.ts';

export class SubscriberCheck {
  readonly #order: AgreedOrder;
  readonly #report: (why: string) => void;
  /** The latest revision that each node has told, also before a crash or a lost disk. */
  readonly #revisions = new Map<Uid, number>();
  readonly #dueRevisions = new Map<Uid, number>();
  readonly #statuses = new Map<Uid, NodeStatus>();

  constructor(order: AgreedOrder, report: (why: string) => void) {
    this.#order = order;
    this.#report = report;
  }

  checkState(uid: Uid, local: LocalState<unknown>): void {
    const isOlder = local.revision < (this.#revisions.get(uid) ?? 0);
    this.#revisions.set(uid, local.revision);
    const why = isOlder ? 'it has told a later one' : this.#order.checkLocalState(local);
    if (why !== null) this.#report(`node ${uid} told revision ${local.revision}, but ${why}`);
  }

  checkStatus(uid: Uid, status: NodeStatus): void {
    const { master, masterSince, isMaster, hasQuorum } = status;
    this.#statuses.set(uid, status);
    // A fencing token is an instance in which the lease was the master's.
    const needsToken = isMaster || masterSince !== null;
    if (needsToken && this.#order.holderAfter(masterSince ?? 0) !== master) {
      this.#report(`node ${uid} told that ${master} took over in instance ${masterSince}`);
    }
    if (isMaster === (master === uid) && hasQuorum === (master !== null)) return;
    this.#report(`node ${uid} told the contradictory status ${JSON.stringify(status)}`);
  }

  /** Notes each node's revision, and checks its status, once the cluster has recovered. */
  onRecovered(world: World, schedule: Schedule): void {
    // With such a clock, the status may change at any time.
    const isSteady = !schedule.faults.includes(FAULT.extremeClockDrift);
    for (const uid of world.uids) {
      const replica = world.machine(uid).replica as NodeReplica | null;
      if (!replica?.isAllowedToVote) continue;
      this.#dueRevisions.set(uid, replica.revision);
      if (isSteady && this.#statuses.get(uid)?.master !== replica.master) {
        this.#report(`node ${uid} has not told its final status`);
      }
    }
  }

  /** Checks, at the end of a run, that each node has told what it had applied at `onRecovered`. */
  checkAtEnd(): void {
    for (const [uid, revision] of this.#dueRevisions) {
      if ((this.#revisions.get(uid) ?? -1) >= revision) continue;
      this.#report(`node ${uid} has not told revision ${revision}, or a later one`);
    }
  }
}
