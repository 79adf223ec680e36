/**
 * Log servers on the simulator's network, clock and disk. `RunChecks` judges every turn. A subclass
 * adds the clients and the faults.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientAddress, Timer } from '../../environment.ts';
import type { Reply } from '../../messages.ts';
import { ReplacedFile, SAVE_STEPS } from '../../simulator/world/disk.ts';
import { Network } from '../../simulator/world/network.ts';
import { TrueTime } from '../../simulator/world/true-time.ts';
import type { Packet } from './cluster.ts';
import { LogReplica, type TimerKind } from './log-replica.ts';
import { RunChecks } from './run-checks.ts';
import type { LogServer, SavedState } from './textbook-log.ts';

export abstract class SimulatedServers {
  readonly uids: readonly Uid[];
  /** Each server's latest process, which may have crashed. */
  readonly replicas = new Map<Uid, LogReplica>();
  readonly checks: RunChecks;
  protected readonly time = new TrueTime();
  protected readonly network: Network;
  readonly #Server: typeof LogServer;
  readonly #disks = new Map<Uid, ReplacedFile<readonly SavedState[]>>();
  readonly #running = new Set<Uid>();
  #datagramCount = 0;

  constructor(seed: number, serverCount: number, Server: typeof LogServer) {
    this.uids = [...'ABCDEFGHI'.slice(0, serverCount)];
    this.checks = new RunChecks(serverCount);
    this.network = new Network(seed);
    this.#Server = Server;
  }

  isRunning(uid: Uid): boolean {
    return this.#running.has(uid);
  }

  protected abstract send(packet: Packet): void;
  protected abstract reply(from: Uid, to: ClientAddress, message: Reply): void;
  /** Returns a number in [0, 1) for a server's election timeout. */
  protected abstract random(uid: Uid): number;

  /** Called before each step of a save. It may throw, to interrupt the save. */
  protected beforeSaveStep(): void {}

  protected setTimer(_uid: Uid, delayMs: number, action: () => void, _kind: TimerKind): Timer {
    return this.time.setTimer(delayMs, action);
  }

  /** Starts a process that has only the server's disk. */
  protected start(uid: Uid): void {
    const disk = this.#disks.get(uid) ?? new ReplacedFile();
    this.#disks.set(uid, disk);
    const log = new this.#Server(uid, quorumOf(this.uids.length), disk.current?.state);
    const replica: LogReplica = new LogReplica(log, this.uids, {
      save: (changes) => {
        const saves = [...(disk.current?.state ?? []), changes];
        for (const step of SAVE_STEPS) {
          this.beforeSaveStep();
          disk.perform(step, saves);
        }
        this.checks.ledger.record(uid, changes);
      },
      send: (to, message) => this.send({ from: uid, to, message }),
      reply: (to, message) => this.reply(uid, to, message),
      after: (delayMs, callback, kind) => {
        const expire = () => {
          if (this.replicas.get(uid) === replica) this.turn(uid, callback);
        };
        return this.setTimer(uid, delayMs, expire, kind);
      },
      random: () => this.random(uid),
      onChange: () => {},
    });
    this.replicas.set(uid, replica);
    this.#running.add(uid);
    replica.start();
  }

  /** Cuts a server's power. `fraction`, from 0 to 1, decides whether an unfinished save survives. */
  protected cutPower(uid: Uid, fraction: number): void {
    this.#running.delete(uid);
    const disk = this.#disks.get(uid);
    disk?.powerCut(fraction);
    // A save that was interrupted may have survived, and is then a vote like any other.
    for (const save of disk?.current?.state.slice(-1) ?? []) this.checks.ledger.record(uid, save);
  }

  /** Runs one turn of a server, unless it is down. Throws a `Harm` if a check then fails. */
  protected turn(uid: Uid, act: (replica: LogReplica) => void): void {
    const replica = this.replicas.get(uid);
    if (replica === undefined || !this.isRunning(uid)) return;
    act(replica);
    this.checks.checkTurn(replica);
  }

  /** Returns the delay of each copy of a new datagram. `from` is null for a client. */
  protected deliveryDelaysMs(from: Uid | null, to: Uid, message: { type: string }) {
    this.#datagramCount += 1;
    return this.network.deliveryDelaysMs({ from, to, seq: this.#datagramCount, message });
  }
}
