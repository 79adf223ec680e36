/**
 * Broken on purpose: layers that each break one rule of a whole replica. Compare `roles.ts`, which
 * breaks the rules of a single instance.
 *
 * A *break* is a deliberate bug. In each definition, `breaks` describes it, and `invariants` lists
 * those that it may violate first. A *link* is an entry of the chain (the replicated log), and the
 * *reserved number* is proposal number 1, with which a master skips phase 1.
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
import { highestNumberIn, MAX_NUMBER_LEAP } from '../../../trouble/plausibility.ts';
import { safeInstance } from '../../../trouble/rejoin-strategy.ts';
import type { UpdateQueue } from '../../../update-queue.ts';
import type { SkippableStep } from '../disk.ts';
import type { ReplicaClass } from '../machine.ts';
import { MasterReplica, PlainReplica } from '../replicas.ts';
import type { Variant } from '../run.ts';
import type { Fault } from '../schedule.ts';
import { BROKEN_RULES, type Rules } from './roles.ts';

/** The simulator detects each break in fewer seeds than this. */
export const MAX_SEEDS_PER_BUG = 3_000;

/** A deliberate bug, the configuration that exposes it, and the violations to expect. */
export interface Bug extends Variant {
  readonly name: string;
  /** What is wrong, in one sentence. */
  readonly breaks: string;
  /** The invariants that may be violated first. */
  readonly invariants: readonly number[];
  readonly servers: number;
  /** The faults that expose it; null if any mix does. */
  readonly faults: readonly Fault[] | null;
  /** The seed to start from, if the earlier ones take long and show nothing. The default is 1. */
  readonly firstSeed?: number;
  readonly replicaClass: ReplicaClass;
  readonly skippedSaveSteps: readonly SkippableStep[];
}

/** Returns a subclass of the correct replica that uses the roles and environment of `rules`. */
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

