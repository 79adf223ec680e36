/**
 * The fault injector: applies the actions of a schedule to a simulated cluster. (The name *nemesis*
 * comes from Jepsen.) `HANDLERS` has a row for each action: its story command, how it begins, and
 * how it ends.
 *
 * A new fault needs a row here, and in `schedule.ts` its fields and a row that generates it.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { type Asking, type Clients, sessionOf } from './clients.ts';
import type { CrashPoint, Machine, ReplicaClass } from './machine.ts';
import { loseDiskOfAny, MembersClients } from './members-clients.ts';
import type { Action, Affliction, Schedule } from './schedule.ts';
import { commandOf } from './store-clients.ts';
import { createWipedMachine, isKnownToAll } from './wiped-server.ts';
import type { World } from './world.ts';

/** How long a server stays down if no action specifies it, as in a minimised schedule. */
const DEFAULT_DOWN_MS = 1_000;

type Links = readonly (readonly [Uid, Uid])[];
type Do = Action['do'];

interface Handler<It extends Action> {
  /** Returns the equivalent story command, or a short description if there is none. */
  readonly says: (action: It) => string;
  /** Set if no trace event shows the action, so a story must include its command when it is due. */
  readonly isUnseen?: true;
  /** Returns the story command that ends the action. */
  readonly saysEnd?: (action: It) => string;
  readonly begins: (nemesis: Nemesis, action: It) => void;
  /** Called `forMs` after the action began. */
  readonly ends?: (nemesis: Nemesis, action: It) => void;
}

/** The handlers shared by network faults, which add to and remove from the set of active ones. */
const NETWORK_FAULT = {
  begins: (nemesis: Nemesis, action: Action) => nemesis.worsen(action),
  ends: (nemesis: Nemesis, action: Action) => nemesis.ease(action),
};

const HANDLERS: { readonly [It in Do]: Handler<Action & { readonly do: It }> } = {
  submit: {
    says: ({ to, value }) => `submit ${to} ${value}`,
    begins: ({ world, cast }, { to, value }) => {
      world.submit(to, cast.isStore ? commandOf(value) : value);
    },
  },
  ask: {
    says: (action) => sayAsking(action),
    begins: (nemesis, action) => nemesis.cast.clients?.ask(action),
  },
  crash: {
    says: ({ uid, point, power, onceInstalled }) => {
      if (onceInstalled) return `crash ${uid} once it installs a snapshot`;
      return `crash ${uid}${sayPoint(point)}${power ? ' with power cut' : ''}`;
    },
    begins: (nemesis, action) => {
      const machine = nemesis.downAt(action);
      if (action.onceInstalled) nemesis.installing.add(action.uid);
      else machine.crash(action.point, action.power, action.skip);
    },
  },
  'lose disk': {
    says: ({ uid, point }) => `lose disk ${uid}${sayPoint(point)}`,
    begins: (nemesis, action) => {
      if (nemesis.hasMembers) return loseDiskOfAny(nemesis.world, action.uid);
      if (nemesis.maySpare(action.uid)) nemesis.downAt(action).loseDisk(action.point, action.skip);
    },
  },
  'wipe disk': {
    says: ({ uid }) => `start ${uid} with an empty disk, and later with its own again`,
    begins: (nemesis, action) => nemesis.wipe(action),
  },
  'fail save': {
    says: ({ uid, step }) => `fail save ${uid} at ${step}`,
    isUnseen: true,
    begins: (nemesis, action) => nemesis.downAt(action).failNextSave(action.step),
  },
  'flip bit': {
    says: ({ uid }) => `flip a bit at ${uid}`,
    isUnseen: true,
    begins: (nemesis, action) => {
      const machine = nemesis.downAt(action);
      machine.crash('now', false);
      machine.flipBit();
    },
  },
  forge: {
    says: ({ from, to, type }) => `forge ${from}->${to} ${type}`,
    isUnseen: true,
    begins: ({ world }, { from, to, type }) => world.forge(type, from, to),
  },
  stop: {
    says: ({ uid }) => `stop ${uid}`,
    isUnseen: true,
    begins: (nemesis, action) => nemesis.downAt(action).retire(),
  },
  pause: {
    says: ({ uid }) => `pause ${uid}`,
    isUnseen: true,
    saysEnd: ({ uid }) => `resume ${uid}`,
    begins: ({ world }, { uid }) => world.machine(uid).pause(),
    ends: (nemesis, { uid }) => nemesis.resume(uid),
  },
  sleep: {
    says: ({ uid }) => `sleep ${uid}`,
    isUnseen: true,
    saysEnd: ({ uid }) => `wake ${uid}`,
    begins: ({ world }, { uid }) => world.machine(uid).sleep(),
    ends: ({ world }, { uid }) => world.machine(uid).wake(),
  },
  'set clock': {
    says: ({ uid, byMs }) => `set clock ${uid} by ${Math.round(byMs)}`,
    isUnseen: true,
    begins: ({ world }, { uid, byMs }) => world.machine(uid).clock.setWallBy(byMs),
  },
  transfer: {
    says: ({ uid, to }) => `transfer ${uid} c1 to ${to}`,
    begins: (nemesis, { uid, to }) => nemesis.transfer(uid, to),
  },
  change: {
    says: ({ uid }) => `a client asks ${uid} for other members`,
    begins: (nemesis, { uid, luck }) => nemesis.membersClients.ask(uid, luck),
  },
  switch: {
    says: () => 'all are killed, and the other layers run',
    begins: (nemesis) => nemesis.switchTo(nemesis.cast.other),
    ends: (nemesis) => nemesis.switchTo(nemesis.cast.own),
  },
  cut: { says: ({ links }) => `cut ${sayLinks(links)}`, ...NETWORK_FAULT },
  delay: {
    says: ({ links, lateMs }) => `up to ${Math.round(lateMs)} ms late: ${sayLinks(links)}`,
    ...NETWORK_FAULT,
  },
  weather: { says: ({ conditions }) => JSON.stringify(conditions), ...NETWORK_FAULT },
  spoil: {
    says: (action) => {
      const from = action.asItLeads ? ', when it leads next' : '';
      return `for good${from}: ${action.uid} is ${sayAffliction(action)}`;
    },
    begins: (nemesis, action) => {
      if (action.asItLeads) nemesis.doomed.set(action.uid, action);
      else nemesis.spoil(action.uid, action);
    },
  },
};

