/**
 * The fault injector: applies the actions of a schedule to a simulated cluster. (The name *nemesis*
 * comes from Jepsen.) `HANDLERS` has a row for each action: its story command, how it begins, and
 * how it ends.
 *
 * To add a fault, name it in `fault-names.ts`, give its action a type in `actions.ts`, generate it
 * in `faults.ts`, and execute it here. The report, the playground and `--faults` then have it.
 */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import {
  type Clients,
  firstInstanceRequestId,
  type ScheduledOperation,
} from '../clients/clients.ts';
import { loseDiskIfAllowed, MembersClients } from '../clients/members-clients.ts';
import { toStoreCommand } from '../clients/store-clients.ts';
import type { CrashPoint, Machine, ReplicaClass } from '../world/machine.ts';
import type { Conditions } from '../world/network.ts';
import { LEFTOVERS } from '../world/wiped-server.ts';
import type { World } from '../world/world.ts';
import { type Action, isClientOperation, type PermanentFault, type Schedule } from './actions.ts';
import { OldFiles } from './old-files.ts';

/** The default downtime. A schedule that was shrunk may lack the action that specified one. */
const DEFAULT_DOWN_MS = 1_000;

/** The client that requests master transfers. It has no reply address, and ignores the answers. */
const TRANSFER_CLIENT = 'f';
const NO_REPLY_ADDRESS = '';

/** Network connections, each in one direction: `[from, to]`. */
type Connections = readonly (readonly [Uid, Uid])[];
type ActionType = Action['do'];

interface Handler<TAction extends Action> {
  /** Returns the equivalent story command, or a short description if there is none. */
  readonly format: (action: TAction) => string;
  /** Set if no trace event shows the action. A story then takes its command from the schedule. */
  readonly isUntraced?: true;
  /** Returns the story command that ends the action. */
  readonly formatEnd?: (action: TAction) => string;
  readonly begin: (nemesis: Nemesis, action: TAction) => void;
  /** Called `forMs` after the action began. */
  readonly end?: (nemesis: Nemesis, action: TAction) => void;
}

/** The handlers that all network faults share: `begin` activates the fault, `end` removes it. */
const NETWORK_FAULT = {
  begin: (nemesis: Nemesis, action: Action) => nemesis.addNetworkFault(action),
  end: (nemesis: Nemesis, action: Action) => nemesis.removeNetworkFault(action),
};

