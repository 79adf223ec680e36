/** One seeded run of log servers and their clients: first with faults, and then without. */
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import { ClientSession } from '../../layers/clients/session.ts';
import type { Reply } from '../../messages.ts';
import { InjectedCrashError } from '../../simulator/world/injected-faults.ts';
import { RELIABLE_NETWORK } from '../../simulator/world/network.ts';
import { Random } from '../../simulator/world/random.ts';
import type { Packet } from './cluster.ts';
import type { Request } from './log-clients.ts';
import { ELECTION_MS, type LogReplica } from './log-replica.ts';
import { SimulatedServers } from './simulated-servers.ts';
import { LogServer } from './textbook-log.ts';

const FAULTS_MS = 60_000;
/** Enough for an election, and for a client to find the leader after its longest backoff. */
const RECOVERY_MS = 40_000;
const CLIENT_COUNT = 8;
/** All clients together leave room in the log for no-ops and retries. */
const REQUESTS_PER_CLIENT = 20;
/** The name by which the network knows the clients. */
const CLIENTS = '0';

export class RandomRun extends SimulatedServers {
  /** Called after each turn of a server. */
  onTurn: (replica: LogReplica) => void = () => {};
  readonly #random: Random;
  readonly #sessions = new Map<string, ClientSession>();
  /** For each client that has its answer, the function that sends its next request. */
  readonly #idleClients: (() => void)[] = [];
  /** The probability of a crash before each step of a save. */
  #crashInSave: number;

  /** A test may pass a `Server` with a bug in it. */
  constructor(seed: number, serverCount: number, Server = LogServer) {
    super(seed, serverCount, Server);
    this.#random = new Random('textbook log', seed, serverCount);
    this.#crashInSave = this.#random.pick([0, 0.002, 0.01]);
  }

  /** Throws a `Harm` if a check fails. */
  run(): void {
    for (const uid of this.uids) this.start(uid);
    for (let index = 1; index <= CLIENT_COUNT; index += 1) this.#startClient(index);
    this.#runWithFaults();
    this.network.conditions = RELIABLE_NETWORK;
    this.network.setCuts([]);
    this.network.filters = [];
    this.#crashInSave = 0;
    this.time.runUntil(this.time.nowMs + RECOVERY_MS);
    this.checks.checkEnd([...this.replicas.values()]);
  }

  /** Each seed has its own rates. Cuts that keep changing let old leaders live on, and duel. */
  #runWithFaults(): void {
    const random = this.#random;
    this.network.conditions = {
      drop: random.pick([0, 0.1, 0.3]),
      duplicate: random.pick([0, 0.1]),
      minDelayMs: 1,
      maxDelayMs: random.pick([5, 50, 400]),
      late: random.pick([0, 0.02, 0.2]),
      lateMs: 3 * ELECTION_MS,
    };
    const crash = random.pick([0, 0.2, 0.6]);
    const links = this.uids.flatMap((from) => this.uids.map((to) => [from, to] as const));
    while (this.time.nowMs < FAULTS_MS) {
      this.network.setCuts(this.#pickCuts());
      this.network.filters = [];
      this.time.runUntil(this.time.nowMs + random.below(3 * ELECTION_MS));
      // A burst that loses accepts, just before the next fault, leaves a log with gaps.
      const drop = random.pick([0, 0.5, 0.7]);
      this.network.filters = [{ types: ['accept'], links, drop, lateMs: 0 }];
      for (const request of this.#idleClients.splice(0)) request();
      this.time.runUntil(this.time.nowMs + random.powerOfTen(0, 2.7));
      if (random.chance(crash)) this.#crash(random.pick(this.uids));
    }
  }

  /** Returns a partition into two groups, in which some connections may still cross. */
  #pickCuts(): (readonly [Uid, Uid])[] {
    const random = this.#random;
    const group = this.uids.filter(() => random.chance(0.4));
    const share = random.pick([0.5, 1, 1]);
    const isOneWay = random.chance(0.2);
    const others = this.uids.filter((uid) => !group.includes(uid));
    const pairs = group.flatMap((a) => others.map((b) => [a, b] as const));
    const cut = pairs.filter(() => random.chance(share));
    return isOneWay ? cut : [...cut, ...cut.map(([a, b]) => [b, a] as const)];
  }

  protected send({ from, to, message }: Packet): void {
    this.#transmit(from, to, message, () => this.turn(to, (peer) => peer.receive(from, message)));
  }

  protected reply(from: Uid, to: ClientAddress, message: Reply): void {
    this.#transmit(from, CLIENTS, message, () => this.#sessions.get(to)?.receive(from, message));
  }

  protected random(): number {
    return this.#random.next();
  }

  protected override beforeSaveStep(): void {
    if (this.#random.chance(this.#crashInSave)) throw new InjectedCrashError();
  }

  protected override turn(uid: Uid, act: (replica: LogReplica) => void): void {
    try {
      super.turn(uid, (replica) => {
        act(replica);
        this.onTurn(replica);
      });
    } catch (error) {
      if (!(error instanceof InjectedCrashError)) throw error;
      this.#crash(uid);
    }
  }

  /** Cuts a server's power, and starts it again a little later. */
  #crash(uid: Uid): void {
    if (!this.isRunning(uid)) return;
    this.cutPower(uid, this.#random.next());
    this.time.later(this.#random.powerOfTen(1, 3.7), () => this.start(uid));
  }

  #transmit(from: Uid | null, to: Uid, message: { type: string }, deliver: () => void): void {
    for (const delayMs of this.deliveryDelaysMs(from, to, message))
      this.time.later(delayMs, deliver);
  }

  /** Runs the session of `client.ts`, with one request after another until the faults end. */
  #startClient(index: number): void {
    const id = String(index).padStart(16, '0');
    const session = new ClientSession(id, this.uids, {
      after: (delayMs, callback) => this.time.setTimer(delayMs, callback),
      send: (to, message) =>
        this.#transmit(null, to, message, () =>
          this.turn(to, (replica) => replica.receiveFromClient(id, message as Request)),
        ),
    });
    this.#sessions.set(id, session);
    let server = this.#random.pick(this.uids);
    const request = (number: number) => {
      if (number > REQUESTS_PER_CLIENT || this.time.nowMs > FAULTS_MS) return;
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
