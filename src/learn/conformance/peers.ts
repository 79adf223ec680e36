/**
 * Plays the peers and the client of the server under test, for the stages with a fixed script.
 *
 * A stage needs no timeout to check that the server does *not* answer a message. It sends the
 * message, and then a prepare with a higher id. Once the promise arrives, the server has read both.
 */
import { type ChainState, chainOf, EMPTY_CHAIN, isUpdate, type Link } from '../../chain.ts';
import { compareProposalIds, type ProposalId, quorumOf, type Uid } from '../../composable-paxos.ts';
import { digestOf } from '../../helpers/digest.ts';
import type { Accept, PeerMessage, PrepareOrAccept } from '../../messages.ts';
import { shorten } from '../../trace/printable.ts';
import { chosenLink } from './knowledge.ts';
import { withHighestId } from './safety-checks.ts';
import { CHAIN_REQUEST, type Session } from './session.ts';
import {
  CLIENT,
  inInstance,
  receivedByServer,
  sentByServer,
  TESTED_UID,
  type Transcript,
} from './transcript.ts';

/** The gap between successive proposal numbers of the peers. It leaves room for ids in between. */
const NUMBER_STEP = 10;
/** After this many accepts without an answer, a peer sends a prepare first. */
const MAX_ACCEPTS_WITHOUT_PREPARE = 2;
/** A longer value is shortened in messages to the user. */
const MAX_SHOWN_VALUE_COLUMNS = 20;
/** Follows the description of a wait for a value, which the server may have dropped. */
export const QUEUE_RULE = 'A link may leave the queue only when latestUpdateIds has its id';

/** A proposal: an id, and the link that it carries. */
export interface Proposal {
  readonly id: ProposalId;
  readonly link: Link;
}

/** A run of a new server process with an empty state directory. */
export interface Scenario {
  /** The servers of the cluster, including the one under test. */
  readonly uids: readonly Uid[];
  /** Rejects with a `Mistake` if the server fails. */
  readonly run: (peers: Peers) => Promise<void>;
}

export class Peers {
  readonly session: Session;
  /** The instance that the peers have open. Their messages belong to it by default. */
  instanceNumber = 1;
  /** Called for each prepare or accept that the server sends. By default the peers ignore them. */
  onRequest: (peer: Uid, request: PrepareOrAccept) => void = () => {};
  /** The chain before `instanceNumber`. */
  #chain: ChainState = EMPTY_CHAIN;
  /** The highest proposal numbers so far, of the peers and of the server under test. */
  #highestPeerNumber = 0;
  #highestTestedNumber = 0;

  constructor(session: Session) {
    this.session = session;
    session.onMessage = ({ peer, message }) => this.#receive(peer, message);
  }

