/**
 * The ground truth of a run, derived independently of the servers' claims: what is chosen follows
 * from what the acceptors did, and the correct chain follows from what was chosen.
 *
 * A simulation checks every event, so this code avoids copying and string building. Memory is
 * bounded for traces of any length: an instance is forgotten some time after all servers have left
 * it, and all other tables have a size limit. Checks that would need a forgotten fact are skipped,
 * and `skippedChecks` says so.
 */

import { askerOf, type ChainState, EMPTY_CHAIN, type Link, type LinkId } from '../../../chain.ts';
import type { AcceptorState, ProposalId, Uid } from '../../../composable-paxos.ts';
import type { ServerState } from '../../../state.ts';
import { applyLink, chainOf, digestOf, unbatchLink } from '../../../store/messages/links.ts';
import { type Membership, splitByVotingRight } from '../../../store/messages/members-link.ts';
import type { EventOf, TraceEvent } from '../../events.ts';
import { chainAfter } from '../../fold.ts';
import { RecentMap } from '../../recent.ts';
import { compareIds, hasLeaseLayer, majorityOf } from '../specification.ts';
import { findProposal, type Instance, Instances, type Proposal } from './instances.ts';
import { RequestCounter } from './request-counter.ts';

/** Maximum number of links, and of requests, to remember. */
export const MAX_REMEMBERED_ENTRIES = 20_000;
/** How many instances to keep after all servers have left them. One that rejoins replays them. */
const KEPT_INSTANCES = 500;

/** The drift of the servers' clocks, which is known only in a simulation. */
export interface Clocks {
  /** Local milliseconds per true millisecond. */
  readonly rates: Readonly<Record<Uid, number>>;
  /** Servers whose clock is so wrong that they may still use a lease after it has expired. */
  readonly overstayers: ReadonlySet<Uid>;
}

const ACCURATE_CLOCKS: Clocks = { rates: {}, overstayers: new Set() };

/** The part of a server's saved state that the invariants check. */
export interface DiskState extends AcceptorState<Link> {
  readonly instanceNumber: number;
  readonly votesFrom: number | null;
  readonly digest: string;
}

const DIGEST_OF_EMPTY = digestOf(EMPTY_CHAIN);
const NEW_DISK: DiskState = {
  instanceNumber: 1,
  votesFrom: 1,
  digest: DIGEST_OF_EMPTY,
  promisedId: null,
  acceptedId: null,
  acceptedValue: null,
};

/** What the events say about one server. */
export class Server {
  readonly uid: Uid;
  /** This server's bit in a bit mask of servers. */
  readonly serverBit: number;
  readonly isTraced: boolean;
  isRunning = false;
  /** Whether the server runs with master leases. */
  hasLeases = false;
  /**
   * How the server's trace most recently began:
   *
   * - `first`: with the server's first start
   * - `start`: with a restart
   * - `seamless`: in a new file that continues the previous file, with no event missing
   * - `gap`: in the middle of a run, with earlier events missing
   * - `not yet`: the trace has not begun
   */
  lastStartKind: 'first' | 'start' | 'seamless' | 'gap' | 'not yet' = 'not yet';
  /**
   * The instance that the server was in when its trace resumed after missing events; 0 if none are
   * missing. Rounds up to this instance may have started before the trace did.
   */
  instanceAfterTraceGap = 0;
  /** The index of the server's latest start in the sequence of all events. */
  startEventIndex = 0;
  /** The index of the server's latest event in the same sequence. */
  lastEventIndex = 0;
  disk = NEW_DISK;
  /** The contents of the disk before the latest start or save. */
  previousDisk = NEW_DISK;
  /** The open instance, as held in memory. The disk may lag behind. */
  instanceNumber = 1;
  /** The value of `instanceNumber` before the latest `advance` event. */
  previousInstanceNumber = 1;
  chain: ChainState = EMPTY_CHAIN;
  digest = DIGEST_OF_EMPTY;
  /** Counts how often each value was requested at this server, chosen and answered. */
  readonly requestCounts = new RequestCounter();

  constructor(uid: Uid, serverBit: number, isTraced: boolean) {
    this.uid = uid;
    this.serverBit = serverBit;
    this.isTraced = isTraced;
  }
}

/** The servers that vote in an instance. */
export interface Voters {
  /** A bit mask with the `serverBit` of each voter. */
  readonly bits: number;
  readonly count: number;
  readonly quorum: number;
  /** The number of members of the cluster, with or without a vote. */
  readonly listeners: number;
}

