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
const OWN_VALUE_PLACEHOLDER = 'its own value';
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

  constructor(memory: Memory, codec: ProposalIdCodec) {
    const { promised, accepted } = memory;
    const promisedId = codec.decode(promised);
    this.acceptedId = accepted === null ? null : codec.decode(accepted.id);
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
  const codec = new ProposalIdCodec(uids);
  return new PaxosInstance<Value>(
    new InventedProposer(protocol, codec, uid, quorum, restored.promisedId),
    new InventedAcceptor(protocol, codec, restored),
    new Learner(quorum),
  );
}

/** Converts proposal ids to plain numbers and back, preserving their order. */
class ProposalIdCodec {
  readonly #uids: readonly Uid[];

  constructor(uids: readonly Uid[]) {
    this.#uids = uids.toSorted();
  }

  encode(id: ProposalId | null): number {
    if (id === null) return 0;
    return id.number * SERVERS_PER_NUMBER + this.#uids.indexOf(id.uid) + 1;
  }

  decode(number: number): ProposalId | null {
    const uid = this.#uids[(number % SERVERS_PER_NUMBER) - 1];
    if (uid === undefined) return null;
    return { number: Math.floor(number / SERVERS_PER_NUMBER), uid };
  }

  toAccepted<Value>(id: ProposalId | null, value: Value | null): Accepted | null {
    return id === null ? null : { id: this.encode(id), value: JSON.stringify(value) };
  }
}

class InventedAcceptor<Value> extends Acceptor<Value> {
  readonly #protocol: Protocol;
  readonly #codec: ProposalIdCodec;

  constructor(protocol: Protocol, codec: ProposalIdCodec, restored: AcceptorState<Value>) {
    super(restored);
    this.#protocol = protocol;
    this.#codec = codec;
  }

  override receivePrepare({ proposalId }: PrepareMessage): PromiseMessage<Value> | NackMessage {
    const nextMemory = this.#protocol.prepare(this.#memory, this.#codec.encode(proposalId));
    if (nextMemory === null) return this.nack(proposalId);
    const { acceptedId: lastAcceptedId, acceptedValue: lastAcceptedValue } = this.state;
    this.#setMemory(nextMemory);
    return { type: 'promise', proposalId, lastAcceptedId, lastAcceptedValue };
  }

  override receiveAccept(message: AcceptMessage<Value>): AcceptedMessage<Value> | NackMessage {
    const { proposalId, proposalValue } = message;
    const id = this.#codec.encode(proposalId);
    const value = JSON.stringify(proposalValue);
    const nextMemory = this.#protocol.accept(this.#memory, id, value);
    if (nextMemory === null) return this.nack(proposalId);
    this.#setMemory(nextMemory);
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
    const accepted = this.#codec.toAccepted(state.acceptedId, state.acceptedValue);
    return { promised: this.#codec.encode(state.promisedId), accepted };
  }

  #setMemory(memory: Memory): void {
    if (JSON.stringify(memory) === JSON.stringify(this.#memory)) return;
    this.state = new InventedAcceptorState(memory, this.#codec);
  }
}

class InventedProposer<Value> extends Proposer<Value> {
  readonly #protocol: Protocol;
  readonly #codec: ProposalIdCodec;

  constructor(
    protocol: Protocol,
    codec: ProposalIdCodec,
    ...proposerArgs: ConstructorParameters<typeof Proposer<Value>>
  ) {
    super(...proposerArgs);
    this.#protocol = protocol;
    this.#codec = codec;
  }

  /**
   * Asks the protocol for the value after each promise. `heard` collects the accepted values
   * reported in this round; a new round starts without it.
   */
  protected override highestAccepted(message: PromiseMessage<Value>) {
    const { heard = [] } = this.state as ProposerState<Value> & { heard?: readonly Accepted[] };
    const reported = this.#codec.toAccepted(message.lastAcceptedId, message.lastAcceptedValue);
    const allReported = reported === null ? heard : [...heard, reported];
    const value = this.#protocol.propose(OWN_VALUE_PLACEHOLDER, allReported);
    const source = allReported.find((accepted) => accepted.value === value);
    return {
      heard: allReported,
      highestAcceptedId: source === undefined ? null : this.#codec.decode(source.id),
      highestAcceptedValue: source === undefined ? null : (JSON.parse(source.value) as Value),
    };
  }
}
