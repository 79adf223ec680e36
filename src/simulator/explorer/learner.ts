/**
 * Learners in the model checker. A learner's state depends only on the `accepted` messages that it
 * has received, and no proposer or acceptor in the instance depends on it. So learners need not be
 * part of the global state. Instead, the checker takes each set of `accepted` messages that is ever
 * in flight. It checks everything that a learner could conclude from that set, under any
 * reordering, duplication and loss.
 */
import type { Link } from '../../chain.ts';
import type { AcceptedMessage, Learner, LearnerState, Uid } from '../../composable-paxos.ts';
import { InternTable } from './intern-table.ts';

/** An `accepted` message in flight, with its interned number. */
export interface AcceptedInFlight {
  readonly number: number;
  readonly from: Uid;
  readonly message: AcceptedMessage<Link>;
}

/** The messages that a learner has received, as a linked list. */
export interface Deliveries {
  readonly earlier: Deliveries | null;
  readonly last: AcceptedInFlight;
}

/** The number of the initial state, which the constructor interns first. */
const INITIAL_STATE = 0;
/** Stands for every state after an announcement. The server then leaves the instance. */
const ANNOUNCED = -1;
/** Bounds the states of an edited learner that records every duplicate message. */
const MAX_KEPT_DUPLICATES = 1;

/** Explores all states that one learner can reach. */
export class ExploredLearner {
  readonly #createLearner: () => Learner<Link>;
  /** Each state, as deliveries that lead to it. An edited learner's state cannot be copied. */
  readonly #states = new InternTable<readonly AcceptedInFlight[]>();
  /** The cached next states, by state number and then by message number. */
  readonly #transitions: number[][] = [];

  constructor(createLearner: () => Learner<Link>) {
    this.#createLearner = createLearner;
    this.#numberOf([], this.#createLearner().state);
  }

  /** Returns everything that a learner could announce if these messages are in flight. */
  announcements(messages: readonly AcceptedInFlight[]): AcceptedMessage<Link>[] {
    return this.shortestDeliveries(messages).map(({ last }) => last.message);
  }

  /** Returns, for each message that can cause an announcement, the fewest deliveries that do. */
  shortestDeliveries(messages: readonly AcceptedInFlight[]): Deliveries[] {
    const announcing = new Map<AcceptedInFlight, Deliveries>();
    const visited = new Map<number, Deliveries | null>([[INITIAL_STATE, null]]);
    // The loop also visits the states that it adds.
    for (const [state, earlier] of visited) {
      for (const last of messages) {
        const next = this.#transition(state, last);
        if (next === ANNOUNCED) {
          if (!announcing.has(last)) announcing.set(last, { earlier, last });
        } else if (!visited.has(next)) visited.set(next, { earlier, last });
      }
    }
    return [...announcing.values()];
  }

  #transition(state: number, accepted: AcceptedInFlight): number {
    this.#transitions[state] ??= [];
    const transitions = this.#transitions[state];
    transitions[accepted.number] ??= this.#compute(state, accepted);
    return transitions[accepted.number] as number;
  }

  #compute(state: number, accepted: AcceptedInFlight): number {
    const learner = this.#createLearner();
    const earlier = this.#states.item(state);
    for (const { from, message } of earlier) learner.receiveAccepted(from, message);
    if (learner.receiveAccepted(accepted.from, accepted.message)) return ANNOUNCED;
    const received = [...earlier, accepted];
    const duplicates = received.length - new Set(received.map(({ number }) => number)).size;
    return duplicates > MAX_KEPT_DUPLICATES ? state : this.#numberOf(received, learner.state);
  }

  /**
   * Interns a state. It depends on the set of messages, and on the learner's `state`, whatever its
   * fields are. The order within a list would only multiply the states.
   */
  #numberOf(received: readonly AcceptedInFlight[], state: LearnerState<Link>): number {
    const numbers = [...new Set(received.map(({ number }) => number))].sort();
    const fields = Object.values(state).map((field) =>
      Array.isArray(field) ? field.map((item) => JSON.stringify(item)).sort() : field,
    );
    return this.#states.numberOf(received, JSON.stringify([numbers, fields]));
  }
}
