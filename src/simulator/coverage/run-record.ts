/** Records the facts about a run that `situations.ts` needs to detect situations. */

import { type ChainState, EMPTY_CHAIN, type LinkId, type RequestId } from '../../chain.ts';
import { type ProposalId, quorumOf, type Uid } from '../../composable-paxos.ts';
import type { Reply } from '../../messages.ts';
import { hasLeaseLayer } from '../../trace/checker/specification.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { chainAfter, effectsOf } from '../../trace/fold.ts';
import { grantsLease } from '../../trace/master.ts';

/** The initial record of a server. In the comments on its fields, "it" is that server. */
const NEW_SERVER = {
  isRunning: false,
  hasRun: false,
  hasLeases: false,
  /** Whether it has lost its disk, and may not yet act as an acceptor again. */
  hasLostDisk: false,
  /** The sequence number of its last datagram. */
  seq: 0,
  /** The value of `seq` when it last started. */
  seqAtStart: 0,
  /** The id of the proposal for which it has begun phase 2, or null. */
  leads: null as ProposalId | null,
  lastEventAt: 0,
  /** The time at which its lease expires; 0 if it is not master. */
  reignsUntil: 0,
  /** The first instance that is undecided at this server. */
  instanceNumber: 1,
  /** The last turn in which it received a client message. */
  askedIn: -1,
  /** The last turn in which it replied to a linearizable read, other than immediately. */
  answeredReadIn: -1,
  // Only for servers that run the key-value store:
  /** The length of its queue of values to propose. */
  waiting: 0,
  /** Whether it is downloading a peer's snapshot. */
  isReading: false,
  /** Whether it has jumped ahead in the log by installing a peer's snapshot. */
  hasJumped: false,
  /** Whether it has taken a snapshot of its own state. */
  hasTaken: false,
  /** Whether a peer has sent it the links that it had missed. */
  hasReadLinks: false,
};
export type ServerRecord = typeof NEW_SERVER;

/** Tests whether the server holds a lease, as far as its events show. */
export function holdsLease({ reignsUntil }: ServerRecord): boolean {
  return reignsUntil > 0;
}

/** Tests whether the server has installed a peer's snapshot since it last started. */
export function hasInstalledSnapshot({ hasJumped }: ServerRecord): boolean {
  return hasJumped;
}

/** Tests whether the server sent a reply in the same turn in which a client's message arrived. */
export function isImmediateReply({ turn }: EventOf<'reply'>, record: ServerRecord): boolean {
  return turn === record.askedIn;
}

/** A server stops counting as master if it traces no event for this long after its lease ends. */
const LEASE_EXPIRY_GRACE_MS = 500;
/** A master that traces no event for longer than this must have been suspended. */
const MAX_MASTER_SILENCE_MS = 6_000;

/** The record of an instance. */
interface InstanceRecord {
  /** The servers that have sent a prepare. */
  readonly preparers: Set<Uid>;
  /** For each proposal id, the servers that have accepted the proposal. */
  readonly accepters: Map<string, Set<Uid>>;
  /** The ids of all values that were accepted. */
  readonly values: Set<LinkId>;
  /** Whether any server knows the chosen value. */
  isLearned: boolean;
  /** Whether a quorum has accepted a value. */
  isChosen: boolean;
}

/** What has happened in a run so far, as far as situations need to know. */
export class RunRecord {
  readonly quorum: number;
  lastMaster: Uid | null = null;
  /** The values of requests that took effect. */
  readonly appliedValues = new Set<string>();
  /** The highest instance whose chosen value any server has applied. */
  chosenUpTo = 0;
  readonly #servers = new Map<Uid, ServerRecord>();
  readonly #instances = new Map<number, InstanceRecord>();
  /** For each instance that a server has reached, the state after applying all earlier links. */
  readonly #chains = new Map<number, ChainState>();
  /** For each request, the master at the time it was first received. */
  readonly #firstMasters = new Map<RequestId, Uid | null>();

  constructor(uids: readonly Uid[]) {
    this.quorum = quorumOf(uids.length);
  }

  server(uid: Uid): ServerRecord {
    const record = this.#servers.get(uid) ?? { ...NEW_SERVER };
    this.#servers.set(uid, record);
    return record;
  }

