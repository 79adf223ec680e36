/**
 * The implementation of story commands: a simulated world with manual message delivery, and a
 * method for each command. `grammar.ts` defines their syntax.
 *
 * A *selector* is a pattern for datagrams, such as `A->B accept`. The *stash* holds datagrams that
 * the story has taken or copied from the network, to deliver them later.
 */

import type { Uid } from '../../composable-paxos.ts';
import { LeaderlessReplica } from '../../epaxos/replicas.ts';
import { fitsValueLimit, MAX_VALUE_BYTES } from '../../fields.ts';
import type { SessionRequest } from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { withPreferredMaster } from '../../store/leader-preference.ts';
import type { Kind } from '../../store/modes.ts';
import { wrongAnswer } from '../../trace/checker/harm.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatViolationLine } from '../../trace/checker/violation.ts';
import { ConsoleLines, type LineParts } from '../../trace/console.ts';
import type { Stamp, TraceEvent } from '../../trace/events.ts';
import { NO_COLOURS } from '../../trace/line.ts';
import { describeClusterKind, findBug } from '../bugs/all.ts';
import { worksWithJournal } from '../bugs/bug.ts';
import { Checks, violationOf } from '../checks/checks.ts';
import { serversThatMayOutlastLease } from '../checks/clock-assumptions.ts';
import { SAVE_STEPS } from '../world/disk.ts';
import { FORGERIES } from '../world/forger.ts';
import { CRASH_POINTS, type CrashPoint, type ReplicaClass } from '../world/machine.ts';
import type { Datagram } from '../world/network.ts';
import { type MasterReplica, replicaClassForKind } from '../world/replicas.ts';
import { recordMasterStatus, World } from '../world/world.ts';
import { StoryClients } from './clients.ts';
import { unescapeStoryValue } from './escaping.ts';
import type { Line } from './output-line.ts';
import { caseHint } from './tidy.ts';

/** The largest factor by which a clock may run slow or fast. */
const MAX_CLOCK_FACTOR = 10;

/** The limit for `deliver all`: servers with an injected bug may exchange messages forever. */
const MAX_DELIVERIES = 1_000;

/** The limit on simulated time per command, so that a story from a URL cannot run forever. */
const MAX_WAIT_MS = 3_600_000;

/** With this many messages in flight, time stops advancing until some are delivered or dropped. */
const MAX_IN_FLIGHT = 2_000;

/** The limit for duplicated datagrams, whose number could otherwise grow exponentially. */
const MAX_COPIES = 1_000;

/** Far more than a real cluster may have. The cost of a story is quadratic in this number. */
const MAX_SERVERS = 100;

/** The invariants that the `edit` command violates, because it overwrites a server's state. */
const STATE_INVARIANTS: readonly number[] = [INVARIANT.stability, INVARIANT.sameState];

/** The reason that the trace gives for the loss of a dropped datagram. */
const LOST_IN_TRANSIT = 'on the way';

/** What `show` prints for a server whose chain has no value. */
export const NO_VALUE = 'no value yet';

/** A simulated world and the operations that a story can perform on it. */
export class StoryActions {
  readonly violations: Violation[] = [];
  /** The first harm. If there is one, `violations` has its cause, or else the harm itself. */
  harm: Violation | null = null;
  readonly events: TraceEvent[] = [];
  /** For the last event of each turn: whether the server then considered itself master. */
  readonly isMasterAfterEvent = new Map<TraceEvent, boolean>();
  readonly #addBug: (correctClass: ReplicaClass) => ReplicaClass;
  #world: World | null = null;
  #checks: Checks | null = null;
  #kind: Kind = {};
  /** The initial voters; null if the members are fixed. */
  #founders: readonly Uid[] | null = null;
  #preferredMaster: Uid | null = null;
  #isEdited = false;
  #stashed: Datagram[] = [];
  /** The cut connections, as pairs of sender and receiver. */
  #cuts: [Uid, Uid][] = [];
  #output: Line[] = [];
  #clients = this.#createClients();
  readonly #onTurnEnded: () => void;
  readonly #onEvent: (event: TraceEvent) => void;
  /** Whether the servers print what they print with `--verbose`. */
  isVerbose = false;
  /** Whether the servers print nothing, which makes a search faster. */
  isSilent = false;
  /** A layer around every server, even one that `break` has changed. Set it before `cluster`. */
  outerLayer = (Base: ReplicaClass): ReplicaClass => Base;
  /** Prints the terminal lines that are buffered until the end of a turn. */
  #endTurn = () => {};