function handlerOf(action: Action): Handler<Action> {
  return HANDLERS[action.do] as Handler<Action>;
}

/** Formats an action as a story command, or as a short description if there is no such command. */
export function sayAction(action: Action): string {
  return handlerOf(action).says(action);
}

/** Returns the timed story commands for an action that cannot be derived from trace events. */
export function toldOf(action: Action): readonly { atMs: number; command: string }[] {
  const { says, isUnseen, saysEnd } = handlerOf(action);
  if (!isUnseen) return [];
  const begins = { atMs: action.atMs, command: says(action) };
  if (saysEnd === undefined || !('forMs' in action)) return [begins];
  return [begins, { atMs: action.atMs + action.forMs, command: saysEnd(action) }];
}

/** Formats an action as one line for display, with its time and duration. */
export function describeAction(action: Action): string {
  const at = `${(action.atMs / 1_000).toFixed(3)} s`.padStart(9);
  const lasts = 'forMs' in action ? ` for ${Math.round(action.forMs)} ms` : '';
  const elsewhere = action.do === 'ask' && action.options.mayMove ? ', then others' : '';
  return `${at}  ${sayAction(action)}${lasts}${elsewhere}`;
}

/** The replica classes and the clients of a run. */
export interface Cast {
  readonly own: ReplicaClass;
  /** The replica class in use during a `switch` action. */
  readonly other: ReplicaClass;
  readonly isStore: boolean;
  readonly clients: Clients | null;
}

export class Nemesis {
  readonly world: World;
  readonly cast: Cast;
  readonly membersClients: MembersClients;
  /** Permanent faults that begin when their server next leads a round. */
  readonly doomed = new Map<Uid, Affliction>();
  /** The servers that are killed once they have installed a snapshot. */
  readonly installing = new Set<Uid>();
  /** The servers that have a permanent fault. */
  readonly spoiled = new Map<Uid, Affliction>();
  readonly #schedule: Schedule;
  /** The active network faults. */
  readonly #networkFaults = new Set<Action>();
  readonly #downMs = new Map<Uid, number>();
  #transfers = 0;

