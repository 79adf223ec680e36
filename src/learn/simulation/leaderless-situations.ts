/**
 * Coverage points for leaderless runs, in addition to those in `situations.ts`.
 *
 * A coverage point, or *situation*, is a named case that the simulation should reach. A *barrier*
 * (in the names, a "moment") is a command that conflicts with all others, and at which snapshots
 * are taken. In a chosen value, `placed` is the command (null for a no-op) and `after` lists its
 * dependencies.
 */

import { isEpaxosLink } from '../../beyond/leaderless/links.ts';
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { type PredicateTable, SituationCounter, situationNames } from './situations.ts';

const COMPACTION_PREDICATES = {
  chosen: {
    // A no-op was chosen.
    'an instance closed with nothing': ({ value }) => isEpaxosLink(value) && value.placed === null,
  },
  snapshot: {
    'a snapshot for a server that was away': ({ what }) => what === 'installed',
  },
  crash: {
    // `hasJumped`: the server has installed a peer's snapshot.
    'a crash after a snapshot of another server': (_, record) => record.hasJumped,
  },
  send: {
    // A peer needs a compacted instance, so it is sent a snapshot.
    'a question about a forgotten instance': ({ message }) =>
      message.type === 'snapshot_chunk' && message.offset === 0,
  },
  ignore: {
    // A reply arrives for an instance that has been compacted.
    'a late answer in a forgotten instance': ({ why }) => why.includes('long ago'),
  },
} satisfies PredicateTable;

const LATE_ANSWER_TO_OWNER = 'a late answer to the owner of a forgotten instance';
/** A snapshot is taken while a no-op is known that its barrier does not depend on. */
const NO_OP_AFTER_BARRIER =
  'a snapshot beside an instance that was closed with nothing after its moment';

export const LEADERLESS_SITUATIONS = [
  ...situationNames(COMPACTION_PREDICATES),
  LATE_ANSWER_TO_OWNER,
  NO_OP_AFTER_BARRIER,
] as const;
export type LeaderlessSituation = (typeof LEADERLESS_SITUATIONS)[number];

export class LeaderlessSituations extends SituationCounter<LeaderlessSituation> {
  readonly #serverCount: number;
  /** The dependencies of each chosen barrier. */
  readonly #barrierDependencies = new Map<number, readonly number[]>();
  /** The instances in which each server knows that a no-op was chosen. */
  readonly #noOpInstances = new Map<Uid, Set<number>>();
  /** The turn in which each server last got an answer to pre-accept: only owners get them. */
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
    const isLate = event.event === 'ignore' && event.why.includes('long ago');
    if (isLate && this.#lastPreAcceptedTurn.get(event.server) === event.turn) {
      this.reached(LATE_ANSWER_TO_OWNER);
    }
    // `told` means that the server has received a commit message.
    if (event.event === 'chosen' || event.event === 'told') {
      const { instanceNumber, value } = event;
      if (!isEpaxosLink(value)) return;
      if (value.placed === null) noOps.add(instanceNumber);
      // A barrier is encoded as a read.
      else if ('read' in value.placed) this.#barrierDependencies.set(instanceNumber, value.after);
    }
    if (event.event !== 'snapshot' || event.what !== 'taken') return;
    const dependencies = this.#barrierDependencies.get(event.instanceNumber) ?? [];
    // A dependency also covers all earlier instances of the same owner.
    const isDependency = (number: number) =>
      dependencies.some((last) => number <= last && (last - number) % this.#serverCount === 0);
    if ([...noOps].some((number) => !isDependency(number))) this.reached(NO_OP_AFTER_BARRIER);
  }
}