  /** `addBug` derives a broken replica class. The callbacks follow each turn and each event. */
  constructor(
    addBug: (correctClass: ReplicaClass) => ReplicaClass = (correctClass) => correctClass,
    onTurnEnded: () => void = () => {},
    onEvent: (event: TraceEvent) => void = () => {},
  ) {
    this.#addBug = addBug;
    this.#onTurnEnded = onTurnEnded;
    this.#onEvent = onEvent;
  }

  #createClients(): StoryClients {
    const onContradiction = (why: string) => {
      const harm = wrongAnswer(why, this.events.at(-1));
      this.#recordViolation(harm);
      this.#recordHarm(harm);
    };
    return new StoryClients(() => this.#activeWorld.nowMs, onContradiction, this.isStore);
  }

  /** The last command, split into one per server or datagram: `start A B` gives two `start`s. */
  readonly expandedCommands: string[] = [];

  /** Notes on the checks that were skipped so far, or that reached no verdict. */
  get skippedChecks(): readonly string[] {
    return (this.#checks?.invariants.skippedChecks ?? []).concat(this.#clients.whyUndecided ?? []);
  }

  /** Whether the check of the clients' history has reached no verdict. */
  get isHistoryUndecided(): boolean {
    return this.#clients.whyUndecided !== null;
  }

  /** See `Checks.hasCurrentReads`. */
  get hasCurrentReads(): boolean {
    return this.#checks?.hasCurrentReads ?? true;
  }

  /** The world of this story; null before the `cluster` command. */
  get world(): World | null {
    return this.#world;
  }

  /** Whether the servers run a key-value store. */
  get isStore(): boolean {
    return this.#kind.store === true;
  }

  /** Whether the servers run EPaxos. */
  get isLeaderless(): boolean {
    return this.#kind.leaderless === true;
  }

  /** How many lines the current command, or else the last one, has printed. */
  get lineCount(): number {
    return this.#output.length;
  }

  /** Whether the members of the cluster can change. */
  get hasMembers(): boolean {
    return this.#founders !== null;
  }

  /** The stashed datagrams, oldest first. `unstash` puts them back in flight. */
  get stashed(): readonly Datagram[] {
    return this.#stashed;
  }

  /** Executes one command and returns its output. */
  protected captureOutput(command: () => void): readonly Line[] {
    this.#output = [];
    this.expandedCommands.length = 0;
    command();
    this.#endTurn();
    return this.#outputLines();
  }

  /**
   * Advances time until a timer causes a visible event, and returns the equivalent `wait` command
   * with its output. Returns null, and changes nothing, if no timer is set. Every trace event
   * except a save counts as visible. Most timers cause none, so the method gives up after
   * `maxTimers` timers.
   */
  waitForTimer(
    maxTimers = 200,
  ): { readonly command: string; readonly lines: readonly Line[] } | null {
    const world = this.#activeWorld;
    if (!Number.isFinite(world.nextAtMs)) return null;
    const startMs = world.nowMs;
    const eventsBefore = this.events.length;
    this.#output = [];
    this.expandedCommands.length = 0;
    const hasVisibleEvent = () =>
      this.events.slice(eventsBefore).some(({ event }) => event !== 'save');
    const untilMs = startMs + MAX_WAIT_MS;
    for (let timer = 0; timer < maxTimers && !hasVisibleEvent(); timer += 1) {
      if (world.nextAtMs > untilMs || this.#isNetworkFull) break;
      world.step(world.nextAtMs);
    }
    const waitedMs = Math.min(MAX_WAIT_MS, Math.max(1, Math.ceil(world.nowMs - startMs)));
    this.#advanceTime(startMs + waitedMs);
    this.#endTurn();
    return { command: `wait ${waitedMs}`, lines: this.#outputLines() };
  }

  #outputLines(): readonly Line[] {
    return this.#output.map((line) => ({ ...line, text: line.text.trimEnd() }));
  }

  #note(text: string): void {
    this.#output.push({ text, stamp: null });
  }

  #noteNoTarget(text: string, details: Pick<Line, 'isServerDown'> = {}): void {
    this.#output.push({ text: `(${text})`, stamp: null, hasNoTarget: true, ...details });
  }

