/** A correct server in the tester's memory. It never crashes, and starts a round only when told. */
import { applyLink, type ChainState, chainOf, EMPTY_CHAIN, type Link } from '../../../chain.ts';
import { PaxosInstance, quorumOf, type Uid, UNTOUCHED } from '../../../composable-paxos.ts';
import { isPrepareOrAccept, type PeerMessage } from '../../../messages.ts';
import { digestOf } from '../../../wire/digest.ts';

type Send = (recipients: readonly Uid[], message: PeerMessage) => void;

export class Peer {
  readonly uid: Uid;
  instanceNumber = 1;
  readonly #uids: readonly Uid[];
  readonly #send: Send;
  #chain = EMPTY_CHAIN;
  #paxos: PaxosInstance<Link>;
  #ownLink: Link | null = null;

  constructor(uid: Uid, uids: readonly Uid[], send: Send) {
    this.uid = uid;
    this.#uids = uids;
    this.#send = send;
    this.#paxos = this.#newInstance();
  }

  get hasVoted(): boolean {
    return this.#paxos.acceptor.state.acceptedId !== null;
  }

  /** Starts a round for a link, with a proposal number above `seenNumber`. */
  startRound(link: Link, seenNumber: number): void {
    const { proposer } = this.#paxos;
    proposer.observe({ number: seenNumber, uid: this.uid });
    this.#ownLink = link;
    this.#send(this.#uids, { ...proposer.prepare(), instanceNumber: this.instanceNumber });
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
    const { proposer, learner } = this.#paxos;
    if (message.type === 'prepare') {
      this.#send([from], { ...this.#paxos.receivePrepare(message), instanceNumber });
    } else if (message.type === 'accept') {
      const reply = this.#paxos.receiveAccept(message);
      this.#send(reply.type === 'nack' ? [from] : this.#uids, { ...reply, instanceNumber });
    } else if (message.type === 'nack') {
      proposer.observe(message.promisedProposalId);
    } else if (message.type === 'promise' && proposer.receivePromise(from, message)) {
      const accept = proposer.accept(this.#ownLink);
      if (accept !== null) this.#send(this.#uids, { ...accept, instanceNumber });
    } else if (message.type === 'accepted' && learner.receiveAccepted(from, message)) {
      this.open(instanceNumber + 1, applyLink(this.#chain, message.proposalValue, instanceNumber));
    }
  }

  #newInstance(): PaxosInstance<Link> {
    return PaxosInstance.restore<Link>(this.uid, quorumOf(this.#uids.length), UNTOUCHED);
  }
}