const HANDLERS: { readonly [Type in ActionType]: Handler<Action & { readonly do: Type }> } = {
  submit: {
    format: ({ to, value }) => `submit ${to} ${value}`,
    begin: ({ world, participants }, { to, value }) => {
      world.submit(to, participants.isStore ? toStoreCommand(value) : value);
    },
  },
  ask: {
    format: (action) => formatOperation(action),
    begin: (nemesis, action) => nemesis.participants.clients?.enqueue(action),
  },
  crash: {
    format: ({ uid, point, power, onceInstalled }) => {
      if (onceInstalled) return `crash ${uid} once it installs a snapshot`;
      return `crash ${uid}${formatCrashPoint(point)}${power ? ' with power cut' : ''}`;
    },
    begin: (nemesis, action) => {
      const { uid, point, power, skip } = action;
      const machine = nemesis.recordDowntime(action);
      if (action.onceInstalled) nemesis.uidsToCrashAfterSnapshot.add(uid);
      else machine.crash(point, power, skip);
    },
  },
  'lose disk': {
    format: ({ uid, point }) => `lose disk ${uid}${formatCrashPoint(point)}`,
    begin: (nemesis, action) => {
      // If the members can change, another server may lose its disk instead, or none.
      if (nemesis.hasChangingMembers) return loseDiskIfAllowed(nemesis.world, action.uid);
      const { uid, point, skip } = action;
      if (!nemesis.hasQuorumWithout(uid)) return;
      nemesis.recordDowntime(action).loseDisk(point, skip);
    },
  },
  'wipe disk': {
    format: ({ uid, leftover = 'nothing' }) =>
      `start ${uid} with ${LEFTOVERS[leftover]}, and later with its own files again`,
    begin: (nemesis, action) => {
      const crash = () => nemesis.recordDowntime(action).kill();
      nemesis.oldFiles.wipe(action.uid, action.leftover ?? 'nothing', crash);
    },
  },
  'lose ids': {
    format: ({ uid }) => `restart ${uid} without its file of ids`,
    isUntraced: true,
    begin: (nemesis, action) => {
      nemesis.recordDowntime(action).kill();
      nemesis.oldFiles.loseIds(action.uid);
    },
  },
  'back up': {
    format: ({ uid }) => `back up the files of ${uid}`,
    isUntraced: true,
    begin: ({ oldFiles }, { uid }) => oldFiles.backUp(uid),
  },
  'move files': {
    format: ({ uid }) => `restart ${uid} from a fresh copy of its files`,
    isUntraced: true,
    begin: (nemesis, action) => {
      if (nemesis.world.machine(action.uid).replica === null) return;
      nemesis.recordDowntime(action).kill();
      nemesis.oldFiles.move(action.uid);
    },
  },
  'fail save': {
    format: ({ uid, step }) => `fail save ${uid} at ${step}`,
    isUntraced: true,
    begin: (nemesis, action) => nemesis.recordDowntime(action).failNextSave(action.step),
  },
  'flip bit': {
    format: ({ uid }) => `flip a bit at ${uid}`,
    isUntraced: true,
    begin: (nemesis, action) => {
      const machine = nemesis.recordDowntime(action);
      machine.kill();
      machine.flipBit();
    },
  },
  forge: {
    format: ({ from, to, type }) => `forge ${from}->${to} ${type}`,
    isUntraced: true,
    begin: ({ world }, { from, to, type }) => world.forge(type, from, to),
  },
  stop: {
    format: ({ uid }) => `stop ${uid}`,
    isUntraced: true,
    begin: (nemesis, action) => nemesis.recordDowntime(action).shutDown(),
  },
  pause: {
    format: ({ uid }) => `pause ${uid}`,
    isUntraced: true,
    formatEnd: ({ uid }) => `resume ${uid}`,
    begin: ({ world }, { uid }) => world.machine(uid).pause(),
    end: (nemesis, { uid }) => nemesis.resume(uid),
  },
  sleep: {
    format: ({ uid }) => `sleep ${uid}`,
    isUntraced: true,
    formatEnd: ({ uid }) => `wake ${uid}`,
    begin: ({ world }, { uid }) => world.machine(uid).sleep(),
    end: ({ world }, { uid }) => world.machine(uid).wake(),
  },
  'set clock': {
    format: ({ uid, byMs }) => `set clock ${uid} by ${Math.round(byMs)}`,
    isUntraced: true,
    begin: ({ world }, { uid, byMs }) => world.machine(uid).clock.shiftWallClock(byMs),
  },
  transfer: {
    format: ({ uid, to }) => `transfer ${uid} c1 to ${to}`,
    begin: (nemesis, { uid, to }) => nemesis.transfer(uid, to),
  },
  change: {
    format: ({ uid }) => `a client asks ${uid} to change the membership`,
    begin: (nemesis, { uid, luck }) => nemesis.membersClients.requestChange(uid, luck),
  },
  // Toggles master leases on all servers, by restarting them with the other replica class.
  switch: {
    format: () => 'restart all servers with master leases toggled',
    begin: (nemesis) => {
      nemesis.restartAllWith(nemesis.participants.other);
    },
    end: (nemesis) => {
      nemesis.restartAllWith(nemesis.participants.own);
    },
  },
  cut: {
    format: ({ links }) => `cut ${formatConnections(links)}`,
    ...NETWORK_FAULT,
  },
  delay: {
    format: ({ links, lateMs }) =>
      `up to ${Math.round(lateMs)} ms late: ${formatConnections(links)}`,
    ...NETWORK_FAULT,
  },
  filter: {
    format: ({ types, links, drop, lateMs }) => {
      const fate =
        drop > 0 ? `${Math.round(100 * drop)} % lost` : `up to ${Math.round(lateMs)} ms late`;
      return `${formatConnections(links)} ${types.join(', ')}: ${fate}`;
    },
    ...NETWORK_FAULT,
  },
  weather: { format: ({ conditions }) => formatConditions(conditions), ...NETWORK_FAULT },
  spoil: {
    format: (action) => {
      const trigger = action.asItLeads ? ', when it leads next' : '';
      return `permanently${trigger}: ${action.uid} is ${formatPermanentFault(action)}`;
    },
    begin: (nemesis, action) => {
      if (action.asItLeads) nemesis.pendingPermanentFaults.set(action.uid, action);
      else nemesis.injectPermanentFault(action.uid, action);
    },
  },
};