/** A link that has just been chosen, alone or in a batch. Perhaps no server knows that yet. */
export interface ChosenLink {
  readonly instanceNumber: number;
  readonly link: Link;
  /** The state of the chain before this link; null if unknown. */
  readonly before: ChainState | null;
  /** Whether this is a duplicate: a link with the same id was chosen earlier. */
  readonly isAgain: boolean;
}

const NO_LINKS: readonly ChosenLink[] = [];

/** Everything that the checker has derived from the events so far. */
export class ObservedRun {
  readonly servers: ReadonlyMap<Uid, Server>;
  readonly areAllServersTraced: boolean;
  /**
   * True until a server without a trace is listed at a start, or is sent a message. Such a server
   * may join late, and cannot have voted before.
   */
  isFullyTracedSoFar = true;
  readonly clocks: Clocks;
  readonly instances = new Instances();
  /** Warnings about things that violate no invariant but should not happen. */
  readonly warnings: string[] = [];
  /** Whether a trace began in the middle of a run, so that earlier events are unknown. */
  hasTraceGap = false;
  /** Whether the servers replicate a key-value store, rather than a single value. */
  isKeyValueStore = false;
  /** The members of the cluster before any reconfiguration. */
  initialMembers: readonly Uid[];
  /** The links that the latest event caused to be chosen. */
  newlyChosen = NO_LINKS;
  readonly #votersByMembership = new Map<Membership | undefined, Voters>();
  readonly #linkIds = new RecentMap<LinkId, true>(MAX_REMEMBERED_ENTRIES);
  readonly #skippedChecks = new Set<string>();
  #eventsSeen = 0;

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

