/**
 * One server in the model checker. It runs the real replica (`ReplicatedValue`) and the real Paxos
 * roles, in a single instance of Paxos.
 *
 * A turn is a pure function from the server's state and an event to its next state and the ordered
 * list of its saves and sends. So each turn needs to be computed only once.
 */
import { EMPTY_CHAIN, type Link } from '../../chain.ts';
import {
  type AcceptorState,
  compareProposalIds,
  type Learner,
  type PaxosInstance,
  type ProposalId,
  type ProposerState,
  type Uid,
  UNTOUCHED,
} from '../../composable-paxos.ts';
import type { Environment } from '../../environment.ts';
import { type InstanceMessage, isInstanceMessage } from '../../messages.ts';
import { ReplicatedValue } from '../../replicated-value.ts';
import { acceptorOf, type ServerState } from '../../state.ts';
import { CORRECT_RULES, type Rules } from '../bugs/roles.ts';

/** A server's complete state between two turns. */
export interface ExploredServerState {
  readonly disk: AcceptorState<Link>;
  readonly acceptor: AcceptorState<Link>;
  readonly proposer: ProposerState<Link>;
  /** How many rounds the server may still start. */
  readonly roundsLeft: number;
}

/** An effect of a turn that outlives a crash. */
export type Effect =
  | { readonly kind: 'save'; readonly state: AcceptorState<Link> }
  | { readonly kind: 'send'; readonly to: readonly Uid[]; readonly message: InstanceMessage };

/** The result of handling one event. */
export interface Turn {
  readonly effects: readonly Effect[];
  /** The server's state after the turn. */
  readonly after: ExploredServerState;
  /** The exception that ended the turn, if any. Such a turn has no effects. */
  readonly failure?: { readonly error: unknown };
}

interface ReplicaSetup {
  /** The state that a restarting server loads from its disk. */
  readonly stored?: ServerState;
  /** The state from which a running server continues. */
  readonly runningState?: ExploredServerState;
  readonly roundsLeft?: number;
  /** The list to which the replica's saves and sends are appended. */
  readonly effects?: Effect[];
}

const IDLE_PROPOSER_STATE: ProposerState<Link> = {
  proposalId: null,
  highestNumber: 0,
  promisesFrom: [],
  highestAcceptedId: null,
  highestAcceptedValue: null,
  leading: false,
  proposedValue: null,
};

/** The transition function of one server. */
export class ExploredServer {
  readonly uid: Uid;
  readonly #uids: readonly Uid[];
  readonly #rules: Rules;
  readonly #rounds: number;
  readonly #isTidy: boolean;

  /**
   * `rounds` is how many rounds the server may start, across restarts. If `isTidy` is true,
   * the returned states omit the proposer's fields that can no longer matter: see `prune`.
   */
  constructor(uid: Uid, uids: readonly Uid[], rules: Rules, rounds: number, isTidy: boolean) {
    this.uid = uid;
    this.#uids = uids;
    this.#rules = rules;
    this.#rounds = rounds;
    this.#isTidy = isTidy;
  }

  /** Returns the state of a server that has never run. */
  initialState(): ExploredServerState {
    return this.#captureState(this.#createReplica({}), UNTOUCHED, this.#rounds);
  }

  /** Returns a function that creates this server's learner, as it is before any message. */
  learnerFactory(): () => Learner<Link> {
    const { quorum } = this.#createReplica({});
    return () => this.#rules.createInstance(this.uid, quorum, UNTOUCHED).learner;
  }

  /**
   * Returns the state after a crash and a restart from `disk`. Returns null if the server would
   * refuse to start from that disk. Such a server need not be explored: it looks like a server
   * whose messages are all lost.
   */
  restarted(disk: AcceptorState<Link>, roundsLeft: number): ExploredServerState | null {
    if (compareProposalIds(disk.promisedId, disk.acceptedId) < 0) return null;
    const { uid } = this;
    // The server is in the first instance, and may vote from that instance on.
    const identity = { uid, members: this.#uids, instanceNumber: 1, votesFrom: 1 };
    const stored = { ...identity, ...EMPTY_CHAIN, ...disk };
    return this.#captureState(this.#createReplica({ stored, roundsLeft }), disk, roundsLeft);
  }

  /** Tests whether a real server could start a round: never while in phase 2 (`leading`). */
  mayStartRound({ roundsLeft, proposer }: ExploredServerState): boolean {
    return roundsLeft > 0 && !proposer.leading;
  }

  startRound(before: ExploredServerState): Turn {
    return this.#runTurn(before, before.roundsLeft - 1, (replica) => replica.startRound());
  }

  receive(before: ExploredServerState, from: Uid, message: InstanceMessage): Turn {
    return this.#runTurn(before, before.roundsLeft, (replica) => replica.receive(from, message));
  }

  #runTurn(
    before: ExploredServerState,
    roundsLeft: number,
    action: (replica: ExploredReplica) => void,
  ): Turn {
    const effects: Effect[] = [];
    const replica = this.#createReplica({ runningState: before, roundsLeft, effects });
    try {
      action(replica);
    } catch (error) {
      if (error instanceof UnsupportedMessageError) throw error;
      return { effects: [], after: before, failure: { error } };
    }
    const saved = effects.findLast((effect) => effect.kind === 'save');
    const after = this.#captureState(replica, saved?.state ?? before.disk, roundsLeft);
    return { effects, after };
  }