  /** Creates the world for a `cluster` command. `options` is the text after the uids. */
  createCluster(uids: string, options: string, seed: string): void {
    const cluster = uids.split(' ');
    if (cluster.length > MAX_SERVERS) {
      throw new Error(
        `the cluster is too large: expected at most ${MAX_SERVERS} servers, not ${cluster.length}`,
      );
    }
    const clockRates = parseClockRates(options, cluster);
    // Server names are a capital letter and optional digits, as in `with members A B2`.
    this.#founders = / with members((?: [A-Z]\d*)+)/.exec(options)?.[1]?.trim().split(' ') ?? null;
    this.#kind = parseKind(options, this.hasMembers);
    const clocks = { uids: cluster, clockRates, actions: [], faults: [] };
    const overstayers = serversThatMayOutlastLease(clocks, this.#kind.heartbeats);
    // `with leases for B` names the preferred master.
    this.#preferredMaster = / for ([A-Z]\d*)/.exec(options)?.[1] ?? null;
    const write = (text: string, stamp: Stamp, parts?: LineParts) =>
      this.#output.push({ text, stamp, ...(parts && { parts }) });
    const isVerbose = () => this.isVerbose;
    const terminal = new ConsoleLines({
      uids: cluster,
      paint: NO_COLOURS,
      write,
      get verbose() {
        return isVerbose();
      },
    });
    this.#endTurn = () => terminal.endTurn();
    const hasLeaseReads = this.#kind.leaseReads === true;
    const checks = new Checks({
      uids: cluster,
      clockRates,
      mayOutlastLease: overstayers,
      hasLeaseReads,
    });
    this.#checks = checks;
    this.#clients = this.#createClients();
    this.#world = new World({
      uids: cluster,
      founders: this.#founders ?? cluster,
      replicaClass: this.#replicaClass,
      checksLinks: true,
      seed: seed === '' ? 'story' : seed,
      clockRates,
      overstayers,
      byHand: true,
      hasJournals: this.#kind.journal === true,
      hasLeaseReads,
      trace: (event) => {
        this.events.push(event);
        this.#onEvent(event);
        if (!this.isSilent) terminal.show(event);
        this.#clients.observe(event);
        const { violations, harm } = checks.observe(event, this.machine(event.server));
        for (const violation of violations) this.#recordViolation(violation);
        if (harm !== null && !this.#isEdited) this.#recordHarm(harm);
      },
      wrong: (invariant, why) => this.#reportViolation(invariant, why),
      turnEnded: (uid) => {
        recordMasterStatus(this.isMasterAfterEvent, this.events, this.machine(uid));
        this.#endTurn();
        this.#onTurnEnded();
      },
    });
  }

  /** Records and prints the first violation of each invariant. */
  #recordViolation(violation: Violation): void {
    const { invariant } = violation;
    // A manual edit of the state is not a fault of the protocol.
    if (this.#isEdited && STATE_INVARIANTS.includes(invariant)) return;
    if (this.violations.some((candidate) => candidate.invariant === invariant)) return;
    this.violations.push(violation);
    const [text = '', ...stack] = formatViolationLine(violation).split(/\n+/);
    this.#output.push({ text, stamp: null, violation });
    for (const frame of stack) this.#note(`    ${frame.trim()}`);
  }

