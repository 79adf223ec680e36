/**
 * Invariant 8: no two servers act as master at the same time.
 *
 * A server is master while it holds a *lease*, which it acquires by getting a lease link chosen in
 * the chain (the replicated log).
 */

import type { EventOf } from '../../../beyond/trace/events.ts';
import { askerOf, isLease, type Link } from '../../../chain.ts';
import { compareProposalIds, type ProposalId } from '../../../composable-paxos.ts';
import { HOLDER_WINDOW_MS } from '../../../master-strategy.ts';
import type { Invariant } from './invariant.ts';
import { describeLink } from './links.ts';
import { type ObservedRun, perServer, type Server } from './observed-run.ts';

export const ONE_MASTER: Invariant = {
  number: 8,
  name: 'One master',
  sentence:
    'at no moment do two servers believe themselves master; ' +
    'application values enter the chain only through the master',
  paper: '"Paxos Made Live", §5.2: master leases',
  watch(evidence) {
    const masters = new MasterTracker(evidence);
    return {
      start: (_, server) => masters.begin(server),
      resume: (event, server) => masters.resume(server, event),
      stop: (_, server) => masters.endTerm(server),
      fail: (_, server) => masters.endTerm(server),
      crash: (_, server) => masters.endTerm(server),
      lease: (event, server) => masters.lease(server, event),
      lead: (event, server) => masters.lead(server, event),
      send: ({ message }, server) =>
        message.type === 'accept'
          ? masters.propose(server, message.proposalId, message.proposalValue)
          : null,
      accept: ({ from, proposalId, value }, server) =>
        from === server.uid ? masters.propose(server, proposalId, value) : null,
      advance: (_, server) => masters.warnAboutMixedModes(server),
    };
  },
};

/** The slowest clock with which leases still work, in local seconds per second. */
const MIN_CLOCK_RATE = 0.95;
const NEVER = Number.NEGATIVE_INFINITY;

/** The time during which a server believes that it is master. */
interface MasterTerm {
  fromMs: number;
  untilMs: number;
  /** A slow or changed clock may extend the term, but not beyond this time. */
  maxUntilMs: number;
  /** A round in which it may propose any value although it is not master. */
  unauthorizedRound: ProposalId | null;
}

class MasterTracker {
  readonly #evidence: ObservedRun;
  readonly #termOf: (server: Server) => MasterTerm;
  #isMixed = false;

  constructor(evidence: ObservedRun) {
    this.#evidence = evidence;
    const noTerm = { fromMs: NEVER, untilMs: NEVER, maxUntilMs: NEVER, unauthorizedRound: null };
    this.#termOf = perServer(evidence, () => ({ ...noTerm }));
  }

  begin(server: Server): null {
    this.#termOf(server).unauthorizedRound = null;
    return this.endTerm(server);
  }

  resume(server: Server, { at }: EventOf<'resume'>): null {
    // The trace continues from its previous file, so the term is already known.
    if (server.lastStartKind === 'seamless') return null;
    this.begin(server);
    this.#termOf(server).maxUntilMs = at + HOLDER_WINDOW_MS / MIN_CLOCK_RATE;
    return null;
  }

  endTerm(server: Server): null {
    const term = this.#termOf(server);
    term.untilMs = NEVER;
    term.maxUntilMs = NEVER;
    return null;
  }

  /**
   * Handles a lease event: `wanted` is a request, `ours` begins a term, and all others end it.
   * Returns the violation, or null.
   */
  lease(server: Server, { what, at, lastsMs }: EventOf<'lease'>): string | null {
    if (what === 'wanted') return null;
    this.endTerm(server);
    if (what !== 'ours') return null;
    const { rates, overstayers: uidsWithBadClocks } = this.#evidence.clocks;
    const rate = rates[server.uid] ?? 1;
    const term = this.#termOf(server);
    term.fromMs = at;
    term.untilMs = at + lastsMs / rate;
    term.maxUntilMs = at + HOLDER_WINDOW_MS / Math.min(MIN_CLOCK_RATE, rate);
    if (uidsWithBadClocks.has(server.uid)) return null;
    for (const other of this.#evidence.servers.values()) {
      const { fromMs, untilMs } = this.#termOf(other);
      if (other === server || untilMs <= at || uidsWithBadClocks.has(other.uid)) continue;
      if (fromMs >= term.untilMs) continue;
      return `${other.uid} and ${server.uid} both act as master at the same time`;
    }
    return null;
  }

  /** Notes whether a server that has won phase 1 may propose a client's value. */
  lead(server: Server, { proposalId, bound: adoptedValue, at }: EventOf<'lead'>): null {
    // Servers with and without leases refuse each other. Those without may go on if none is master.
    const hasOtherMaster = this.#findPeerWithLeases(server) !== null && this.#hasMaster(at);
    const term = this.#termOf(server);
    const isAuthorized =
      !(server.hasLeases || hasOtherMaster) ||
      adoptedValue !== null ||
      at <= term.maxUntilMs ||
      this.#evidence.clocks.overstayers.has(server.uid);
    term.unauthorizedRound = isAuthorized ? null : proposalId;
    return null;
  }

  /**
   * A server with leases that is not master may only propose a lease for itself, or what its
   * promises demand. The beginning of its round counts: the server reads its clocks then, and may
   * repeat the same proposal when it is no longer master.
   */
  propose(server: Server, id: ProposalId, link: Link): string | null {
    if (isLease(link)) {
      // From now on the others may learn that the holder has resigned.
      if (link.lease === null && askerOf(link) === server.uid) this.endTerm(server);
      return null;
    }
    const { unauthorizedRound } = this.#termOf(server);
    if (unauthorizedRound === null || compareProposalIds(unauthorizedRound, id) !== 0) return null;
    const proposer = server.hasLeases ? server.uid : `${server.uid}, which runs without leases,`;
    return `${proposer} proposes ${describeLink(link)} and is not master`;
  }

  /** Adds a remark if servers with and without leases run at the same time. */
  warnAboutMixedModes(server: Server): null {
    if (this.#isMixed || server.hasLeases) return null;
    const master = this.#findPeerWithLeases(server);
    if (master === null) return null;
    this.#isMixed = true;
    const modes = `server ${master.uid} runs with master leases and server ${server.uid} without`;
    const remark = `${modes}: guarantees about masters and reads need one mode on all servers`;
    this.#evidence.warnings.push(remark);
    return null;
  }

  /**
   * Finds a server with leases that runs concurrently with this one. A killed server cannot
   * report its end, so it counts as running only after its next event.
   */
  #findPeerWithLeases(server: Server): Server | null {
    for (const other of this.#evidence.servers.values()) {
      if (other.isRunning && other.hasLeases && other.lastEventIndex > server.startEventIndex)
        return other;
    }
    return null;
  }

  #hasMaster(atMs: number): boolean {
    const servers = [...this.#evidence.servers.values()];
    return servers.some((server) => server.isRunning && this.#termOf(server).untilMs > atMs);
  }
}