  /** See `Invariants.skippedChecks`. */
  get skippedChecks(): readonly string[] {
    // The invariants' own tables are as large as these, and grow with the same links and requests.
    const tables = [
      this.#linkIds,
      ...[...this.servers.values()].map((server) => server.requestCounts),
    ];
    if (!tables.some(({ hasEvicted }) => hasEvicted)) return [...this.#skippedChecks];
    const why = `the checker remembers only ${MAX_REMEMBERED_ENTRIES} links and requests`;
    return [...this.#skippedChecks, `${why}: invariants 3, 9 and 11 are only partly checked`];
  }

  /** Records that a check was skipped. `note` says why, and must be one of a few fixed texts. */
  noteSkipped(note: string): void {
    this.#skippedChecks.add(note);
  }

  /** Records the next event, and returns the server that it happened to. */
  record(event: TraceEvent): Server {
    const server = this.servers.get(event.server);
    if (server === undefined)
      throw new Error(
        `the trace has an event of server ${event.server}, which is not in the cluster ` +
          `(${[...this.servers.keys()].join(', ')})`,
      );
    this.isFullyTracedSoFar &&= this.areAllServersTraced || !this.#involvesUntracedServer(event);
    this.#eventsSeen += 1;
    server.lastEventIndex = this.#eventsSeen;
    this.newlyChosen = NO_LINKS;
    switch (event.event) {
      case 'start':
        this.#onStart(server, event);
        break;
      case 'resume':
        this.#onResume(server, event);
        break;
      case 'stop':
      case 'fail':
      case 'crash':
        server.isRunning = false;
        break;
      case 'save':
        this.#onSave(server, event);
        break;
      case 'send': {
        const { message } = event;
        if (message.type !== 'accept') break;
        this.#recordProposal(message.instanceNumber, message.proposalId, message.proposalValue);
        break;
      }
      case 'accept':
        this.#recordAcceptance(server, event.instanceNumber, event.proposalId, event.value);
        break;
      case 'chosen':
        this.#trustReportOfChosen(event.instanceNumber, event.value);
        break;
      case 'advance':
        this.#onAdvance(server, event);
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

  #involvesUntracedServer(event: TraceEvent): boolean {
    const isUntraced = (uid: Uid) => this.servers.get(uid)?.isTraced === false;
    if (event.event === 'start' || event.event === 'resume') return event.uids.some(isUntraced);
    return event.event === 'send' && event.to.some(isUntraced);
  }

  /** Returns the servers that vote in this instance, according to the chain before it. */
  votersIn(instanceNumber: number): Voters {
    const { before } = this.instances.at(instanceNumber);
    const membership = before?.membership;
    let cached = this.#votersByMembership.get(membership);
    if (cached === undefined) {
      const { voters, others } = splitByVotingRight(membership, this.initialMembers);
      const bits = voters.reduce((mask, uid) => mask | (this.servers.get(uid)?.serverBit ?? 0), 0);
      const count = voters.length;
      cached = { bits, count, quorum: majorityOf(count), listeners: count + others.length };
      this.#votersByMembership.set(membership, cached);
    }
    return cached;
  }

  isAcceptedByQuorum({ acceptedBy }: Proposal, instanceNumber: number): boolean {
    const { bits, quorum } = this.votersIn(instanceNumber);
    return countSetBits(acceptedBy & bits) >= quorum;
  }

  /** Returns whether a link with this id was chosen, or null if the checker cannot know. */
  wasChosen(id: LinkId): boolean | null {
    if (this.#linkIds.has(id)) return true;
    return this.hasTraceGap || this.#linkIds.hasEvicted ? null : false;
  }

  // Starts, saves and advances.

  #onStart(server: Server, event: EventOf<'start'>): void {
    const { state } = event;
    const isFirst = server.lastStartKind === 'not yet';
    if (isFirst) this.#trustInitialState(event);
    // A server that has lost its disk may not vote yet, so its empty state is no violation.
    const hasLostDisk = state.votesFrom === null && state.instanceNumber === 1;
    const { disk } = server;
    this.#loadState(server, event);
    server.lastStartKind = isFirst ? 'first' : 'start';
    server.previousDisk = hasLostDisk ? server.disk : disk;
    this.#recordInstanceReached(state.instanceNumber, server.digest, state);
    // A value on the disk is accepted, even if the server crashed before tracing the acceptance.
    if (state.acceptedId === null || state.acceptedValue === null) return;
    this.#recordAcceptance(server, state.instanceNumber, state.acceptedId, state.acceptedValue);
  }

  #loadState(server: Server, { state, layers }: EventOf<'start' | 'resume'>): void {
    if (layers.includes('Members') && this.initialMembers.length !== state.members.length) {
      this.initialMembers = state.members;
      this.#votersByMembership.clear();
    }
    const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue } = state;
    server.isRunning = true;
    server.startEventIndex = this.#eventsSeen;
    server.hasLeases = hasLeaseLayer(layers);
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
   * Handles the first event of a new trace file, which restates the server's state. If the previous
   * file was not read, the earlier events are unknown.
   */
  #onResume(server: Server, event: EventOf<'resume'>): void {
    const { state } = event;
    const { instanceNumber } = state;
    // A server may advance without saving. The promise on its disk is then for an earlier instance.
    const { disk } = server;
    const promisedId = disk.instanceNumber === instanceNumber ? disk.promisedId : null;
    const isSeamless =
      server.isRunning &&
      server.instanceNumber === instanceNumber &&
      compareIds(promisedId, state.promisedId) === 0;
    server.lastStartKind = isSeamless ? 'seamless' : 'gap';
    if (isSeamless) return this.#recordInstanceReached(instanceNumber, digestOf(state), null);
    if (server.startEventIndex > 0) {
      this.noteSkipped(`the trace of ${server.uid} has a gap: the run is only partly checked`);
    }
    this.#beginAfterGap(state);
    this.#trustInitialState(event);
    this.#loadState(server, event);
    server.instanceAfterTraceGap = instanceNumber;
  }

  #beginAfterGap(state: ServerState): void {
    this.instances.beginAt(state.instanceNumber, chainOf(state));
    this.hasTraceGap = true;
  }

