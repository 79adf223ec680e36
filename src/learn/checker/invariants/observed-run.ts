/**
 * The ground truth of a run, derived independently of the servers' claims: what is chosen follows
 * from what the acceptors did, and the correct chain follows from what was chosen.
 *
 * A simulation checks every event, so an event must cost very little here: no copies, and no text.
 * A trace may have any length: an instance is forgotten when all servers have left it, and what
 * must be remembered for longer has a limit. What is forgotten is not checked.
 *
 * The *chain* is the replicated log. A *link* is one of its entries, and each is chosen in one
 * numbered *instance* of Paxos.
 */

import { applyLink, chainOf, digestOf, unbatchLink } from '../../../beyond/store/links.ts';
import { type Membership, splitByVotingRight } from '../../../beyond/store/members-link.ts';
import type { EventOf, TraceEvent } from '../../../beyond/trace/events.ts';
import { askerOf, type ChainState, EMPTY_CHAIN, type Link, type LinkId } from '../../../chain.ts';
import {
  type AcceptorState,
  compareProposalIds,
  type ProposalId,
  quorumOf,
  type Uid,
  UNTOUCHED,
} from '../../../composable-paxos.ts';
import type { ServerState } from '../../../state.ts';
import { chainAfter } from '../../../trace/fold.ts';
import { RecentMap } from '../../../trace/recent.ts';
import { findProposalById, type Instance, Instances, type Proposal } from './instances.ts';
import { isSameLink } from './links.ts';
import { RequestCounter } from './request-counter.ts';

/** Maximum number of links, of requests and of values to remember. */
export const MAX_REMEMBERED_ENTRIES = 20_000;

/** The drift of the servers' clocks. It is known only in a simulation. */
export interface Clocks {
  /** Local milliseconds per true millisecond. */
  readonly rates: Readonly<Record<Uid, number>>;
  /** Servers whose clock is so wrong that they may still use a lease after it has expired. */
  readonly overstayers: ReadonlySet<Uid>;
}

const ACCURATE_CLOCKS: Clocks = { rates: {}, overstayers: new Set() };

/** The contents of a disk that must be compared. */
export interface DiskState extends AcceptorState<Link> {
  readonly instanceNumber: number;
  /** The server votes from this instance on; null if it does not know yet. */
  readonly votesFrom: number | null;
  /** The digest of the chain. */
  readonly digest: string;
}

const DIGEST_OF_EMPTY = digestOf(EMPTY_CHAIN);
const NEW_DISK: DiskState = {
  instanceNumber: 1,
  votesFrom: 1,
  digest: DIGEST_OF_EMPTY,
  ...UNTOUCHED,
};

/** What the events say about one server. */
export class Server {
  readonly uid: Uid;
  /** This server's bit in a bit set of servers. */
  readonly serverBit: number;
  readonly isTraced: boolean;
  isRunning = false;
  hasLeases = false;
  /**
   * How its trace last began: with the `first` start, another `start`, or in the middle of a run,
   * `seamless` or after a `gap`.
   */
  lastStartKind: 'first' | 'start' | 'seamless' | 'gap' | 'not yet' = 'not yet';
  /** Its rounds up to this instance may have begun before its trace. */
  instanceAfterTraceGap = 0;
  /** The position of its latest start in the sequence of all events. */
  startEventIndex = 0;
  /** The position of its latest event in the same sequence. */
  lastEventIndex = 0;
  /** The contents of its disk. */
  disk = NEW_DISK;
  /** The contents of its disk before the latest start or save. */
  previousDisk = NEW_DISK;
  /** Its open instance in memory. The disk may lag behind. */
  instanceNumber = 1;
  /** Its open instance before the latest `advance` event. */
  previousInstanceNumber = 1;
  chain: ChainState = EMPTY_CHAIN;
  digest = DIGEST_OF_EMPTY;
  /** Counts how often each value was requested at this server, chosen and answered. */
  readonly requestCounts = new RequestCounter();

  constructor(uid: Uid, bit: number, isTraced: boolean) {
    this.uid = uid;
    this.serverBit = bit;
    this.isTraced = isTraced;
  }
}

/** The servers that vote in an instance: one bit for each, and how many of them are a quorum. */
export interface Voters {
  readonly bits: number;
  readonly count: number;
  readonly quorum: number;
  /** The number of servers that receive messages, including the voters. */
  readonly listeners: number;
}

