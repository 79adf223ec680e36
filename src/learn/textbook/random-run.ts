/**
 * One seeded run of log servers and their clients, on the simulator's network, clock and disk:
 * first with faults, and then without. `RunChecks` judges every turn.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { ClientSession } from '../../layers/clients/session.ts';
import { ReplacedFile, SAVE_STEPS } from '../../simulator/world/disk.ts';
import { InjectedCrashError } from '../../simulator/world/injected-faults.ts';
import { Network, RELIABLE_NETWORK } from '../../simulator/world/network.ts';
import { Random } from '../../simulator/world/random.ts';
import { TrueTime } from '../../simulator/world/true-time.ts';
import type { Request } from './log-clients.ts';
import { ELECTION_MS, LogReplica } from './log-replica.ts';
import { RunChecks } from './run-checks.ts';
import { LogServer, type SavedState } from './textbook-log.ts';

const FAULTS_MS = 60_000;
/** Enough for an election, and for a client to find the leader after its longest backoff. */
const RECOVERY_MS = 40_000;
const CLIENT_COUNT = 8;
/** All clients together leave room in the log for no-ops and retries. */
const REQUESTS_PER_CLIENT = 20;
/** The name by which the network knows the clients. */
const CLIENTS = '0';

export class RandomRun {
  /** Each server's latest process, which may have crashed. */
  readonly replicas = new Map<Uid, LogReplica>();
  readonly checks: RunChecks;
  /** Called after each turn of a server. */
  onTurn: (replica: LogReplica) => void = () => {};
  readonly #uids: readonly Uid[];
  readonly #Server: typeof LogServer;
  readonly #random: Random;
  readonly #time = new TrueTime();
  readonly #network: Network;
  readonly #disks = new Map<Uid, ReplacedFile<readonly SavedState[]>>();
  readonly #running = new Set<LogReplica>();
  readonly #sessions = new Map<string, ClientSession>();
  /** For each client that has its answer, the function that sends its next request. */
  readonly #idleClients: (() => void)[] = [];
  #datagramCount = 0;
  /** The probability of a crash before each step of a save. */
  #crashInSave: number;

  /** A test may pass a `Server` with a bug in it. */
  constructor(seed: number, serverCount: number, Server = LogServer) {
    this.#uids = [...'ABCDEFGHI'.slice(0, serverCount)];
    this.#Server = Server;
    this.#random = new Random('textbook log', seed, serverCount);
    this.#network = new Network(seed);
    this.#crashInSave = this.#random.pick([0, 0.002, 0.01]);
    this.checks = new RunChecks(serverCount);
  }

  /** Throws a `Harm` if a check fails. */
  run(): void {
    for (const uid of this.#uids) this.#start(uid);
    for (let index = 1; index <= CLIENT_COUNT; index += 1) this.#startClient(index);
    this.#runWithFaults();
    this.#network.conditions = RELIABLE_NETWORK;
    this.#network.setCuts([]);
    this.#network.filters = [];
    this.#crashInSave = 0;
    this.#time.runUntil(this.#time.nowMs + RECOVERY_MS);
    this.checks.checkEnd([...this.replicas.values()]);
  }

  /** Each seed has its own rates. Cuts that keep changing let old leaders live on, and duel. */
  #runWithFaults(): void {
    const random = this.#random;
    this.#network.conditions = {
      drop: random.pick([0, 0.1, 0.3]),
      duplicate: random.pick([0, 0.1]),
      minDelayMs: 1,
      maxDelayMs: random.pick([5, 50, 400]),
      late: random.pick([0, 0.02, 0.2]),
      lateMs: 3 * ELECTION_MS,
    };
    const crash = random.pick([0, 0.2, 0.6]);
    const links = this.#uids.flatMap((from) => this.#uids.map((to) => [from, to] as const));
    while (this.#time.nowMs < FAULTS_MS) {
      this.#network.setCuts(this.#pickCuts());
      this.#network.filters = [];
      this.#time.runUntil(this.#time.nowMs + random.below(3 * ELECTION_MS));
      // A burst that loses accepts, just before the next fault, leaves a log with gaps.
      const drop = random.pick([0, 0.5, 0.7]);
      this.#network.filters = [{ types: ['accept'], links, drop, lateMs: 0 }];
      for (const request of this.#idleClients.splice(0)) request();
      this.#time.runUntil(this.#time.nowMs + random.powerOfTen(0, 2.7));
      if (random.chance(crash)) this.#crash(random.pick([...this.replicas.values()]));
    }
  }

