/**
 * Derives each server's state from its trace events: what it has promised and accepted, how long
 * its chain is, and which server it considers master. A diagram shows this state as a coloured
 * stripe on the server's time line, and in the side panel.
 */

import { type ChainState, EMPTY_CHAIN, type Link } from '../../chain.ts';
import type { AcceptorState, ProposalId, Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { chainOf } from '../../store/messages/links.ts';
import type { EventOf, TraceEvent } from '../events.ts';
import { chainAfter } from '../fold.ts';
import { leaseEndAfter } from '../master.ts';

export type ServerRole =
  /** The server has not started yet. */
  | 'absent'
  /** The server has stopped, crashed or been killed. */
  | 'down'
  | 'idle'
  /** The server has a round of its own in progress, in phase 1 or 2. */
  | 'candidate'
  /** The server holds the lease. */
  | 'master'
  /** The server knows that another server holds the lease. */
  | 'follows';

/** An immutable snapshot of one server's state. */
export interface ServerView {
  readonly condition: ServerRole;
  /** The holder of the master's lease, as far as this server knows. */
  readonly holder: Uid | null;
  /** The proposal id of its own round, or null if it has none in progress. */
  readonly round: ProposalId | null;
  /** The number of promises that it has counted in that round. */
  readonly promises: number;
  /** Whether a quorum has promised in that round, so that it is in phase 2. */
  readonly leads: boolean;
  readonly instanceNumber: number;
  readonly promisedId: ProposalId | null;
  readonly acceptedId: ProposalId | null;
  readonly acceptedValue: Link | null;
  readonly chain: ChainState;
  /** The number of values and reads in its queue. */
  readonly waiting: number;
  /** When its own lease expires, by its own clock. Null if it holds none. */
  readonly leaseUntilMs: number | null;
}

/** A server that has never been started. */
export const NOT_STARTED_VIEW: ServerView = {
  condition: 'absent',
  holder: null,
  round: null,
  promises: 0,
  leads: false,
  instanceNumber: 1,
  promisedId: null,
  acceptedId: null,
  acceptedValue: null,
  chain: EMPTY_CHAIN,
  waiting: 0,
  leaseUntilMs: null,
};

/** The fields of a server that has no round in progress. */
const NO_ROUND = { round: null, promises: 0, leads: false } as const;

/** Returns a server's state after one of its own events. */
export function viewAfterEvent(before: ServerView, event: TraceEvent): ServerView {
  const after = applyEvent(before, event);
  if (after === before) return before;
  return { ...after, condition: deriveRole(after, event) };
}

/** Returns the state of a server that has gone down. A killed server traces no event for this. */
export function viewAfterCrash(before: ServerView): ServerView {
  const volatileState = { holder: null, waiting: 0, leaseUntilMs: null };
  return { ...before, ...NO_ROUND, ...volatileState, condition: 'down' };
}

/**
 * Corrects the role that was derived from the trace. `isMaster` says whether the server considers
 * itself master. If it is null (unknown), the role is unchanged.
 */
export function viewWithMasterBelief(traced: ServerView, isMaster: boolean | null): ServerView {
  const { condition, round, holder } = traced;
  if (isMaster === null || condition === 'down' || isMaster === (condition === 'master')) {
    return traced;
  }
  if (isMaster) return { ...traced, condition: 'master' };
  const passiveRole = holder === null ? 'idle' : 'follows';
  return { ...traced, condition: round === null ? passiveRole : 'candidate' };
}

function deriveRole({ condition, holder, round }: ServerView, { server }: TraceEvent): ServerRole {
  if (condition === 'down') return condition;
  if (holder === server) return 'master';
  if (round !== null) return 'candidate';
  return holder === null ? 'idle' : 'follows';
}

function applyEvent(before: ServerView, event: TraceEvent): ServerView {
  switch (event.event) {
    case 'start':
      return fromSavedState(event.state);
    // A long trace is split into files, and each later file starts with a `resume` event that
    // repeats the server's state. That state is needed only if the earlier files were not read.
    case 'resume':
      return before.condition === 'absent' ? fromSavedState(event.state) : before;
    case 'stop':
    case 'crash':
    case 'fail':
      return viewAfterCrash(before);
    case 'save':
      return { ...before, ...acceptorFields(event) };
    case 'promise':
      return afterPromise(before, event);
    case 'accept':
      return {
        ...before,
        promisedId: event.proposalId,
        acceptedId: event.proposalId,
        acceptedValue: event.value,
      };
    case 'count': {
      const { of, count } = event;
      return of === 'promise' ? { ...before, promises: count } : before;
    }
    case 'lead':
      return { ...before, round: event.proposalId, promises: event.count, leads: true };
    case 'rest':
    case 'refused':
      return { ...before, ...NO_ROUND };
    case 'advance':
      return afterAdvance(before, event.instanceNumber, chainAfter(before.chain, event));
    case 'update':
      return { ...before, waiting: event.waiting };
    case 'lease':
      return {
        ...afterLease(before, event),
        leaseUntilMs: leaseEndAfter(event, before.leaseUntilMs),
      };
    default:
      return before;
  }
}

/** Returns the state of a server that has just started from its saved state. */
function fromSavedState(state: ServerState): ServerView {
  return {
    ...NOT_STARTED_VIEW,
    condition: 'idle',
    ...acceptorFields(state),
    chain: chainOf(state),
  };
}

function acceptorFields(source: AcceptorState<Link> & { readonly instanceNumber: number }) {
  const { instanceNumber, promisedId, acceptedId, acceptedValue } = source;
  return { instanceNumber, promisedId, acceptedId, acceptedValue };
}

/** Applies a promise. A promise to itself marks the start of the server's own round. */
function afterPromise(
  before: ServerView,
  { server, to, proposalId }: EventOf<'promise'>,
): ServerView {
  const round = to === server ? { ...NO_ROUND, round: proposalId } : {};
  return { ...before, ...round, promisedId: proposalId };
}

function afterAdvance(before: ServerView, instanceNumber: number, chain: ChainState) {
  const emptyAcceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  return { ...before, ...emptyAcceptor, ...NO_ROUND, instanceNumber, chain };
}

/** Updates the lease holder after a lease event. */
function afterLease(before: ServerView, event: EventOf<'lease'>): ServerView {
  const { server, what, holder } = event;
  switch (what) {
    case 'ours':
    case 'extended':
    case 'theirs':
      return { ...before, holder };
    case 'unknown':
      // The server does not know when the lease began, as after a restart. It then does not rely on
      // its own lease, but another server's lease still counts.
      return { ...before, holder: holder === server ? null : holder };
    case 'wanted':
      return { ...before, holder: before.holder === server ? server : null };
    case 'handing back':
    case 'over':
      return { ...before, holder: null };
  }
}