  #createReplica(setup: ReplicaSetup): ExploredReplica {
    const { stored = null, runningState = null, roundsLeft = 0, effects = [] } = setup;
    const environment = this.#rules.environment(recordingEnvironment(stored, effects));
    const proposal = this.#proposal(roundsLeft);
    const replica = new ExploredReplica(this.uid, this.#uids, environment);
    replica.configure(this.#rules, runningState, proposal);
    replica.start();
    return replica;
  }

  /**
   * Returns the value to propose, a different one in every round. The protocol never inspects
   * values, so any violation that is possible with equal values is also possible with different
   * ones.
   */
  #proposal(roundsLeft: number): Link {
    const round = this.#rounds - roundsLeft;
    // A link's id is `UID-RUN-NUMBER`, where RUN normally changes with each restart. The model
    // checker uses a constant RUN.
    return { update: `${this.uid}${round}`, id: `${this.uid}-00000000-${round}` };
  }

  #captureState(
    replica: ExploredReplica,
    disk: AcceptorState<Link>,
    roundsLeft: number,
  ): ExploredServerState {
    const acceptor = replica.paxosInstance.acceptor.state;
    const { state } = replica.paxosInstance.proposer;
    const proposer = this.#isTidy ? prune(state, roundsLeft) : state;
    return { disk, acceptor, proposer, roundsLeft };
  }
}

/**
 * Prunes proposer state that can no longer matter, so that more states compare equal:
 *
 *   - A proposer that may start no more rounds, and is not in phase 1, never sends again: it sends
 *     only when it starts a round, and when a promise completes the quorum.
 *   - With no round left, no next proposal number is needed.
 *   - Once a quorum has promised, the individual promises have had their effect.
 *   - The order of the promises does not matter, only their senders.
 */
function prune(proposer: ProposerState<Link>, roundsLeft: number): ProposerState<Link> {
  const { proposalId, leading, promisesFrom, proposedValue } = proposer;
  if (roundsLeft === 0 && (proposalId === null || leading)) return IDLE_PROPOSER_STATE;
  const highestNumber = roundsLeft === 0 ? 0 : proposer.highestNumber;
  if (leading) return { ...IDLE_PROPOSER_STATE, proposalId, leading, highestNumber, proposedValue };
  return { ...proposer, highestNumber, promisesFrom: [...promisesFrom].sort() };
}

/**
 * Tests whether a reply to this server can never have an effect again, whenever it arrives:
 *
 *   - A promise counts only while its round gathers promises. No round is repeated: the server
 *     saves a proposal id before sending it, and uses only higher ids after a restart.
 *   - A nack for a finished round only raises the number from which the next round starts. That has
 *     no effect if there is no next round, or if the promise on the server's disk already has a
 *     number at least as high.
 */
export function ignoresForever(state: ExploredServerState, reply: InstanceMessage): boolean {
  const { proposer, roundsLeft, disk } = state;
  if (reply.type !== 'promise' && reply.type !== 'nack') return false;
  const isStale = compareProposalIds(reply.proposalId, proposer.proposalId) !== 0;
  if (reply.type === 'promise') return isStale || proposer.leading;
  return isStale && (roundsLeft === 0 || reply.promisedProposalId.number <= promisedNumber(disk));
}

/**
 * Tests whether the proposer behaves as `prune` and `ignoresForever` expect. It must ignore replies
 * for an earlier round, and promises that arrive after it has proposed. It must also forget all of
 * a round when it starts the next, repeat no round after a restart, and have no other state.
 */