function handlerOf(action: Action): Handler<Action> {
  return HANDLERS[action.do] as Handler<Action>;
}

/** Formats an action as a story command, or as a short description if there is no such command. */
export function formatAction(action: Action): string {
  return handlerOf(action).format(action);
}

/** Returns the timed story commands for an action that cannot be derived from trace events. */
export function storyCommandsFor(action: Action): readonly { atMs: number; command: string }[] {
  const { format, isUntraced, formatEnd } = handlerOf(action);
  if (!isUntraced) return [];
  const start = { atMs: action.atMs, command: format(action) };
  if (formatEnd === undefined || !('forMs' in action)) return [start];
  return [start, { atMs: action.atMs + action.forMs, command: formatEnd(action) }];
}

/** Formats an action as one line for display, with its time and duration. */
export function describeAction(action: Action): string {
  const time = `${(action.atMs / 1_000).toFixed(3)} s`.padStart(9);
  const duration = 'forMs' in action ? ` for ${Math.round(action.forMs)} ms` : '';
  const failover = isClientOperation(action) && action.options.mayMove ? ', then others' : '';
  const group = 'groupSeed' in action ? ', as a group' : '';
  return `${time}  ${formatAction(action)}${group}${duration}${failover}`;
}

/** The replica classes and the clients of a run. */
export interface RunParticipants {
  /** The replica class under test. */
  readonly own: ReplicaClass;
  /** The same replica with master leases toggled, for the duration of a `switch` action. */
  readonly other: ReplicaClass;
  /** Whether the servers run the key-value store, and so expect commands instead of values. */
  readonly isStore: boolean;
  readonly clients: Clients | null;
}

/** The fault injector of one run. */
export class Nemesis {
  readonly world: World;
  readonly participants: RunParticipants;
  /** The clients that request membership changes. */
  readonly membersClients: MembersClients;
  /** Permanent faults that begin when their server next leads a round. */
  readonly pendingPermanentFaults = new Map<Uid, PermanentFault>();
  /** The servers that are killed once they have installed a snapshot. */
  readonly uidsToCrashAfterSnapshot = new Set<Uid>();
  readonly oldFiles: OldFiles;
  /** The permanent fault of each server that has one. */
  readonly permanentFaults = new Map<Uid, PermanentFault>();
  readonly #schedule: Schedule;
  readonly #networkFaults = new Set<Action>();
  readonly #downMs = new Map<Uid, number>();
  #transferCount = 0;

  constructor(world: World, schedule: Schedule, participants: RunParticipants) {
    this.world = world;
    this.participants = participants;
    this.membersClients = new MembersClients(world);
    this.oldFiles = new OldFiles(world);
    this.#schedule = schedule;
    this.#updateNetwork();
  }

  /** Begins an action, and schedules its end if it has a duration. */
  beginAction(action: Action): void {
    const { begin, end } = handlerOf(action);
    begin(this, action);
    if (end === undefined || !('forMs' in action)) return;
    this.world.later(action.forMs, () => end(this, action));
  }