  constructor(world: World, schedule: Schedule, cast: Cast) {
    this.world = world;
    this.cast = cast;
    this.membersClients = new MembersClients(world);
    this.#schedule = schedule;
    this.#updateNetwork();
  }

  do(action: Action): void {
    const { begins, ends } = handlerOf(action);
    begins(this, action);
    if (ends === undefined || !('forMs' in action)) return;
    this.world.later(action.forMs, () => ends(this, action));
  }

  /** Reacts to an event: schedules restarts, and injects the faults that wait for this event. */
  observe(event: TraceEvent): void {
    const uid = event.server;
    const machine = this.world.machine(uid);
    const doom = event.event === 'lead' ? this.doomed.get(uid) : undefined;
    if (doom !== undefined) this.spoil(uid, doom);
    const hasInstalled = event.event === 'snapshot' && event.what === 'installed';
    if (hasInstalled && this.installing.delete(uid)) {
      this.world.later(0, () => machine.crash('now', false));
    }
    if (!['crash', 'fail', 'stop'].includes(event.event)) return;
    const isGone = event.event === 'crash' && event.lost === 'disk' && this.hasMembers;
    if (isGone) this.spoiled.set(uid, { how: 'down', point: 'now', skip: 0 });
    // Repair a corrupt disk by restoring the state that was saved last.
    if (event.event === 'fail') machine.disk.mend();
    if (event.event === 'stop' && machine.hasLeft) return;
    this.world.later(this.#downMs.get(uid) ?? DEFAULT_DOWN_MS, () => this.#start(uid));
  }

  get hasMembers(): boolean {
    return this.#schedule.founders !== undefined;
  }

  /** Records how long the action keeps its server down, and returns that server's machine. */
  downAt({ uid, downMs }: { readonly uid: Uid; readonly downMs: number }): Machine {
    this.#downMs.set(uid, downMs);
    return this.world.machine(uid);
  }

  resume(uid: Uid): void {
    if (this.spoiled.get(uid)?.how !== 'paused') this.world.machine(uid).resume();
  }

  /** Kills a server and starts it with an empty disk, provided that the others can notice. */
  wipe(action: { readonly uid: Uid; readonly downMs: number }): void {
    const { world } = this;
    const { uid } = action;
    if (world.machine(uid).replica === null || !isKnownToAll(world, uid)) return;
    // A quorum of empty disks is a new cluster: no check can tell the difference.
    if (world.wiped.size + 1 >= quorumOf(world.founders.length)) return;
    this.downAt(action).crash('now', false);
    const wiped = createWipedMachine(world, uid);
    world.wiped.set(uid, wiped);
    wiped.start();
  }

  #start(uid: Uid): void {
    this.world.wiped.get(uid)?.crash('now', false);
    this.world.wiped.delete(uid);
    const how = this.spoiled.get(uid)?.how;
    if (how !== 'down' && how !== 'paused') this.world.machine(uid).rejoin();
  }

  /** Tests whether a quorum can vote without this server. If not, lost votes never come back. */
  maySpare(uid: Uid): boolean {
    const machines = [...this.world.machines.values()];
    const voters = machines.filter((other) => other.uid !== uid && other.votes).length;
    return voters >= quorumOf(machines.length);
  }

  worsen(action: Action): void {
    this.#networkFaults.add(action);
    this.#updateNetwork();
  }

  ease(action: Action): void {
    this.#networkFaults.delete(action);
    this.#updateNetwork();
  }

  /** Restarts all servers at once with this class, so that different layers never run together. */
  switchTo(replicaClass: ReplicaClass): void {
    if (this.world.replicaClass === replicaClass) return;
    this.world.replicaClass = replicaClass;
    for (const machine of this.world.machines.values()) machine.crash('now', false);
  }

  /** Asks server `uid` to transfer the lease to `to`. No client waits for the answer. */
  transfer(uid: Uid, to: Uid): void {
    this.#transfers += 1;
    const requestId = `${sessionOf('f')}-1-${this.#transfers}`;
    this.world.ask('', uid, { type: 'transfer', requestId, to });
  }

