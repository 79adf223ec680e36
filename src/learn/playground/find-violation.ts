/**
 * Finds an invariant violation and turns it into a story. A seed is run in the simulator. If it
 * fails, its schedule is minimised and written out as a story, with one command per delivery.
 *
 * The story uses the same seed, so the same timers fire at the same times. Faults that no story
 * command can express are removed from the schedule first. Others can be expressed only roughly (a
 * crash at the third of several crash points), so the story may end differently from the
 * simulation. In that case the result has a seed but no story.
 *
 * A story is a script of simulator commands. A schedule is the list of client actions and faults
 * that a seed generates. A `Bug` is a variant of the server with one rule disabled. A turn is a
 * server's handling of one message or timer.
 */

import type { MembersChange } from '../../beyond/store/messages.ts';
import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Bug } from '../simulation/broken/layers.ts';
import { generateScheduleFor } from '../simulation/generate-schedule.ts';
import { minimise } from '../simulation/minimise.ts';
import { storyCommandsFor } from '../simulation/nemesis.ts';
import { run, type Variant } from '../simulation/run.ts';
import type { Schedule } from '../simulation/schedule.ts';
import { escapeStoryValue } from '../simulation/story/escaping.ts';
import { StoryInterpreter } from '../simulation/story/story.ts';
import { ordinal } from './cluster-snapshot.ts';
import { formatScript, parseScript } from './script.ts';

const RUN_SECONDS = 60;

export interface FoundViolation {
  readonly seed: number;
  readonly invariant: number;
  /** What exactly violated the invariant. */
  readonly why: string;
  /** Null if no story reproduces the violation. */
  readonly story: string | null;
}

/**
 * Runs one seed with a broken rule. Returns null if none of the invariants that the rule protects
 * is violated. Calls `onViolation` as soon as a violation is found, before the schedule is
 * minimised, which may take longer than the whole search so far.
 */
export function trySeed(broken: Bug, seed: number, onViolation = () => {}): FoundViolation | null {
  const { servers, faults, invariants } = broken;
  const fullSchedule = generateScheduleFor(broken, seed, servers, RUN_SECONDS, faults);
  const findViolation = (schedule: Schedule) => {
    const { violation } = run(schedule, broken);
    return violation !== null && invariants.includes(violation.invariant) ? violation : null;
  };
  const schedule = withoutPermanentFaults(fullSchedule);
  const reproducible = findViolation(schedule);
  // The violation may depend on exactly those faults that a story cannot express.
  const hasRemovedFaults = schedule.actions.length < fullSchedule.actions.length;
  const violation = reproducible ?? (hasRemovedFaults ? findViolation(fullSchedule) : null);
  if (violation === null) return null;
  onViolation();
  const { invariant, why } = violation;
  if (reproducible === null) return { seed, invariant, why, story: null };
  const minimalSchedule = minimise(schedule, broken, invariant);
  const story = truncateAfterViolation(
    scheduleToStory(minimalSchedule, broken, broken.name),
    invariants,
  );
  return { seed, invariant, why, story };
}

/** Cuts a story off after it first violates one of `invariants`. Returns null if it never does. */
function truncateAfterViolation(story: string, invariants: readonly number[]): string | null {
  const teller = new StoryInterpreter();
  const items = parseScript(story);
  for (const [index, { text }] of items.entries()) {
    // Executes the command.
    teller.execute(text);
    if (teller.violations.some(({ invariant }) => invariants.includes(invariant))) {
      return formatScript(items.slice(0, index + 1));
    }
  }
  return null;
}

/** Removes the faults that a story cannot express: those that impair a server permanently. */
function withoutPermanentFaults(schedule: Schedule): Schedule {
  // `spoil` is the action that gives a server a permanent fault.
  const actions = schedule.actions.filter((action) => action.do !== 'spoil');
  return { ...schedule, actions };
}

/** Runs a schedule, and returns a story whose commands reproduce the run. */
export function scheduleToStory(
  schedule: Schedule,
  variant: Variant,
  broken: string | null,
): string {
  const writer = new StoryWriter(schedule, variant, broken);
  const events: TraceEvent[] = [];
  run(schedule, variant, (event) => events.push(event));
  writer.write(events);
  return writer.text;
}

interface InFlight {
  readonly from: Uid;
  readonly to: Uid;
  readonly seq: number;
  readonly type: string;
}

