/**
 * Adapts the four decisions to the roles of `composable-paxos.ts`. Anything that runs the real
 * roles can then run your own protocol: the explorer, which tries every message order, loss and
 * crash, and real servers over UDP.
 */
import {
  type AcceptedMessage,
  type AcceptMessage,
  Acceptor,
  type AcceptorState,
  compareProposalIds,
  Learner,
  type NackMessage,
  PaxosInstance,
  type PrepareMessage,
  type PromiseMessage,
  type ProposalId,
  Proposer,
  type ProposerState,
  type Uid,
} from '../../composable-paxos.ts';
import type { Accepted, Memory, Protocol } from './checker.ts';

/** A placeholder for the proposer's own value. It is not JSON, so no real value equals it. */
const OWN = 'its own value';
/** Encodes proposal ids for up to nine servers as numbers: 2.A is 21, and 3.B is 32. */
const SERVERS_PER_NUMBER = 10;

/**
 * The acceptor state of an invented protocol. Only the three standard fields are saved to disk.
 * `memory` can differ from them, because such a protocol may accept an id above the promised one.
 */
class InventedAcceptorState<Value> implements AcceptorState<Value> {
  readonly promisedId: ProposalId | null;
  readonly acceptedId: ProposalId | null;
  readonly acceptedValue: Value | null;
  readonly #memory: Memory;

  constructor(memory: Memory, ids: Ids) {
    const { promised, accepted } = memory;
    const promisedId = ids.idOf(promised);
    this.acceptedId = accepted === null ? null : ids.idOf(accepted.id);
    this.acceptedValue = accepted === null ? null : JSON.parse(accepted.value);
    const isBelow = compareProposalIds(promisedId, this.acceptedId) < 0;
    this.promisedId = isBelow ? this.acceptedId : promisedId;
    this.#memory = memory;
  }

  get memory(): Memory {
    return this.#memory;
  }

  /** Includes `memory`, because the explorer compares states by their JSON. */
  toJSON(): object {
    return { ...this, memory: this.#memory };
  }
}

/** Creates the roles of server `uid`, which follow this protocol. */
export function rolesOf<Value>(
  protocol: Protocol,
  uid: Uid,
  uids: readonly Uid[],
  restored: AcceptorState<Value>,
): PaxosInstance<Value> {
  const quorum = protocol.quorum(uids.length);
  const ids = new Ids(uids);
  return new PaxosInstance<Value>(
    new InventedProposer(protocol, ids, uid, quorum, restored.promisedId),
    new InventedAcceptor(protocol, ids, restored),
    new Learner(quorum),
  );
}

/** Converts proposal ids to plain numbers and back, preserving their order. */
class Ids {
  readonly #uids: readonly Uid[];

  constructor(uids: readonly Uid[]) {
    this.#uids = uids.toSorted();
  }

  numberOf(id: ProposalId | null): number {
    if (id === null) return 0;
    return id.number * SERVERS_PER_NUMBER + this.#uids.indexOf(id.uid) + 1;
  }

  idOf(number: number): ProposalId | null {
    const uid = this.#uids[(number % SERVERS_PER_NUMBER) - 1];
    if (uid === undefined) return null;
    return { number: Math.floor(number / SERVERS_PER_NUMBER), uid };
  }

  acceptedIn<Value>(id: ProposalId | null, value: Value | null): Accepted | null {
    return id === null ? null : { id: this.numberOf(id), value: JSON.stringify(value) };
  }
}

class InventedAcceptor<Value> extends Acceptor<Value> {
  readonly #protocol: Protocol;
  readonly #ids: Ids;

  constructor(protocol: Protocol, ids: Ids, restored: AcceptorState<Value>) {
    super(restored);
    this.#protocol = protocol;
    this.#ids = ids;
  }

  override receivePrepare({ proposalId }: PrepareMessage): PromiseMessage<Value> | NackMessage {
    const answer = this.#protocol.prepare(this.#memory, this.#ids.numberOf(proposalId));
    if (answer === null) return this.nack(proposalId);
    const { acceptedId: lastAcceptedId, acceptedValue: lastAcceptedValue } = this.state;
    this.#remember(answer);
    return { type: 'promise', proposalId, lastAcceptedId, lastAcceptedValue };
  }

  override receiveAccept(message: AcceptMessage<Value>): AcceptedMessage<Value> | NackMessage {
    const { proposalId, proposalValue } = message;
    const [id, value] = [this.#ids.numberOf(proposalId), JSON.stringify(proposalValue)];
    const answer = this.#protocol.accept(this.#memory, id, value);
    if (answer === null) return this.nack(proposalId);
    this.#remember(answer);
    return { type: 'accepted', proposalId, proposalValue };
  }

  /** Builds a nack. An invented protocol may refuse although it has promised nothing. */
  protected override nack(proposalId: ProposalId): NackMessage {
    const promisedProposalId = this.state.promisedId ?? proposalId;
    return { type: 'nack', proposalId, promisedProposalId };
  }

  get #memory(): Memory {
    const { state } = this;
    if (state instanceof InventedAcceptorState) return state.memory;
    const accepted = this.#ids.acceptedIn(state.acceptedId, state.acceptedValue);
    return { promised: this.#ids.numberOf(state.promisedId), accepted };
  }

  #remember(memory: Memory): void {
    if (JSON.stringify(memory) === JSON.stringify(this.#memory)) return;
    this.state = new InventedAcceptorState(memory, this.#ids);
  }
}

class InventedProposer<Value> extends Proposer<Value> {
  readonly #protocol: Protocol;
  readonly #ids: Ids;

  constructor(
    protocol: Protocol,
    ids: Ids,
    ...others: ConstructorParameters<typeof Proposer<Value>>
  ) {
    super(...others);
    this.#protocol = protocol;
    this.#ids = ids;
  }

  /**
   * Asks the protocol for the value after each promise. `heard` collects the accepted values
   * reported in this round; a new round starts without it.
   */
  protected override highestAccepted(message: PromiseMessage<Value>) {
    const { heard = [] } = this.state as ProposerState<Value> & { heard?: readonly Accepted[] };
    const named = this.#ids.acceptedIn(message.lastAcceptedId, message.lastAcceptedValue);
    const all = named === null ? heard : [...heard, named];
    const value = this.#protocol.propose(OWN, all);
    const source = all.find((accepted) => accepted.value === value);
    return {
      heard: all,
      highestAcceptedId: source === undefined ? null : this.#ids.idOf(source.id),
      highestAcceptedValue: source === undefined ? null : (JSON.parse(source.value) as Value),
    };
  }
}
