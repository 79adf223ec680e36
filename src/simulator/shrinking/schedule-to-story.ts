/**
 * Writes the run of a schedule as a story, with one command per delivery.
 *
 * The story uses the same seed, so the same timers fire at the same times. But no command expresses
 * a permanent fault, and some other faults can be expressed only roughly: for example, a story can
 * make a server crash at a given point in its code, but only the next time that the server gets
 * there. So the story may end differently from the simulation.
 */

import { parseRequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { groupIdOf } from '../../store/groups.ts';
import type { MembersChange } from '../../store/messages/messages.ts';
import { hasLeaseLayer } from '../../trace/checker/specification.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { run, type Variant } from '../run.ts';
import type { Schedule } from '../schedules/actions.ts';
import { storyCommandsFor } from '../schedules/nemesis.ts';
import { escapeStoryValue } from '../stories/escaping.ts';
import { ordinal } from '../stories/grammar.ts';

/** The clause of a story command that forces a membership change even if a new voter lags. */
const FORCE_CLAUSE = 'level or not';
/** A story has the clients `c1` to `c9`. */
const STORY_CLIENT_COUNT = 9;

/** Runs a schedule, and returns the commands of a story that reproduces the run. */
export function scheduleToCommands(
  schedule: Schedule,
  variant: Variant,
  bugName: string | null,
): readonly string[] {
  const writer = new StoryWriter(schedule, variant, bugName);
  const events: TraceEvent[] = [];
  run(schedule, variant, (event) => events.push(event));
  writer.write(events);
  return writer.commands;
}

/** Returns the text of a story with these commands. */
export function formatCommands(commands: readonly string[]): string {
  return `${commands.join('\n\n')}\n`;
}

/** Rounds milliseconds up to three decimals, so that a `wait` command stays short. */
export function roundUpToMicrosecond(ms: number): number {
  return Math.ceil(ms * 1_000) / 1_000;
}

interface Datagram {
  readonly from: Uid;
  readonly to: Uid;
  /** The sender's sequence number. */
  readonly seq: number;
  readonly type: string;
}

/** The action `flip bit` first crashes the server. This delay puts the flip after that crash. */
const BIT_FLIP_DELAY_MS = 0.001;

/** A story's times are rounded, so its timers fire at slightly other times: by less than this. */
const TIMER_SKEW_MS = 0.01;

type Crash = EventOf<'crash'>;

/** Formats a crash as a story command. */
function formatCrash({ server, where, lost }: Crash): string {
  const at = where === 'now' ? '' : ` at ${where}`;
  if (lost === 'disk') return `lose disk ${server}${at}`;
  return `crash ${server}${at}${lost === null ? '' : ' with power cut'}`;
}

/** Translates the trace of a simulated run into story commands, one turn at a time. */
class StoryWriter {
  readonly #commands: string[];
  readonly #hasLeases: boolean;
  readonly #bugName: string | null;
  readonly #uidsWithLostDisk = new Set<Uid>();
  #inFlight: Datagram[] = [];
  #nowMs = 0;
  readonly #clientNames = new Map<string, string>();
  /** Commands for scheduled actions that leave no event in the trace, earliest first. */
  readonly #timedCommands: { readonly atMs: number; readonly command: string }[];

  constructor(schedule: Schedule, variant: Variant, bugName: string | null) {
    const { leases, heartbeats, leaseReads, store, leaderless, journal } = variant;
    const { seed, uids, founders, actions, clockRates, saveMs } = schedule;
    this.#hasLeases = leases;
    this.#bugName = bugName;
    const driftingUids = uids.filter((uid) => (clockRates[uid] ?? 1) !== 1);
    const mayHaveMaster =
      leases || schedule.mistaken.length > 0 || actions.some((action) => action.do === 'switch');
    const cluster = ['cluster', ...uids];
    if (store === true) cluster.push('of stores');
    if (leaderless === true) cluster.push('without a leader');
    if (leases) cluster.push(heartbeats === true ? 'with heartbeats' : 'with leases');
    if (mayHaveMaster && leaseReads !== true) cluster.push('without lease reads');
    if (journal === true) cluster.push('with journals');
    if (founders !== undefined) cluster.push('with members', ...founders);
    if (driftingUids.length > 0)
      cluster.push('clocks', ...driftingUids.map((uid) => `${uid} ${clockRates[uid]}`));
    cluster.push(`seed ${seed}`);
    const slowDiskUids = uids.filter((uid) => (saveMs[uid] ?? 0) > 0);
    this.#commands = [cluster.join(' ')];
    if (bugName !== null) this.#commands.push(`break ${bugName}`);
    for (const uid of slowDiskUids) this.#commands.push(`save takes ${saveMs[uid]} at ${uid}`);
    const timedCommands = actions.flatMap((action) => {
      const delayMs = action.do === 'flip bit' ? BIT_FLIP_DELAY_MS : 0;
      return storyCommandsFor(action).map(({ atMs, command }) => ({
        atMs: atMs + delayMs,
        command,
      }));
    });
    this.#timedCommands = timedCommands.sort((a, b) => a.atMs - b.atMs);
  }

  get commands(): readonly string[] {
    return this.#commands;
  }

  write(events: readonly TraceEvent[]): void {
    const deliveryCounts = new Map<string, number>();
    const crashes = firstCrashPerTurn(events);
    for (const event of events) {
      if (event.event !== 'receive' || event.from === null) continue;
      const key = `${event.from}${event.server}${event.seq}`;
      deliveryCounts.set(key, (deliveryCounts.get(key) ?? 0) + 1);
    }
    let previousTurnKey = '';
    for (const event of events) {
      const turnKey = `${event.server} ${event.turn}`;
      const isNewTurn = turnKey !== previousTurnKey;
      previousTurnKey = turnKey;
      if (isNewTurn) this.#beginTurn(event, crashes.get(turnKey) ?? null);
      if (event.event === 'send') {
        for (const to of event.to) {
          const { seq, server, message } = event;
          this.#inFlight.push({ from: server, to, seq, type: message.type });
          const duplicates = (deliveryCounts.get(`${server}${to}${seq}`) ?? 0) - 1;
          for (let copy = 0; copy < duplicates; copy += 1)
            this.#duplicate(server, to, message.type);
        }
      }
    }
    this.#waitUntil(this.#nowMs + TIMER_SKEW_MS); // a timer may begin the last turn
  }

  /**
   * Pending `repeat` commands for duplicated datagrams. They are written right after the turn that
   * sent the original.
   */
  #pendingRepeatCommands: string[] = [];

  #duplicate(from: Uid, to: Uid, type: string): void {
    const sameRouteAndType = this.#inFlight.filter(
      (datagram) => datagram.from === from && datagram.to === to && datagram.type === type,
    );
    this.#pendingRepeatCommands.push(
      `repeat ${from}->${to} ${type} ${ordinal(sameRouteAndType.length)}`,
    );
    const [copied] = sameRouteAndType.slice(-1);
    if (copied !== undefined) this.#inFlight.push(copied);
  }

  #beginTurn(event: TraceEvent, crashInTurn: Crash | null): void {
    this.#commands.push(...this.#pendingRepeatCommands.splice(0));
    this.#writeActionsUntil(event.at);
    const crash = event.event === 'crash' ? event : crashInTurn;
    if (crash !== null) {
      // A timer may begin this turn, so a crash within the turn is announced before it is due.
      this.#waitUntil(crash.where === 'now' ? event.at : event.at - TIMER_SKEW_MS);
      if (crash.lost === 'disk') this.#uidsWithLostDisk.add(event.server);
      this.#commands.push(formatCrash(crash));
    }
    this.#waitUntil(event.at);
    if (event.event === 'start') this.#start(event);
    if (event.event === 'receive') this.#deliver(event);
  }

  /**
   * Writes the command that starts a server: `rejoin` if it has lost its disk, or else `start`. If
   * the server's use of leases differs from the cluster's, `switch to leases` or `switch to plain`
   * (no leases) changes that setting before the start, and a second `switch to` then restores it.
   */
  #start({ server, layers }: EventOf<'start'>): void {
    const hasLeases = hasLeaseLayer(layers);
    const switchCommand = (leases: boolean) => `switch to ${leases ? 'leases' : 'plain'}`;
    const differsFromCluster = hasLeases !== this.#hasLeases;
    if (differsFromCluster) this.#commands.push(switchCommand(hasLeases));
    this.#commands.push(`${this.#uidsWithLostDisk.delete(server) ? 'rejoin' : 'start'} ${server}`);
    if (!differsFromCluster) return;
    this.#commands.push(switchCommand(this.#hasLeases));
    // `switch to` also resets the servers' class, so inject the bug again.
    if (this.#bugName !== null) this.#commands.push(`break ${this.#bugName}`);
  }

  #deliver({ server, from, seq, message }: EventOf<'receive'>): void {
    if (from === null) {
      const command = this.#clientCommand(server, message);
      if (command !== null) this.#commands.push(command);
      return;
    }
    const { type } = message;
    const sameRouteAndType = this.#inFlight.filter(
      (datagram) => datagram.from === from && datagram.to === server && datagram.type === type,
    );
    const index = sameRouteAndType.findIndex((datagram) => datagram.seq === seq);
    const delivered = sameRouteAndType[index];
    if (delivered === undefined) return;
    this.#commands.push(`deliver ${from}->${server} ${type} ${ordinal(index + 1)}`);
    this.#inFlight.splice(this.#inFlight.indexOf(delivered), 1);
  }

  #clientCommand(to: Uid, message: EventOf<'receive'>['message']): string | null {
    const commandFor = (verb: string, { requestId }: { readonly requestId: string }) =>
      `${verb} ${to} ${this.#clientName(requestId)}`;
    switch (message.type) {
      case 'propose':
        return `submit ${to} ${escapeStoryValue(message.value)}`;
      case 'request':
        return `${commandFor('request', message)} ${escapeStoryValue(message.value)}`;
      case 'read':
        return `${commandFor('read', message)}${message.isLocal ? ' locally' : ''}`;
      case 'query':
        // A local query has no effect on the protocol, so the story omits it.
        if (message.isLocal) return null;
        return `${commandFor('query', message)} ${escapeStoryValue(message.query)}`;
      case 'quorum_query':
        return `${commandFor('quorum-query', message)} ${escapeStoryValue(message.query)}`;
      case 'transfer':
        return `${commandFor('transfer', message)} to ${message.to}`;
      case 'change':
        return `${commandFor('change', message)} ${formatChange(message)}`;
      default:
        return null;
    }
  }

  /** Returns the story's name (`c1` to `c9`) for the client that sent this request. */
  #clientName(requestId: string): string {
    const clientId = parseRequestId(requestId).client;
    // A write that is retried alone belongs to the sender of its group.
    const clientName =
      this.#clientNames.get(clientId) ??
      this.#clientNames.get(parseRequestId(groupIdOf(requestId)).client) ??
      `c${(this.#clientNames.size % STORY_CLIENT_COUNT) + 1}`;
    this.#clientNames.set(clientId, clientName);
    return clientName;
  }

  #writeActionsUntil(atMs: number): void {
    for (
      let next = this.#timedCommands[0];
      next !== undefined && next.atMs <= atMs;
      next = this.#timedCommands[0]
    ) {
      this.#waitUntil(next.atMs);
      this.#commands.push(next.command);
      this.#timedCommands.shift();
    }
  }

  #waitUntil(atMs: number): void {
    if (atMs <= this.#nowMs) return;
    const waitMs = roundUpToMicrosecond(atMs - this.#nowMs);
    this.#commands.push(`wait ${waitMs}`);
    this.#nowMs += waitMs;
  }
}

/** Formats a membership change as the arguments of the story command `change`. */
function formatChange({ remove, vote, join, follow, isForced }: MembersChange): string {
  const byRole = { join, vote, follow };
  const clauses: string[] = [];
  if (remove.length > 0) clauses.push(`remove ${remove.join(' ')}`);
  for (const [role, addresses] of Object.entries(byRole)) {
    const uids = Object.keys(addresses);
    if (uids.length > 0) clauses.push(`${role} ${uids.join(' ')}`);
  }
  if (isForced) clauses.push(FORCE_CLAUSE);
  return clauses.join(', ');
}

/**
 * Returns the first crash event of each turn, keyed by server and turn. A server that is already
 * down may lose more data in the same turn, but it crashes only once.
 */
function firstCrashPerTurn(events: readonly TraceEvent[]): ReadonlyMap<string, Crash> {
  const crashes = new Map<string, Crash>();
  for (const event of events) {
    const turnKey = `${event.server} ${event.turn}`;
    if (event.event === 'crash' && !crashes.has(turnKey)) crashes.set(turnKey, event);
  }
  return crashes;
}
