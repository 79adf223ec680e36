/** A correct server in the tester's memory. It never crashes, and starts a round only when told. */
import { applyLink, type ChainState, chainOf, EMPTY_CHAIN, type Link } from '../../../chain.ts';
import {
  compareProposalIds,
  PaxosInstance,
  type ProposalId,
  quorumOf,
  RESERVED_NUMBER,
  type Uid,
  UNTOUCHED,
} from '../../../composable-paxos.ts';
import { digestOf } from '../../../helpers/digest.ts';
import { isPrepareOrAccept, type PeerMessage, type Promised } from '../../../messages.ts';

type Send = (recipients: readonly Uid[], message: PeerMessage) => void;

interface Round {
  readonly id: ProposalId;
  readonly ownLink: Link;
  readonly promises: Map<Uid, Promised>;
}

export class Peer {
  readonly uid: Uid;
  instanceNumber = 1;
  readonly #uids: readonly Uid[];
  readonly #send: Send;
  #chain = EMPTY_CHAIN;
  #paxos: PaxosInstance<Link>;
  #round: Round | null = null;

  constructor(uid: Uid, uids: readonly Uid[], send: Send) {
    this.uid = uid;
    this.#uids = uids;
    this.#send = send;
    this.#paxos = this.#newInstance();
  }

  get hasVoted(): boolean {
    return this.#paxos.acceptor.state.acceptedId !== null;
  }

  /**
   * Starts a round with the lowest id that is allowed, from `minNumber` on. Unlike a `Proposer`, it
   * takes the number of a rival if its name wins the tie.
   */
  startRound(ownLink: Link, minNumber: number): void {
    const { promisedId } = this.#paxos.acceptor.state;
    let id = {
      number: Math.max(minNumber, promisedId?.number ?? 0, RESERVED_NUMBER + 1),
      uid: this.uid,
    };
    if (compareProposalIds(id, promisedId) <= 0) id = { ...id, number: id.number + 1 };
    this.#round = { id, ownLink, promises: new Map() };
    this.#send(this.#uids, {
      type: 'prepare',
      instanceNumber: this.instanceNumber,
      proposalId: id,
    });
  }

  poll(to: Uid): void {
    const { instanceNumber } = this;
    this.#send([to], { type: 'sync_request', instanceNumber, digest: digestOf(this.#chain) });
  }

  /** Opens an instance, unless this peer has got there already. */
  open(instanceNumber: number, chain: ChainState): void {
    if (instanceNumber <= this.instanceNumber) return;
    this.instanceNumber = instanceNumber;
    this.#chain = chain;
    this.#round = null;
    this.#paxos = this.#newInstance();
  }

  receive(from: Uid, message: PeerMessage): void {
    const { instanceNumber } = this;
    if (message.type === 'catchup') return this.open(message.instanceNumber, chainOf(message));
    if (message.instanceNumber > instanceNumber) return this.poll(from);
    if (message.instanceNumber === instanceNumber) return this.#receiveInInstance(from, message);
    if (isPrepareOrAccept(message) || message.type === 'sync_request') {
      this.#send([from], { type: 'catchup', instanceNumber, ...this.#chain });
    }
  }

  #receiveInInstance(from: Uid, message: PeerMessage): void {
    const { instanceNumber } = this;
    const { learner } = this.#paxos;
    if (message.type === 'prepare') {
      this.#send([from], { ...this.#paxos.receivePrepare(message), instanceNumber });
    } else if (message.type === 'accept') {
      const reply = this.#paxos.receiveAccept(message);
      this.#send(reply.type === 'nack' ? [from] : this.#uids, { ...reply, instanceNumber });
    } else if (message.type === 'promise') {
      this.#countPromise(from, message);
    } else if (message.type === 'accepted' && learner.receiveAccepted(from, message)) {
      this.open(instanceNumber + 1, applyLink(this.#chain, message.proposalValue, instanceNumber));
    }
  }

  #countPromise(from: Uid, promise: Promised): void {
    const round = this.#round;
    if (round === null || compareProposalIds(promise.proposalId, round.id) !== 0) return;
    if (round.promises.set(from, promise).size < quorumOf(this.#uids.length)) return;
    this.#round = null;
    const [highest] = [...round.promises.values()].sort((a, b) => {
      return compareProposalIds(b.lastAcceptedId, a.lastAcceptedId);
    });
    const proposal = {
      proposalId: round.id,
      proposalValue: highest?.lastAcceptedValue ?? round.ownLink,
    };
    this.#send(this.#uids, { type: 'accept', instanceNumber: this.instanceNumber, ...proposal });
  }

  #newInstance(): PaxosInstance<Link> {
    return PaxosInstance.restore<Link>(this.uid, quorumOf(this.#uids.length), UNTOUCHED);
  }
}