  spoil(uid: Uid, affliction: Affliction): void {
    this.doomed.delete(uid);
    const machine = this.world.machine(uid);
    this.spoiled.set(uid, affliction);
    if (affliction.how === 'down') machine.crash(affliction.point, false, affliction.skip);
    if (affliction.how === 'paused') machine.pause();
    if (affliction.how === 'slow disk') machine.saveMs = affliction.saveMs;
    if (affliction.how === 'slow network') this.world.network.slowUids.add(uid);
    this.#updateNetwork();
  }

  #updateNetwork(): void {
    const { network, uids } = this.world;
    const faults = [...this.#networkFaults];
    const weather = faults.flatMap((fault) => (fault.do === 'weather' ? [fault.conditions] : []));
    network.conditions = Object.assign({}, this.#schedule.climate, ...weather);
    const spoiled = [...this.spoiled].flatMap(([uid, how]) => spoiledLinks(uid, how, uids));
    network.cut([
      ...faults.flatMap((fault) => (fault.do === 'cut' ? fault.links : [])),
      ...spoiled,
    ]);
    network.delay(faults.filter((fault) => fault.do === 'delay'));
  }

  /** Ends the faults: servers that are down start, and paused ones continue. */
  heal(): void {
    for (const [uid, affliction] of this.doomed) this.spoil(uid, affliction);
    this.installing.clear();
    this.#networkFaults.clear();
    this.#updateNetwork();
    this.switchTo(this.cast.own);
    const machines = [...this.world.machines.values()];
    for (const wiped of this.world.wiped.values()) wiped.crash('now', false);
    // Stop all servers with wrong flags, including paused ones, before correcting any flags.
    const mistaken = machines.filter(({ replicaClass }) => replicaClass !== null);
    for (const machine of mistaken) machine.crash('now', false);
    for (const machine of mistaken) machine.replicaClass = null;
    for (const machine of machines) {
      if (this.spoiled.get(machine.uid)?.how === 'paused') continue;
      machine.calmDown();
      machine.disk.mend();
      if (this.spoiled.get(machine.uid)?.how === 'down') machine.crash('now', false);
      this.#start(machine.uid);
    }
  }
}

function sayPoint(point: CrashPoint): string {
  return point === 'now' ? '' : ` at ${point}`;
}

function sayAsking({ client, question, options }: Asking): string {
  const asked = `${options.server} ${client}`;
  if (question.type === 'request') return `request ${asked} ${question.value}`;
  return `read ${asked}${question.isLocal ? ' locally' : ''}`;
}

/** Formats connections as `A->BC`, or `A|BC` for both directions, or else lists them one by one. */
export function sayLinks(links: Links): string {
  const left = links.filter(([, to]) => to === links[0]?.[1]).map(([from]) => from);
  const right = links.filter(([from]) => from === left[0]).map(([, to]) => to);
  const isThere = (a: Uid, b: Uid) => left.includes(a) && right.includes(b);
  const count = left.length * right.length;
  if (links.length === count && links.every(([a, b]) => isThere(a, b))) {
    return `${left.join('')}->${right.join('')}`;
  }
  if (links.length === 2 * count && links.every(([a, b]) => isThere(a, b) || isThere(b, a))) {
    return `${left.join('')}|${right.join('')}`;
  }
  return links.map(([from, to]) => `${from}->${to}`).join(' ');
}

function sayAffliction(affliction: Affliction): string {
  switch (affliction.how) {
    case 'heard by one':
      return `heard by ${affliction.by} only, and hears nobody`;
    case 'slow disk':
      return `so slow that a save takes ${Math.round(affliction.saveMs)} ms`;
    case 'slow network':
      return 'far away, 100 to 400 ms';
    default:
      return affliction.how;
  }
}

/** Returns the connections that a server's permanent fault cuts. */
function spoiledLinks(uid: Uid, affliction: Affliction, uids: readonly Uid[]): Links {
  const others = uids.filter((other) => other !== uid);
  const away = others.map((other) => [uid, other] as const);
  const here = others.map((other) => [other, uid] as const);
  switch (affliction.how) {
    case 'cut off':
      return [...away, ...here];
    case 'deaf':
      return here;
    case 'mute':
      return away;
    case 'heard by one':
      return [...here, ...away.filter(([, other]) => other !== affliction.by)];
    default:
      return [];
  }
}
