/**
 * Broken on purpose: leaderless (EPaxos) servers, each with a known implementation mistake.
 *
 * A *break* is a deliberate bug. In each definition, `breaks` describes it, and `invariants` lists
 * those that it may violate first. The *owner* of an instance is the server that proposed its
 * command.
 */

import type { InstanceState, LeaderlessInstance } from '../../../beyond/leaderless/instance.ts';
import { ConflictIndex } from '../../../beyond/leaderless/interference.ts';
import type { Leaderless } from '../../../beyond/leaderless/leaderless.ts';
import type { EpaxosLink } from '../../../beyond/leaderless/links.ts';
import type { PreAcceptRecord } from '../../../beyond/leaderless/messages.ts';
import type { Link } from '../../../chain.ts';
import type { NackMessage, PrepareMessage, PromiseMessage } from '../../../composable-paxos.ts';
import type { Constructor } from '../../../replicated-value.ts';
import { SmallLeaderlessReplica } from '../replicas.ts';
import { type Bug, defineBugs } from './layers.ts';

type InstanceClass = typeof LeaderlessInstance;
/** A mixin that adds the bug to a replica class of the simulator or of the explorer. */
type BugMixin = (Base: Constructor<Leaderless>) => Constructor<Leaderless>;

/** Returns a mixin that replaces the replica's instance class with a broken one. */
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

/** A conflict index that forgets a command once it is executed, though others may not know it. */
class ForgetfulConflictIndex extends ConflictIndex {
  /** Records that a command was executed, and then drops the record of its instance. */
  override recordExecution(...args: Parameters<ConflictIndex['recordExecution']>): number {
    const version = super.recordExecution(...args);
    this.resetToBarrier({ number: 0, version });
    return version;
  }
}

/** A deliberate bug of leaderless servers, for both the simulator and the explorer. */
export interface LeaderlessBug extends Pick<Bug, 'name' | 'breaks' | 'invariants'> {
  /** Adds the bug to a replica class. */
  readonly breaking: BugMixin;
  readonly faults?: Bug['faults'];
  readonly servers?: number;
}

export const LEADERLESS_BUG_MIXINS: readonly LeaderlessBug[] = [
  {
    name: 'names-nothing',
    breaks: 'a server reports no dependencies for a command',
    invariants: [9, 13],
    breaking: withInstances(
      (Base) =>
        class NamesNothing extends Base {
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
    breaks: 'without a leader, any quorum counts as a fast quorum',
    invariants: [2, 13],
    servers: 5,
    breaking: withInstances(
      (Base) =>
        class SmallFastQuorum extends Base {
          /** The number of servers that may be missing from a fast quorum. */
          override get fastQuorumSlack(): number {
            return this.servers - this.proposer.quorum;
          }
        },
    ),
  },
  {
    name: 'proposes-what-it-saw',
    breaks: 'a server that recovers an instance proposes the command as it saw it',
    invariants: [2, 9, 13],
    breaking: withInstances(
      (Base) =>
        class ProposesWhatItSaw extends Base {
          /**
           * Picks the value to propose in a recovery. `seen` is this server's own reply in phase 1.
           */
          override recoverValue(noOp: EpaxosLink): EpaxosLink {
            return this.preAcceptRecord?.link ?? noOp;
          }
        },
    ),
  },
  {
    name: 'forgets-accepted',
    breaks: 'a promise reports the answer of phase 1, and not what was accepted since',
    invariants: [1, 2],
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
    breaks: 'an owner that has promised goes on as if it had not',
    invariants: [1, 2, 5],
    breaking: withInstances(
      (Base) =>
        class OwnerGoesOn extends Base {
          override get hasPromised(): boolean {
            return this.acceptor.state.acceptedId !== null;
          }
        },
    ),
  },
  {
    name: 'forgets-carried-out',
    breaks: 'a server omits dependencies that it has already executed',
    invariants: [9, 13],
    breaking: (Base) =>
      class ForgetsCarriedOut extends Base {
        /** The conflict index, from which dependencies are computed. */
        protected override readonly conflictIndex = new ForgetfulConflictIndex();
      },
  },
  {
    name: 'unsaved-choice',
    breaks: 'an owner does not save what a fast quorum has chosen',
    invariants: [1, 2, 9, 13],
    breaking: (Base) =>
      class UnsavedChoice extends Base {
        /** Returns the part of an instance that is saved to disk. */
        protected override stateOf(instance: LeaderlessInstance): InstanceState {
          return { ...instance.state, chosen: null };
        }
      },
  },
  {
    name: 'unsaved-answers',
    breaks: 'answers of phase 1 are not saved',
    invariants: [1, 2, 4, 9, 13],
    breaking: (Base) =>
      class UnsavedAnswers extends Base {
        protected override stateOf(instance: LeaderlessInstance): InstanceState {
          // `seen` is this server's reply to the pre-accept.
          return { ...instance.state, seen: null };
        }
      },
  },
  {
    name: 'never-recovers',
    breaks: 'no server finishes the instance of a dead owner',
    invariants: [10],
    breaking: (Base) =>
      class NeverRecovers extends Base {
        protected override recover(): void {}
      },
  },
  {
    name: 'believes-any-number',
    breaks: 'without a leader, a proposal number is trusted, however high it is',
    invariants: [10],
    faults: ['forgeries'],
    breaking: withInstances(
      (Base) =>
        class BelievesAnyNumber extends Base {
          /** Validates a message. Null means that it is plausible. */
          override whyImplausible(): null {
            return null;
          }
        },
    ),
  },
];

export const LEADERLESS_BUGS = LEADERLESS_BUG_MIXINS.flatMap(
  ({ breaking: addBug, name, ...rule }) => {
    return defineBugs(['leaderless'], {
      [name]: { ...rule, replicaClass: addBug(SmallLeaderlessReplica) },
    });
  },
);