  /** Reacts to an event: schedules restarts, and injects the faults that wait for this event. */
  observe(event: TraceEvent): void {
    const uid = event.server;
    const machine = this.world.machine(uid);
    const pendingFault = event.event === 'lead' ? this.pendingPermanentFaults.get(uid) : undefined;
    if (pendingFault !== undefined) this.injectPermanentFault(uid, pendingFault);
    const hasInstalled = event.event === 'snapshot' && event.what === 'installed';
    if (hasInstalled && this.uidsToCrashAfterSnapshot.delete(uid)) {
      this.world.later(0, () => machine.kill());
    }
    if (!['crash', 'fail', 'stop'].includes(event.event)) return;
    const isLostForever =
      event.event === 'crash' && event.lost === 'disk' && this.hasChangingMembers;
    if (isLostForever) this.permanentFaults.set(uid, { how: 'down', point: 'now', skip: 0 });
    // The server may have failed on a corrupt state file. Restore the state that it saved last, so
    // that it can start again.
    if (event.event === 'fail') machine.disk.mend();
    // Do not restart a server that exited because it is no longer a member.
    if (event.event === 'stop' && machine.hasLeft) return;
    this.world.later(this.#downMs.get(uid) ?? DEFAULT_DOWN_MS, () => this.#start(uid));
  }

  get hasChangingMembers(): boolean {
    return this.#schedule.founders !== undefined;
  }

  /** Records how long the action keeps its server down, and returns that server's machine. */
  recordDowntime({ uid, downMs }: { readonly uid: Uid; readonly downMs: number }): Machine {
    this.#downMs.set(uid, downMs);
    return this.world.machine(uid);
  }

  /** Resumes a paused server, unless it is paused permanently. */
  resume(uid: Uid): void {
    if (this.permanentFaults.get(uid)?.how !== 'paused') this.world.machine(uid).resume();
  }

  /** Starts a server on its real disk, unless it is permanently down or paused. */
  #start(uid: Uid): void {
    this.oldFiles.endWipe(uid);
    const faultType = this.permanentFaults.get(uid)?.how;
    if (faultType !== 'down' && faultType !== 'paused') this.world.machine(uid).rejoin();
  }

  /**
   * Tests whether a quorum can vote without this server. If not, the server must not lose its disk:
   * it would need that quorum to regain its vote.
   */
  hasQuorumWithout(uid: Uid): boolean {
    const machines = [...this.world.machines.values()];
    const voters = machines.filter((other) => other.uid !== uid && other.canVote).length;
    return voters >= quorumOf(machines.length);
  }

  addNetworkFault(action: Action): void {
    this.#networkFaults.add(action);
    this.#updateNetwork();
  }

  removeNetworkFault(action: Action): void {
    this.#networkFaults.delete(action);
    this.#updateNetwork();
  }

  /** Restarts all servers at once with this class, so that two classes never run together. */
  restartAllWith(replicaClass: ReplicaClass): void {
    if (this.world.replicaClass === replicaClass) return;
    this.world.replicaClass = replicaClass;
    for (const machine of this.world.machines.values()) machine.kill();
  }