  instance(instanceNumber: number): InstanceRecord {
    const record = this.#instances.get(instanceNumber) ?? {
      preparers: new Set(),
      accepters: new Map(),
      values: new Set(),
      isLearned: false,
      isChosen: false,
    };
    this.#instances.set(instanceNumber, record);
    return record;
  }

  /** Counts the running servers other than this one. */
  othersRunning(record: ServerRecord): number {
    return [...this.#servers.values()].filter((other) => other.isRunning && other !== record)
      .length;
  }

  /**
   * Tests whether the event starts a *duel* of `proposerCount` competing proposers: it sends a
   * prepare from a new proposer, which brings the number of proposers in its instance to that
   * count.
   */
  isDuel({ message, server }: EventOf<'send'>, proposerCount: number): boolean {
    if (message.type !== 'prepare') return false;
    const { preparers } = this.instance(message.instanceNumber);
    return !preparers.has(server) && preparers.size === proposerCount - 1;
  }

  /** Tests whether this is the first server to learn the instance's chosen value. */
  isFirstToLearn({ instanceNumber }: EventOf<'chosen'>): boolean {
    return !this.instance(instanceNumber).isLearned;
  }

  /** Returns the server that was master when the request was first received. */
  masterAtFirstRequest({ requestId }: Reply): Uid | null {
    return this.#firstMasters.get(requestId) ?? this.lastMaster;
  }

  /**
   * Tests whether the event shows that a master was suspended: it is the master's first event since
   * its lease expired, and follows a long silence. If that first event comes after the grace
   * period, this method also records that the server is no longer master.
   */
  detectSuspendedMaster({ at, server }: TraceEvent): boolean {
    const record = this.server(server);
    const { reignsUntil, lastEventAt } = record;
    if (reignsUntil === 0 || at <= reignsUntil || lastEventAt > reignsUntil) return false;
    if (at > reignsUntil + LEASE_EXPIRY_GRACE_MS) record.reignsUntil = 0;
    return at - lastEventAt > MAX_MASTER_SILENCE_MS;
  }

  /** Updates the records with the next event. `record` belongs to the server of the event. */
  observe(event: TraceEvent, record: ServerRecord): void {
    record.lastEventAt = event.at;
    switch (event.event) {
      case 'send':
        record.seq = event.seq;
        if (event.message.type !== 'prepare') return;
        this.instance(event.message.instanceNumber).preparers.add(event.server);
        return;
      case 'receive':
        return this.#onReceive(event, record);
      case 'reply': {
        const isLinearizableRead = 'isCurrent' in event.message && event.message.isCurrent;
        if (isLinearizableRead && !isImmediateReply(event, record)) {
          record.answeredReadIn = event.turn;
        }
        return;
      }
      case 'accept':
        return this.#onAccept(event);
      case 'lead':
        record.leads = event.proposalId;
        return;
      case 'chosen':
        this.instance(event.instanceNumber).isLearned = true;
        return;
      case 'advance':
        return this.#onAdvance(event, record);
      case 'start':
        record.seqAtStart = record.seq;
        record.instanceNumber = event.state.instanceNumber;
        record.hasLeases = hasLeaseLayer(event.layers);
        record.isRunning = true;
        record.hasRun = true;
        record.waiting = 0;
        return;
      case 'stop':
      case 'crash':
      case 'fail':
        record.isRunning = false;
        record.leads = null;
        record.reignsUntil = 0;
        if (event.event === 'crash' && event.lost === 'disk') record.hasLostDisk = true;
        return;
      case 'rejoin':
        if (event.what === 'voting') record.hasLostDisk = false;
        return;
      case 'lease':
        return this.#onLease(event, record);
      case 'update':
        record.waiting = event.waiting;
        return;
      case 'snapshot':
        return this.#onSnapshot(event, record);
    }
  }

  #onSnapshot({ what }: EventOf<'snapshot'>, record: ServerRecord): void {
    if (what === 'taken') record.hasTaken = true;
    if (what === 'reading') record.isReading = true;
    if (what === 'installed') {
      record.isReading = false;
      record.hasJumped = true;
    }
    if (what === 'restored') {
      record.isReading = false;
      record.hasJumped = false;
      record.hasReadLinks = false;
    }
  }

  #onReceive({ from, turn, message }: EventOf<'receive'>, record: ServerRecord): void {
    if (message.type === 'links') record.hasReadLinks = true;
    if (from !== null) return;
    record.askedIn = turn;
    if (message.type !== 'request' || this.#firstMasters.has(message.requestId)) return;
    this.#firstMasters.set(message.requestId, this.lastMaster);
  }

  #onAccept({ instanceNumber, proposalId, value, server }: EventOf<'accept'>): void {
    const instance = this.instance(instanceNumber);
    const id = `${proposalId.number}${proposalId.uid}`;
    const acceptors = instance.accepters.get(id) ?? new Set();
    instance.accepters.set(id, acceptors.add(server));
    instance.values.add(value.id);
    if (acceptors.size >= this.quorum) instance.isChosen = true;
  }

  #onAdvance(event: EventOf<'advance'>, record: ServerRecord): void {
    const { instanceNumber, link } = event;
    const before = this.#chains.get(record.instanceNumber) ?? EMPTY_CHAIN;
    const chain = this.#chains.get(instanceNumber) ?? chainAfter(before, event);
    this.#chains.set(instanceNumber, chain);
    record.instanceNumber = instanceNumber;
    record.leads = null;
    this.chosenUpTo = Math.max(this.chosenUpTo, instanceNumber - 1);
    // A link may hold several writes. Those that repeat an earlier request are not applied.
    const appliedWrites = link === null ? [] : effectsOf(link, instanceNumber - 1, before);
    for (const write of appliedWrites) {
      if (!('request' in write)) continue; // it has no request id
      this.appliedValues.add(write.update);
    }
  }

  #onLease(event: EventOf<'lease'>, record: ServerRecord): void {
    const { at, what, holder, server, lastsMs } = event;
    const isRequestingOrReleasing = what === 'wanted' || what === 'handing back';
    if (grantsLease(event)) {
      this.lastMaster = server;
      record.reignsUntil = at + lastsMs;
    } else if (!isRequestingOrReleasing && holder !== server) {
      record.reignsUntil = 0;
    }
  }
}
