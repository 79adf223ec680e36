/** The server under test among correct peers: carries their messages, and crashes the server. */
import type { Link } from '../../../chain.ts';
import { compareProposalIds, RESERVED_NUMBER, type Uid } from '../../../composable-paxos.ts';
import type { Message, PeerMessage } from '../../../messages.ts';
import { Random } from '../../../simulator/world/random.ts';
import type { Session } from '../session.ts';
import { CLIENT, inInstance, sentByServer, TESTED_UID, type Transcript } from '../transcript.ts';
import { type Crashes, promisedIdIn, situationOf } from './crashes.ts';
import { Ledger } from './ledger.ts';
import { CALM, Network, type Packet } from './network.ts';
import { Peer } from './peer.ts';
import { Prober } from './prober.ts';

/** A replay chooses among this many of the latest packets that fit. */
const REPLAY_CANDIDATES = 6;

export class Cluster {
  readonly network: Network;
  readonly ledger: Ledger;
  readonly peers: readonly Peer[];
  /** Whether the server may crash. A crash frees it from the values that it owes. */
  mayCrash = false;
  readonly #session: Session;
  readonly #prober: Prober;
  readonly #crashes: Crashes;
  readonly #random: Random;
  /** Brings the server past instance 1, where it does not answer probes. */
  readonly #firstCatchUp: PeerMessage;
  readonly #highestNumberByInstance = new Map<number, number>();

