/** Broken on purpose: leaderless servers, each with a known implementation mistake. */

import type { Link } from '../../chain.ts';
import type { NackMessage, PrepareMessage, PromiseMessage } from '../../composable-paxos.ts';
import type { InstanceState, LeaderlessInstance } from '../../epaxos/instance.ts';
import { ConflictIndex } from '../../epaxos/interference.ts';
import type { Leaderless } from '../../epaxos/leaderless.ts';
import type { EpaxosLink } from '../../epaxos/links.ts';
import type { PreAcceptRecord } from '../../epaxos/messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { SmallLeaderlessReplica } from '../world/replicas.ts';
import { type Bug, defineBugs } from './bug.ts';

const NO_INSTANCE = 0;

type InstanceClass = typeof LeaderlessInstance;
/** A layer that adds the bug to a replica class of the simulator or of the model checker. */
type BugMixin = (Base: Constructor<Leaderless>) => Constructor<Leaderless>;

/** Returns a layer that replaces the replica's instance class with a broken one. */
function withInstances(addBug: (Base: InstanceClass) => InstanceClass): BugMixin {
  const brokenClasses = new Map<InstanceClass, InstanceClass>();
  return (Base) =>
    class BrokenInstances extends Base {
      protected override get instanceClass(): InstanceClass {
        const correctClass = super.instanceClass;
        const brokenClass = brokenClasses.get(correctClass) ?? addBug(correctClass);
        brokenClasses.set(correctClass, brokenClass);
        return brokenClass;
      }
    };
}

/**
 * A conflict index that forgets a command once this server has executed it, although other servers
 * may not have executed it yet.
 */
class ForgetfulConflictIndex extends ConflictIndex {
  override recordExecution(...args: Parameters<ConflictIndex['recordExecution']>): number {
    const version = super.recordExecution(...args);
    // Depending on a barrier replaces depending on everything executed before it. Resetting to a
    // barrier that does not exist leaves later commands with no dependency on any executed one.
    this.resetToBarrier({ number: NO_INSTANCE, version });
    return version;
  }
}

/** A deliberate bug of leaderless servers, for both the simulator and the model checker. */
export interface LeaderlessBug
  extends Pick<Bug, 'name' | 'description' | 'invariants' | 'firstSeed'> {
  /** Adds the bug to a replica class. */
  readonly breaking: BugMixin;
  /** The faults that the simulator injects; by default, random ones. */
  readonly faults?: Bug['faults'];
  /** The cluster size that the bug needs, if the default does not expose it. */
  readonly servers?: number;
}

