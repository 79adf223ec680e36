/**
 * The core of the deterministic simulation: machines, a network between them, and a global
 * simulated clock (*true time*) that jumps from event to event. No real time passes and all
 * randomness comes from the seed, so a seed always gives the same run, event by event.
 *
 * The world checks two things that the trace cannot show: what is really on the disks, and which
 * servers consider themselves master at the same instant.
 */

import { compareProposalIds, type Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import { findAcceptorState } from '../../epaxos/instance.ts';
import type { Outcome } from '../../layers/clients/session.ts';
import type { StorageMessage } from '../../layers/lost-disk/vouching.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../messages.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { isError } from '../../validation/built-ins.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { MachineClock } from './clock.ts';
import type { SkippableStep } from './disk.ts';
import { type Forgery, forge } from './forger.ts';
import { type Answer, Machine, type MachineHost, type ReplicaClass } from './machine.ts';
import { type Datagram, Network } from './network.ts';
import { type Directory, NO_FILES } from './server-files.ts';
import { TRUST_RULES } from './skipped-trust-rules.ts';
import { TrueTime } from './true-time.ts';

/** The receiver id that the network uses for replies to clients. */
const CLIENT = '0';
const SHARED_DIRECTORY = 'shared';
/** The reasons that the trace gives for a lost datagram. Stories print these texts. */
const LOSS_REASON = {
  connectionCut: 'the connection is cut',
  droppedByNetwork: 'on the way',
  receiverDown: 'the receiver is down',
};

/** The settings of a world. */
export interface WorldOptions {
  readonly uids: readonly Uid[];
  /** The initial members, which all cluster files list. The default is all servers. */
  readonly founders?: readonly Uid[];
  readonly replicaClass: ReplicaClass;
  readonly seed: string | number;
  /** Called for every event, in order. */
  readonly trace: (event: TraceEvent) => void;
  /** Called for a violation that only the world can see, with the invariant and an explanation. */
  readonly wrong: (invariant: number, why: string) => void;
  /** Called when a server's turn ends. */
  readonly turnEnded?: (uid: Uid) => void;
  /** Each machine's clock rate, in local milliseconds per true millisecond. The default is 1. */
  readonly clockRates?: Readonly<Record<Uid, number>>;
  /** Servers whose clocks are so faulty that they may act as master after their lease expires. */
  readonly overstayers?: ReadonlySet<Uid>;
  /** If true, datagrams stay in `inFlight` until the caller delivers them. */
  readonly byHand?: boolean;
  /** The steps of saving to disk that the machines skip, to demonstrate the consequences. */
  readonly skippedSaveSteps?: readonly SkippableStep[];
  /** If true, the founders begin with empty directories. Otherwise they have met already. */
  readonly isUnfounded?: boolean;
  /** If true, all servers keep their files in one directory, and can read each other's. */
  readonly sharesDirectory?: boolean;
  /** If true, a quorum in one directory founds a cluster without the others, as in part I. */
  readonly mayFoundWithQuorum?: boolean;
  /** If true, each save appends to a journal. Otherwise it replaces the state file. */
  readonly hasJournals?: boolean;
  /** If true, the servers run with `--lease-reads`. */
  readonly hasLeaseReads?: boolean;
  /**
   * If true, a server stops if a layer makes an invalid link, as a real one does, or sends a message
   * that a real receiver would reject. A caller that makes datagrams of its own must not set this:
   * the check would blame a layer for their links.
   */
  readonly checksLinks?: boolean;
}

/**
 * Records in `statuses` whether a server considers itself master at the end of a turn. The key is
 * that server's latest event in `events`.
 */
export function recordMasterStatus(
  statuses: Map<TraceEvent, boolean>,
  events: readonly TraceEvent[],
  { uid, replica }: Machine,
): void {
  // A `lost` event reports a datagram that the network dropped, and may come outside any turn.
  const last = events.findLast(({ server, event }) => server === uid && event !== 'lost');
  if (last !== undefined) statuses.set(last, replica?.isMaster === true);
}

export class World extends TrueTime implements MachineHost {
  readonly seed: string | number;
  readonly uids: readonly Uid[];
  /** The initial members of the cluster. */
  readonly founders: readonly Uid[];
  /** The replica class that a starting server uses. */
  replicaClass: ReplicaClass;
  skippedSaveSteps: readonly SkippableStep[];
  readonly hasJournals: boolean;
  readonly hasLeaseReads: boolean;
  readonly isUnfounded: boolean;
  readonly sharesDirectory: boolean;
  readonly mayFoundWithQuorum: boolean;
  readonly checksLinks: boolean;
  readonly network: Network;
  readonly machines: ReadonlyMap<Uid, Machine>;
  /**
   * Machines that were started with an empty disk or an old copy, by uid. Each receives the
   * datagrams for the original server with that uid, which is down: see `wiped-server.ts`.
   */
  readonly wipedMachines = new Map<Uid, Machine>();
  /** The datagrams in flight, oldest first. Used only with manual delivery. */
  readonly inFlight: Datagram[] = [];
  /** Sees each datagram before the network does, and returns true to take it out. */
  intercept: (datagram: Datagram) => boolean = () => false;
  /** Called when a session's request ends, with the last message that it has sent. */
  onOutcome: (sent: ClientMessage, outcome: Outcome) => void = () => {};
  readonly trace: (event: TraceEvent) => void;
  readonly #wrong: (invariant: number, why: string) => void;
  readonly #turnEnded: (uid: Uid) => void;
  readonly #byHand: boolean;
  readonly #overstayers: ReadonlySet<Uid>;
  readonly #clients = new Map<ClientAddress, (from: Uid, message: Reply) => void>();
  #clientSeq = 0;

  constructor(options: WorldOptions) {
    super();
    this.seed = options.seed;
    this.uids = options.uids;
    this.founders = options.founders ?? options.uids;
    this.replicaClass = options.replicaClass;
    this.skippedSaveSteps = options.skippedSaveSteps ?? [];
    this.hasJournals = options.hasJournals ?? false;
    this.hasLeaseReads = options.hasLeaseReads ?? false;
    this.isUnfounded = options.isUnfounded ?? false;
    this.sharesDirectory = options.sharesDirectory ?? false;
    this.mayFoundWithQuorum = options.mayFoundWithQuorum ?? false;
    this.checksLinks = options.checksLinks ?? false;
    this.trace = options.trace;
    this.#wrong = options.wrong;
    this.#turnEnded = options.turnEnded ?? (() => {});
    this.#byHand = options.byHand ?? false;
    this.#overstayers = options.overstayers ?? new Set();
    this.network = new Network(options.seed);
    const createMachine = (uid: Uid) =>
      new Machine(this, uid, new MachineClock(options.clockRates?.[uid] ?? 1));
    this.machines = new Map(options.uids.map((uid) => [uid, createMachine(uid)]));
  }

  /**
   * Stories record what happens to the bytes of a state without counts. And a server that skips a
   * step of its saves must show the harm of that, and not be stopped as an old copy first.
   */
  get omitsSaveCounts(): boolean {
    const isTrustRule = (step: string) => TRUST_RULES.some((rule) => rule === step);
    return this.#byHand || !this.skippedSaveSteps.every(isTrustRule);
  }

  /** Returns the directory of a server that is not wiped. */
  directoryOf(uid: Uid): Directory {
    if (!this.sharesDirectory) return { name: uid, filesOf: () => NO_FILES };
    const filesOf = (peer: Uid) => {
      const wiped = this.wipedMachines.get(peer);
      return (wiped?.directory.name === SHARED_DIRECTORY ? wiped : this.machine(peer)).files;
    };
    return { name: SHARED_DIRECTORY, filesOf };
  }

  /** Returns the machine of this uid. Throws if there is none. */
  machine(uid: Uid): Machine {
    const machine = this.machines.get(uid);
    if (machine === undefined) throw new Error(`there is no server ${uid}`);
    return machine;
  }

  /** Returns the machine that receives the datagrams for this uid. */
  receiverAt(uid: Uid): Machine {
    return this.wipedMachines.get(uid) ?? this.machine(uid);
  }

  /** Registers `onReply` as the receiver of replies to this client. */
  addClient(address: ClientAddress, onReply: (from: Uid, message: Reply) => void): void {
    this.#clients.set(address, onReply);
  }

  /** Sends a client's message to a server, with `client` as the reply address. */
  sendFromClient(client: ClientAddress, to: Uid, message: ClientMessage): void {
    this.#clientSeq += 1;
    this.carry({ from: null, to, seq: this.#clientSeq, message, client });
  }

  /** Sends a reply to a client through the network. */
  carryToClient(to: ClientAddress, { from, seq, message }: Answer): void {
    const onReply = this.#clients.get(to);
    if (onReply === undefined) return;
    if (this.#byHand) return onReply(from, message);
    // No server has the uid CLIENT, so the network draws the random delays of replies independently
    // of those of other datagrams.
    const delays = this.network.deliveryDelaysMs({ from, to: CLIENT, seq, message });
    for (const delayMs of delays) this.later(delayMs, () => onReply(from, message));
  }

  /** Sends a value to a server, from a client that expects no reply. */
  submit(to: Uid, value: string): void {
    this.#clientSeq += 1;
    this.carry({ from: null, to, seq: this.#clientSeq, message: { type: 'propose', value } });
  }

  /** Delivers a forged datagram to `to` that claims to come from `from`. */
  forge(type: Forgery, from: Uid, to: Uid): void {
    const { replica } = this.machine(to);
    if (replica === null || from === to) return;
    const message = forge(type, from, replica);
    this.deliver({ from, to, seq: 0, message, cluster: replica.cluster });
  }

  /** Sends a datagram through the network. */
  carry(datagram: Datagram): void {
    if (this.intercept(datagram)) return;
    if (this.#byHand) {
      const isCut = this.network.isCut(datagram.from, datagram.to);
      if (isCut) this.lose(datagram, LOSS_REASON.connectionCut);
      else this.inFlight.push(datagram);
      return;
    }
    const delays = this.network.deliveryDelaysMs(datagram);
    if (delays.length === 0) this.lose(datagram, LOSS_REASON.droppedByNetwork);
    for (const delayMs of delays) this.later(delayMs, () => this.deliver(datagram));
  }

  /** Sends a query or a report through the network. No trace shows it. */
  carryStorageMessage(from: Uid, to: Uid, seq: number, message: StorageMessage): void {
    for (const delayMs of this.network.deliveryDelaysMs({ from, to, seq: -seq, message })) {
      this.later(delayMs, () => this.receiverAt(to).receiveStorageMessage(from, message));
    }
  }

  /** Delivers a datagram. It is lost if its receiver is down. */
  deliver(datagram: Datagram): void {
    const machine = this.receiverAt(datagram.to);
    if (machine.replica === null) return this.lose(datagram, LOSS_REASON.receiverDown);
    machine.receive(datagram);
  }

  /** Traces the loss of a datagram, if a server sent it. */
  lose({ from, to, seq }: Datagram, why: string): void {
    if (from !== null) this.machine(from).trace({ event: 'lost', to: [to], seq, why });
  }

  // Callbacks from the machines, with the checks that need a global view.

  /** Reports that a replica died of an exception that no injected fault explains. */
  failed(uid: Uid, error: unknown): void {
    // A story may edit a state file on purpose, and the server is then right to refuse to run.
    if (this.#byHand && error instanceof FatalStateError) return;
    const why = isError(error) ? formatWithStack(error) : String(error);
    this.#wrong(INVARIANT.noServerFails, `server ${uid} failed: ${why}`);
  }

  /**
   * Checks that a server has fsynced a proposal id before a prepare, promise or `accepted` message
   * with that id is sent.
   */
  beforeSend({ uid, disk }: Machine, message: PeerMessage): void {
    const { type } = message;
    if (type !== 'promise' && type !== 'accepted' && type !== 'prepare') return;
    const { synced } = disk;
    const savedState = synced === null ? null : findAcceptorState(synced, message.instanceNumber);
    const id = type === 'accepted' ? savedState?.acceptedId : savedState?.promisedId;
    const hasSavedLaterInstance = synced !== null && synced.instanceNumber > message.instanceNumber;
    const isDurable =
      hasSavedLaterInstance || compareProposalIds(id ?? null, message.proposalId) >= 0;
    if (isDurable) return;
    const why = `server ${uid} sends ${type} before it has saved that proposal id to disk`;
    this.#wrong(INVARIANT.saveBeforeSend, why);
  }

  /**
   * Checks that at most one server considers itself master. A server becomes master only in one of
   * its own turns, so it is enough to check after each turn.
   */
  afterTurn(machine: Machine): void {
    this.#turnEnded(machine.uid);
    if (machine.replica?.isMaster !== true || this.#overstayers.has(machine.uid)) return;
    for (const other of this.machines.values()) {
      if (other === machine || other.isSaving) continue; // checked when its own turn ends
      if (this.#overstayers.has(other.uid)) continue;
      if (other.replica?.isMaster === true) {
        const why = `servers ${machine.uid} and ${other.uid} are both master at the same time`;
        this.#wrong(INVARIANT.oneMaster, why);
      }
    }
  }
}

/** Returns an error's name, message and call stack. Only V8 puts the first two into `stack`. */
function formatWithStack({ name, message, stack = '' }: Error): string {
  const hasHeading = stack.startsWith(name) || stack.includes(`: ${message}`);
  return hasHeading ? stack : `${name}: ${message}\n${stack}`.trimEnd();
}