  #recordHarm(harm: Violation): void {
    this.harm ??= harm;
    if (this.violations.length === 0) this.#recordViolation(harm);
  }

  /** Records a violation that the trace cannot show, and attributes it to the latest event. */
  #reportViolation(invariant: number, why: string): void {
    this.#recordViolation(violationOf(invariant, why, this.events.at(-1) ?? null));
  }

  get #replicaClass(): ReplicaClass {
    const { leaderless, leases } = this.#kind;
    const correctClass = this.#addBug(
      this.outerLayer(leaderless ? LeaderlessReplica : replicaClassForKind(this.#kind)),
    );
    if (!leases || this.#preferredMaster === null) return correctClass;
    return withPreferredMaster(correctClass as typeof MasterReplica, this.#preferredMaster);
  }

  /** Sets whether servers that start from now on use leases (mode `leases`) or not (`plain`). */
  switchMode(mode: string): void {
    this.#kind = { ...this.#kind, leases: mode === 'leases' };
    this.#activeWorld.replicaClass = this.#replicaClass;
  }

  /** Enables a deliberate bug in servers that start from now on. */
  injectBug(name: string): void {
    const bug = findBug(name);
    if (bug === null)
      throw new Error(
        `there is no bug named "${name}": \`npm run simulate -- --help\` lists the bugs`,
      );
    const kind = this.#kind.journal && worksWithJournal(bug) ? { ...bug, journal: true } : bug;
    if (describeClusterKind(kind) !== describeClusterKind(this.#kind)) {
      const supported = `it can be injected in a cluster of ${describeClusterKind(bug)} only`;
      throw new Error(`the bug "${name}" does not apply to this cluster: ${supported}`);
    }
    this.#activeWorld.replicaClass = this.outerLayer(bug.replicaClass);
    this.#activeWorld.skippedSaveSteps = bug.skippedSaveSteps;
  }

  get #activeWorld(): World {
    if (this.#world === null) throw new Error('a story must begin with `cluster`');
    return this.#world;
  }

  /** Returns the machine of a server. Throws if there is none. */
  machine(uid: Uid) {
    return this.#activeWorld.machine(uid);
  }

  /**
   * Starts the servers `uids`, configured with the members `cluster`. Both arguments are lists of
   * server names, separated by spaces.
   */
  start(uids: string, cluster = ''): void {
    // Look up all servers first, so that none starts if one is unknown.
    const machines = uids.split(' ').map((uid) => this.machine(uid));
    const suffix = cluster === '' ? '' : ` of the cluster ${cluster}`;
    for (const machine of machines) {
      this.expandedCommands.push(`start ${machine.uid}${suffix}`);
      machine.members = cluster === '' ? this.#activeWorld.founders : cluster.split(' ');
      machine.start();
    }
  }

  deliver(selector: string): void {
    this.#takeFromNetwork(selector, (datagram) => this.#deliver(datagram));
  }

  drop(selector: string): void {
    this.#takeFromNetwork(selector, (datagram) =>
      this.#activeWorld.lose(datagram, LOST_IN_TRANSIT),
    );
  }

  /** Moves the matching datagrams from the network to the stash. */
  stash(selector: string): void {
    this.#takeFromNetwork(selector, (datagram) => this.#stashed.push(datagram));
  }

  #deliver(datagram: Datagram): void {
    const { from, to, message } = datagram;
    this.expandedCommands.push(`deliver ${from ?? ''}->${to} ${message.type} 1st`);
    this.#activeWorld.deliver(datagram);
  }

  /** Overwrites the value in a server's state file, bypassing the protocol. */
  edit(uid: Uid, value: string): void {
    this.#isEdited = true;
    this.machine(uid).edit(value);
  }

  /** Delivers a forged message to `to` that claims to come from `from`. */
  forge(from: Uid, to: Uid, typeName: string): void {
    const type = FORGERIES.find((candidate) => candidate === typeName);
    if (type === undefined) {
      throw new Error(
        `cannot forge a message of type "${typeName}": expected one of ${FORGERIES.join(', ')}`,
      );
    }
    this.#activeWorld.forge(type, from, to);
  }

  submit(uid: Uid, escapedValue: string): void {
    this.#fromClient(uid, { type: 'propose', value: unescapeStoryValue(escapedValue) });
  }

  /**
   * Sends a client's operation. A repeated write or membership change reuses its request id, and
   * so does a write of the client's last group.
   */
  sendRequest(uid: Uid, client: string, request: SessionRequest): void {
    const isWrite = request.type === 'request' || request.type === 'change';
    const requestId =
      (request.type === 'request' ? this.#clients.groupRequestId(client, request.value) : null) ??
      this.#clients.requestId(client, isWrite ? JSON.stringify(request) : null);
    this.#fromClient(uid, { ...request, requestId }, client);
  }

  #fromClient(uid: Uid, message: ClientMessage, client?: string): void {
    if ('value' in message && !fitsValueLimit(message.value)) {
      return this.#note(
        `(not sent: servers refuse a value above ${MAX_VALUE_BYTES} bytes as JSON)`,
      );
    }
    const isServerDown = this.machine(uid).replica === null;
    if (isServerDown) this.#noteNoTarget('the server is down', { isServerDown });
    this.#clients.recordRequest(client ?? null, message);
    if (client !== undefined) {
      this.#activeWorld.addClient(client, (_from, reply) => this.#clients.recordReply(reply));
    }
    this.#activeWorld.deliver({ from: null, to: uid, seq: 0, message, client });
  }

  deliverAll(): void {
    while (this.#activeWorld.inFlight.length > 0 && this.expandedCommands.length < MAX_DELIVERIES) {
      this.#takeFromNetwork('all', (datagram) => this.#deliver(datagram));
    }
    if (this.#activeWorld.inFlight.length > 0) {
      this.#note(
        `(stopped after ${this.expandedCommands.length} deliveries: the rest stay in flight)`,
      );
    }
  }

  /** Removes the matching datagrams from those in flight, and calls `handle` for each. */
  #takeFromNetwork(selector: string, handle: (datagram: Datagram) => void): void {
    for (const datagram of this.#matching(selector)) {
      const { inFlight } = this.#activeWorld;
      inFlight.splice(inFlight.indexOf(datagram), 1);
      handle(datagram);
    }
  }

  /** Returns the matching datagrams in flight, without removing them. */
  #matching(selector: string): Datagram[] {
    const { inFlight } = this.#activeWorld;
    const selected = parseSelector(selector)(inFlight);
    if (selected.size === 0) this.#noteNoTarget('nothing like that is in flight');
    return inFlight.filter((_, index) => selected.has(index));
  }

  /** Cuts the connections from each server in `from` to each in `to`. Earlier cuts remain. */
  cut(from: string, to: string): void {
    const senders = parseUids(from);
    const receivers = parseUids(to);
    for (const uid of [...senders, ...receivers]) this.machine(uid); // throws if there is none
    this.#cuts.push(...senders.flatMap((a) => receivers.map((b): [Uid, Uid] => [a, b])));
    this.#activeWorld.network.setCuts(this.#cuts);
  }

  /** Cuts all connections to and from a server. */
  isolate(uid: Uid): void {
    this.partition(uid, this.#activeWorld.uids.filter((other) => other !== uid).join(''));
  }

  /** Partitions the network between two groups of servers. */
  partition(left: string, right: string): void {
    this.cut(left, right);
    this.cut(right, left);
  }

  /** Restores these connections, or all of them if `from` is empty. */
  reconnect(from: string, to: string): void {
    const senders = parseUids(from);
    const receivers = parseUids(to);
    const isRestored = ([a, b]: [Uid, Uid]) =>
      from === '' || (senders.includes(a) && receivers.includes(b));
    this.#cuts = this.#cuts.filter((connection) => !isRestored(connection));
    this.#activeWorld.network.setCuts(this.#cuts);
  }

  wait(ms: number): void {
    if (ms > MAX_WAIT_MS)
      throw new Error(`cannot wait ${ms} ms: the limit is ${MAX_WAIT_MS} ms (one hour)`);
    this.#advanceTime(this.#activeWorld.nowMs + ms);
  }

  get #isNetworkFull(): boolean {
    return this.#activeWorld.inFlight.length >= MAX_IN_FLIGHT;
  }

  /** Advances time to `untilMs`, but stops early if too many datagrams are in flight. */
  #advanceTime(untilMs: number): void {
    while (!this.#isNetworkFull && this.#activeWorld.step(untilMs));
    if (!this.#isNetworkFull) return this.#activeWorld.runUntil(untilMs);
    const { length } = this.#activeWorld.inFlight;
    this.#note(
      `(${length} datagrams are in flight: no time passes until some are delivered or dropped)`,
    );
  }

  /** Makes every save of a server take `saveMs`. */
  setSaveDuration(uid: Uid, saveMs: number): void {
    if (saveMs > MAX_WAIT_MS)
      throw new Error(`a save cannot take ${saveMs} ms: the limit is ${MAX_WAIT_MS} ms (one hour)`);
    this.machine(uid).saveMs = saveMs;
  }

  /** Adds copies of the matching datagrams to the stash. */
  stashCopies(selector: string): void {
    this.#stashed.push(...checkCopyLimit(this.#stashed, this.#matching(selector)));
  }

  duplicate(selector: string): void {
    const { inFlight } = this.#activeWorld;
    inFlight.push(...checkCopyLimit(inFlight, this.#matching(selector)));
  }

  /** Puts the matching stashed datagrams back in flight. */
  unstash(selector: string): void {
    const selected = parseSelector(selector)(this.#stashed);
    if (selected.size === 0) this.#noteNoTarget('nothing like that is in the stash');
    const { inFlight } = this.#activeWorld;
    const datagrams = this.#stashed.filter((_, index) => selected.has(index));
    inFlight.push(...checkCopyLimit(inFlight, datagrams));
    this.#stashed = this.#stashed.filter((_, index) => !selected.has(index));
  }

  /** Crashes a server at the named point. If `powerCut` is not empty, unsynced writes are lost. */
  crash(uid: Uid, pointName: string, powerCut: string): void {
    this.machine(uid).crash(parseCrashPoint(pointName), powerCut !== '');
  }

  loseDisk(uid: Uid, pointName: string): void {
    this.machine(uid).loseDisk(parseCrashPoint(pointName));
  }

  /** Makes a server's next save fail at the named step; by default, at the write. */
  failSave(uid: Uid, stepName: string): void {
    const step = SAVE_STEPS.find(
      (candidate) => candidate === (stepName === '' ? 'write' : stepName),
    );
    if (step === undefined) {
      throw new Error(`unknown save step "${stepName}": expected one of ${SAVE_STEPS.join(', ')}`);
    }
    this.machine(uid).failNextSave(step);
  }

  stop(uid: Uid): void {
    this.machine(uid).shutDown();
    this.#activeWorld.runUntil(this.#activeWorld.nowMs);
  }

  /** Prints a description of a server's disk. */
  showDisk(uid: Uid): void {
    this.#note(`${uid} has ${this.machine(uid).disk.words}`);
  }

  listInFlight(): void {
    for (const { from, to, message } of this.#activeWorld.inFlight) {
      const id = 'proposalId' in message ? message.proposalId : null;
      const fields = id === null ? [message.type] : [message.type, `${id.number}.${id.uid}`];
      this.#note(`${from ?? 'client'}->${to} ${fields.join(' ')}`);
    }
    if (this.#activeWorld.inFlight.length === 0) this.#note('nothing');
  }

  /** Prints each server's open instance, its value or state digest, and whether it is master. */
  show(): void {
    for (const { uid, replica } of this.#activeWorld.machines.values()) {
      if (replica === null) {
        this.#note(`${uid} is down`);
        continue;
      }
      const { instanceNumber, chain, digest } = replica;
      const value = chain.currentValue === null ? null : JSON.stringify(chain.currentValue);
      const summary = this.isStore ? `state ${digest}` : (value ?? NO_VALUE);
      const text = `${uid} #${instanceNumber} ${summary}${replica.isMaster ? ' master' : ''}`;
      if (this.isStore) this.#note(text);
      else this.#output.push({ text, stamp: null, state: { uid, instanceNumber, value } });
    }
  }
}

/** Parses concatenated uids: `AB2` gives A and B2. */
function parseUids(text: string): readonly Uid[] {
  return [...new Set(text.match(/[A-Z]\d*/g))];
}

/** Parses `… clocks A 0.5 C 2` into clock rates, in local milliseconds per true millisecond. */
function parseClockRates(options: string, cluster: readonly Uid[]): Readonly<Record<Uid, number>> {
  const rates = [...options.matchAll(/ ([A-Z]\d*) ([0-9.]+)/g)].map(([, uid = '', text = '']) => {
    const rate = Number(text);
    if (!cluster.includes(uid))
      throw new Error(
        `cannot set the clock rate of ${uid}: there is no server ${uid} in the cluster`,
      );
    if (rate >= 1 / MAX_CLOCK_FACTOR && rate <= MAX_CLOCK_FACTOR) return [uid, rate];
    const range = `${1 / MAX_CLOCK_FACTOR} to ${MAX_CLOCK_FACTOR}`;
    throw new Error(`invalid clock rate for server ${uid}: expected ${range}, got ${text}`);
  });
  return Object.fromEntries(rates);
}

/** Returns `added`. Throws if `added` and `others` together exceed `MAX_COPIES` datagrams. */
function checkCopyLimit(
  others: readonly Datagram[],
  added: readonly Datagram[],
): readonly Datagram[] {
  if (added.length === 0 || others.length + added.length <= MAX_COPIES) return added;
  throw new Error(`too many copies: at most ${MAX_COPIES} datagrams may be in flight or stashed`);
}

function parseCrashPoint(pointName: string): CrashPoint {
  const point = CRASH_POINTS.find(
    (candidate) => candidate === (pointName === '' ? 'now' : pointName),
  );
  if (point !== undefined) return point;
  throw new Error(`unknown crash point "${pointName}": expected one of ${CRASH_POINTS.join(', ')}`);
}

/**
 * Parses a datagram selector such as `A->BC accept`, `A->B`, `->C`, `accept`, `all` or
 * `A->B accept 2nd`. Returns a function that finds the indexes of the matching datagrams in a list.
 */
function parseSelector(selector: string): (datagrams: readonly Datagram[]) => ReadonlySet<number> {
  // The groups are the senders, the receivers, the message type, and the ordinal's number.
  const pattern =
    /^(?:all|(?:([A-Z\d]*)->([A-Z\d]*))?(?:^| |$)([a-z_]*))(?: ([1-9][0-9]*)[a-z]{2})?$/;
  const match = pattern.exec(selector);
  if (match === null) {
    const expected = `expected something like "A->BC accept"${caseHint(selector)}`;
    throw new Error(`invalid datagram selector "${selector}": ${expected}`);
  }
  const [, fromText = '', toText = '', type = '', ordinal] = match;
  const from = parseUids(fromText);
  const to = parseUids(toText);
  const matches = (datagram: Datagram) =>
    (from.length === 0 || (datagram.from !== null && from.includes(datagram.from))) &&
    (to.length === 0 || to.includes(datagram.to)) &&
    (type === '' || datagram.message.type === type);
  return (datagrams) => {
    const indexes = datagrams.flatMap((datagram, index) => (matches(datagram) ? [index] : []));
    return new Set(ordinal === undefined ? indexes : indexes.slice(+ordinal - 1, +ordinal));
  };
}

/** Returns the kind that the options of `cluster` select. */
function parseKind(options: string, members: boolean): Kind {
  const leaderless = options.includes('without a leader');
  const heartbeats = options.includes('with heartbeats');
  return {
    leaderless,
    store: leaderless || options.includes('of stores'),
    leases: heartbeats || options.includes('with leases'),
    heartbeats,
    // Unlike a server, a story must opt out, because stored stories have lease reads.
    leaseReads: !options.includes('without lease reads'),
    members,
    journal: options.includes('with journals'),
  };
}
