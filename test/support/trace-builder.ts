/**
 * A builder of traces, for testing the programs that read them. Each method appends the events that
 * a correct server would record; `record` appends any event, valid or not. For example:
 *
 *     const run = new TraceBuilder().startAll();
 *     run.request('A', X).round(id(2, 'A'), X);
 */

import { type ChainState, EMPTY_CHAIN, isUpdate, type Link } from '../../src/chain.ts';
import {
  type ProposalId,
  RESERVED_NUMBER,
  type Uid,
  UNTOUCHED,
} from '../../src/composable-paxos.ts';
import type { PeerMessage } from '../../src/messages.ts';
import type { ServerState } from '../../src/state.ts';
import { applyLink, chainOf, digestOf } from '../../src/store/messages/links.ts';
import {
  type EnvironmentEvent,
  type EventOf,
  type ReplicaEvent,
  savedEvent,
  type TraceEvent,
} from '../../src/trace/events.ts';

export const UIDS: readonly Uid[] = ['A', 'B', 'C'];
export const LEASE_LAYERS = ['MasterLeases', 'UpdateQueue', 'BackoffResolution', 'CatchUp'];

export function id(number: number, uid: Uid): ProposalId {
  return { number, uid };
}

/** The n-th update that server `uid` asked for. */
export function update(value: string, uid: Uid = 'A', n = 1): Link {
  return { update: value, id: `${uid}-00000001-${n}` };
}

/** The n-th lease that server `uid` asked for. With `holder` null it hands the lease back. */
export function lease(uid: Uid, n = 1, holder: Uid | null = uid): Link {
  return { lease: holder, id: `${uid}-00000001-${100 + n}` };
}

/** An open instance, and the state of the chain before it. */
interface ChainPosition extends ChainState {
  readonly instanceNumber: number;
}

export class TraceBuilder {
  readonly events: TraceEvent[] = [];
  readonly uids: readonly Uid[];
  readonly #states: Map<Uid, ServerState>;
  readonly #waiting = new Map<Uid, number>();
  #atMs = 0;
  #seq = 0;

  constructor(uids: readonly Uid[] = UIDS) {
    this.uids = uids;
    const start = { members: uids, instanceNumber: 1, votesFrom: 1, ...EMPTY_CHAIN, ...UNTOUCHED };
    const initialState = (uid: Uid): ServerState => ({ uid, ...start });
    this.#states = new Map(uids.map((uid) => [uid, initialState(uid)]));
  }

  get last(): TraceEvent {
    const last = this.events.at(-1);
    if (last === undefined) throw new Error('no event has been recorded yet');
    return last;
  }

  /** The contents of this server's disk. */
  state(server: Uid): ServerState {
    const state = this.#states.get(server);
    if (state === undefined) throw new Error(`there is no server ${server}`);
    return state;
  }