  #receive(peer: Uid, message: PeerMessage): void {
    if (message.type === 'prepare' || message.type === 'accept') {
      this.#highestTestedNumber = Math.max(this.#highestTestedNumber, message.proposalId.number);
      this.onRequest(peer, message);
    } else if (message.type === 'sync_request' && message.instanceNumber < this.instanceNumber) {
      this.sendCatchUp(peer);
    }
  }

  /** Returns a proposal id higher than any used so far, by the peers or by the server. */
  nextId(uid: Uid): ProposalId {
    const highest = Math.max(this.#highestPeerNumber, this.#highestTestedNumber);
    this.#highestPeerNumber = highest + NUMBER_STEP;
    return { number: this.#highestPeerNumber, uid };
  }

  /** Moves the peers to a later instance, without telling the server. */
  moveToInstance(instanceNumber: number, chain: ChainState): void {
    this.instanceNumber = instanceNumber;
    this.#chain = chain;
  }

  // Single messages.

  sendClientValue(value: string): void {
    this.session.send(CLIENT, { type: 'propose', value });
  }

  sendPrepare(proposalId: ProposalId, instanceNumber = this.instanceNumber): void {
    this.session.send(proposalId.uid, { type: 'prepare', instanceNumber, proposalId });
  }

  sendAccept({ id, link }: Proposal, instanceNumber = this.instanceNumber): void {
    const fields = { instanceNumber, proposalId: id, proposalValue: link };
    this.session.send(id.uid, { type: 'accept', ...fields });
  }

  sendAccepted(from: Uid, { id, link }: Proposal, instanceNumber = this.instanceNumber): void {
    const fields = { instanceNumber, proposalId: id, proposalValue: link };
    this.session.send(from, { type: 'accepted', ...fields });
  }

  /** Answers a prepare with a promise. `vote` is the proposal that the peer last accepted. */
  sendPromise(
    from: Uid,
    { instanceNumber, proposalId }: PrepareOrAccept,
    vote: Proposal | null = null,
  ): void {
    const report = { lastAcceptedId: vote?.id ?? null, lastAcceptedValue: vote?.link ?? null };
    this.session.send(from, { type: 'promise', instanceNumber, proposalId, ...report });
  }

  sendNack(
    from: Uid,
    { instanceNumber, proposalId }: PrepareOrAccept,
    promisedProposalId: ProposalId,
  ): void {
    this.session.send(from, { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  }

  /** Sends a sync request for the instance that the peers have open. */
  sendSyncRequest(from: Uid): void {
    const { instanceNumber } = this;
    this.session.send(from, {
      type: 'sync_request',
      instanceNumber,
      digest: digestOf(this.#chain),
    });
  }

  requestServerChain(from: Uid): void {
    this.session.send(from, CHAIN_REQUEST);
  }

  sendCatchUp(from: Uid, instanceNumber = this.instanceNumber, chain = this.#chain): void {
    this.session.send(from, { type: 'catchup', instanceNumber, ...chain });
  }

  /** Replies to a request as a correct acceptor would, given all that this peer has sent so far. */
  replyAsAcceptor(peer: Uid, request: PrepareOrAccept): void {
    const { instanceNumber, proposalId } = request;
    const instanceMessages = inInstance(this.session.transcript, instanceNumber);
    // What the server has received from this peer is what this peer has promised and accepted.
    const withPeer = instanceMessages.filter((entry) => 'peer' in entry && entry.peer === peer);
    const promised = withHighestId(
      receivedByServer(withPeer, 'prepare', 'promise', 'accepted'),
    )?.message;
    if (promised !== undefined && compareProposalIds(proposalId, promised.proposalId) < 0) {
      this.sendNack(peer, request, promised.proposalId);
    } else if (request.type === 'accept') {
      this.sendAccepted(peer, proposalOf(request), instanceNumber);
    } else {
      const vote = withHighestId(receivedByServer(withPeer, 'accepted'))?.message;
      this.sendPromise(peer, request, vote === undefined ? null : proposalOf(vote));
    }
  }

  /** Lets these peers answer like correct acceptors from now on. The others are down. */
  autoReplyAs(...uids: readonly Uid[]): void {
    this.onRequest = (peer, request) => {
      if (uids.includes(peer)) this.replyAsAcceptor(peer, request);
    };
  }

  // Exchanges. Each one repeats its messages until the server answers.

  /**
   * Sends prepares from `uid` until the server promises, and returns the promised id. Calls
   * `beforeAttempt` before each prepare.
   */
  prepareUntilPromised(uid: Uid, beforeAttempt: () => void = () => {}): Promise<ProposalId> {
    let id: ProposalId | null = null;
    return this.session.expect({
      description: `a promise to ${uid} in #${this.instanceNumber}, in answer to its prepare`,
      rule: 'roles',
      isImmediate: true,
      sendRequest: () => {
        beforeAttempt();
        id = this.#highestIdFor(uid, id);
        this.sendPrepare(id);
      },
      find: (recent) => this.#findReply(recent, 'promise', id),
    });
  }

  /** Sends messages that need no reply, and waits until the server has read them. */
  async sendAndWaitUntilRead(send: () => void): Promise<void> {
    await this.prepareUntilPromised('A', send);
  }

  /**
   * Proposes a link from `uid` under a new id until the server accepts it. Returns that proposal.
   */
  async proposeUntilAccepted(
    uid: Uid,
    link: Link,
    options = { skipsPrepare: false },
  ): Promise<Proposal> {
    let id: ProposalId | null = null;
    let attempts = 0;
    const acceptedId = await this.session.expect({
      description: `an "accepted" to ${uid} in #${this.instanceNumber}, in answer to its accept`,
      rule: 'roles',
      isImmediate: true,
      sendRequest: () => {
        id = this.#highestIdFor(uid, id);
        attempts += 1;
        // An acceptor that votes only for the id that it has promised is also correct.
        if (!options.skipsPrepare || attempts > MAX_ACCEPTS_WITHOUT_PREPARE) this.sendPrepare(id);
        this.sendAccept({ id, link });
      },
      find: (recent) => this.#findReply(recent, 'accepted', id),
    });
    return { id: acceptedId, link };
  }

  /** Lets all peers accept a proposal, and waits until the server has learned that it is chosen. */
  async makeChosen(proposal: Proposal): Promise<void> {
    for (const uid of this.session.uids) {
      if (uid !== TESTED_UID) this.sendAccepted(uid, proposal);
    }
    await this.expectInstance(this.instanceNumber + 1);
  }

  /**
   * Polls the server until it has reached this instance. Then moves the peers to the server's
   * instance.
   */
  async expectInstance(instanceNumber: number): Promise<void> {
    const { message } = await this.session.expect({
      description: `a catchup with instance ${instanceNumber}, in answer to a sync_request for #1`,
      rule: 'catch-up',
      isImmediate: true,
      sendRequest: () => this.requestServerChain('B'),
      find: (recent) => {
        return sentByServer(recent, 'catchup').find(({ peer, message }) => {
          return peer === 'B' && message.instanceNumber >= instanceNumber;
        });
      },
    });
    this.moveToInstance(message.instanceNumber, chainOf(message));
  }

  /** Waits for the server's next prepare to a peer in the open instance. */
  async expectPrepare(to: Uid): Promise<PrepareOrAccept> {
    const { message } = await this.session.expect({
      description: `a prepare to ${to} in #${this.instanceNumber}, to propose a client's value`,
      rule: 'retry',
      find: (recent) => {
        const prepares = sentByServer(inInstance(recent, this.instanceNumber), 'prepare');
        return prepares.find(({ peer }) => peer === to);
      },
    });
    return message;
  }

  /** Waits until the server has sent an accept in the open instance. */
  async expectAccept(): Promise<Proposal> {
    const { message } = await this.session.expect({
      description:
        `an accept in #${this.instanceNumber}, ` +
        'once a quorum has promised (its own promise counts)',
      rule: 'roles',
      find: () =>
        sentByServer(inInstance(this.session.transcript, this.instanceNumber), 'accept').at(0),
    });
    return proposalOf(message);
  }

  /** Waits until a value of the client is chosen, and the server has learned that. */
  async expectChosen(value: string): Promise<void> {
    const { transcript, uids } = this.session;
    const shownValue = shorten(value, MAX_SHOWN_VALUE_COLUMNS);
    const { message } = await this.session.expect({
      description: `new rounds until "${shownValue}" is chosen.\n${QUEUE_RULE}`,
      rule: 'queue',
      find: () => {
        return receivedByServer(transcript, 'accepted').find(({ message }) => {
          const instanceMessages = inInstance(transcript, message.instanceNumber);
          const link = chosenLink(instanceMessages, quorumOf(uids.length));
          return link !== null && isUpdate(link) && link.update === value;
        });
      },
    });
    await this.expectInstance(message.instanceNumber + 1);
  }

  /** Returns the proposal id for a retry: `previous` if it is still the highest, else a new id. */
  #highestIdFor(uid: Uid, previous: ProposalId | null): ProposalId {
    const isLatest = previous?.number === this.#highestPeerNumber;
    return isLatest && previous.number > this.#highestTestedNumber ? previous : this.nextId(uid);
  }

  #findReply(
    recent: Transcript,
    type: 'promise' | 'accepted',
    id: ProposalId | null,
  ): ProposalId | undefined {
    const answer = sentByServer(inInstance(recent, this.instanceNumber), type).find(
      ({ peer, message }) => {
        return peer === id?.uid && compareProposalIds(message.proposalId, id) === 0;
      },
    );
    return answer?.message.proposalId;
  }
}

function proposalOf({ proposalId, proposalValue }: Omit<Accept, 'type'>): Proposal {
  return { id: proposalId, link: proposalValue };
}