  /** Trusts the state of a server that was not traced from its beginning. */
  #trustInitialState({ state, layers }: EventOf<'start' | 'resume'>): void {
    this.isKeyValueStore ||= layers.includes('Store');
    const instance = this.instances.at(state.instanceNumber);
    if (instance.before === null) {
      instance.before = chainOf(state);
      instance.digest = null;
    }
    const { acceptedValue } = state;
    if (acceptedValue === null) return;
    // The server that created the link must have received a request for it.
    const asker = this.servers.get(askerOf(acceptedValue));
    for (const innerLink of unbatchLink(acceptedValue))
      asker?.requestCounts.countUntracedRequest(innerLink);
  }

  #onSave(server: Server, event: EventOf<'save'>): void {
    const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue, digest } = event;
    server.previousDisk = server.disk;
    server.disk = { instanceNumber, votesFrom, digest, promisedId, acceptedId, acceptedValue };
    if (instanceNumber === server.instanceNumber)
      this.#recordInstanceReached(instanceNumber, digest, null);
  }

  #onAdvance(server: Server, event: EventOf<'advance'>): void {
    const { instanceNumber, link, chain, digest } = event;
    const from = server.instanceNumber;
    const { before } = this.instances.at(instanceNumber);
    this.#noteIfEvicted(instanceNumber);
    server.previousInstanceNumber = from;
    server.instanceNumber = instanceNumber;
    server.chain = chain ?? before ?? chainAfter(server.chain, event);
    server.digest = digest;
    if (link !== null && instanceNumber === from + 1) this.#trustReportOfChosen(from, link);
    this.#recordInstanceReached(instanceNumber, digest, server.chain);
    this.#forgetOldInstances();
  }

  /** Records that a server has reached this instance. `chain` is null if the event omits it. */
  #recordInstanceReached(instanceNumber: number, digest: string, chain: ChainState | null): void {
    const instance = this.instances.at(instanceNumber);
    // The server has reached this instance although no link was chosen in the previous one. That is
    // a violation, which `stability.ts` reports.
    if (instance.before === null && this.isFullyTracedSoFar && !instance.isForgotten) return;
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
    this.instances.forgetBefore(oldest - KEPT_INSTANCES);
  }

  /**
   * Counts the requests that a server receives. Each request allows the requested value to be
   * chosen once, so the invariants compare how often a value was requested and chosen.
   */
  #countRequest(
    { requestCounts }: Server,
    event: EventOf<'receive' | 'update' | 'forward' | 'lease'>,
  ): void {
    if (event.event === 'forward') {
      // A server that was forwarding a request has become master, and now sends the request to
      // itself. No `receive` event follows, so count it here.
      if (event.to === event.server) requestCounts.countRequest(event.value);
      // Once forwarding to the master has ended, the request no longer counts at this server.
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
      const proposesLeaseLink = what === 'wanted' || what === 'handing back';
      if (proposesLeaseLink) requestCounts.leases.asked += 1;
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

  /** Remembers this proposal, if it is new. */
  #recordProposal(instanceNumber: number, id: ProposalId, link: Link): Proposal {
    const instance = this.instances.at(instanceNumber);
    const existing = findProposal(instance, id, link);
    if (existing !== null) return existing;
    const proposal = { id, link, acceptedBy: 0 };
    instance.proposals.push(proposal);
    return proposal;
  }

  /** Records that a server has accepted this link. If that completes a quorum, it is chosen. */
  #recordAcceptance(server: Server, instanceNumber: number, id: ProposalId, link: Link): void {
    const proposal = this.#recordProposal(instanceNumber, id, link);
    this.#noteIfEvicted(instanceNumber);
    proposal.acceptedBy |= server.serverBit;
    const instance = this.instances.at(instanceNumber);
    if (instance.chosen !== null || !this.isAcceptedByQuorum(proposal, instanceNumber)) return;
    this.#recordChosen(instance, proposal.link);
  }

  /**
   * Trusts a server's report that a link is chosen, but only if the checker cannot count the votes
   * itself: some server is not traced, or the instance is forgotten.
   */
  #trustReportOfChosen(instanceNumber: number, link: Link): void {
    this.#noteIfEvicted(instanceNumber);
    const instance = this.instances.at(instanceNumber);
    if (instance.chosen !== null || (this.isFullyTracedSoFar && !instance.isForgotten)) return;
    this.#recordChosen(instance, link);
  }

  #noteIfEvicted(instanceNumber: number): void {
    if (!this.instances.wasEvicted(instanceNumber)) return;
    this.noteSkipped(
      'a server accepted or learned a value in an instance that the checker had forgotten: ' +
        'that value is not checked',
    );
  }

  #recordChosen(instance: Instance, link: Link): void {
    const { number, isForgotten } = instance;
    let { before } = instance;
    instance.chosen = link;
    const next = this.instances.at(number + 1);
    if (before !== null) next.before ??= applyLink(before, link, number);
    if (isForgotten) return;
    // The links of a batch count one by one.
    this.newlyChosen = unbatchLink(link).map((innerLink) => {
      const isAgain = this.#linkIds.has(innerLink.id);
      const chosenLink = { instanceNumber: number, link: innerLink, before, isAgain };
      this.#linkIds.set(innerLink.id, true);
      if (!isAgain) this.servers.get(askerOf(innerLink))?.requestCounts.countChosen(innerLink);
      if (before !== null) before = applyLink(before, innerLink, number);
      return chosenLink;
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
