/**
 * Broken on purpose: subclasses of the Multi-Paxos replica, each with one deliberate bug. Compare
 * `roles.ts`, whose bugs concern a single Paxos instance.
 *
 * Most bugs override one hook of the correct replica.
 */

import type { Kind } from '../../../beyond/kinds.ts';
import {
  type ChainState,
  isLease,
  type Link,
  type LinkId,
  parseRequestId,
  type RequestId,
  requestStatusOf,
} from '../../../chain.ts';
import { highestNumberIn, MAX_NUMBER_LEAP } from '../../../checks/plausibility.ts';
import { type AcceptorState, RESERVED_NUMBER, type Uid } from '../../../composable-paxos.ts';
import type { ClientAddress, Clock, Environment, Messenger, Timer } from '../../../environment.ts';
import { CLOCK_POLL_MS, HOLDER_WINDOW_MS } from '../../../master-strategy.ts';
import {
  type Accept,
  type Accepted,
  type ClientMessage,
  clusterName,
  isInstanceMessage,
  type PeerMessage,
  type Prepare,
  type PrepareOrAccept,
  type Reply,
} from '../../../messages.ts';
import { type Constructor, ReplicatedValue } from '../../../replicated-value.ts';
import { BackoffResolution, RETRANSMIT_INTERVAL_MS } from '../../../resolution-strategy.ts';
import { CatchUp } from '../../../sync-strategy.ts';
import { safeInstance } from '../../../trouble/rejoin-strategy.ts';
import type { UpdateQueue } from '../../../update-queue.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import type { SkippableStep } from '../disk.ts';
import { FAULT } from '../fault-names.ts';
import type { ReplicaClass } from '../machine.ts';
import { MasterReplica, PlainReplica } from '../replicas.ts';
import type { Variant } from '../run.ts';
import type { Fault } from '../schedule.ts';
import { BROKEN_RULES, type Rules } from './roles.ts';

/** The simulator needs fewer runs than this, each with its own seed, to detect a bug. */
export const MAX_SEEDS_PER_BUG = 3_000;

/** A deliberate bug, the configuration that exposes it, and the violations to expect. */
export interface Bug extends Variant {
  readonly name: string;
  /** The description of the bug, in one sentence. */
  readonly breaks: string;
  /** The bug must cause a violation of one of these invariants. */
  readonly invariants: readonly number[];
  /** The number of servers to simulate. */
  readonly servers: number;
  /** The faults that expose it; null if any mix does. */
  readonly faults: readonly Fault[] | null;
  /** The seed to start from, if the earlier ones do not expose the bug. The default is 1. */
  readonly firstSeed?: number;
  readonly replicaClass: ReplicaClass;
  /** The steps that the server leaves out when it saves or loads its state, such as an fsync. */
  readonly skippedSaveSteps: readonly SkippableStep[];
}

/**
 * Returns a subclass of the correct replica that takes its proposer, acceptor, learner and
 * environment from `rules`.
 */
export function withRules(Base: ReplicaClass, rules: Rules): ReplicaClass {
  return class BrokenRules extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      super(uid, uids, rules.environment(environment));
    }

    protected override createInstance(restored: AcceptorState<Link>) {
      return rules.createInstance(this.uid, this.quorum, restored);
    }
  };
}

/** A layer with which every server uses proposal number 1, even if it does not hold the lease. */
export function NumberOneForAll<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class NumberOneForAll extends Base {
    protected override drive(): void {
      if (this.acceptorState.promisedId === null) return this.assumeLeadership();
      super.drive();
    }
  };
}

/** Returns a subclass of the correct replica whose clock is wrapped by `wrapClock`. */
function withClock(Base: ReplicaClass, wrapClock: (clock: Clock) => Clock): ReplicaClass {
  return class OtherClock extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      super(uid, uids, { ...environment, clock: wrapClock(environment.clock) });
    }
  };
}

/** Disables the periodic clock check, so that an idle server does not read its clocks. */
function withoutPeriodicCheck(clock: Clock): Clock {
  const inactiveTimer: Timer = { cancel: () => {} };
  const after = (delayMs: number, callback: () => void) =>
    delayMs === CLOCK_POLL_MS ? inactiveTimer : clock.after(delayMs, callback);
  return { now: () => clock.now(), wallNow: () => clock.wallNow(), after };
}

