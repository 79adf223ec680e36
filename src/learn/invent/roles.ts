/**
 * Adapts a protocol that a user has invented (its four functions `prepare`, `accept`, `propose` and
 * `quorum`) to the proposer, acceptor and learner of `composable-paxos.ts`. Anything that runs
 * those roles can then run the user's protocol: the message-level model checker, and real servers
 * over UDP.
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
import {
  ACCEPT_PHASE,
  type Accepted,
  type AcceptorMemory,
  PREPARE_PHASE,
  type Protocol,
} from './checker.ts';
import { InvalidFunctionError } from './own-protocol.ts';

/** A placeholder for the proposer's own value. It is not JSON, so no real value equals it. */
const OWN_VALUE_PLACEHOLDER = 'its own value';

/**
 * The acceptor state of an invented protocol. `promisedId` is the highest id that the server
 * has promised or accepted. It is tracked here, whatever the protocol keeps in its memory.
 * Proposers rely on `promisedId` to pick a higher id, and to reuse no id after a crash.
 */
class InventedAcceptorState<Value> implements AcceptorState<Value> {
  readonly promisedId: ProposalId | null;
  readonly acceptedId: ProposalId | null;
  readonly acceptedValue: Value | null;
  readonly #memory: AcceptorMemory;

  constructor(memory: AcceptorMemory, highestId: ProposalId | null, codec: ProposalIdCodec) {
    const { accepted } = memory;
    const proposal = accepted === null ? null : codec.fromAccepted<Value>(accepted);
    this.acceptedId = proposal?.id ?? null;
    this.acceptedValue = proposal?.value ?? null;
    this.promisedId = higherId(highestId, this.acceptedId);
    this.#memory = memory;
  }

  get memory(): AcceptorMemory {
    return this.#memory;
  }

  /** Includes `memory`, because the model checker compares states by their JSON. */
  toJSON(): object {
    return { ...this, memory: this.#memory };
  }
}

function higherId(a: ProposalId | null, b: ProposalId | null): ProposalId | null {
  return compareProposalIds(a, b) < 0 ? b : a;
}

/**
 * Creates the roles of server `uid`, which follow this protocol. After a restart, the caller must
 * pass the last result of `memoryToSave` as `savedMemory`.
 */
export function rolesOf<Value>(
  protocol: Protocol,
  uid: Uid,
  uids: readonly Uid[],
  restored: AcceptorState<Value>,
  savedMemory?: AcceptorMemory,
): PaxosInstance<Value> {
  const codec = new ProposalIdCodec(uids);
  const { promisedId } = restored;
  const state =
    savedMemory === undefined
      ? restored
      : new InventedAcceptorState<Value>(savedMemory, promisedId, codec);
  return new PaxosInstance<Value>(
    new InventedProposer(
      protocol,
      codec,
      uid,
      protocol.quorum(uids.length, PREPARE_PHASE),
      promisedId,
    ),
    new InventedAcceptor(protocol, codec, state),
    new Learner(protocol.quorum(uids.length, ACCEPT_PHASE)),
  );
}

/**
 * Returns the protocol's memory if it must be saved in addition to the acceptor's state, or
 * undefined if `promisedId`, `acceptedId` and `acceptedValue` already determine it.
 */
export function memoryToSave<Value>(
  state: AcceptorState<Value>,
  uids: readonly Uid[],
): AcceptorMemory | undefined {
  if (!(state instanceof InventedAcceptorState)) return undefined;
  const { memory } = state;
  const standard = new ProposalIdCodec(uids).toMemory(state);
  return JSON.stringify(memory) === JSON.stringify(standard) ? undefined : memory;
}

/**
 * Converts proposal ids to plain numbers and back, preserving their order. For example, proposal
 * number 3 of the second server becomes 32: the number, followed by the server's position.
 */
class ProposalIdCodec {
  readonly #uids: readonly Uid[];
  /** The lowest power of ten above the number of servers. */
  readonly #base: number;

  constructor(uids: readonly Uid[]) {
    this.#uids = uids.toSorted();
    this.#base = 10 ** String(uids.length).length;
  }

  encode(id: ProposalId | null): number {
    if (id === null) return 0;
    return id.number * this.#base + this.#uids.indexOf(id.uid) + 1;
  }

  decode(number: number): ProposalId | null {
    const uid = this.#uids[(number % this.#base) - 1];
    if (uid === undefined) return null;
    return { number: Math.floor(number / this.#base), uid };
  }

  toAccepted<Value>(id: ProposalId | null, value: Value | null): Accepted | null {
    return id === null ? null : { id: this.encode(id), value: JSON.stringify(value) };
  }

  /** Throws if the protocol has stored an id or a value that no message can carry. */
  fromAccepted<Value>(accepted: Accepted): { id: ProposalId; value: Value } {
    const id = this.decode(accepted.id);
    try {
      if (id !== null) return { id, value: JSON.parse(accepted.value) };
    } catch {
      // The protocol has altered the value, so that it is no longer JSON. Reported below.
    }
    throw new InvalidFunctionError(
      'accept',
      `stores ${JSON.stringify(accepted)} in memory.accepted, which a server cannot send: ` +
        'store the id and the value unchanged',
    );
  }

  toMemory<Value>({ promisedId, acceptedId, acceptedValue }: AcceptorState<Value>): AcceptorMemory {
    const accepted = this.toAccepted(acceptedId, acceptedValue);
    return { promised: this.encode(promisedId), accepted };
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
    const { acceptedId, acceptedValue } = this.state;
    this.#recordVote(proposalId, nextMemory);
    return {
      type: 'promise',
      proposalId,
      lastAcceptedId: acceptedId,
      lastAcceptedValue: acceptedValue,
    };
  }

  override receiveAccept(message: AcceptMessage<Value>): AcceptedMessage<Value> | NackMessage {
    const { proposalId, proposalValue } = message;
    const id = this.#codec.encode(proposalId);
    const value = JSON.stringify(proposalValue);
    const nextMemory = this.#protocol.accept(this.#memory, id, value);
    if (nextMemory === null) return this.nack(proposalId);
    this.#recordVote(proposalId, nextMemory);
    return { type: 'accepted', proposalId, proposalValue };
  }

  /** Builds a nack. An invented protocol may refuse although it has promised nothing. */
  protected override nack(proposalId: ProposalId): NackMessage {
    const promisedProposalId = this.state.promisedId ?? proposalId;
    return { type: 'nack', proposalId, promisedProposalId };
  }

  get #memory(): AcceptorMemory {
    const { state } = this;
    return state instanceof InventedAcceptorState ? state.memory : this.#codec.toMemory(state);
  }

  /** Updates the state after the protocol has granted a prepare or an accept. */
  #recordVote(proposalId: ProposalId, memory: AcceptorMemory): void {
    const { promisedId } = this.state;
    const isNewId = compareProposalIds(proposalId, promisedId) > 0;
    if (!isNewId && JSON.stringify(memory) === JSON.stringify(this.#memory)) return;
    this.state = new InventedAcceptorState(memory, higherId(promisedId, proposalId), this.#codec);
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
   * After each promise, asks the protocol which value to propose. The extra state field `heard`
   * collects the accepted values that the promises of this round have reported. Each new round
   * starts without that field.
   */
  protected override highestAccepted(message: PromiseMessage<Value>) {
    const { heard = [] } = this.state as ProposerState<Value> & {
      heard?: readonly Accepted[];
    };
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
