/** Broken on purpose: replicas that break a rule of master leases. */
import { type ChainState, isLease, type Link } from '../../../chain.ts';
import { RESERVED_NUMBER, type Uid } from '../../../composable-paxos.ts';
import type { Clock, Environment, Timer } from '../../../environment.ts';
import { CLOCK_POLL_MS, HOLDER_WINDOW_MS } from '../../../master-strategy.ts';
import type { PeerMessage, Prepare, PrepareOrAccept } from '../../../messages.ts';
import { type Constructor, ReplicatedValue } from '../../../replicated-value.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../../schedules/fault-names.ts';
import type { ReplicaClass } from '../../world/machine.ts';
import { MasterReplica } from '../../world/replicas.ts';
import { BASIC_CLUSTER, defineBugs } from '../bug.ts';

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

export const LEASE_BUGS = defineBugs(BASIC_CLUSTER, {
  'number-one-for-all': {
    description: 'every server uses the reserved number 1, not only the lease holder',
    invariants: [INVARIANT.adoptsAcceptedValue],
    faults: [FAULT.messageLoss, FAULT.highLatency, FAULT.partitions],
    leases: true,
    replicaClass: NumberOneForAll(MasterReplica),
  },
  'number-one-again': {
    description: 'a master uses the reserved number even where its acceptor has made a promise',
    firstSeed: 20,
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
  'lease-from-result': {
    description:
      'a master counts its lease from when it learned the result, not from when it asked',
    firstSeed: 24,
    invariants: [INVARIANT.oneMaster, INVARIANT.correctReplies],
    leases: true,
    faults: [FAULT.fadingConnections],
    replicaClass: class LeaseFromTheResult extends MasterReplica {
      #isMuted = false;

      /** A lease counts from its request. So repeat the request now, but send it nowhere. */
      protected override advanced(link: Link | null): void {
        if (link !== null && isLease(link) && link.lease === this.uid) {
          const { instanceNumber, uid } = this;
          const proposalId = { number: RESERVED_NUMBER, uid };
          this.#isMuted = true;
          this.ask({ type: 'accept', instanceNumber, proposalId, proposalValue: link });
          this.#isMuted = false;
        }
        super.advanced(link);
      }

      protected override sendToPeers(message: PeerMessage): void {
        if (!this.#isMuted) super.sendToPeers(message);
      }

      override receive(from: Uid, message: PeerMessage): void {
        if (!this.#isMuted) super.receive(from, message);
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
    firstSeed: 7,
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
    firstSeed: 84,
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
    firstSeed: 13,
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
    firstSeed: 5,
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
});
