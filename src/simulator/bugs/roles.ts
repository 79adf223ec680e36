/**
 * Broken on purpose: proposers, acceptors and learners that each break one rule of Paxos. Each bug
 * is listed with the invariant that it violates. These roles show that the checkers work. They are
 * also exercises: guess the failing schedule before the model checker or the simulator prints it.
 */

import type { Link } from '../../chain.ts';
import {
  type AcceptedMessage,
  type AcceptMessage,
  Acceptor,
  type AcceptorState,
  Learner,
  PaxosInstance,
  type PromiseMessage,
  Proposer,
  type Uid,
} from '../../composable-paxos.ts';
import type { Environment } from '../../environment.ts';
import { unsealStorage } from '../../helpers/checked-storage.ts';
import { messengerWith } from '../../store/messenger-with.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';

/** Creates the roles of one server for a fresh or a restored instance of Paxos. */
export type CreateInstance = (
  uid: Uid,
  quorum: number,
  restored: AcceptorState<Link>,
) => PaxosInstance<Link>;

/** The replaceable parts of a server: its roles, and a wrapper around its environment. */
export interface Rules {
  readonly createInstance: CreateInstance;
  readonly environment: (environment: Environment) => Environment;
}

/** The parts of a server with one deliberate bug. */
export interface BrokenRules extends Rules {
  readonly name: string;
  /** The description of the bug, in one sentence. */
  readonly description: string;
  /** The number of the invariant whose violation the model checker reports. */
  readonly invariant: number;
  /**
   * The invariant that the simulator reports in its runs, if it differs from `invariant`. The
   * simulator checks more invariants than the model checker, so it may detect the bug sooner.
   */
  readonly inRuns?: number;
}

/** The correct roles and an unchanged environment. */
export const CORRECT_RULES: Rules = {
  createInstance: (uid, quorum, restored) => PaxosInstance.restore(uid, quorum, restored),
  environment: (environment) => environment,
};

/** An acceptor that also accepts proposals below its promise. */
class CarelessAcceptor extends Acceptor<Link> {
  protected override isBelowPromise(): boolean {
    return false;
  }
}

/** An acceptor that accepts without raising its promise, so it may then accept a lower proposal. */
class LaxAcceptor extends Acceptor<Link> {
  override receiveAccept(message: AcceptMessage<Link>) {
    const { promisedId } = this.state;
    const answer = super.receiveAccept(message);
    if (this.state.promisedId !== promisedId) this.state = { ...this.state, promisedId };
    return answer;
  }
}

/** A proposer that adopts the first accepted value reported to it instead of the highest. */
class HastyProposer extends Proposer<Link> {
  protected override highestAccepted(message: PromiseMessage<Link>) {
    const { highestAcceptedId, highestAcceptedValue } = this.state;
    if (highestAcceptedId === null) return super.highestAccepted(message);
    return { highestAcceptedId, highestAcceptedValue };
  }
}

/** A learner that counts a duplicate `accepted` message as coming from another acceptor. */
class DoubleCountingLearner extends Learner<Link> {
  override receiveAccepted(from: Uid, message: AcceptedMessage<Link>) {
    const isCopy = this.acceptorsOf(message.proposalId).includes(from);
    return super.receiveAccepted(isCopy ? `copy of ${from}` : from, message);
  }
}

/** Wraps an environment so that each save is delayed until the next datagram has been sent. */
function saveAfterSending(environment: Environment): Environment {
  const { messenger } = environment;
  const storage = unsealStorage(environment.storage);
  let unsaved: Parameters<typeof storage.save>[0] | null = null;
  return {
    clock: environment.clock,
    random: () => environment.random(),
    trace: (event) => environment.trace(event),
    storage: {
      load: () => storage.load(),
      save: (state) => {
        unsaved = state;
      },
    },
    messenger: messengerWith(messenger, {
      send: (to, message) => {
        messenger.send(to, message);
        if (unsaved !== null) storage.save(unsaved);
        unsaved = null;
      },
    }),
  };
}

/** Returns the correct rules with the given roles replaced. */
function withRoles({
  proposer = (uid, quorum, { promisedId }) => new Proposer(uid, quorum, promisedId),
  acceptor = (restored) => new Acceptor(restored),
  learner = (quorum) => new Learner(quorum),
}: {
  proposer?: (uid: Uid, quorum: number, restored: AcceptorState<Link>) => Proposer<Link>;
  acceptor?: (restored: AcceptorState<Link>) => Acceptor<Link>;
  learner?: (quorum: number) => Learner<Link>;
}): Rules {
  const createInstance: CreateInstance = (uid, quorum, restored) =>
    new PaxosInstance(proposer(uid, quorum, restored), acceptor(restored), learner(quorum));
  return { ...CORRECT_RULES, createInstance };
}

export const BROKEN_RULES: readonly BrokenRules[] = [
  {
    ...withRoles({ acceptor: (restored) => new CarelessAcceptor(restored) }),
    name: 'careless-acceptor',
    description: 'an acceptor accepts without checking what it has promised',
    invariant: INVARIANT.promisesOnlyGrow,
  },
  {
    ...withRoles({ acceptor: (restored) => new LaxAcceptor(restored) }),
    name: 'lax-acceptor',
    description: 'accepting a value does not raise the promise',
    invariant: INVARIANT.promisesOnlyGrow,
  },
  {
    ...withRoles({
      acceptor: (restored) => new Acceptor({ ...restored, promisedId: restored.acceptedId }),
    }),
    name: 'forgotten-promise',
    description: 'after a crash an acceptor remembers what it accepted, but not what it promised',
    invariant: INVARIANT.promisesOnlyGrow,
  },
  {
    ...withRoles({
      proposer: (uid, quorum, { promisedId }) => new HastyProposer(uid, quorum, promisedId),
    }),
    name: 'first-value',
    description: 'a proposer adopts the first accepted value that it hears of, not the highest',
    invariant: INVARIANT.agreement,
    inRuns: INVARIANT.adoptsAcceptedValue,
  },
  {
    ...withRoles({ proposer: (uid, _quorum, { promisedId }) => new Proposer(uid, 1, promisedId) }),
    name: 'quorum-of-one',
    description: 'a proposer needs only its own promise',
    invariant: INVARIANT.agreement,
    inRuns: INVARIANT.adoptsAcceptedValue,
  },
  {
    ...withRoles({ proposer: (uid, quorum) => new Proposer(uid, quorum, null) }),
    name: 'reused-id',
    description: 'a restarted proposer forgets which proposal numbers it has already used',
    invariant: INVARIANT.oneValuePerId,
  },
  {
    ...withRoles({ learner: (quorum) => new DoubleCountingLearner(quorum) }),
    name: 'double-count',
    description: 'a learner counts an acceptor twice when its message arrives twice',
    invariant: INVARIANT.stability,
  },
  {
    ...CORRECT_RULES,
    environment: saveAfterSending,
    name: 'save-after-sending',
    description: 'a server sends a message before it saves the state that the message reports',
    invariant: INVARIANT.saveBeforeSend,
  },
];
