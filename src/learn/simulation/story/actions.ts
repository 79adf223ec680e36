/**
 * The implementation of story commands: a simulated world with manual message delivery, and a
 * method for each command. `grammar.ts` defines their syntax.
 */

import type { Kind } from '../../../beyond/kinds.ts';
import { LeaderlessReplica } from '../../../beyond/leaderless/replicas.ts';
import { preferring } from '../../../beyond/store/preference.ts';
import type { Inquiry } from '../../../client/session.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { ClientMessage } from '../../../messages.ts';
import { ConsoleLines, plainPaint } from '../../../trace/console.ts';
import type { Stamp, TraceEvent } from '../../../trace/events.ts';
import { INVARIANTS } from '../../checker/invariants/all.ts';
import { Invariants, type Violation } from '../../checker/invariants/checker.ts';
import { breakNamed, kindOf } from '../broken/all.ts';
import { overstayersOf } from '../clock-promises.ts';
import { SAVE_STEPS } from '../disk.ts';
import { FORGERIES } from '../forger.ts';
import { CRASH_POINTS, type CrashPoint, type ReplicaClass } from '../machine.ts';
import type { Datagram } from '../network.ts';
import { type MasterReplica, replicaOfKind } from '../replicas.ts';
import { noteBelief, World } from '../world.ts';
import { StoryClients } from './clients.ts';
import { valueIn } from './text.ts';

/** The largest factor by which a clock may run slow or fast. */
const MAX_CLOCK_FACTOR = 10;

/** The limit for `deliver all`: servers that break a rule may exchange messages forever. */
const MAX_DELIVERIES = 1_000;

/** The most time that one command may advance, so that a story from a URL cannot run forever. */
const MAX_WAIT_MS = 3_600_000;

/** With this many messages in flight, time stops advancing until some are delivered or dropped. */
const MAX_IN_FLIGHT = 2_000;

/** The limit for duplicated datagrams, whose number could otherwise grow exponentially. */
const MAX_COPIES = 1_000;

/** Far more than a real cluster may have. The cost of a story is quadratic in this number. */
const MAX_SERVERS = 100;

/** The invariants about the state that the chain produces. An `edit` violates them. */
const STATE_INVARIANTS = [2, 11];

/** A line of output. `stamp` identifies the server's turn, and is null for a note of the story. */
export interface Line {
  readonly text: string;
  readonly stamp: Stamp | null;
}

/** A simulated world and the operations that a story can perform on it. */
export class StoryActions {
  readonly violations: Violation[] = [];
  readonly events: TraceEvent[] = [];
  /** For the last event of each turn: whether the server then considered itself master. */
  readonly beliefs = new Map<TraceEvent, boolean>();
  readonly #broken: (right: ReplicaClass) => ReplicaClass;
  #world: World | null = null;
  #kind: Kind = {};
  /** The initial voters; null if the members are fixed. */
  #founders: readonly Uid[] | null = null;
  #preferred: Uid | null = null;
  #isEdited = false;
  #kept: Datagram[] = [];
  #cuts: [Uid, Uid][] = [];
  #output: Line[] = [];
  readonly #clients: StoryClients;
  readonly #turnEnded: () => void;
  #endTurn = () => {};