/** Replaces the wall clock with the monotonic one, so that no clock runs during sleep. */
function monotonicOnly(clock: Clock): Clock {
  const now = () => clock.now();
  return { now, wallNow: now, after: (delayMs, callback) => clock.after(delayMs, callback) };
}

/** A layer that replaces the id of each incoming request with the result of `replacementId`. */
function RenamesRequests(Base: ReplicaClass) {
  return class RenamesRequests extends Base {
    readonly #realIds: Map<RequestId, RequestId>;

    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      const realIds = new Map<RequestId, RequestId>();
      super(uid, uids, withOriginalRequestIds(realIds, environment));
      this.#realIds = realIds;
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type !== 'request') return super.receiveFromClient(client, message);
      const requestId = this.replacementId(message.requestId);
      this.#realIds.set(requestId, message.requestId);
      super.receiveFromClient(client, { ...message, requestId });
    }

    protected replacementId(requestId: RequestId): RequestId {
      return requestId;
    }
  };
}

/** Wraps an environment so that replies carry the clients' original request ids. */
function withOriginalRequestIds(
  realIds: ReadonlyMap<RequestId, RequestId>,
  environment: Environment,
): Environment {
  const { messenger } = environment;
  const reply = (to: ClientAddress, message: Reply) => {
    const requestId = realIds.get(message.requestId) ?? message.requestId;
    messenger.reply(to, { ...message, requestId });
  };
  const send: Messenger['send'] = (...args) => messenger.send(...args);
  const canCarry: Messenger['canCarry'] = (link) => messenger.canCarry?.(link) ?? true;
  return { ...environment, messenger: { send, canCarry, reply } };
}

/**
 * Returns a replica class that resumes voting too soon after a disk loss. `instancesEarly` is the
 * number of instances by which it is early.
 */
function votesTooSoon(instancesEarly: number) {
  return class VotesTooSoon extends PlainReplica {
    protected override safeInstance(openInstances: readonly number[]): number | null {
      const safe = super.safeInstance(openInstances);
      return safe === null ? null : safe - instancesEarly;
    }
  };
}

/**
 * The definition of a bug, whose name is its key in the table. `breaks` is an older synonym of
 * `description`.
 */
type BugDefinition = Pick<Bug, 'invariants'> & Partial<Bug> & { readonly description?: string };

/** An empty list of optional features. Such a cluster replicates a single value. */
export const BASIC_CLUSTER: readonly (keyof Kind)[] = [];

/**
 * Builds the bugs for a cluster with these features. The defaults are three servers and any faults.
 */
export function defineBugs(
  features: readonly (keyof Kind)[],
  definitions: Readonly<Record<string, BugDefinition>>,
): Bug[] {
  const defaults = { leases: false, servers: 3, faults: null, skippedSaveSteps: [] };
  const featureFlags = Object.fromEntries(features.map((feature) => [feature, true]));
  return Object.entries(definitions).map(([name, definition]) => {
    const { description = '', replicaClass = PlainReplica, ...settings } = definition;
    const bug = {
      ...defaults,
      ...featureFlags,
      name,
      breaks: description,
      ...settings,
      replicaClass,
    };
    return { ...bug, broken: () => replicaClass };
  });
}