/** A link that has just been chosen, alone or in a batch. Perhaps no server knows that yet. */
export interface ChosenLink {
  readonly instanceNumber: number;
  readonly link: Link;
  /** The chain before it; null if unknown. */
  readonly before: ChainState | null;
  /** A link with this id was chosen before. */
  readonly isAgain: boolean;
}

const NO_CHOICES: readonly ChosenLink[] = [];

/** Everything that the checker has derived from the events so far. */
export class ObservedRun {
  readonly servers: ReadonlyMap<Uid, Server>;
  /** There are traces of all servers. */
  readonly areAllServersTraced: boolean;
  readonly clocks: Clocks;
  readonly instances = new Instances();
  /** Remarks about things that are no violation but should not happen. */
  readonly warnings: string[] = [];
  /** A trace began in the middle of a run, so earlier requests, links and answers are unknown. */
  hasTraceGap = false;
  /** The servers are stores, which report which commands take effect. */
  isKeyValueStore = false;
  /** The initial members of the cluster. */
  initialMembers: readonly Uid[];
  /** The links that are chosen because of the latest event. */
  newlyChosen = NO_CHOICES;
  readonly #votersByMembership = new Map<Membership | undefined, Voters>();
  readonly #linkIds = new RecentMap<LinkId, true>(MAX_REMEMBERED_ENTRIES);
  #eventsSeen = 0;

  /** See `Invariants`. */
  constructor(
    uids: readonly Uid[],
    traced: readonly Uid[],
    resumed: readonly ServerState[],
    clocks = ACCURATE_CLOCKS,
  ) {
    const server = (uid: Uid, index: number) => new Server(uid, 1 << index, traced.includes(uid));
    this.servers = new Map(uids.map((uid, index) => [uid, server(uid, index)]));
    this.areAllServersTraced = uids.every((uid) => traced.includes(uid));
    this.initialMembers = uids;
    this.clocks = clocks;
    for (const state of resumed) this.#beginAfterGap(state);
  }

  /** Records the next event, and returns the server that it happened to. */
  record(event: TraceEvent): Server {
    const server = this.servers.get(event.server);
    if (server === undefined) throw new Error(`there is no server ${event.server} in this cluster`);
    this.#eventsSeen += 1;
    server.lastEventIndex = this.#eventsSeen;
    this.newlyChosen = NO_CHOICES;
    switch (event.event) {
      case 'start':
        this.#start(server, event);
        break;
      case 'resume':
        this.#resume(server, event);
        break;
      case 'stop':
      case 'fail':
      case 'crash':
        server.isRunning = false;
        break;
      case 'save':
        this.#save(server, event);
        break;
      case 'send': {
        const { message } = event;
        if (message.type !== 'accept') break;
        this.#recordProposal(message.instanceNumber, message.proposalId, message.proposalValue);
        break;
      }
      case 'accept':
        this.#accept(server, event.instanceNumber, event.proposalId, event.value);
        break;
      case 'chosen':
        this.#trustAnnouncement(event.instanceNumber, event.value);
        break;
      case 'advance':
        this.#advance(server, event);
        break;
      case 'receive':
      case 'update':
      case 'forward':
      case 'lease':
        this.#countRequest(server, event);
        break;
    }
    return server;
  }

  /** The servers that vote in this instance, according to the chain before it. */
  votersIn(instanceNumber: number): Voters {
    const membership = this.instances.at(instanceNumber).before?.membership;
    let cached = this.#votersByMembership.get(membership);
    if (cached === undefined) {
      const { voters, others } = splitByVotingRight(membership, this.initialMembers);
      const bits = voters.reduce((mask, uid) => mask | (this.servers.get(uid)?.serverBit ?? 0), 0);
      const count = voters.length;
      cached = { bits, count, quorum: quorumOf(count), listeners: count + others.length };
      this.#votersByMembership.set(membership, cached);
    }
    return cached;
  }

  /** Whether a quorum has accepted this. */
  isAcceptedByQuorum({ acceptedBy }: Proposal, instanceNumber: number): boolean {
    const { bits, quorum } = this.votersIn(instanceNumber);
    return countSetBits(acceptedBy & bits) >= quorum;
  }