/** All deliberate bugs of leaderless servers. Each `name` is an argument of `--break`. */
export const LEADERLESS_BUG_MIXINS: readonly LeaderlessBug[] = [
  {
    name: 'names-nothing',
    description: 'a server reports no dependencies for a command',
    invariants: [INVARIANT.correctReplies, INVARIANT.sameExecutionOrder],
    breaking: withInstances(
      (Base) =>
        class ReportsNoDependencies extends Base {
          /**
           * Handles a pre-accept (phase 1), but ignores the dependencies that this server knows.
           */
          override receivePreAccept(link: EpaxosLink): PreAcceptRecord {
            return super.receivePreAccept(link, []);
          }
        },
    ),
  },
  {
    name: 'small-fast-quorum',
    description: 'without a leader, any quorum counts as a fast quorum',
    invariants: [INVARIANT.stability, INVARIANT.sameExecutionOrder],
    servers: 5,
    breaking: withInstances(
      (Base) =>
        class SmallFastQuorum extends Base {
          /** Lets any majority count as a fast quorum. */
          override get fastQuorumSlack(): number {
            return this.servers - this.proposer.quorum;
          }
        },
    ),
  },
  {
    name: 'proposes-what-it-saw',
    description: 'a server that recovers an instance proposes only its own pre-accept reply',
    firstSeed: 5,
    invariants: [INVARIANT.stability, INVARIANT.correctReplies, INVARIANT.sameExecutionOrder],
    breaking: withInstances(
      (Base) =>
        class ProposesWhatItSaw extends Base {
          /**
           * Proposes this server's own pre-accept reply, and ignores those of the other servers.
           */
          override recoverValue(noOp: EpaxosLink): EpaxosLink {
            return this.preAcceptRecord?.link ?? noOp;
          }
        },
    ),
  },
  {
    name: 'forgets-accepted',
    description: 'a promise reports the pre-accept reply, and not what was accepted since',
    firstSeed: 10,
    invariants: [INVARIANT.agreement, INVARIANT.stability],
    breaking: withInstances(
      (Base) =>
        class ForgetsAccepted extends Base {
          override receivePrepare(
            message: PrepareMessage,
          ): (PromiseMessage<Link> & { readonly seen: PreAcceptRecord | null }) | NackMessage {
            const answer = super.receivePrepare(message);
            if (answer.type === 'nack') return answer;
            return {
              ...answer,
              lastAcceptedId: null,
              lastAcceptedValue: null,
              seen: this.preAcceptRecord,
            };
          }
        },
    ),
  },
  {
    name: 'owner-goes-on',
    description: 'an owner stays on the fast path after it has promised a higher proposal id',
    invariants: [INVARIANT.agreement, INVARIANT.stability, INVARIANT.promisesOnlyGrow],
    breaking: withInstances(
      (Base) =>
        class IgnoresOwnPromise extends Base {
          /** Reports a promise only if this server has also accepted a value. */
          override get hasPromised(): boolean {
            return this.acceptor.state.acceptedId !== null;
          }
        },
    ),
  },
  {
    name: 'forgets-carried-out',
    description: 'a server omits dependencies that it has already executed',
    invariants: [INVARIANT.correctReplies, INVARIANT.sameExecutionOrder],
    breaking: (Base) =>
      class ForgetsCarriedOut extends Base {
        protected override readonly conflictIndex = new ForgetfulConflictIndex();
      },
  },
  {
    name: 'unsaved-choice',
    description: 'an owner does not save what a fast quorum has chosen',
    invariants: [
      INVARIANT.agreement,
      INVARIANT.stability,
      INVARIANT.correctReplies,
      INVARIANT.sameExecutionOrder,
    ],
    breaking: (Base) =>
      class UnsavedChoice extends Base {
        protected override stateOf(instance: LeaderlessInstance): InstanceState {
          return { ...instance.state, chosen: null };
        }
      },
  },
  {
    name: 'unsaved-answers',
    description: 'pre-accept replies are not saved',
    invariants: [
      INVARIANT.agreement,
      INVARIANT.stability,
      INVARIANT.oneValuePerId,
      INVARIANT.correctReplies,
      INVARIANT.sameExecutionOrder,
    ],
    breaking: (Base) =>
      class UnsavedAnswers extends Base {
        protected override stateOf(instance: LeaderlessInstance): InstanceState {
          return { ...instance.state, seen: null };
        }
      },
  },
  {
    name: 'never-recovers',
    description: 'no server recovers the instance of a dead owner',
    invariants: [INVARIANT.liveness],
    breaking: (Base) =>
      class NeverRecovers extends Base {
        protected override recover(): void {}
      },
  },
  {
    name: 'believes-any-number',
    description: 'without a leader, a proposal number is trusted, however high it is',
    invariants: [INVARIANT.liveness],
    firstSeed: 97, // earlier seeds do not expose the bug
    faults: [FAULT.forgedMessages],
    breaking: withInstances(
      (Base) =>
        class TrustsAnyNumber extends Base {
          /** Considers every message plausible. */
          override whyImplausible(): null {
            return null;
          }
        },
    ),
  },
];

export const LEADERLESS_BUGS = LEADERLESS_BUG_MIXINS.flatMap(({ breaking, name, ...settings }) => {
  return defineBugs(['leaderless'], {
    [name]: { ...settings, replicaClass: breaking(SmallLeaderlessReplica) },
  });
});