export function ignoresLateReplies({ createInstance }: Rules = CORRECT_RULES): boolean {
  const restart = (promisedId: ProposalId | null) =>
    createInstance('A', 2, { ...UNTOUCHED, promisedId }).proposer;
  const value = { update: 'value', id: 'B-00000000-1' };
  try {
    const proposer = restart(null);
    if (Object.keys(proposer.state).some((field) => !(field in IDLE_PROPOSER_STATE))) return false;
    const earlierId = proposer.prepare().proposalId;
    const currentId = proposer.prepare().proposalId;
    const usesPromise = (from: Uid, proposalId: ProposalId) => {
      const before = JSON.stringify(proposer.state);
      const vote = { lastAcceptedId: earlierId, lastAcceptedValue: value };
      const leads = proposer.receivePromise(from, { type: 'promise', proposalId, ...vote });
      return leads || JSON.stringify(proposer.state) !== before;
    };
    const nack = { type: 'nack', proposalId: earlierId, promisedProposalId: currentId } as const;
    if (proposer.receiveNack(nack) || usesPromise('B', earlierId)) return false;
    for (const from of 'ABC') if (!proposer.state.leading) usesPromise(from, currentId);
    proposer.accept(value);
    if (usesPromise('D', currentId)) return false;

    proposer.receiveNack({ ...nack, proposalId: currentId });
    const restarted = restart(currentId);
    for (const each of [proposer, restarted]) each.prepare();
    const isNewRound = compareProposalIds(restarted.state.proposalId, currentId) > 0;
    return isNewRound && JSON.stringify(proposer.state) === JSON.stringify(restarted.state);
  } catch {
    return false; // the search shows whether a real run can get there
  }
}

function promisedNumber(disk: AcceptorState<Link>): number {
  return disk.promisedId?.number ?? 0;
}

/** A `ReplicatedValue` with a method that starts a round on demand. */
class ExploredReplica extends ReplicatedValue {
  paxosInstance!: PaxosInstance<Link>;
  #rules!: Rules;
  #runningState: ExploredServerState | null = null;
  #proposal: Link | null = null;

  /** Sets up the replica; call it before `start`. `runningState` is null after a crash. */
  configure(rules: Rules, runningState: ExploredServerState | null, proposal: Link): void {
    this.#rules = rules;
    this.#runningState = runningState;
    this.#proposal = proposal;
  }

  startRound(): void {
    this.prepare();
  }

  protected override createInstance(restored: AcceptorState<Link>): PaxosInstance<Link> {
    this.paxosInstance = this.#rules.createInstance(this.uid, this.quorum, restored);
    if (this.#runningState !== null) {
      this.paxosInstance.acceptor.state = copyPlainData(this.#runningState.acceptor);
      this.paxosInstance.proposer.state = copyPlainData(this.#runningState.proposer);
    }
    return this.paxosInstance;
  }

  protected override nextLink(): Link | null {
    return this.#proposal;
  }

  /**
   * Ignores acceptances, so the server never moves to the next instance. Learners are explored
   * separately in `learner.ts`.
   */
  protected override receiveAccepted(): void {}
}

/** Copies a state, which edited code may modify in place. An object of a class is shared. */
function copyPlainData<Data>(data: Data): Data {
  if (Array.isArray(data)) return data.map(copyPlainData) as Data;
  if (!data || Object.getPrototypeOf(data) !== Object.prototype) return data;
  const fields = Object.entries(data).map(([name, field]) => [name, copyPlainData(field)]);
  return Object.fromEntries(fields);
}

/** A limit of the model checker, and no failure of the server. */
class UnsupportedMessageError extends Error {}

/** Returns an environment without time or randomness that records every save and send. */
function recordingEnvironment(stored: ServerState | null, effects: Effect[]): Environment {
  return {
    clock: { now: () => 0, wallNow: () => 0, after: () => ({ cancel: () => {} }) },
    random: () => 0,
    trace: () => {},
    storage: {
      load: () => stored,
      save: (state) => effects.push({ kind: 'save', state: acceptorOf(state) }),
    },
    messenger: {
      reply: () => {},
      // Messages have no size limit here.
      canCarry: () => true,
      send: (to, message) => {
        if (!isInstanceMessage(message)) {
          throw new UnsupportedMessageError(
            `the model checker supports only the messages of one Paxos instance, ` +
              `but the server sent a ${message.type} message`,
          );
        }
        effects.push({ kind: 'send', to, message });
      },
    },
  };
}

/** Returns true if the first state has promised and accepted at least as much as the second. */
export function isAtLeastAsRecent(state: AcceptorState<Link>, other: AcceptorState<Link>): boolean {
  return (
    compareProposalIds(state.promisedId, other.promisedId) >= 0 &&
    compareProposalIds(state.acceptedId, other.acceptedId) >= 0
  );
}