/** Delays a bit flip until just after the crash that the same action causes. */
const SHORTLY_AFTER_MS = 0.001;

type Crash = EventOf<'crash'>;

/** Formats a crash as a command. `where` is the crash point, and `lost` says what data was lost. */
function formatCrash({ server, where, lost }: Crash): string {
  const at = where === 'now' ? '' : ` at ${where}`;
  if (lost === 'disk') return `lose disk ${server}${at}`;
  return `crash ${server}${at}${lost === null ? '' : ' with power cut'}`;
}

/** Translates the trace of a simulated run into story commands. */
class StoryWriter {
  readonly #commands: string[];
  readonly #leases: boolean;
  readonly #broken: string | null;
  readonly #withoutDisk = new Set<Uid>();
  #inFlight: InFlight[] = [];
  #nowMs = 0;
  readonly #clients = new Map<string, string>();
  /** Commands for scheduled actions that leave no event in the trace, earliest first. */
  readonly #actions: { readonly atMs: number; readonly command: string }[];

  constructor(schedule: Schedule, variant: Variant, broken: string | null) {
    const { leases, store, leaderless, journal } = variant;
    const { seed, uids, founders, actions, clockRates, saveMs } = schedule;
    this.#leases = leases;
    this.#broken = broken;
    const rates = uids.filter((uid) => (clockRates[uid] ?? 1) !== 1);
    const cluster = ['cluster', ...uids];
    if (store === true) cluster.push('of stores');
    if (leaderless === true) cluster.push('without a leader');
    if (leases) cluster.push('with leases');
    if (journal === true) cluster.push('with journals');
    if (founders !== undefined) cluster.push('with members', ...founders);
    if (rates.length > 0)
      cluster.push('clocks', ...rates.map((uid) => `${uid} ${clockRates[uid]}`));
    cluster.push(`seed ${seed}`);
    const slow = uids.filter((uid) => (saveMs[uid] ?? 0) > 0);
    this.#commands = [cluster.join(' ')];
    if (broken !== null) this.#commands.push(`break ${broken}`);
    for (const uid of slow) this.#commands.push(`save takes ${saveMs[uid]} at ${uid}`);
    const timedCommands = actions.flatMap((action) => {
      const delayMs = action.do === 'flip bit' ? SHORTLY_AFTER_MS : 0;
      return storyCommandsFor(action).map(({ atMs, command }) => ({
        atMs: atMs + delayMs,
        command,
      }));
    });
    this.#actions = timedCommands.sort((a, b) => a.atMs - b.atMs);
  }

  get text(): string {
    return `${this.#commands.join('\n\n')}\n`;
  }

  write(events: readonly TraceEvent[]): void {
    const arrivals = new Map<string, number>();
    const crashes = firstCrashPerTurn(events);
    for (const event of events) {
      if (event.event !== 'receive' || event.from === null) continue;
      const key = `${event.from}${event.server}${event.seq}`;
      arrivals.set(key, (arrivals.get(key) ?? 0) + 1);
    }
    let turn = '';
    for (const event of events) {
      const name = `${event.server} ${event.turn}`;
      const isNewTurn = name !== turn;
      turn = name;
      if (isNewTurn) this.#beginTurn(event, crashes.get(name) ?? null);
      if (event.event === 'send') {
        for (const to of event.to) {
          const { seq, server: from, message } = event;
          this.#inFlight.push({ from, to, seq, type: message.type });
          const copies = (arrivals.get(`${from}${to}${seq}`) ?? 0) - 1;
          for (let copy = 0; copy < copies; copy += 1) this.#repeat(from, to, message.type);
        }
      }
    }
  }

  /**
   * Pending `repeat` commands for duplicated datagrams. They are written right after the turn that
   * sent the original.
   */
  #repeats: string[] = [];