  /**
   * `broken` derives a broken replica class from the correct one. `turnEnded` follows each turn.
   */
  constructor(
    broken: (right: ReplicaClass) => ReplicaClass = (right) => right,
    turnEnded: () => void = () => {},
  ) {
    this.#broken = broken;
    this.#turnEnded = turnEnded;
    this.#clients = new StoryClients(
      () => this.#activeWorld.nowMs,
      (why) => this.#wrong(9, why),
    );
  }

  /** The last command, split into one command for each server or datagram. */
  readonly parts: string[] = [];

  /** The world of this story; null before the `cluster` command. */
  get world(): World | null {
    return this.#world;
  }

  /** Whether its servers are stores. */
  get isStore(): boolean {
    return this.#kind.store === true;
  }

  /** How many lines the current command, or else the last one, has printed. */
  get lineCount(): number {
    return this.#output.length;
  }

  /** Whether its members can be changed. */
  get hasMembers(): boolean {
    return this.#founders !== null;
  }

  /** The datagrams that were put aside and not brought back, oldest first. */
  get kept(): readonly Datagram[] {
    return this.#kept;
  }

  /** Executes one command and returns its output. */
  protected carryOut(command: () => void): readonly Line[] {
    this.#output = [];
    this.parts.length = 0;
    command();
    this.#endTurn();
    return this.#outputLines();
  }

  /**
   * Advances time until a timer causes a visible event, and returns the equivalent `wait` command
   * with its output. Returns null, and changes nothing, if no timer is set. Most timers have no
   * visible effect, so it gives up after `mostTimers` of them.
   */
  waitForTimer(
    mostTimers = 200,
  ): { readonly command: string; readonly lines: readonly Line[] } | null {
    const world = this.#activeWorld;
    if (!Number.isFinite(world.nextAtMs)) return null;
    const startMs = world.nowMs;
    const told = this.events.length;
    this.#output = [];
    this.parts.length = 0;
    const isTold = () => this.events.slice(told).some(({ event }) => event !== 'save');
    const untilMs = startMs + MAX_WAIT_MS;
    for (let timer = 0; timer < mostTimers && !isTold(); timer += 1) {
      if (world.nextAtMs > untilMs || this.#isFull) break;
      world.step(world.nextAtMs);
    }
    const waitedMs = Math.min(MAX_WAIT_MS, Math.max(1, Math.ceil(world.nowMs - startMs)));
    this.#passTime(startMs + waitedMs);
    this.#endTurn();
    return { command: `wait ${waitedMs}`, lines: this.#outputLines() };
  }

  #outputLines(): readonly Line[] {
    return this.#output.map(({ text, stamp }) => ({ text: text.trimEnd(), stamp }));
  }

  #note(text: string): void {
    this.#output.push({ text, stamp: null });
  }

  build(uids: string, kind: string, seed: string): void {
    const cluster = uids.split(' ');
    if (cluster.length > MAX_SERVERS) {
      throw new Error(`a story has at most ${MAX_SERVERS} servers, not ${cluster.length}`);
    }
    const clockRates = clockRatesIn(kind, cluster);
    const overstayers = overstayersOf({ uids: cluster, clockRates, actions: [], faults: [] });
    const leaderless = kind.includes('without a leader');
    this.#founders = / with members((?: [A-Z]\d*)+)/.exec(kind)?.[1]?.trim().split(' ') ?? null;
    this.#kind = {
      leaderless,
      store: leaderless || kind.includes('of stores'),
      leases: kind.includes('with leases'),
      members: this.hasMembers,
      journal: kind.includes('with journals'),
    };
    this.#preferred = / for ([A-Z]\d*)/.exec(kind)?.[1] ?? null;
    const write = (text: string, stamp: Stamp) => this.#output.push({ text, stamp });
    const console = new ConsoleLines({ uids: cluster, verbose: false, paint: plainPaint, write });
    this.#endTurn = () => console.endTurn();
    const clocks = { rates: clockRates, overstayers };
    const invariants = new Invariants(cluster, cluster, [], clocks);
    this.#world = new World({
      uids: cluster,
      founders: this.#founders ?? cluster,
      replicaClass: this.#replicaClass,
      seed: seed === '' ? 'story' : seed,
      clockRates,
      overstayers,
      byHand: true,
      hasJournals: this.#kind.journal === true,
      trace: (event) => {
        this.events.push(event);
        console.show(event);
        const violation = invariants.observe(event);
        if (violation !== null) this.#found(violation);
      },
      wrong: (invariant, why) => this.#wrong(invariant, why),
      turnEnded: (uid) => {
        noteBelief(this.beliefs, this.events, this.at(uid));
        this.#endTurn();
        this.#turnEnded();
      },
    });
  }

  /** Records and prints the first violation of each invariant. */
  #found(violation: Violation): void {
    const { invariant, why } = violation;
    // A manual edit of the state is not a fault of the protocol.
    if (this.#isEdited && STATE_INVARIANTS.includes(invariant)) return;
    if (this.violations.some((known) => known.invariant === invariant)) return;
    this.violations.push(violation);
    this.#note(`✗ violates ${invariant}. ${nameOf(invariant)}: ${why}`);
  }

  /** Records a violation that the trace cannot show, and attributes it to the latest event. */
  #wrong(invariant: number, why: string): void {
    const sentence = INVARIANTS.find(({ number }) => number === invariant)?.sentence ?? why;
    this.#found({ invariant, sentence, event: this.events.at(-1) ?? null, why });
  }

  get #replicaClass(): ReplicaClass {
    const { leaderless, leases } = this.#kind;
    const right = this.#broken(leaderless ? LeaderlessReplica : replicaOfKind(this.#kind));
    if (!leases || this.#preferred === null) return right;
    return preferring(right as typeof MasterReplica, this.#preferred);
  }

  switchTo(layers: string): void {
    this.#kind = { ...this.#kind, leases: layers === 'leases' };
    this.#activeWorld.replicaClass = this.#replicaClass;
  }

  break(name: string): void {
    const rule = breakNamed(name);
    if (rule === null) throw new Error(`there is no break named "${name}"`);
    if (kindOf(rule) !== kindOf(this.#kind)) {
      throw new Error(`${name} can be broken in a cluster of ${kindOf(rule)} only`);
    }
    this.#activeWorld.replicaClass = rule.replicaClass;
    this.#activeWorld.skippedSaveSteps = rule.skippedSaveSteps;
  }

  get #activeWorld(): World {
    if (this.#world === null) throw new Error('a story must begin with `cluster`');
    return this.#world;
  }

  at(uid: Uid) {
    return this.#activeWorld.machine(uid);
  }

  start(named: string, cluster = ''): void {
    // Look up all servers first, so that none starts if one is unknown.
    const machines = named.split(' ').map((uid) => this.at(uid));
    const of = cluster === '' ? '' : ` of the cluster ${cluster}`;
    for (const machine of machines) {
      this.parts.push(`start ${machine.uid}${of}`);
      machine.members = cluster === '' ? this.#activeWorld.founders : cluster.split(' ');
      machine.start();
    }
  }

  deliver(what: string): void {
    this.#take(what, (datagram) => this.#deliver(datagram));
  }

  drop(what: string): void {
    this.#take(what, (datagram) => this.#activeWorld.lose(datagram, 'on the way'));
  }

  holdBack(what: string): void {
    this.#take(what, (datagram) => this.#kept.push(datagram));
  }

  #deliver(datagram: Datagram): void {
    const { from, to, message } = datagram;
    this.parts.push(`deliver ${from ?? ''}->${to} ${message.type} 1st`);
    this.#activeWorld.deliver(datagram);
  }

  edit(uid: Uid, value: string): void {
    this.#isEdited = true;
    this.at(uid).edit(value);
  }

  forge(from: Uid, to: Uid, named: string): void {
    const type = FORGERIES.find((known) => known === named);
    if (type === undefined)
      throw new Error(`\`forge\` takes ${FORGERIES.join(', ')}; not ${named}`);
    this.#activeWorld.forge(type, from, to);
  }

  submit(uid: Uid, written: string): void {
    this.#fromClient(uid, { type: 'propose', value: valueIn(written) });
  }

  /** Sends a client's operation. Repeating the same write or change reuses its request id. */
  ask(uid: Uid, client: string, inquiry: Inquiry): void {
    const isWish = inquiry.type === 'request' || inquiry.type === 'change';
    const requestId = this.#clients.requestId(client, isWish ? JSON.stringify(inquiry) : null);
    this.#fromClient(uid, { ...inquiry, requestId }, client);
  }

  #fromClient(uid: Uid, message: ClientMessage, client?: string): void {
    if (this.at(uid).replica === null) this.#note('(nobody listens)');
    this.#clients.ask(client ?? null, message);
    if (client !== undefined) {
      this.#activeWorld.addClient(client, (_from, reply) => this.#clients.hear(reply));
    }
    this.#activeWorld.deliver({ from: null, to: uid, seq: 0, message, client });
  }

  deliverAll(): void {
    while (this.#activeWorld.inFlight.length > 0 && this.parts.length < MAX_DELIVERIES) {
      this.#take('all', (it) => this.#deliver(it));
    }
    if (this.#activeWorld.inFlight.length > 0)
      this.#note('(and so on: what is left stays in flight)');
  }

  /** Removes the matching datagrams from those in flight, and calls `act` for each in turn. */
  #take(what: string, act: (datagram: Datagram) => void): void {
    for (const datagram of this.#matching(what)) {
      const { inFlight } = this.#activeWorld;
      inFlight.splice(inFlight.indexOf(datagram), 1);
      act(datagram);
    }
  }

  /** Returns the matching datagrams in flight, without removing them. */
  #matching(what: string): Datagram[] {
    const { inFlight } = this.#activeWorld;
    const selected = selector(what)(inFlight);
    if (selected.size === 0) this.#note('(nothing like that is in flight)');
    return inFlight.filter((_, place) => selected.has(place));
  }

  /** Cuts the connections from each server in `from` to each in `to`. Earlier cuts remain. */
  cut(from: string, to: string): void {
    const [left, right] = [uidsIn(from), uidsIn(to)];
    for (const uid of [...left, ...right]) this.at(uid); // throws if there is none
    this.#cuts.push(...left.flatMap((a) => right.map((b): [Uid, Uid] => [a, b])));
    this.#activeWorld.network.cut(this.#cuts);
  }

  cutOff(uid: Uid): void {
    this.cutApart(uid, this.#activeWorld.uids.filter((other) => other !== uid).join(''));
  }

  cutApart(left: string, right: string): void {
    this.cut(left, right);
    this.cut(right, left);
  }

  /** Restores these connections, or all of them if `from` is empty. */
  mend(from: string, to: string): void {
    const [left, right] = [uidsIn(from), uidsIn(to)];
    const isMended = ([a, b]: [Uid, Uid]) => from === '' || (left.includes(a) && right.includes(b));
    this.#cuts = this.#cuts.filter((link) => !isMended(link));
    this.#activeWorld.network.cut(this.#cuts);
  }

  wait(ms: number): void {
    if (ms > MAX_WAIT_MS) throw new Error('a `wait` is an hour at most, 3600000 milliseconds');
    this.#passTime(this.#activeWorld.nowMs + ms);
  }

  get #isFull(): boolean {
    return this.#activeWorld.inFlight.length >= MAX_IN_FLIGHT;
  }

  /** Advances time to `untilMs`, but stops early if too many datagrams are in flight. */
  #passTime(untilMs: number): void {
    while (!this.#isFull && this.#activeWorld.step(untilMs));
    if (!this.#isFull) return this.#activeWorld.runUntil(untilMs);
    const { length } = this.#activeWorld.inFlight;
    this.#note(
      `(${length} datagrams are in flight: no time passes until some arrive, or are lost)`,
    );
  }

  slowDown(uid: Uid, saveMs: number): void {
    if (saveMs > MAX_WAIT_MS) throw new Error('a save takes an hour at most, 3600000 milliseconds');
    this.at(uid).saveMs = saveMs;
  }

  keep(what: string): void {
    this.#kept.push(...copiesFor(this.#kept, this.#matching(what)));
  }

  repeat(what: string): void {
    const { inFlight } = this.#activeWorld;
    inFlight.push(...copiesFor(inFlight, this.#matching(what)));
  }

  bringBack(what: string): void {
    const selected = selector(what)(this.#kept);
    if (selected.size === 0) this.#note('(nothing like that was put aside)');
    const { inFlight } = this.#activeWorld;
    inFlight.push(
      ...copiesFor(
        inFlight,
        this.#kept.filter((_, place) => selected.has(place)),
      ),
    );
    this.#kept = this.#kept.filter((_, place) => !selected.has(place));
  }

  crash(uid: Uid, at: string, powerCut: string): void {
    this.at(uid).crash(pointOf(at), powerCut !== '');
  }

  loseDisk(uid: Uid, at: string): void {
    this.at(uid).loseDisk(pointOf(at));
  }

  failSave(uid: Uid, at: string): void {
    const step = SAVE_STEPS.find((known) => known === (at === '' ? 'write' : at));
    if (step === undefined) {
      throw new Error(`a save may fail at: ${SAVE_STEPS.join(', ')}; not at "${at}"`);
    }
    this.at(uid).failNextSave(step);
  }

  stop(uid: Uid): void {
    this.at(uid).retire();
    this.#activeWorld.runUntil(this.#activeWorld.nowMs);
  }

  showDisk(uid: Uid): void {
    this.#note(`${uid} has ${this.at(uid).disk.words}`);
  }

  listInFlight(): void {
    for (const { from, to, message } of this.#activeWorld.inFlight) {
      const id = 'proposalId' in message ? message.proposalId : null;
      const words = id === null ? [message.type] : [message.type, `${id.number}.${id.uid}`];
      this.#note(`${from ?? 'client'}->${to} ${words.join(' ')}`);
    }
    if (this.#activeWorld.inFlight.length === 0) this.#note('nothing');
  }

  show(): void {
    for (const { uid, replica } of this.#activeWorld.machines.values()) {
      if (replica === null) {
        this.#note(`${uid} is down`);
        continue;
      }
      const { instanceNumber, chain, digest } = replica;
      const value = this.isStore ? `state ${digest}` : JSON.stringify(chain.currentValue);
      this.#note(`${uid} #${instanceNumber} ${value}${replica.isMaster ? ' master' : ''}`);
    }
  }
}

/** Parses concatenated uids: `AB2` gives A and B2. */
function uidsIn(text: string): readonly Uid[] {
  return [...new Set(text.match(/[A-Z]\d*/g))];
}

/** Parses `… clocks A 0.5 C 2` into clock rates, in local milliseconds per true millisecond. */
function clockRatesIn(kind: string, cluster: readonly Uid[]): Readonly<Record<Uid, number>> {
  const named = [...kind.matchAll(/ ([A-Z]\d*) ([0-9.]+)/g)].map(([, uid = '', text = '']) => {
    const rate = Number(text);
    if (!cluster.includes(uid)) throw new Error(`there is no server ${uid}`);
    if (rate >= 1 / MAX_CLOCK_FACTOR && rate <= MAX_CLOCK_FACTOR) return [uid, rate];
    throw new Error(`a clock runs at 0.1 to ${MAX_CLOCK_FACTOR} times the true rate, not ${text}`);
  });
  return Object.fromEntries(named);
}

/** Returns `added`. Throws if it would exceed the limit together with `others`. */
function copiesFor(others: readonly Datagram[], added: readonly Datagram[]): readonly Datagram[] {
  if (added.length === 0 || others.length + added.length <= MAX_COPIES) return added;
  throw new Error(`too many copies: at most ${MAX_COPIES} datagrams may be in flight or put aside`);
}

function pointOf(at: string): CrashPoint {
  const point = CRASH_POINTS.find((known) => known === (at === '' ? 'now' : at));
  if (point !== undefined) return point;
  throw new Error(`a crash may be at: ${CRASH_POINTS.join(', ')}; not at "${at}"`);
}

/**
 * Parses a datagram selector such as `A->BC accept`, `A->B`, `->C`, `accept`, `all` or
 * `A->B accept 2nd`. Returns a function that finds the indexes of the matching datagrams in a list.
 */
function selector(what: string): (datagrams: readonly Datagram[]) => ReadonlySet<number> {
  const shape =
    /^(?:all|(?:([A-Z\d]*)->([A-Z\d]*))?(?:^| |$)([a-z_]*))(?: ([1-9][0-9]*)[a-z]{2})?$/;
  const match = shape.exec(what);
  if (match === null) throw new Error(`"${what}" does not say which datagrams`);
  const [, fromAll = '', toAll = '', type = '', ordinal] = match;
  const [from, to] = [uidsIn(fromAll), uidsIn(toAll)];
  const matches = (datagram: Datagram) =>
    (from.length === 0 || (datagram.from !== null && from.includes(datagram.from))) &&
    (to.length === 0 || to.includes(datagram.to)) &&
    (type === '' || datagram.message.type === type);
  return (datagrams) => {
    const places = datagrams.flatMap((datagram, place) => (matches(datagram) ? [place] : []));
    return new Set(ordinal === undefined ? places : places.slice(+ordinal - 1, +ordinal));
  };
}

function nameOf(invariant: number): string {
  return INVARIANTS.find(({ number }) => number === invariant)?.name ?? 'fail-stop';
}