  record(server: Uid, event: ReplicaEvent | EnvironmentEvent): this {
    this.#atMs += 1;
    this.events.push({ at: this.#atMs, server, turn: this.#atMs, ...event });
    return this;
  }

  wait(ms: number): this {
    this.#atMs += ms;
    return this;
  }

  // Starts, crashes and saves.

  start(server: Uid, layers: readonly string[] = [], changes: Partial<ServerState> = {}): this {
    const state = { ...this.state(server), ...changes };
    this.#states.set(server, state);
    return this.record(server, { event: 'start', uids: this.uids, layers, restored: true, state });
  }

  startAll(layers: readonly string[] = []): this {
    for (const uid of this.uids) this.start(uid, layers);
    return this;
  }

  crash(server: Uid): this {
    return this.record(server, { event: 'crash', where: 'now', lost: null });
  }

  save(server: Uid, changes: Partial<ServerState>): this {
    const state = { ...this.state(server), ...changes };
    this.#states.set(server, state);
    return this.record(server, savedEvent(state));
  }

  // Requests and answers.

  /** Records that the server queues a client's update or, for a lease link, wants a lease. */
  request(server: Uid, link: Link): this {
    if (!isUpdate(link)) return this.recordLease(server, 'wanted', 0);
    const message = { type: 'propose', value: link.update } as const;
    this.record(server, { event: 'receive', from: null, seq: 0, message });
    return this.recordUpdate(server, 'queued', link, 1);
  }

  recordUpdate(
    server: Uid,
    what: 'queued' | 'chosen' | 'refused' | 'lost',
    link: Link,
    change: number,
  ): this {
    if (!isUpdate(link)) throw new Error('clients do not ask for leases');
    const waiting = (this.#waiting.get(server) ?? 0) + change;
    this.#waiting.set(server, waiting);
    return this.record(server, {
      event: 'update',
      what,
      value: link.update,
      id: link.id,
      waiting,
      why: '',
    });
  }

  recordLease(server: Uid, what: 'wanted' | 'ours' | 'theirs' | 'over', lastsMs: number): this {
    const { instanceNumber, lease } = this.state(server);
    const holder = lease?.holder ?? null;
    return this.record(server, { event: 'lease', what, holder, instanceNumber, lastsMs });
  }

  // A round.

  prepare(server: Uid, proposalId: ProposalId): this {
    return this.promise(server, proposalId).sendPrepare(server, proposalId);
  }

  sendPrepare(server: Uid, proposalId: ProposalId): this {
    const { instanceNumber } = this.state(server);
    const message = { type: 'prepare', instanceNumber, proposalId } as const;
    return this.#send(server, message);
  }

  promise(server: Uid, proposalId: ProposalId): this {
    const to = proposalId.uid;
    const { instanceNumber } = this.state(server);
    this.save(server, { promisedId: proposalId });
    this.record(server, { event: 'promise', to, instanceNumber, proposalId });
    return to === server ? this : this.sendPromise(server, proposalId).deliverLast(to);
  }

  sendPromise(server: Uid, proposalId: ProposalId): this {
    const { instanceNumber, acceptedId, acceptedValue } = this.state(server);
    const last = { lastAcceptedId: acceptedId, lastAcceptedValue: acceptedValue };
    const message = { type: 'promise', instanceNumber, proposalId, ...last } as const;
    return this.#send(server, message, [proposalId.uid]);
  }

  /** Delivers the message that was sent last to this server. */
  deliverLast(server: Uid): this {
    const sent = this.last as EventOf<'send'>;
    const { seq, message } = sent;
    return this.record(server, { event: 'receive', from: sent.server, seq, message });
  }

  lead(server: Uid, proposalId: ProposalId, bound: Link | null = null): this {
    const { instanceNumber } = this.state(server);
    const servers = this.uids.length;
    return this.record(server, {
      event: 'lead',
      instanceNumber,
      proposalId,
      count: 2,
      servers,
      bound,
    });
  }

  sendAccept(server: Uid, proposalId: ProposalId, link: Link): this {
    const { instanceNumber } = this.state(server);
    const fields = { instanceNumber, proposalId, proposalValue: link };
    const message = { type: 'accept', ...fields } as const;
    return this.#send(server, message);
  }

  accept(server: Uid, proposalId: ProposalId, link: Link): this {
    return this.vote(server, proposalId, link).sendAccepted(server, proposalId, link);
  }

  /** Records that the server accepts and saves the link, without sending `accepted`. */
  vote(server: Uid, proposalId: ProposalId, link: Link): this {
    const saved = { promisedId: proposalId, acceptedId: proposalId, acceptedValue: link };
    return this.save(server, saved).recordAccept(server, proposalId, link);
  }

  recordAccept(server: Uid, proposalId: ProposalId, link: Link): this {
    const { instanceNumber } = this.state(server);
    const accepted = { from: proposalId.uid, instanceNumber, proposalId, value: link };
    return this.record(server, { event: 'accept', ...accepted });
  }

  sendAccepted(server: Uid, proposalId: ProposalId, link: Link): this {
    const { instanceNumber } = this.state(server);
    const fields = { instanceNumber, proposalId, proposalValue: link };
    const message = { type: 'accepted', ...fields } as const;
    return this.#send(server, message);
  }

  // The chain.

  recordChosen(server: Uid, proposalId: ProposalId, value: Link): this {
    const { instanceNumber } = this.state(server);
    const servers = this.uids.length;
    return this.record(server, {
      event: 'chosen',
      instanceNumber,
      proposalId,
      value,
      count: 2,
      servers,
    });
  }

  /** Records that the server learns that the link is chosen, and advances. */
  learn(server: Uid, proposalId: ProposalId, link: Link): this {
    return this.recordChosen(server, proposalId, link).advanceBy(server, link);
  }

  advanceBy(server: Uid, link: Link): this {
    const { instanceNumber, ...state } = this.state(server);
    const chain = applyLink(chainOf(state), link, instanceNumber);
    const next = { instanceNumber: instanceNumber + 1, ...chain };
    return this.recordAdvance(server, link, next).save(server, { ...next, ...UNTOUCHED });
  }

  /** Records an `advance` event to `to`, which defaults to the server's saved state. */
  recordAdvance(server: Uid, link: Link | null, to: ChainPosition = this.state(server)): this {
    const { instanceNumber } = to;
    const chain = link === null ? chainOf(to) : null;
    const digest = digestOf(to);
    return this.record(server, { event: 'advance', instanceNumber, link, chain, digest });
  }

  /** Server `server` catches up with the state on the disk of `peer`. */
  catchUp(server: Uid, peer: Uid): this {
    return this.deliverCatchUp(server, peer).jump(server, peer);
  }

  deliverCatchUp(server: Uid, peer: Uid): this {
    const state = this.state(peer);
    const { instanceNumber } = state;
    const message = { type: 'catchup', instanceNumber, ...chainOf(state) } as const;
    return this.#send(peer, message, [server]).deliverLast(server);
  }

  jump(server: Uid, peer: Uid): this {
    const { instanceNumber, ...state } = this.state(peer);
    const next = { instanceNumber, ...chainOf(state) };
    return this.recordAdvance(server, null, next).save(server, { ...next, ...UNTOUCHED });
  }

  /**
   * Records a complete round led by the owner of `proposalId`, in which `acceptors` accept and
   * learn.
   */
  round(proposalId: ProposalId, link: Link, acceptors: readonly Uid[] = this.uids): this {
    const { uid } = proposalId;
    const others = acceptors.filter((acceptor) => acceptor !== uid);
    if (proposalId.number > RESERVED_NUMBER) {
      this.prepare(uid, proposalId);
      for (const other of others) this.promise(other, proposalId);
    }
    this.lead(uid, proposalId).sendAccept(uid, proposalId, link);
    for (const acceptor of acceptors) this.accept(acceptor, proposalId, link);
    for (const acceptor of acceptors) this.learn(acceptor, proposalId, link);
    return this;
  }

  /** Records a send to the recipients in `recipients`, or by default to all other servers. */
  #send(server: Uid, message: PeerMessage, recipients?: readonly Uid[]): this {
    this.#seq += 1;
    const to = recipients ?? this.uids.filter((uid) => uid !== server);
    return this.record(server, { event: 'send', to, seq: this.#seq, message });
  }
}

/** Returns a run whose last event is a violation: x is chosen, but B reports y. */
export function runWithTwoValues(): TraceBuilder {
  const run = new TraceBuilder()
    .startAll()
    .request('A', update('x'))
    .round(id(2, 'A'), update('x'));
  const chosen = { event: 'chosen', instanceNumber: 1, proposalId: id(2, 'A') } as const;
  return run.record('B', { ...chosen, value: update('y'), count: 2, servers: 3 });
}