/** Each key is the name by which `--break` selects the bug. */
const REPLICA_BUGS = defineBugs(BASIC_CLUSTER, {
  'number-one-for-all': {
    description: 'every server uses the reserved number 1, not only the lease holder',
    invariants: [INVARIANT.adoptsAcceptedValue],
    faults: [FAULT.messageLoss, FAULT.highLatency, FAULT.partitions],
    leases: true,
    replicaClass: NumberOneForAll(MasterReplica),
  },
  'number-one-again': {
    description: 'a master uses the reserved number even where its acceptor has made a promise',
    invariants: [INVARIANT.adoptsAcceptedValue],
    leases: true,
    faults: [
      FAULT.extremeClockDrift,
      FAULT.machineSleeps,
      FAULT.wallClockJumps,
      FAULT.messageLoss,
      FAULT.partitions,
    ],
    replicaClass: class NumberOneAgain extends MasterReplica {
      /** Skips phase 1 even after a promise. */
      protected override drive(): void {
        if (this.isMaster) return this.assumeLeadership();
        super.drive();
      }
    },
  },
  'lease-from-attempt': {
    description: 'a lease counts from the last attempt to renew it, chosen or not',
    invariants: [INVARIANT.oneMaster, INVARIANT.adoptsAcceptedValue],
    leases: true,
    replicaClass: class LeaseFromTheAttempt extends MasterReplica {
      #lastAttemptMs = Number.NEGATIVE_INFINITY;

      override get isMaster(): boolean {
        const isOurs = this.chain.lease?.holder === this.uid;
        return isOurs && this.environment.clock.now() < this.#lastAttemptMs + HOLDER_WINDOW_MS;
      }

      /** Notes an attempt to get a lease. */
      protected override ask(message: PrepareOrAccept): void {
        const link = message.type === 'accept' ? message.proposalValue : this.nextLink();
        if (link !== null && 'lease' in link) this.#lastAttemptMs = this.environment.clock.now();
        super.ask(message);
      }
    },
  },
  'lease-by-timer': {
    description: 'a master considers its lease valid until a timer fires, however late',
    invariants: [INVARIANT.oneMaster, INVARIANT.adoptsAcceptedValue],
    leases: true,
    replicaClass: class LeaseByTimer extends MasterReplica {
      #holdsLease = false;
      #timer: Timer | null = null;

      override get isMaster(): boolean {
        return this.#holdsLease;
      }

      override stop(): void {
        this.#timer?.cancel();
        super.stop();
      }

      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (link === null || !isLease(link)) return;
        this.#timer?.cancel();
        this.#holdsLease = link.lease === this.uid;
        this.#timer = this.environment.clock.after(HOLDER_WINDOW_MS, () => {
          this.#holdsLease = false;
        });
      }
    },
  },
  'unknown-lease-is-free': {
    description: 'after a restart or a catch-up, a server ignores a lease of unknown age',
    invariants: [INVARIANT.oneMaster],
    leases: true,
    replicaClass: class UnknownLeaseIsFree extends MasterReplica {
      /** A lease's age is known only while the server applies the link that grants it. */
      #isApplyingLink = false;

      protected override advanced(link: Link | null): void {
        this.#isApplyingLink = link !== null;
        super.advanced(link);
        this.#isApplyingLink = false;
      }

      /** Starts to honour the lease that the chain names, but only if its age is known. */
      protected override startHonouringLease(): void {
        if (this.#isApplyingLink) super.startHonouringLease();
      }
    },
  },
  'promises-to-anybody': {
    description: 'a server promises to other proposers while it should honour a lease',
    invariants: [INVARIANT.oneMaster],
    leases: true,
    faults: [FAULT.extremeClockDrift, FAULT.partitions, FAULT.crashes],
    replicaClass: class PromisesToAnybody extends MasterReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        ReplicatedValue.prototype['receivePrepare'].call(this, from, message);
      }
    },
  },
  'reigns-while-handing-back': {
    description: 'a server stays master while it releases its lease',
    invariants: [INVARIANT.oneMaster, INVARIANT.correctReplies],
    firstSeed: 240, // earlier seeds do not expose the bug
    leases: true,
    faults: [FAULT.masterTransfers, FAULT.messageLoss, FAULT.partitions, FAULT.highLatency],
    replicaClass: class ReignsWhileHandingBack extends MasterReplica {
      override get isMaster(): boolean {
        return this.leaseLeftMs > 0;
      }
    },
  },
  'monotonic-clock-only': {
    description:
      'a master measures its lease only by the monotonic clock, which may stop during sleep',
    invariants: [INVARIANT.oneMaster],
    leases: true,
    faults: [FAULT.machineSleeps],
    replicaClass: withClock(MasterReplica, monotonicOnly),
  },
  'looks-only-when-asked': {
    description: 'an idle master does not read its clocks, and misses that one is set back',
    invariants: [INVARIANT.oneMaster],
    firstSeed: 510, // earlier seeds do not expose the bug
    leases: true,
    faults: [FAULT.machineSleeps, FAULT.wallClockJumps],
    replicaClass: withClock(MasterReplica, withoutPeriodicCheck),
  },
  'jump-keeps-lease': {
    description:
      'a master that catches up stays master, even if the chain names another one by now',
    invariants: [INVARIANT.sameState],
    leases: true,
    replicaClass: class JumpKeepsTheLease extends MasterReplica {
      /** Catches up by adopting another server's chain, but keeps this server's lease. */
      protected override jump(instanceNumber: number, chain: ChainState): void {
        const lease = this.isMaster ? this.chain.lease : chain.lease;
        super.jump(instanceNumber, { ...chain, lease });
      }
    },
  },
  'catch-up-without-requests': {
    description: 'a server that catches up does not learn which requests have taken effect',
    invariants: [INVARIANT.sameState],
    replicaClass: class CatchUpWithoutRequests extends PlainReplica {
      /** Catches up by adopting another server's chain, without its remembered requests. */
      protected override jump(instanceNumber: number, chain: ChainState): void {
        super.jump(instanceNumber, { ...chain, requests: [], forgottenUpTo: 0 });
      }
    },
  },
  'rebuilt-retransmission': {
    description: 'a retransmitted accept carries the current instance number, not the original one',
    invariants: [INVARIANT.adoptsAcceptedValue],
    replicaClass: class RebuiltRetransmission extends PlainReplica {
      #retransmitTimers: Timer[] = [];

      override stop(): void {
        for (const timer of this.#retransmitTimers) timer.cancel();
        super.stop();
      }

      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#repeat(message, this.#retransmitTimers.length);
        super.ask(message);
      }

      #repeat(message: PrepareOrAccept, index: number): void {
        this.#retransmitTimers[index] = this.environment.clock.after(RETRANSMIT_INTERVAL_MS, () => {
          this.#repeat(message, index);
          this.sendToPeers({ ...message, instanceNumber: this.instanceNumber });
        });
      }
    },
  },
  'repetition-is-news': {
    description: 'a server keeps waiting for a proposer that only retransmits and gets no answer',
    invariants: [INVARIANT.liveness],
    servers: 5,
    faults: [FAULT.faultyMinority],
    replicaClass: class RepetitionIsNews extends PlainReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        this.heard(from);
        super.receivePrepare(from, message);
      }

      protected override receiveAccept(from: Uid, message: Accept): void {
        this.heard(from);
        super.receiveAccept(from, message);
      }

      protected override receiveAccepted(from: Uid, message: Accepted): void {
        this.heard(from);
        super.receiveAccepted(from, message);
      }
    },
  },
  'empty-rounds': {
    description: 'after every timeout a server starts a round, although it found no accepted value',
    invariants: [INVARIANT.liveness],
    replicaClass: class EmptyRounds extends PlainReplica {
      protected override get mayBeUnfinished(): boolean {
        return true;
      }
    },
  },
  'forwards-without-id': {
    description: 'a master takes every copy of a forwarded value as a new value',
    invariants: [INVARIANT.correctReplies],
    leases: true,
    replicaClass: class ForwardsWithoutId extends MasterReplica {
      protected override receiveForward(_from: Uid, _request: RequestId, value: string): void {
        if (this.isMaster) this.submit(value);
      }
    },
  },
  'redirects-past-held-values': {
    description: 'a follower sends a client to the master while it still holds earlier values',
    invariants: [INVARIANT.correctReplies],
    leases: true,
    replicaClass: class RedirectsPastHeldValues extends MasterReplica {
      override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
        const refusal = this.reasonToRefuse();
        if (message.type !== 'request' || refusal === null)
          super.receiveFromClient(client, message);
        else this.refuseClient(client, message.requestId, refusal);
      }
    },
  },
  'forgetful-queue': {
    description: 'a value is forgotten when its instance chooses another one',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class ForgetfulQueue extends BackoffResolution(CatchUp(ReplicatedValue)) {
      #next: Link | null = null;

      override submit(value: string): void {
        super.submit(value);
        this.#next = { update: value, id: this.newLinkId() };
        this.#traceUpdate('queued', value);
        this.pursue();
      }

      protected override nextLink(): Link | null {
        return this.#next ?? super.nextLink();
      }

      /** Drops the value, whether it was chosen or not. */
      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (this.#next !== null && 'update' in this.#next) {
          this.#traceUpdate('chosen', this.#next.update);
        }
        this.#next = null;
      }

      #traceUpdate(what: 'queued' | 'chosen', value: string): void {
        const id = this.#next?.id ?? '';
        const waiting = what === 'queued' ? 1 : 0;
        this.environment.trace({ event: 'update', what, value, id, waiting, why: 'forgetful' });
      }
    },
  },
  'duplicates-take-effect': {
    description: 'a request that is chosen twice takes effect twice',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class DuplicatesTakeEffect extends RenamesRequests(PlainReplica) {
      protected override replacementId(): RequestId {
        // Build a request id (`<client>-<instance>-<counter>`) from a new link id
        // (`<server>-<random run id>-<counter>`). So every copy of a request gets a different id.
        const [, runId = '', counter] = this.newLinkId().split('-');
        return `${runId.padStart(16, '0')}-1-${counter}`;
      }
    },
  },
  'stamped-on-arrival': {
    description: 'a server puts its own current instance into the id of an arriving request',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.lateDatagrams, FAULT.manyClients],
    replicaClass: class StampsOnArrival extends RenamesRequests(PlainReplica) {
      protected override replacementId(requestId: RequestId): RequestId {
        const { client, number } = parseRequestId(requestId);
        return `${client}-${this.instanceNumber}-${number}`;
      }
    },
  },
  'stale-reads': {
    description: 'a read is answered from memory without a lease',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class StaleReads extends PlainReplica {
      protected override get mayReadMemory(): boolean {
        return true;
      }
    },
  },
  'proposes-once': {
    description: 'a value leaves the queue once it is proposed, chosen or not',
    invariants: [INVARIANT.liveness],
    replicaClass: class ProposesOnce extends PlainReplica {
      #proposed: LinkId | null = null;

      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#proposed = message.proposalValue.id;
        super.ask(message);
      }

      protected override reasonToDrop(link: Parameters<UpdateQueue['enqueue']>[0]): string | null {
        return link.id === this.#proposed ? 'it was proposed once' : super.reasonToDrop(link);
      }
    },
  },
  'answers-before-chosen': {
    description: 'a request is answered as chosen as soon as it waits in the queue',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class AnswersBeforeChosen extends PlainReplica {
      override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
        super.receiveFromClient(client, message);
        if (message.type !== 'request') return;
        const { requestId } = message;
        if (requestStatusOf(this.chain, requestId) !== 'new') return;
        const { instanceNumber } = this;
        this.environment.messenger.reply(client, { type: 'chosen', requestId, instanceNumber });
      }
    },
  },
  'anybody-answers': {
    description:
      'a server that is not master tells clients what is chosen before the master knows it',
    invariants: [INVARIANT.correctReplies],
    firstSeed: 1634, // earlier seeds do not expose the bug
    leases: true,
    replicaClass: class AnybodyAnswers extends MasterReplica {
      protected override get mayAnswer(): boolean {
        return true;
      }
    },
  },
  amnesia: {
    description: 'a server that has lost its disk keeps voting',
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks],
    replicaClass: class Amnesia extends PlainReplica {
      override get isAllowedToVote(): boolean {
        return true;
      }
    },
  },
  'asks-too-few': {
    description: 'a server that has lost its disk polls too few peers before it votes again',
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.partitions, FAULT.messageLoss],
    replicaClass: class AsksTooFew extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return safeInstance(openInstances, this.quorum - 1);
      }
    },
  },
  'asks-itself': {
    description: 'a server that has lost its disk counts itself among the peers that it polls',
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.partitions, FAULT.messageLoss],
    replicaClass: class AsksItself extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return super.safeInstance([...openInstances, this.instanceNumber]);
      }
    },
  },
  'votes-in-that-too': {
    description:
      "after losing its disk, a server votes from its peers' highest undecided instance on",
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.messageLoss],
    replicaClass: votesTooSoon(2),
  },
  'votes-in-the-next': {
    description:
      "after losing its disk, a server votes from one past its peers' highest undecided instance",
    invariants: [INVARIANT.promisesOnlyGrow],
    firstSeed: 153, // earlier seeds do not expose the bug
    faults: [FAULT.lostDisks, FAULT.highLatency, FAULT.messageLoss],
    replicaClass: votesTooSoon(1),
  },
  'no-directory-sync': {
    description: 'the directory is not synced after the rename, so a power cut can undo it',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: ['sync directory'],
  },
  'no-file-sync': {
    description: 'the new state file is not synced before it replaces the old one',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: ['sync'],
  },
  'no-checksum': {
    description: 'a damaged state file is trusted',
    invariants: [INVARIANT.promisesOnlyGrow, INVARIANT.sameState],
    faults: [FAULT.bitFlips],
    skippedSaveSteps: ['checksum'],
  },
  'mode-unsaid': {
    description: 'servers with leases and servers without them accept messages from each other',
    invariants: [INVARIANT.oneMaster, INVARIANT.correctReplies],
    leases: true,
    faults: [FAULT.mismatchedLeaseFlags, FAULT.partitions],
    replicaClass: class ModeUnsaid extends MasterReplica {
      override get cluster(): string {
        return clusterName(this.uids, /* hasLeases */ false);
      }
    },
  },
  'every-number': {
    description: 'a proposal number is trusted, however far it is above every number seen',
    invariants: [INVARIANT.liveness],
    faults: [FAULT.forgedMessages],
    replicaClass: class BelievesEveryNumber extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type === 'catchup' && super.isImplausible(message);
      }
    },
  },
  'doubts-for-ever': {
    description: 'a proposal number that was rejected once as too high is rejected forever',
    invariants: [INVARIANT.liveness],
    faults: [FAULT.forgedMessages, FAULT.faultyMinority],
    replicaClass: class DoubtsForEver extends PlainReplica {
      #highestTrusted = RESERVED_NUMBER;

      protected override isImplausible(message: PeerMessage): boolean {
        if (!isInstanceMessage(message) || message.instanceNumber !== this.instanceNumber) {
          return super.isImplausible(message);
        }
        const number = highestNumberIn(message);
        const highest = Math.max(this.#highestTrusted, this.acceptorState.promisedId?.number ?? 0);
        if (number > highest + MAX_NUMBER_LEAP) return true;
        this.#highestTrusted = Math.max(highest, number);
        return false;
      }

      protected override advanced(link: Link | null): void {
        this.#highestTrusted = RESERVED_NUMBER;
        super.advanced(link);
      }
    },
  },
  'every-instance': {
    description: 'a replica jumps to any instance, however far ahead',
    invariants: [INVARIANT.stability],
    faults: [FAULT.forgedMessages],
    replicaClass: class BelievesEveryInstance extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type !== 'catchup' && super.isImplausible(message);
      }
    },
  },
});

/**
 * The settings that expose some bugs of `roles.ts`. The bug `first-value` has an effect only if
 * two promises report different accepted values, the older one first. Three acceptors suffice for
 * that, but it is more likely to happen in a random run with seven.
 */
const EXPOSED_BY: Readonly<Record<string, Partial<Bug>>> = {
  'first-value': { servers: 7, faults: [FAULT.messageLoss, FAULT.highLatency, FAULT.duplication] },
  // No crashes: a restart would reject the state file, and expose the bug in another way.
  'lax-acceptor': { faults: [FAULT.messageLoss, FAULT.highLatency] },
};

const ROLE_BUGS = BROKEN_RULES.flatMap((rules) => {
  const { name, breaks, inRuns } = rules;
  const invariants = [inRuns ?? rules.invariant];
  const replicaClass = withRules(PlainReplica, rules);
  const definition = { description: breaks, invariants, replicaClass, ...EXPOSED_BY[name] };
  return defineBugs(BASIC_CLUSTER, { [name]: definition });
});

/** All bugs of the server that replicates a single value. */
export const BASIC_SERVER_BUGS: readonly Bug[] = [...ROLE_BUGS, ...REPLICA_BUGS];