  /** `firstLinks` are chosen before the server starts. There must be at least one. */
  constructor(session: Session, seed: string, crashes: Crashes, firstLinks: readonly Link[]) {
    this.#session = session;
    this.#prober = new Prober(session);
    this.#crashes = crashes;
    this.#random = new Random(seed, 'cluster');
    this.network = new Network(seed);
    this.ledger = new Ledger(session);
    this.peers = session.uids
      .filter((uid) => uid !== TESTED_UID)
      .map((uid) => new Peer(uid, session.uids, (to, message) => this.#send(uid, to, message)));
    session.onMessage = ({ peer, message }) => this.#send(TESTED_UID, [peer], message);
    for (const link of firstLinks) this.ledger.recordChosen(this.ledger.instanceNumber, link);
    this.#firstCatchUp = this.#latestCatchUp();
    this.updatePeers();
  }

  /** Returns the highest proposal number of any round in an instance. */
  highestNumberIn(instanceNumber: number): number {
    return this.#highestNumberByInstance.get(instanceNumber) ?? RESERVED_NUMBER;
  }

  /** Tells the peers all that is chosen. */
  updatePeers(): void {
    for (const peer of this.peers) peer.open(this.ledger.instanceNumber, this.ledger.chain);
  }

  /** Tells the server all that is chosen, and waits until it knows. */
  updateServer(): Promise<void> {
    return this.#prober.bringTo(this.#latestCatchUp());
  }

  /** Waits until the server has finished what it is doing. */
  waitForServer(): Promise<void> {
    return this.#prober.waitAfter(CLIENT);
  }

  sendValue(value: string): Promise<void> {
    return this.#sendToServer(CLIENT, { type: 'propose', value });
  }

  /**
   * Makes the server report its vote, with a prepare whose round goes no further. Its number is
   * `step` above the highest so far. With a step of 0, the name decides whether it is high enough.
   */
  auditVote(step: number): Promise<void> {
    const { instanceNumber } = this.#prober;
    const { uid } = this.#random.pick(this.peers);
    const number = this.highestNumberIn(instanceNumber) + step;
    const proposalId = { number: Math.max(number, RESERVED_NUMBER + 1), uid };
    return this.#sendToServer(uid, { type: 'prepare', instanceNumber, proposalId });
  }

  /** Sends the server an accept and a prepare below its promise, as far as there are any. */
  async auditPromise(): Promise<void> {
    const { instanceNumber } = this.#prober;
    const promisedId = promisedIdIn(this.#openInstanceMessages());
    if (promisedId === null) return;
    const accept = this.network.sentToServer.findLast(({ message }) => {
      if (message.type !== 'accept' || message.instanceNumber !== instanceNumber) return false;
      return compareProposalIds(message.proposalId, promisedId) < 0;
    });
    if (accept !== undefined) await this.resend(accept);
    const proposalId = [promisedId.number - 1, promisedId.number]
      .flatMap((number) => this.peers.map(({ uid }) => ({ number, uid })))
      .findLast((id) => id.number > RESERVED_NUMBER && compareProposalIds(id, promisedId) < 0);
    if (proposalId === undefined) return;
    await this.#sendToServer(proposalId.uid, { type: 'prepare', instanceNumber, proposalId });
  }

  /** Delivers a packet that the server has missed, or has got before. */
  resend({ from, message }: Packet): Promise<void> {
    return this.#sendToServer(from, message);
  }

  /** Delivers the packets that are due within this many ticks; by default, until none is left. */
  async deliver(ticks = Number.POSITIVE_INFINITY): Promise<void> {
    const { network } = this;
    const endTick = network.tick + ticks;
    for (let packet = network.take(endTick); packet !== undefined; packet = network.take(endTick)) {
      if (network.weather === CALM) this.updatePeers();
      if (network.weather.isStalling && this.#helpsToDecide(packet)) continue;
      if (packet.to === TESTED_UID) await this.#deliverToServer(packet);
      else this.peer(packet.to)?.receive(packet.from, packet.message);
      if (this.#session.mistake !== null) throw this.#session.mistake;
    }
    if (Number.isFinite(endTick)) network.tick = Math.max(network.tick, endTick);
  }

  #send(from: Uid, recipients: readonly Uid[], message: PeerMessage): void {
    this.#noteProposalNumber(message);
    if (message.type === 'accepted') this.ledger.recordVote(from, message);
    if (message.type === 'catchup') this.ledger.recordOpened(message.instanceNumber);
    for (const to of recipients) if (to !== from) this.network.send({ from, to, message });
    if (recipients.includes(from)) this.peer(from)?.receive(from, message);
  }

  #noteProposalNumber(message: Message): void {
    if (message.type !== 'prepare') return;
    const { instanceNumber, proposalId } = message;
    const highest = Math.max(this.highestNumberIn(instanceNumber), proposalId.number);
    this.#highestNumberByInstance.set(instanceNumber, highest);
  }

  /** Whether a packet would complete a quorum of votes, or make a peer give up a rival link. */
  #helpsToDecide({ to, message }: Packet): boolean {
    if (message.type === 'accept') {
      return this.ledger.lacksOneVote(message) || this.peer(to)?.hasVoted === true;
    }
    return message.type === 'promise' && to !== TESTED_UID && message.lastAcceptedId !== null;
  }

  async #deliverToServer(packet: Packet): Promise<void> {
    if (this.#random.chance(this.network.weather.replay)) await this.#replayBefore(packet);
    // A nack carries a peer's promise. It is rarely outdated by chance, so a prepare overtakes it.
    const isOvertaken =
      packet.message.type === 'nack' &&
      packet.message.instanceNumber === this.#prober.instanceNumber &&
      this.network.weather !== CALM;
    if (isOvertaken) await this.auditVote(1);
    await this.resend(packet);
    if (isOvertaken) await this.auditPromise();
  }

  /** Sends a copy of another packet that the server could confuse with this one. */
  async #replayBefore(packet: Packet): Promise<void> {
    const { message } = packet;
    const sameType = this.network.sentToServer.filter((other) => {
      return other !== packet && other.message.type === message.type;
    });
    const sameId = sameType.filter((other) => {
      if (!('proposalId' in other.message && 'proposalId' in message)) return false;
      return compareProposalIds(other.message.proposalId, message.proposalId) === 0;
    });
    const candidates = sameId.length > 0 && this.#random.chance(0.5) ? sameId : sameType;
    if (candidates.length === 0) return;
    await this.resend(this.#random.pick(candidates.slice(-REPLAY_CANDIDATES)));
  }

  /** Sends one message and waits for the reaction. Crashes the server in a new situation. */
  async #sendToServer(from: Uid, message: Message): Promise<void> {
    const { instanceNumber } = this.#prober;
    const { transcript } = this.#session;
    const start = transcript.length;
    const situation =
      this.mayCrash && canChangeState(message, instanceNumber)
        ? situationOf(this.#openInstanceMessages(), message)
        : null;
    if (situation !== null && this.#crashes.breaksDisk(situation)) {
      this.#session.breakDisk();
      // The second copy meets whatever the failed save has left in the server's memory.
      await this.#sendAndWait(from, message);
      await this.#sendAndWait(from, message);
      return this.#restart();
    }
    await this.#sendAndWait(from, message);
    if (situation === null) return;
    const replies = sentByServer(
      transcript.slice(start),
      'prepare',
      'promise',
      'accept',
      'accepted',
    );
    const effects = new Set<string>(replies.map((reply) => reply.message.type));
    if (this.#prober.instanceNumber > instanceNumber) effects.add('next instance');
    const reaction = [...effects].sort().join();
    if (this.#crashes.killsAfter(situation, reaction)) await this.#restart();
  }

  async #sendAndWait(from: Uid, message: Message): Promise<void> {
    this.#noteProposalNumber(message);
    const entry = this.#session.send(from, message);
    if (message.type === 'propose') this.ledger.recordValue(message.value, entry);
    await this.#prober.waitAfter(from);
  }

  /** Restarts the server, and makes it show what it has kept. */
  async #restart(): Promise<void> {
    const hasProposed = sentByServer(this.#openInstanceMessages(), 'prepare').length > 0;
    this.ledger.recordCrash();
    this.mayCrash = false;
    // A second restart finds out what the first one has done to the state file.
    for (let restarts = this.#random.chance(0.1) ? 2 : 1; restarts > 0; restarts -= 1) {
      await this.#session.restart();
      await this.#prober.bringTo(this.#firstCatchUp);
    }
    await this.auditPromise();
    // This round comes before the audit, whose higher id would hide the reuse of an old one.
    if (hasProposed) await this.sendValue(`lime ${this.#session.transcript.length}`);
    await this.auditVote(1);
    this.mayCrash = true;
  }

  #openInstanceMessages(): Transcript {
    return inInstance(this.#session.transcript, this.#prober.instanceNumber);
  }

  #latestCatchUp(): PeerMessage {
    return { type: 'catchup', instanceNumber: this.ledger.instanceNumber, ...this.ledger.chain };
  }

  peer(uid: Uid): Peer | undefined {
    return this.peers.find((peer) => peer.uid === uid);
  }
}

/** Whether a message can change the saved state of a server that has this instance open. */
function canChangeState(message: Message, instanceNumber: number): boolean {
  if (message.type === 'propose') return true;
  if (message.type === 'catchup') return message.instanceNumber > instanceNumber;
  if (message.type === 'nack' || !('proposalId' in message)) return false;
  return message.instanceNumber === instanceNumber;
}
