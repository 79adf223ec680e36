/** The situations of leaderless runs, in addition to those in `situations.ts`. */

import type { Uid } from '../../composable-paxos.ts';
import { COMPACTED_REASON } from '../../epaxos/leaderless.ts';
import { isEpaxosLink } from '../../epaxos/links.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { hasInstalledSnapshot } from './run-record.ts';
import { type PredicateTable, SituationCounter, situationNames } from './situations.ts';

/** Tests whether a server ignored a message because its instance has been compacted. */
function isAboutCompactedInstance({ why }: EventOf<'ignore'>): boolean {
  return why === COMPACTED_REASON;
}

const COMPACTION_PREDICATES = {
  chosen: {
    'a no-op chosen': ({ value }) => isEpaxosLink(value) && value.placed === null,
  },
  snapshot: {
    'a snapshot installed after an absence': ({ what }) => what === 'installed',
  },
  crash: {
    'a crash after installing a snapshot': (_, record) => hasInstalledSnapshot(record),
  },
  send: {
    // The server answers such a request with the first chunk of its snapshot.
    'a request for a compacted instance': ({ message }) =>
      message.type === 'snapshot_chunk' && message.offset === 0,
  },
  ignore: {
    'a late reply for a compacted instance': isAboutCompactedInstance,
  },
} satisfies PredicateTable;

const LATE_REPLY_TO_OWNER = 'a late reply to the owner of a compacted instance';
/**
 * The server that takes the snapshot knows of a chosen no-op that is not among the barrier's
 * dependencies.
 */
const NO_OP_NOT_IN_BARRIER_DEPENDENCIES =
  'a snapshot taken while a no-op outside its barrier is known';

export const LEADERLESS_SITUATIONS = [
  ...situationNames(COMPACTION_PREDICATES),
  LATE_REPLY_TO_OWNER,
  NO_OP_NOT_IN_BARRIER_DEPENDENCIES,
] as const;
export type LeaderlessSituation = (typeof LEADERLESS_SITUATIONS)[number];

export class LeaderlessSituations extends SituationCounter<LeaderlessSituation> {
  readonly #serverCount: number;
  /** The dependencies of each chosen barrier. */
  readonly #barrierDependencies = new Map<number, readonly number[]>();
  /** The instances in which each server knows that a no-op was chosen. */
  readonly #noOpInstances = new Map<Uid, Set<number>>();
  /** The turn in which each server last got a pre-accept reply, which only an owner gets. */
  readonly #lastPreAcceptedTurn = new Map<Uid, number>();

  constructor(uids: readonly Uid[]) {
    super([COMPACTION_PREDICATES], uids);
    this.#serverCount = uids.length;
  }

  override observe(event: TraceEvent): void {
    super.observe(event);
    const noOps = this.#noOpInstances.get(event.server) ?? new Set();
    this.#noOpInstances.set(event.server, noOps);
    if (event.event === 'receive' && event.message.type === 'pre_accepted') {
      this.#lastPreAcceptedTurn.set(event.server, event.turn);
    }
    const isLate = event.event === 'ignore' && isAboutCompactedInstance(event);
    if (isLate && this.#lastPreAcceptedTurn.get(event.server) === event.turn) {
      this.reached(LATE_REPLY_TO_OWNER);
    }
    if (event.event === 'chosen' || event.event === 'told') {
      const { instanceNumber, value } = event;
      if (!isEpaxosLink(value)) return;
      if (value.placed === null) noOps.add(instanceNumber);
      // A command with the field `read` is a barrier.
      else if ('read' in value.placed) this.#barrierDependencies.set(instanceNumber, value.after);
    }
    if (event.event !== 'snapshot' || event.what !== 'taken') return;
    const dependencies = this.#barrierDependencies.get(event.instanceNumber) ?? [];
    // Servers own the instance numbers in rotation.
    const haveSameOwner = (a: number, b: number) => (a - b) % this.#serverCount === 0;
    // A dependency also covers all earlier instances of the same owner.
    const isDependency = (number: number) =>
      dependencies.some((dependency) => number <= dependency && haveSameOwner(dependency, number));
    if ([...noOps].some((number) => !isDependency(number)))
      this.reached(NO_OP_NOT_IN_BARRIER_DEPENDENCIES);
  }
}