  #repeat(from: Uid, to: Uid, type: string): void {
    const sameRouteAndType = this.#inFlight.filter(
      (datagram) => datagram.from === from && datagram.to === to && datagram.type === type,
    );
    this.#repeats.push(`repeat ${from}->${to} ${type} ${ordinal(sameRouteAndType.length)}`);
    const [copied] = sameRouteAndType.slice(-1);
    if (copied !== undefined) this.#inFlight.push(copied);
  }

  #beginTurn(event: TraceEvent, crashInTurn: Crash | null): void {
    this.#commands.push(...this.#repeats.splice(0));
    this.#writeActionsUntil(event.at);
    this.#waitUntil(event.at);
    const crash = event.event === 'crash' ? event : crashInTurn;
    if (crash?.lost === 'disk') this.#withoutDisk.add(event.server);
    if (crash !== null) this.#commands.push(formatCrash(crash));
    if (event.event === 'start') this.#start(event);
    if (event.event === 'receive') this.#deliver(event);
  }

  /** Starts a server with the layers that it had in the run, which may not be the cluster's. */
  #start({ server, layers }: EventOf<'start'>): void {
    const hasLeases = layers.includes('MasterLeases');
    const switchCommand = (leases: boolean) => `switch to ${leases ? 'leases' : 'plain'}`;
    const differsFromCluster = hasLeases !== this.#leases;
    if (differsFromCluster) this.#commands.push(switchCommand(hasLeases));
    this.#commands.push(`${this.#withoutDisk.delete(server) ? 'rejoin' : 'start'} ${server}`);
    if (!differsFromCluster) return;
    this.#commands.push(switchCommand(this.#leases));
    if (this.#broken !== null) this.#commands.push(`break ${this.#broken}`);
  }

  #deliver({ server: to, from, seq, message }: EventOf<'receive'>): void {
    if (from === null) {
      const command = this.#clientCommand(to, message);
      if (command !== null) this.#commands.push(command);
      return;
    }
    const { type } = message;
    const sameRouteAndType = this.#inFlight.filter(
      (datagram) => datagram.from === from && datagram.to === to && datagram.type === type,
    );
    const index = sameRouteAndType.findIndex((datagram) => datagram.seq === seq);
    const delivered = sameRouteAndType[index];
    if (delivered === undefined) return;
    this.#commands.push(`deliver ${from}->${to} ${type} ${ordinal(index + 1)}`);
    this.#inFlight.splice(this.#inFlight.indexOf(delivered), 1);
  }

  #clientCommand(to: Uid, message: EventOf<'receive'>['message']): string | null {
    switch (message.type) {
      case 'propose':
        return `submit ${to} ${escapeStoryValue(message.value)}`;
      case 'request':
        return `request ${to} ${this.#alias(message.requestId)} ${escapeStoryValue(message.value)}`;
      case 'read':
        return `read ${to} ${this.#alias(message.requestId)}${message.isLocal ? ' locally' : ''}`;
      case 'query':
        // A local query has no effect on the protocol, so the story omits it.
        if (message.isLocal) return null;
        return `query ${to} ${this.#alias(message.requestId)} ${escapeStoryValue(message.query)}`;
      case 'transfer':
        return `transfer ${to} ${this.#alias(message.requestId)} to ${message.to}`;
      case 'change':
        return `change ${to} ${this.#alias(message.requestId)} ${formatChange(message)}`;
      default:
        return null;
    }
  }

  /** Returns the story's name (`c1` to `c9`) for the client that sent this request. */
  #alias(requestId: string): string {
    // A request id starts with the id of its client.
    const session = requestId.split('-')[0] ?? '';
    const clientName = this.#clients.get(session) ?? `c${(this.#clients.size % 9) + 1}`;
    this.#clients.set(session, clientName);
    return clientName;
  }

  #writeActionsUntil(atMs: number): void {
    for (
      let next = this.#actions[0];
      next !== undefined && next.atMs <= atMs;
      next = this.#actions[0]
    ) {
      this.#waitUntil(next.atMs);
      this.#commands.push(next.command);
      this.#actions.shift();
    }
  }

  #waitUntil(atMs: number): void {
    if (atMs <= this.#nowMs) return;
    const waitMs = Math.ceil((atMs - this.#nowMs) * 1_000) / 1_000;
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
  // This clause forces the change even if a new voter has not caught up.
  if (isForced) clauses.push('level or not');
  return clauses.join(', ');
}

/**
 * Returns the first crash event of each turn, keyed by server and turn. A server that is already
 * down may lose more data in the same turn, but it crashes only once.
 */
function firstCrashPerTurn(events: readonly TraceEvent[]): ReadonlyMap<string, Crash> {
  const crashes = new Map<string, Crash>();
  for (const event of events) {
    const name = `${event.server} ${event.turn}`;
    if (event.event === 'crash' && !crashes.has(name)) crashes.set(name, event);
  }
  return crashes;
}