  /** Returns a partition into two groups, in which some connections may still cross. */
  #pickCuts(): (readonly [Uid, Uid])[] {
    const random = this.#random;
    const group = this.#uids.filter(() => random.chance(0.4));
    const share = random.pick([0.5, 1, 1]);
    const isOneWay = random.chance(0.2);
    const others = this.#uids.filter((uid) => !group.includes(uid));
    const pairs = group.flatMap((a) => others.map((b) => [a, b] as const));
    const cut = pairs.filter(() => random.chance(share));
    return isOneWay ? cut : [...cut, ...cut.map(([a, b]) => [b, a] as const)];
  }

  #start(uid: Uid): void {
    const disk = this.#disks.get(uid) ?? new ReplacedFile();
    this.#disks.set(uid, disk);
    const log = new this.#Server(uid, quorumOf(this.#uids.length), disk.current?.state);
    const replica: LogReplica = new LogReplica(log, this.#uids, {
      save: (changes) => {
        const saves = [...(disk.current?.state ?? []), changes];
        for (const step of SAVE_STEPS) {
          if (this.#random.chance(this.#crashInSave)) throw new InjectedCrashError();
          disk.perform(step, saves);
        }
        this.checks.ledger.record(uid, changes);
      },
      send: (to, message) =>
        this.#transmit(uid, to, message, () =>
          this.#turn(to, (peer) => peer.receive(uid, message)),
        ),
      reply: (to, message) =>
        this.#transmit(uid, CLIENTS, message, () => this.#sessions.get(to)?.receive(uid, message)),
      after: (delayMs, callback) =>
        this.#time.setTimer(delayMs, () => this.#running.has(replica) && this.#turn(uid, callback)),
      random: () => this.#random.next(),
      onChange: () => {},
    });
    this.replicas.set(uid, replica);
    this.#running.add(replica);
    replica.start();
  }

  /** Cuts a server's power, and starts it again a little later. */
  #crash(replica: LogReplica): void {
    if (!this.#running.delete(replica)) return;
    const { uid } = replica.log;
    const disk = this.#disks.get(uid);
    disk?.powerCut(this.#random.next());
    // A save that was interrupted may have survived, and is then a vote like any other.
    for (const save of disk?.current?.state.slice(-1) ?? []) this.checks.ledger.record(uid, save);
    this.#time.later(this.#random.powerOfTen(1, 3.7), () => this.#start(uid));
  }

  #turn(uid: Uid, act: (replica: LogReplica) => void): void {
    const replica = this.replicas.get(uid);
    if (replica === undefined || !this.#running.has(replica)) return;
    try {
      act(replica);
    } catch (error) {
      if (!(error instanceof InjectedCrashError)) throw error;
      return this.#crash(replica);
    }
    this.checks.checkTurn(replica);
    this.onTurn(replica);
  }

  #transmit(from: Uid | null, to: Uid, message: { type: string }, deliver: () => void): void {
    this.#datagramCount += 1;
    const packet = { from, to, seq: this.#datagramCount, message };
    for (const delayMs of this.#network.deliveryDelaysMs(packet))
      this.#time.later(delayMs, deliver);
  }

  /** Runs the session of `client.ts`, with one request after another until the faults end. */
  #startClient(index: number): void {
    const id = String(index).padStart(16, '0');
    const session = new ClientSession(id, this.#uids, {
      after: (delayMs, callback) => this.#time.setTimer(delayMs, callback),
      send: (to, message) =>
        this.#transmit(null, to, message, () =>
          this.#turn(to, (replica) => replica.receiveFromClient(id, message as Request)),
        ),
    });
    this.#sessions.set(id, session);
    let server = this.#random.pick(this.#uids);
    const request = (number: number) => {
      if (number > REQUESTS_PER_CLIENT || this.#time.nowMs > FAULTS_MS) return;
      const value = `${'abcdefgh'[index - 1]}${number}`;
      const options = { server, timeoutMs: Number.POSITIVE_INFINITY, mayMove: true, reached: 1 };
      this.checks.noteRequest(value);
      session.inquire({ type: 'request', value }, options, (outcome) => {
        this.checks.checkOutcome(value, outcome);
        if (outcome.outcome === 'answered') server = outcome.server;
        if (this.#random.chance(0.3)) request(number + 1);
        else this.#idleClients.push(() => request(number + 1));
      });
    };
    request(1);
  }
}