  /** Whether a link with this id was chosen; null if that may be forgotten. */
  wasChosen(id: LinkId): boolean | null {
    if (this.#linkIds.has(id)) return true;
    return this.hasTraceGap || this.#linkIds.hasEvicted ? null : false;
  }

  // Starts, saves and advances.

  #start(server: Server, event: EventOf<'start'>): void {
    const { state } = event;
    const isFirst = server.lastStartKind === 'not yet';
    if (isFirst) this.#adopt(event);
    // A server that has lost its disk may start over, since it has no vote.
    const isLost = state.votesFrom === null && state.instanceNumber === 1;
    const { disk } = server;
    this.#loadState(server, event);
    server.lastStartKind = isFirst ? 'first' : 'start';
    server.previousDisk = isLost ? server.disk : disk;
    this.#recordArrival(state.instanceNumber, server.digest, state);
    // A value on the disk is accepted, even if the server crashed before it could say so.
    if (state.acceptedId === null || state.acceptedValue === null) return;
    this.#accept(server, state.instanceNumber, state.acceptedId, state.acceptedValue);
  }

  #loadState(server: Server, { state, layers }: EventOf<'start' | 'resume'>): void {
    if (layers.includes('Members') && this.initialMembers.length !== state.members.length) {
      this.initialMembers = state.members;
      this.#votersByMembership.clear();
    }
    const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue } = state;
    server.isRunning = true;
    server.startEventIndex = this.#eventsSeen;
    server.hasLeases = layers.includes('MasterLeases');
    server.digest = digestOf(state);
    server.disk = {
      instanceNumber,
      votesFrom,
      digest: server.digest,
      promisedId,
      acceptedId,
      acceptedValue,
    };
    server.instanceNumber = instanceNumber;
    server.previousInstanceNumber = instanceNumber;
    server.chain = chainOf(state);
    this.#forgetOldInstances();
  }

  /**
   * Its trace continues in another file. If that is the first one here, earlier events are unknown.
   */
  #resume(server: Server, event: EventOf<'resume'>): void {
    const { state } = event;
    const { instanceNumber } = state;
    const isSeamless =
      server.isRunning &&
      server.instanceNumber === instanceNumber &&
      compareProposalIds(server.disk.promisedId, state.promisedId) === 0;
    server.lastStartKind = isSeamless ? 'seamless' : 'gap';
    if (isSeamless) return this.#recordArrival(instanceNumber, digestOf(state), null);
    this.#beginAfterGap(state);
    this.#adopt(event);
    this.#loadState(server, event);
    server.instanceAfterTraceGap = instanceNumber;
  }

  #beginAfterGap(state: ServerState): void {
    this.instances.beginAt(state.instanceNumber, chainOf(state));
    this.hasTraceGap = true;
  }

  /** Trusts the state of a server that was not traced from its beginning. */
  #adopt({ state, layers }: EventOf<'start' | 'resume'>): void {
    this.isKeyValueStore ||= layers.includes('Store');
    const instance = this.instances.at(state.instanceNumber);
    if (instance.before === null) {
      instance.before = chainOf(state);
      instance.digest = null;
    }
    const { acceptedValue: link } = state;
    if (link === null) return;
    // The server that created the link must have received a request for it.
    const origin = this.servers.get(askerOf(link));
    for (const single of unbatchLink(link)) origin?.requestCounts.countUntracedRequest(single);
  }

  #save(server: Server, event: EventOf<'save'>): void {
    const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue, digest } = event;
    server.previousDisk = server.disk;
    server.disk = { instanceNumber, votesFrom, digest, promisedId, acceptedId, acceptedValue };
    if (instanceNumber === server.instanceNumber) this.#recordArrival(instanceNumber, digest, null);
  }

  #advance(server: Server, event: EventOf<'advance'>): void {
    const { instanceNumber, link, chain, digest } = event;
    const from = server.instanceNumber;
    const { before } = this.instances.at(instanceNumber);
    server.previousInstanceNumber = from;
    server.instanceNumber = instanceNumber;
    server.chain = chain ?? before ?? chainAfter(server.chain, event);
    server.digest = digest;
    if (link !== null && instanceNumber === from + 1) this.#trustAnnouncement(from, link);
    this.#recordArrival(instanceNumber, digest, server.chain);
    this.#forgetOldInstances();
  }

  /** A server has reached this instance, with this digest, and this chain if it is known. */
  #recordArrival(instanceNumber: number, digest: string, chain: ChainState | null): void {
    const instance = this.instances.at(instanceNumber);
    // no chosen link leads to this instance, which invariant 2 reports
    if (instance.before === null && this.areAllServersTraced && !instance.isForgotten) return;
    instance.before ??= chain;
    instance.digest ??= instance.before === null ? digest : digestOf(instance.before);
  }

  #forgetOldInstances(): void {
    let oldest = Number.POSITIVE_INFINITY;
    for (const server of this.servers.values()) {
      // After a crash a server continues from its disk, which may be a little behind.
      const { instanceNumber } = server.disk;
      if (server.isTraced && instanceNumber < oldest) oldest = instanceNumber;
    }
    this.instances.forgetBefore(oldest);
  }

  #countRequest(
    { requestCounts }: Server,
    event: EventOf<'receive' | 'update' | 'forward' | 'lease'>,
  ): void {
    if (event.event === 'forward') {
      // A server that has become master repeats its request to itself, without a datagram.
      if (event.to === event.server) requestCounts.countRequest(event.value);
      // When forwarding ends, the client's datagram no longer entitles this server to propose.
      if (event.what !== 'held' && event.what !== 'sent') requestCounts.cancelRequest(event.value);
      return;
    }
    if (event.event === 'receive') {
      const { message } = event;
      const { type } = message;
      if (type === 'propose' || type === 'request' || type === 'forward')
        requestCounts.countRequest(message.value);
      if (message.type === 'change') requestCounts.countChangeRequest(message.requestId);
      return;
    }
    const { what } = event;
    if (event.event === 'lease') {
      if (what === 'wanted' || what === 'handing back') requestCounts.leases.asked += 1;
      return;
    }
    // Servers propose the expiry of a lock themselves, so it counts as requested.
    if (what === 'queued' && this.isKeyValueStore && event.value.startsWith('expire ')) {
      requestCounts.countRequest(event.value);
    }
    if (what === 'refused') requestCounts.cancelRequest(event.value);
    if (what === 'chosen') requestCounts.countReply(event.value);
  }

  // Accepted and chosen links.

  /** Remembers the link of this proposal id, if it is new. */
  #recordProposal(instanceNumber: number, id: ProposalId, link: Link): Proposal {
    const instance = this.instances.at(instanceNumber);
    const existing = findProposalById(instance, id);
    if (existing !== null) return existing;
    const proposal = { id, link, acceptedBy: 0 };
    instance.proposals.push(proposal);
    return proposal;
  }

  /** One more server has accepted this link, so it may be chosen. */
  #accept(server: Server, instanceNumber: number, id: ProposalId, link: Link): void {
    const proposal = this.#recordProposal(instanceNumber, id, link);
    if (!isSameLink(proposal.link, link)) return;
    proposal.acceptedBy |= server.serverBit;
    const instance = this.instances.at(instanceNumber);
    if (instance.chosen !== null || !this.isAcceptedByQuorum(proposal, instanceNumber)) return;
    this.#choose(instance, link);
  }

  /** Accepts a server's claim that a link is chosen, but only if events are missing. */
  #trustAnnouncement(instanceNumber: number, link: Link): void {
    const instance = this.instances.at(instanceNumber);
    if (instance.chosen !== null || (this.areAllServersTraced && !instance.isForgotten)) return;
    this.#choose(instance, link);
  }

  #choose(instance: Instance, link: Link): void {
    const { number: instanceNumber, isForgotten } = instance;
    let { before } = instance;
    instance.chosen = link;
    const next = this.instances.at(instanceNumber + 1);
    if (before !== null) next.before ??= applyLink(before, link, instanceNumber);
    if (isForgotten) return;
    // The links of a batch count one by one.
    this.newlyChosen = unbatchLink(link).map((single) => {
      const choice = {
        instanceNumber,
        link: single,
        before,
        isAgain: this.#linkIds.has(single.id),
      };
      this.#linkIds.set(single.id, true);
      if (!choice.isAgain) this.servers.get(askerOf(single))?.requestCounts.countChosen(single);
      before = before === null ? null : applyLink(before, single, instanceNumber);
      return choice;
    });
  }
}

/** Creates one value per server with `make`, and returns a function that looks it up. */
export function perServer<T>({ servers }: ObservedRun, make: () => T): (server: Server) => T {
  const values = new Map([...servers.values()].map((server) => [server, make()]));
  return (server) => values.get(server) as T;
}

/** Returns the number of bits that are set. */
export function countSetBits(mask: number): number {
  let bits = 0;
  for (let remaining = mask; remaining !== 0; remaining &= remaining - 1) bits += 1;
  return bits;
}