  /** Asks server `uid` to transfer the lease to `to`. No client waits for the answer. */
  transfer(uid: Uid, to: Uid): void {
    this.#transferCount += 1;
    const requestId = firstInstanceRequestId(TRANSFER_CLIENT, this.#transferCount);
    this.world.sendFromClient(NO_REPLY_ADDRESS, uid, { type: 'transfer', requestId, to });
  }

  injectPermanentFault(uid: Uid, fault: PermanentFault): void {
    this.pendingPermanentFaults.delete(uid);
    const machine = this.world.machine(uid);
    this.permanentFaults.set(uid, fault);
    if (fault.how === 'down') machine.kill(fault.point, fault.skip);
    if (fault.how === 'paused') machine.pause();
    if (fault.how === 'slow disk') machine.saveMs = fault.saveMs;
    if (fault.how === 'slow network') this.world.network.slowUids.add(uid);
    this.#updateNetwork();
  }

  #updateNetwork(): void {
    const { network, uids } = this.world;
    const faults = [...this.#networkFaults];
    const overrides = faults.flatMap((fault) => (fault.do === 'weather' ? [fault.conditions] : []));
    network.conditions = Object.assign({}, this.#schedule.climate, ...overrides);
    const permanentCuts = [...this.permanentFaults].flatMap(([uid, fault]) =>
      connectionsCutBy(uid, fault, uids),
    );
    network.setCuts([
      ...faults.flatMap((fault) => (fault.do === 'cut' ? fault.links : [])),
      ...permanentCuts,
    ]);
    network.setDelays(faults.filter((fault) => fault.do === 'delay'));
    network.filters = faults.filter((fault) => fault.do === 'filter');
  }

  /**
   * Ends all temporary faults: restarts the servers that are down, and resumes the paused ones.
   * Permanent faults remain, and pending ones begin now.
   */
  heal(): void {
    for (const [uid, fault] of this.pendingPermanentFaults) this.injectPermanentFault(uid, fault);
    this.uidsToCrashAfterSnapshot.clear();
    this.#networkFaults.clear();
    this.#updateNetwork();
    this.restartAllWith(this.participants.own);
    const machines = [...this.world.machines.values()];
    for (const wiped of this.world.wipedMachines.values()) wiped.kill();
    // A schedule may start some servers with the opposite lease setting, by giving their machines a
    // `replicaClass` of their own. Stop all of them, even paused ones, before correcting any.
    const misconfigured = machines.filter(({ replicaClass }) => replicaClass !== null);
    for (const machine of misconfigured) machine.kill();
    for (const machine of misconfigured) machine.replicaClass = null;
    for (const machine of machines) {
      if (this.permanentFaults.get(machine.uid)?.how === 'paused') continue;
      machine.clearFaults();
      machine.disk.mend();
      if (this.permanentFaults.get(machine.uid)?.how === 'down') machine.kill();
      this.#start(machine.uid);
    }
  }
}

function formatConditions({ drop, duplicate, maxDelayMs, late, lateMs = 0 }: Partial<Conditions>) {
  const percent = (probability: number) => `${Math.round(100 * probability)} %`;
  const parts = [
    drop === undefined ? [] : `${percent(drop)} lost`,
    duplicate === undefined ? [] : `${percent(duplicate)} duplicated`,
    maxDelayMs === undefined ? [] : `delayed by up to ${Math.round(maxDelayMs)} ms`,
    late === undefined ? [] : `${percent(late)} up to ${Math.round(lateMs)} ms late`,
  ];
  return `datagrams: ${parts.flat().join(', ')}`;
}

function formatCrashPoint(point: CrashPoint): string {
  return point === 'now' ? '' : ` at ${point}`;
}

function formatOperation({ client, question, options }: ScheduledOperation): string {
  const target = `${options.server} ${client}`;
  if (question.type === 'request') return `request ${target} ${question.value}`;
  return `read ${target}${question.isLocal ? ' locally' : ''}`;
}

/** Formats connections as `A->BC`, or `A|BC` for both directions, or else lists them one by one. */
export function formatConnections(connections: Connections): string {
  const left = connections.filter(([, to]) => to === connections[0]?.[1]).map(([from]) => from);
  const right = connections.filter(([from]) => from === left[0]).map(([, to]) => to);
  const isLeftToRight = (a: Uid, b: Uid) => left.includes(a) && right.includes(b);
  const count = left.length * right.length;
  if (connections.length === count && connections.every(([a, b]) => isLeftToRight(a, b))) {
    return `${left.join('')}->${right.join('')}`;
  }
  if (
    connections.length === 2 * count &&
    connections.every(([a, b]) => isLeftToRight(a, b) || isLeftToRight(b, a))
  ) {
    return `${left.join('')}|${right.join('')}`;
  }
  return connections.map(([from, to]) => `${from}->${to}`).join(' ');
}

function formatPermanentFault(fault: PermanentFault): string {
  switch (fault.how) {
    case 'heard by one':
      return `heard by ${fault.by} only, and receives nothing`;
    case 'slow disk':
      return `so slow that a save takes ${Math.round(fault.saveMs)} ms`;
    case 'slow network':
      return 'on a slow network (100 to 400 ms)';
    default:
      return fault.how;
  }
}

/** Returns the connections that a server's permanent fault cuts. */
function connectionsCutBy(uid: Uid, fault: PermanentFault, uids: readonly Uid[]): Connections {
  const others = uids.filter((other) => other !== uid);
  const outbound = others.map((other) => [uid, other] as const);
  const inbound = others.map((other) => [other, uid] as const);
  switch (fault.how) {
    case 'cut off':
      return [...outbound, ...inbound];
    case 'deaf':
      return inbound;
    case 'mute':
      return outbound;
    case 'heard by one':
      return [...inbound, ...outbound.filter(([, other]) => other !== fault.by)];
    default:
      return [];
  }
}
