/**
 * Scenario coverage: counts the named *situations* that a run reaches. A simulation that finds no
 * violation proves little unless it is known to have reached the risky cases.
 *
 * Each situation is a predicate in a table, listed under the event that reveals it. The predicate
 * may also use the earlier history of the run, which `run-record.ts` records.
 */

import { askerOf, isUpdate } from '../../chain.ts';
import { RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import { isReason, REASON } from '../../events/reasons.ts';
import { NOT_CHOSEN_YET } from '../../layers/clients/forwarding.ts';
import { unbatchLink } from '../../store/messages/links.ts';
import type { Operation } from '../../trace/checker/register-history.ts';
import { hasLeaseLayer } from '../../trace/checker/specification.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { FIRE_AND_FORGET_CLIENT } from '../clients/clients.ts';
import { CRASH_POINTS, type CrashPoint } from '../world/machine.ts';
import { holdsLease, isImmediateReply, RunRecord, type ServerRecord } from './run-record.ts';

type EventName = TraceEvent['event'];

/**
 * A predicate that tests whether an event reveals a situation. `serverRecord` is what is known
 * about the event's server before the event, and `runRecord` what is known about the whole run.
 */
type Predicate<Name extends EventName> = (
  event: EventOf<Name>,
  serverRecord: ServerRecord,
  runRecord: RunRecord,
) => boolean;
/** A table of situations, by event and then by name. */
export type PredicateTable = {
  readonly [Name in EventName]?: Readonly<Record<string, Predicate<Name>>>;
};
/** The names of the situations in a table. */
export type SituationNames<Table> = { [Name in keyof Table]: keyof Table[Name] }[keyof Table] &
  string;

export function situationNames<Table extends PredicateTable>(
  table: Table,
): readonly SituationNames<Table>[] {
  return [...new Set(Object.values(table).flatMap(Object.keys))] as SituationNames<Table>[];
}

/** The lowest proposal number for a round that runs phase 1. */
const FIRST_PROPOSAL_NUMBER = RESERVED_NUMBER + 1;

export const always = () => true;
const isAnswer = ({ message: { type } }: EventOf<'reply'>) =>
  type === 'chosen' || type === 'answered';
const isLinearizableRead = ({ message }: EventOf<'reply'>) =>
  'isCurrent' in message && message.isCurrent;
/** Tests for a reply to a linearizable read that the server gave at once, from its memory. */
const isReadFromMemory = (event: EventOf<'reply'>, serverRecord: ServerRecord) =>
  isLinearizableRead(event) && isImmediateReply(event, serverRecord);
/** Tests for a reply to a linearizable read that had to wait until a link was chosen. */
const isReadThroughChain = (event: EventOf<'reply'>, serverRecord: ServerRecord) =>
  isLinearizableRead(event) && !isImmediateReply(event, serverRecord);
const isLeaseAcquiredOrRenewed = ({ what }: EventOf<'lease'>) => what === 'ours';
const hasLeaseEnded = ({ what }: EventOf<'lease'>) => what === 'over';
const isRequestingOrReleasingLease = ({ what }: EventOf<'lease'>) =>
  what === 'wanted' || what === 'handing back';
/** Tests whether a refusal concerns a round that has already won phase 1. */
const isForPreparedRound = (
  { proposalId: { number, uid } }: EventOf<'refused'>,
  { leads }: ServerRecord,
) => leads !== null && leads.number === number && leads.uid === uid;

/** Situations that arise when a server's process ends, for whatever reason. */
const PROCESS_EXIT_PREDICATES = {
  'no quorum running': (_: TraceEvent, serverRecord: ServerRecord, runRecord: RunRecord) =>
    runRecord.othersRunning(serverRecord) === runRecord.quorum - 1,
  'nobody running': (_: TraceEvent, serverRecord: ServerRecord, runRecord: RunRecord) =>
    runRecord.othersRunning(serverRecord) === 0,
};
const CRASH_PREDICATES = {} as Record<`a crash: ${CrashPoint}`, Predicate<'crash'>>;
for (const point of CRASH_POINTS) {
  CRASH_PREDICATES[`a crash: ${point}`] = ({ where }) => where === point;
}

/** Situations that any run may reach. */
const COMMON_PREDICATES = {
  chosen: {
    'a value chosen': (event, _, runRecord) => runRecord.isFirstToLearn(event),
    'a value chosen at the first attempt': (event, _, runRecord) =>
      runRecord.isFirstToLearn(event) && event.proposalId.number === FIRST_PROPOSAL_NUMBER,
  },
  send: {
    'a duel of two': (event, _, runRecord) => runRecord.isDuel(event, 2),
    'a duel of three': (event, _, runRecord) => runRecord.isDuel(event, 3),
  },
  refused: {
    'a nack to a prepare': (event, serverRecord) => !isForPreparedRound(event, serverRecord),
    'a nack after phase 1 succeeded': isForPreparedRound,
    'a nack to a master that skipped phase 1': ({ proposalId }) =>
      proposalId.number === RESERVED_NUMBER,
  },
  receive: {
    'a stale nack': ({ message }, { leads }) =>
      message.type === 'nack' && leads !== null && leads.number !== message.proposalId.number,
    'a datagram from an earlier run of its sender': ({ from, seq }, _, runRecord) =>
      from !== null && seq <= runRecord.server(from).seqAtStart,
  },
  backoff: {
    'a backoff': always,
    'a backoff of more than 100 ms': ({ delayMs }) => delayMs > 100,
  },
  timer: {
    'a retransmission': ({ why }) =>
      why === REASON.backoffOver || isReason(why, REASON.retransmission),
    'a takeover from a silent proposer': ({ why }) => why === REASON.takeover,
  },
  lead: {
    'a value adopted by another server': ({ bound, server }) =>
      bound !== null && askerOf(bound) !== server,
    'a proposer adopts its own earlier value': ({ bound, server }) =>
      bound !== null && askerOf(bound) === server,
    'a chosen value that nobody has learned': ({ bound, instanceNumber }, _, runRecord) => {
      const { isChosen, isLearned } = runRecord.instance(instanceNumber);
      return bound !== null && isChosen && !isLearned;
    },
  },
  accept: {
    'two values accepted in one instance': ({ instanceNumber, value }, _, runRecord) => {
      const { values } = runRecord.instance(instanceNumber);
      return values.size === 1 && !values.has(value.id);
    },
  },
  rest: { 'nothing to propose after phase 1': always },
  advance: {
    'a catch-up': ({ link }) => link === null,
    'a catch-up over ten or more links': ({ link, instanceNumber }, serverRecord) =>
      link === null && instanceNumber >= serverRecord.instanceNumber + 10,
  },
  start: {
    'a restart': (_, { hasRun }) => hasRun,
    'a restart with a promise only': ({ state }, { hasRun }) =>
      hasRun && state.acceptedId === null && state.promisedId !== null,
    'a restart with an undecided accepted value': ({ state }, { hasRun }) =>
      hasRun && state.acceptedId !== null,
    'a restart with leases switched on or off': ({ layers }, { hasRun, hasLeases }) =>
      hasRun && hasLeaseLayer(layers) !== hasLeases,
  },
  fail: { ...PROCESS_EXIT_PREDICATES, 'a failed save': always },
  crash: {
    ...PROCESS_EXIT_PREDICATES,
    'a lost disk': ({ lost }) => lost === 'disk',
    'a second disk loss before rejoining': ({ lost }, { hasLostDisk }) =>
      lost === 'disk' && hasLostDisk,
    ...CRASH_PREDICATES,
  },
  rejoin: { 'a rejoined server votes again': ({ what }) => what === 'voting' },
  stop: { ...PROCESS_EXIT_PREDICATES, 'a clean stop': always },
  lost: { 'a datagram lost': always },
  update: {
    'a value lost by a stop': ({ what }) => what === 'lost',
    'five values waiting at once': ({ what, waiting }) => what === 'queued' && waiting >= 5,
    'a request dropped: already chosen through another server': ({ what, why }) =>
      what === 'dropped' && isReason(why, REASON.alreadyChosen),
    'a request dropped: too old to deduplicate': ({ what, why }) =>
      what === 'dropped' && why === REASON.tooOld,
    'a request dropped: abandoned by its client': ({ what, why }) =>
      what === 'dropped' && why === REASON.abandoned,
  },
  reply: {
    'a request answered': isAnswer,
    'a retried request found in the chain': (event, serverRecord) =>
      isAnswer(event) && isImmediateReply(event, serverRecord),
    'a read through the chain': isReadThroughChain,
    'reads that share a link': (event, serverRecord) =>
      isReadThroughChain(event, serverRecord) && event.turn === serverRecord.answeredReadIn,
    'a possibly stale read': ({ message }) => 'isCurrent' in message && !message.isCurrent,
  },
} satisfies PredicateTable;

/** Situations that need master leases. */
const LEASE_PREDICATES = {
  lease: {
    'a master': (event, serverRecord) =>
      isLeaseAcquiredOrRenewed(event) && !holdsLease(serverRecord),
    'a lease renewed': (event, serverRecord) =>
      isLeaseAcquiredOrRenewed(event) && holdsLease(serverRecord),
    'a change of master': (event, _, { lastMaster }) =>
      isLeaseAcquiredOrRenewed(event) && lastMaster !== null && lastMaster !== event.server,
    'a master re-elected after its restart': (event, serverRecord, { lastMaster }) =>
      isLeaseAcquiredOrRenewed(event) && lastMaster === event.server && !holdsLease(serverRecord),
    'a lease released': (event) => hasLeaseEnded(event) && event.holder === null,
    'a lease that expires at its holder': (event) =>
      hasLeaseEnded(event) && event.holder === event.server,
    'a master that learns of another': (event, serverRecord) =>
      !isLeaseAcquiredOrRenewed(event) &&
      !isRequestingOrReleasingLease(event) &&
      holdsLease(serverRecord) &&
      event.holder !== event.server,
    // The server knows of a lease, but not when it began, for example after a restart.
    'a lease of unknown age': ({ what }) => what === 'unknown',
  },
  ignore: {
    'a promise withheld because of a lease': ({ why }) =>
      isReason(why, REASON.leaseHeld, REASON.leaseNotHeld),
  },
  update: {
    'a value refused by a server that is not master': ({ what, why }) =>
      what === 'refused' &&
      isReason(why, REASON.noMaster, REASON.otherMaster, REASON.behindHeldValues),
  },
  forward: {
    'a fire-and-forget value held until there is a master': ({ why }) =>
      why === REASON.heldForMaster,
    'a fire-and-forget value forwarded again': ({ why }) => why === NOT_CHOSEN_YET,
    'a held fire-and-forget value proposed by the new master itself': ({ to, server }) =>
      to === server,
    'a forwarded value chosen': ({ what }) => what === 'chosen',
  },
  chosen: {
    'an update in one round trip': (event, _, runRecord) =>
      runRecord.isFirstToLearn(event) &&
      event.proposalId.number === RESERVED_NUMBER &&
      unbatchLink(event.value).some(isUpdate),
    // The keys of `accepters` are proposal ids. An id like `1A` has the master's number, 1.
    "a master's proposal that lost to a later round": (event, _, runRecord) =>
      runRecord.isFirstToLearn(event) &&
      event.proposalId.number > RESERVED_NUMBER &&
      [...runRecord.instance(event.instanceNumber).accepters.keys()].some((id) =>
        /^1[A-Z]/.test(id),
      ),
  },
  reply: {
    'a request refused during a lease release': ({ message }) =>
      message.type === 'refused' && message.why === REASON.leaseReleased,
    'a client redirected to the master': ({ message }) =>
      message.type === 'refused' && message.master !== null,
    'an answer after a change of master': (event, _, runRecord) =>
      isAnswer(event) && runRecord.masterAtFirstRequest(event.message) !== runRecord.lastMaster,
  },
} satisfies PredicateTable;

const LEASE_READ_PREDICATES = {
  reply: { 'a read from memory': isReadFromMemory },
} satisfies PredicateTable;

const UNKNOWN_WITH_EFFECT = 'a request of unknown outcome that took effect';
const UNKNOWN_WITHOUT_EFFECT = 'a request of unknown outcome without effect';
const SLEPT_BEYOND_LEASE = 'a master that sleeps beyond its lease';

export const SITUATIONS = [
  ...situationNames(COMMON_PREDICATES),
  UNKNOWN_WITH_EFFECT,
  UNKNOWN_WITHOUT_EFFECT,
] as const;
export const LEASE_SITUATIONS = [...situationNames(LEASE_PREDICATES), SLEPT_BEYOND_LEASE] as const;
export const LEASE_READ_SITUATIONS = situationNames(LEASE_READ_PREDICATES);
export type Situation = (
  | typeof SITUATIONS
  | typeof LEASE_SITUATIONS
  | typeof LEASE_READ_SITUATIONS
)[number];

/** A counter for the situations in the given tables. */
export class SituationCounter<Name extends string> {
  readonly counts = new Map<Name, number>();
  protected readonly runRecord: RunRecord;
  readonly #predicates = new Map<EventName, [Name, Predicate<EventName>][]>();

  constructor(tables: readonly PredicateTable[], uids: readonly Uid[]) {
    this.runRecord = new RunRecord(uids);
    for (const [event, predicates] of tables.flatMap(Object.entries) as [
      EventName,
      PredicateTable[EventName],
    ][]) {
      const existing = this.#predicates.get(event) ?? [];
      this.#predicates.set(event, [
        ...existing,
        ...(Object.entries(predicates ?? {}) as typeof existing),
      ]);
    }
  }

  count(situation: Name): number {
    return this.counts.get(situation) ?? 0;
  }

  observe(event: TraceEvent): void {
    const serverRecord = this.runRecord.server(event.server);
    for (const [name, predicate] of this.#predicates.get(event.event) ?? []) {
      if (predicate(event, serverRecord, this.runRecord)) this.reached(name);
    }
    this.runRecord.observe(event, serverRecord);
  }

  protected reached(situation: Name): void {
    this.counts.set(situation, this.count(situation) + 1);
  }
}

export class Situations extends SituationCounter<Situation> {
  constructor(uids: readonly Uid[]) {
    super([COMMON_PREDICATES, LEASE_PREDICATES, LEASE_READ_PREDICATES], uids);
  }

  override observe(event: TraceEvent): void {
    if (this.runRecord.detectSuspendedMaster(event)) this.reached(SLEPT_BEYOND_LEASE);
    super.observe(event);
  }

  /** Counts the situations that only the clients' history shows. Call it after the run. */
  end(operations: readonly Operation[]): void {
    for (const { client, op, outcome, value } of operations) {
      if (
        op !== 'write' ||
        outcome !== 'unknown' ||
        value === null ||
        client === FIRE_AND_FORGET_CLIENT
      )
        continue;
      this.reached(
        this.runRecord.appliedValues.has(value) ? UNKNOWN_WITH_EFFECT : UNKNOWN_WITHOUT_EFFECT,
      );
    }
  }
}
