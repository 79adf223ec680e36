/** Invariant 8: no two servers act as master at the same time. */

import { askerOf, isLease, type Link } from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import type { EventOf } from '../../events.ts';
import { grantsLease } from '../../master.ts';
import { compareIds, MAX_TERM_MS } from '../specification.ts';
import type { Invariant } from './invariant.ts';
import { formatLink } from './links.ts';
import { INVARIANT } from './numbers.ts';
import { type ObservedRun, perServer, type Server } from './observed-run.ts';

export const ONE_MASTER: Invariant = {
  number: INVARIANT.oneMaster,
  name: 'One master',
  sentence:
    'at no moment do two servers believe themselves master; ' +
    'application values enter the chain only through the master',
  paper: '"Paxos Made Live", §5.2: master leases',
  watch(run) {
    const masters = new MasterTracker(run);
    return {
      start: (_, server) => masters.reset(server),
      resume: (event, server) => masters.onTraceResumed(server, event),
      stop: (_, server) => masters.endTerm(server),
      fail: (_, server) => masters.endTerm(server),
      crash: (_, server) => masters.endTerm(server),
      lease: (event, server) => masters.checkLease(server, event),
      lead: (event, server) => masters.onPhase1Won(server, event),
      // A proposal appears in the trace as a sent accept message, or as the proposer's acceptance
      // of its own value.
      send: ({ message }, server) =>
        message.type === 'accept'
          ? masters.checkProposal(server, message.proposalId, message.proposalValue)
          : null,
      accept: ({ from, proposalId, value }, server) =>
        from === server.uid ? masters.checkProposal(server, proposalId, value) : null,
      advance: (_, server) => masters.warnAboutMixedModes(server),
    };
  },
};

/** The slowest clock with which leases still work, in local seconds per real second. */
const MIN_CLOCK_RATE = 0.95;
const NEVER = Number.NEGATIVE_INFINITY;

/** The time during which a server believes that it is master. */
interface MasterTerm {
  fromMs: number;
  untilMs: number;
  /** A slow or changed clock may extend the term, but not beyond this time. */
  maxUntilMs: number;
  /**
   * A round whose phase 1 the server won while it was not master, with no accepted value to adopt.
   * Proposing a client's value in this round is a violation.
   */
  unauthorizedRound: ProposalId | null;
}

/** Tracks each server's term. Methods that only record an event return null: no violation. */
class MasterTracker {
  readonly #run: ObservedRun;
  readonly #termOf: (server: Server) => MasterTerm;
  #hasWarned = false;

  constructor(run: ObservedRun) {
    this.#run = run;
    const noTerm = { fromMs: NEVER, untilMs: NEVER, maxUntilMs: NEVER, unauthorizedRound: null };
    this.#termOf = perServer(run, () => ({ ...noTerm }));
  }

  reset(server: Server): null {
    this.#termOf(server).unauthorizedRound = null;
    return this.endTerm(server);
  }

  /** Handles the start of a new trace file in the middle of a run. */
  onTraceResumed(server: Server, { at }: EventOf<'resume'>): null {
    // If no event is missing since the previous file, the term is already known.
    if (server.lastStartKind === 'seamless') return null;
    // Otherwise the server may have acquired a lease just before the trace begins.
    this.reset(server);
    this.#termOf(server).maxUntilMs = at + MAX_TERM_MS / MIN_CLOCK_RATE;
    return null;
  }

  endTerm(server: Server): null {
    const term = this.#termOf(server);
    term.untilMs = NEVER;
    term.maxUntilMs = NEVER;
    return null;
  }

  /** Begins or ends a server's term, and checks that no other server's term overlaps a new one. */
  checkLease(server: Server, event: EventOf<'lease'>): string | null {
    const { at, lastsMs } = event;
    if (event.what === 'wanted') return null;
    this.endTerm(server);
    if (!grantsLease(event)) return null;
    // A server whose clock is too wrong for leases to work is exempt from the check.
    const { rates, overstayers } = this.#run.clocks;
    const rate = rates[server.uid] ?? 1;
    const term = this.#termOf(server);
    term.fromMs = at;
    term.untilMs = at + lastsMs / rate;
    // A server may claim a longer term, which then must not overlap another either.
    term.maxUntilMs = at + Math.max(MAX_TERM_MS, lastsMs) / Math.min(MIN_CLOCK_RATE, rate);
    if (overstayers.has(server.uid)) return null;
    for (const other of this.#run.servers.values()) {
      const { fromMs, untilMs } = this.#termOf(other);
      if (other === server || untilMs <= at || overstayers.has(other.uid)) continue;
      if (fromMs >= term.untilMs) continue;
      return `${other.uid} and ${server.uid} both act as master at the same time`;
    }
    return null;
  }

  /** Records whether a server that has won phase 1 may propose a client's value. */
  onPhase1Won(server: Server, { proposalId, bound, at }: EventOf<'lead'>): null {
    const { overstayers } = this.#run.clocks;
    // If only some servers use leases, the others may propose only while no server is master.
    const hasOtherMaster = this.#findPeerWithLeases(server) !== null && this.#hasMaster(at);
    const term = this.#termOf(server);
    const mustBeMaster = server.hasLeases || hasOtherMaster;
    const isAuthorized =
      !mustBeMaster || bound !== null || at <= term.maxUntilMs || overstayers.has(server.uid);
    term.unauthorizedRound = isAuthorized ? null : proposalId;
    return null;
  }

  /**
   * Checks that a server which is not master proposes only a lease, or a value adopted in phase 1.
   * What counts is whether the server was master when it won phase 1: it checks its lease then, and
   * may retransmit the same proposal after its lease has ended.
   */
  checkProposal(server: Server, id: ProposalId, link: Link): string | null {
    if (isLease(link)) {
      // A lease link without a holder is a resignation. Other servers may act on it from now on.
      if (link.lease === null && askerOf(link) === server.uid) this.endTerm(server);
      return null;
    }
    const { unauthorizedRound } = this.#termOf(server);
    if (unauthorizedRound === null || compareIds(unauthorizedRound, id) !== 0) return null;
    const proposer = server.hasLeases ? server.uid : `${server.uid}, which runs without leases,`;
    return `${proposer} proposes ${formatLink(link)}, but is not master`;
  }

  /** Adds a warning if servers with and without leases run at the same time. */
  warnAboutMixedModes(server: Server): null {
    if (this.#hasWarned || server.hasLeases) return null;
    const master = this.#findPeerWithLeases(server);
    if (master === null) return null;
    this.#hasWarned = true;
    const modes = `server ${master.uid} runs with master leases and server ${server.uid} without`;
    const risk = 'guarantees about masters and reads hold only if all servers or none use leases';
    this.#run.warnings.push(`${modes}: ${risk}`);
    return null;
  }

  /**
   * Finds a server with leases that runs concurrently with this one. A killed server records no
   * final event, so a peer counts only if it has traced an event since this server's start.
   */
  #findPeerWithLeases(server: Server): Server | null {
    for (const other of this.#run.servers.values()) {
      if (other.isRunning && other.hasLeases && other.lastEventIndex > server.startEventIndex)
        return other;
    }
    return null;
  }

  #hasMaster(atMs: number): boolean {
    const servers = [...this.#run.servers.values()];
    return servers.some((server) => server.isRunning && this.#termOf(server).untilMs > atMs);
  }
}