/** Every server uses number 1, whether or not the chain names it as lease holder. */
export function NumberOneForAll<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class NumberOneForAll extends Base {
    /** Starts a round. `assumeLeadership` skips phase 1. */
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
 * Returns a replica class that starts to vote `instancesEarly` instances before the first safe one.
 */
function votesTooSoon(instancesEarly: number) {
  return class VotesTooSoon extends PlainReplica {
    /**
     * Returns the first instance in which to vote after a disk loss, given the peers' open ones.
     */
    protected override safeInstance(openInstances: readonly number[]): number | null {
      const safe = super.safeInstance(openInstances);
      return safe === null ? null : safe - instancesEarly;
    }
  };
}

/** The definition of a break. Its name is its key in the table. */
type BreakDefinition = Pick<Bug, 'breaks' | 'invariants'> & Partial<Bug>;

/** Builds the breaks for one kind of cluster. The defaults are three servers and any faults. */
export function defineBugs(
  kind: readonly (keyof Kind)[],
  rules: Readonly<Record<string, BreakDefinition>>,
): Bug[] {
  const defaults = { leases: false, servers: 3, faults: null, skippedSaveSteps: [] };
  const traits = Object.fromEntries(kind.map((trait) => [trait, true]));
  return Object.entries(rules).map(([name, { replicaClass = PlainReplica, ...rule }]) => {
    return { ...defaults, ...traits, name, ...rule, replicaClass, broken: () => replicaClass };
  });
}

const LAYER_BREAKS = defineBugs([], {
  'number-one-for-all': {
    breaks: 'every server uses the reserved number 1, not only the lease holder',
    invariants: [12],
    faults: ['loss', 'delay', 'cuts'],
    leases: true,
    replicaClass: NumberOneForAll(MasterReplica),
  },
  'number-one-again': {
    breaks: 'a master uses the reserved number even where its acceptor has made a promise',
    invariants: [12],
    leases: true,
    faults: ['wild clocks', 'sleeps', 'clocks', 'loss', 'cuts'],
    replicaClass: class NumberOneAgain extends MasterReplica {
      /** Starts a round, and skips phase 1 even after a promise. */
      protected override drive(): void {
        if (this.isMaster) return this.assumeLeadership();
        super.drive();
      }
    },
  },
  'lease-from-attempt': {
    breaks: 'a lease counts from the last attempt to renew it, chosen or not',
    invariants: [8, 12],
    leases: true,
    replicaClass: class LeaseFromTheAttempt extends MasterReplica {
      #lastAttemptMs = Number.NEGATIVE_INFINITY;

      override get isMaster(): boolean {
        const isOurs = this.chain.lease?.holder === this.uid;
        return isOurs && this.environment.clock.now() < this.#lastAttemptMs + HOLDER_WINDOW_MS;
      }

      /** Sends a prepare or an accept to all acceptors, and notes an attempt to get a lease. */
      protected override ask(message: PrepareOrAccept): void {
        const link = message.type === 'accept' ? message.proposalValue : this.nextLink();
        if (link !== null && 'lease' in link) this.#lastAttemptMs = this.environment.clock.now();
        super.ask(message);
      }
    },
  },
  'lease-by-timer': {
    breaks: 'a master believes in its lease until a timer fires, however late',
    invariants: [8, 12],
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

      /** Called when the next instance opens: after `link` or, if null, after a catch-up. */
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
    breaks: 'after a restart or a catch-up, a lease of unknown age does not bind the server',
    invariants: [8],
    leases: true,
    replicaClass: class UnknownLeaseIsFree extends MasterReplica {
      /** True while it applies the link that grants a lease, so that the lease's age is known. */
      #isFresh = false;

      protected override advanced(link: Link | null): void {
        this.#isFresh = link !== null;
        super.advanced(link);
        this.#isFresh = false;
      }

      /** Starts to honour the lease that the chain names, but only if its age is known. */
      protected override startHonouringLease(): void {
        if (this.#isFresh) super.startHonouringLease();
      }
    },
  },
  'promises-to-anybody': {
    breaks: 'a server bound by a lease promises to others, and only waits before its own rounds',
    invariants: [8],
    leases: true,
    faults: ['wild clocks', 'cuts', 'crashes'],
    replicaClass: class PromisesToAnybody extends MasterReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        ReplicatedValue.prototype['receivePrepare'].call(this, from, message);
      }
    },
  },
  'reigns-while-handing-back': {
    breaks: 'a server stays master while it returns its lease',
    invariants: [8, 9],
    leases: true,
    faults: ['transfers', 'loss', 'cuts', 'delay'],
    replicaClass: class ReignsWhileHandingBack extends MasterReplica {
      override get isMaster(): boolean {
        return this.leaseLeftMs > 0;
      }
    },
  },
  'monotonic-clock-only': {
    breaks: 'a master measures its lease only by the monotonic clock, which may stop during sleep',
    invariants: [8],
    leases: true,
    faults: ['sleeps'],
    replicaClass: withClock(MasterReplica, monotonicOnly),
  },
  'looks-only-when-asked': {
    breaks: 'an idle master does not read its clocks, and misses that one is set back',
    invariants: [8],
    leases: true,
    faults: ['sleeps', 'clocks'],
    replicaClass: withClock(MasterReplica, withoutPeriodicCheck),
  },
  'jump-keeps-lease': {
    breaks: 'a master that catches up stays master, even if the chain names another one by now',
    invariants: [11],
    leases: true,
    replicaClass: class JumpKeepsTheLease extends MasterReplica {
      /** Catches up by adopting another server's chain, but keeps its own lease. */
      protected override jump(instanceNumber: number, chain: ChainState): void {
        const lease = this.isMaster ? this.chain.lease : chain.lease;
        super.jump(instanceNumber, { ...chain, lease });
      }
    },
  },
  'catch-up-without-requests': {
    breaks: 'a server that catches up does not learn which requests have taken effect',
    invariants: [11],
    replicaClass: class CatchUpWithoutRequests extends PlainReplica {
      /** Catches up by adopting another server's chain, without its deduplication table. */
      protected override jump(instanceNumber: number, chain: ChainState): void {
        super.jump(instanceNumber, { ...chain, requests: [], forgottenUpTo: 0 });
      }
    },
  },
  'rebuilt-retransmission': {
    breaks: 'a repeated question is built from the current state, not from the original',
    invariants: [12],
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
    breaks: 'a server keeps waiting for a proposer that only retransmits and gets no answer',
    invariants: [10],
    servers: 5,
    faults: ['bad minority'],
    replicaClass: class RepetitionIsNews extends PlainReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        // `heard` restarts the timer after which this server would take over.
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
    breaks: 'a server that has found nothing to finish takes over again after every silence',
    invariants: [10],
    replicaClass: class EmptyRounds extends PlainReplica {
      /** Whether silence in the open instance is a reason to take over. */
      protected override get mayBeUnfinished(): boolean {
        return true;
      }
    },
  },
  'forwards-without-id': {
    breaks: 'a master takes every copy of a forwarded value as a new value',
    invariants: [9],
    leases: true,
    replicaClass: class ForwardsWithoutId extends MasterReplica {
      protected override receiveForward(_from: Uid, _request: RequestId, value: string): void {
        if (this.isMaster) this.submit(value);
      }
    },
  },
  'forgetful-queue': {
    breaks: 'a value is forgotten when its instance chooses another one',
    invariants: [9],
    replicaClass: class ForgetfulQueue extends BackoffResolution(CatchUp(ReplicatedValue)) {
      #next: Link | null = null;

      override submit(value: string): void {
        super.submit(value);
        this.#next = { update: value, id: this.newLinkId() };
        this.#traceUpdate('queued', value);
        // Start a round if none is in progress.
        this.pursue();
      }

      /** Returns the link to propose next. */
      protected override nextLink(): Link | null {
        return this.#next ?? super.nextLink();
      }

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
    breaks: 'a request that is chosen twice takes effect twice',
    invariants: [9],
    replicaClass: class DuplicatesTakeEffect extends RenamesRequests(PlainReplica) {
      protected override replacementId(): RequestId {
        // A link id is `UID-RUN-NUMBER`, so every copy of a request gets a new id.
        const [, run = '', number] = this.newLinkId().split('-');
        return `${run.padStart(16, '0')}-1-${number}`;
      }
    },
  },
  'stamped-on-arrival': {
    breaks: 'a request counts as made when a server hears it, not when its client made it',
    invariants: [9],
    faults: ['lateness', 'crowds'],
    replicaClass: class StampsOnArrival extends RenamesRequests(PlainReplica) {
      protected override replacementId(requestId: RequestId): RequestId {
        const { client, number } = parseRequestId(requestId);
        return `${client}-${this.instanceNumber}-${number}`;
      }
    },
  },
  'stale-reads': {
    breaks: 'a read is answered from memory without a lease',
    invariants: [9],
    replicaClass: class StaleReads extends PlainReplica {
      protected override get mayReadMemory(): boolean {
        return true;
      }
    },
  },
  'proposes-once': {
    breaks: 'a value leaves the queue once it is proposed, chosen or not',
    invariants: [10],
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
    breaks: 'a request is answered as chosen as soon as it waits in the queue',
    invariants: [9],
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
    breaks: 'a server that is not master tells clients what is chosen before the master knows it',
    invariants: [9],
    leases: true,
    replicaClass: class AnybodyAnswers extends MasterReplica {
      /** Whether this server may tell a client what is chosen. */
      protected override get mayAnswer(): boolean {
        return true;
      }
    },
  },
  amnesia: {
    breaks: 'a server that has lost its disk keeps voting',
    invariants: [5],
    faults: ['lost disks'],
    replicaClass: class Amnesia extends PlainReplica {
      override get canVote(): boolean {
        return true;
      }
    },
  },
  'asks-too-few': {
    breaks: 'a server that has lost its disk asks one server fewer than a quorum',
    invariants: [5],
    faults: ['lost disks', 'cuts', 'loss'],
    replicaClass: class AsksTooFew extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return safeInstance(openInstances, this.quorum - 1);
      }
    },
  },
  'asks-itself': {
    breaks: 'a server that has lost its disk counts itself in the quorum that it asks',
    invariants: [5],
    faults: ['lost disks', 'cuts', 'loss'],
    replicaClass: class AsksItself extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return super.safeInstance([...openInstances, this.instanceNumber]);
      }
    },
  },
  'votes-in-that-too': {
    breaks: 'after losing its disk, a server votes from the highest open instance that it hears of',
    invariants: [5],
    faults: ['lost disks', 'loss'],
    replicaClass: votesTooSoon(2),
  },
  'votes-in-the-next': {
    breaks: 'after losing its disk, a server votes from the instance after that one',
    invariants: [5],
    faults: ['lost disks', 'delay', 'loss'],
    replicaClass: votesTooSoon(1),
  },
  'no-directory-sync': {
    breaks: 'the directory is not synced after the rename, so a power cut can undo it',
    invariants: [6],
    skippedSaveSteps: ['sync directory'],
  },
  'no-file-sync': {
    breaks: 'the new state file is not synced before it replaces the old one',
    invariants: [6],
    skippedSaveSteps: ['sync'],
  },
  'no-checksum': {
    breaks: 'a damaged state file is trusted',
    invariants: [5, 11],
    faults: ['bit flips'],
    skippedSaveSteps: ['checksum'],
  },
  'mode-unsaid': {
    breaks: 'servers with leases and servers without them accept messages from each other',
    invariants: [8, 9],
    leases: true,
    faults: ['mixed flags', 'cuts'],
    replicaClass: class ModeUnsaid extends MasterReplica {
      override get cluster(): string {
        return clusterName(this.uids, false);
      }
    },
  },
  'every-number': {
    breaks: 'a proposal number is trusted, however far it is above every number seen',
    invariants: [10],
    faults: ['forgeries'],
    replicaClass: class BelievesEveryNumber extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type === 'catchup' && super.isImplausible(message);
      }
    },
  },
  'doubts-for-ever': {
    breaks: 'a proposal number that was rejected once as too high is rejected forever',
    invariants: [10],
    faults: ['forgeries', 'bad minority'],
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
    breaks: 'a replica jumps to any instance, however far ahead',
    invariants: [2],
    faults: ['forgeries'],
    replicaClass: class BelievesEveryInstance extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type !== 'catchup' && super.isImplausible(message);
      }
    },
  },
});

/**
 * Settings that expose role breaks. `first-value` needs two accepted values reported in the wrong
 * order, and therefore many acceptors.
 */
const EXPOSED_BY: Readonly<Record<string, Partial<Bug>>> = {
  'first-value': { servers: 7, faults: ['loss', 'delay', 'duplication'] },
  // No crashes: a restart would reject the state file, and expose the bug in another way.
  'lax-acceptor': { faults: ['loss', 'delay'] },
};

const ROLE_BREAKS = BROKEN_RULES.flatMap((rules) => {
  const { name, breaks, invariant, inRuns = invariant } = rules;
  const replicaClass = withRules(PlainReplica, rules);
  const rule = { breaks, invariants: [inRuns], replicaClass, ...EXPOSED_BY[name] };
  return defineBugs([], { [name]: rule });
});

/** All breaks that a simulated cluster can be given, by name. */
export const BASIC_SERVER_BUGS: readonly Bug[] = [...ROLE_BREAKS, ...LAYER_BREAKS];
