/**
 * The clients of a chaos run, and their history: each request, its outcome, and the times of both.
 * The history must be linearizable.
 *
 * Waiting clients send one request at a time, as `client.ts` does. They reach every server
 * directly, even one that is partitioned from its peers, since such a server might return a stale
 * value. Their datagrams still meet faults: they are lost when a server is killed, and a paused
 * server reads them long after the client has moved on to another server.
 *
 * Fire-and-forget clients do not wait for replies. Their values also change the register, so each
 * is recorded before it is sent, as a write with an unknown outcome.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../../src/composable-paxos.ts';
import { AsyncClient } from '../../../src/io/client/async-client.ts';
import { ClientNetwork } from '../../../src/io/client/client-network.ts';
import type { Cluster } from '../../../src/io/cluster.ts';
import { NO_AUTHENTICATION } from '../../../src/io/udp/envelope.ts';
import type { Outcome, SessionRequest } from '../../../src/layers/clients/session.ts';
import type {
  RegisterOperation,
  StoreWorkload,
} from '../../../src/simulator/clients/store-clients.ts';
import type { Random } from '../../../src/simulator/world/random.ts';
import { HistoryRecorder } from '../../../src/trace/checker/history.ts';
import type { Operation } from '../../../src/trace/checker/register-history.ts';
import type { StoreOperation } from '../../../src/trace/checker/store-history.ts';

/** Some clients time out before a failed server is back or a lost lease is over; others wait. */
const MIN_TIMEOUT_MS = 300;
const MAX_TIMEOUT_MS = 3_000;
const LOOKUP_TIMEOUT_MS = 2_000;
/**
 * The maximum pause between a client's requests. It keeps the longest run below about 50,000
 * operations, which can be checked in seconds because no value is written twice.
 */
const MAX_PAUSE_MS = 100;

/** An entry for the history, or null if there is nothing to record. */
type HistoryEntry = Operation | StoreOperation | null;

/** Writes the history to a file, one operation per line, timed by this process's clock. */
export class HistoryFile {
  readonly path: string;
  readonly #recorder: HistoryRecorder;

  constructor(path: string, isStore: boolean) {
    this.path = path;
    this.#recorder = new HistoryRecorder(isStore);
    writeFileSync(path, '', { mode: 0o600 });
  }

  /** The time, rounded to microseconds. Equal times count as concurrent, which is safe. */
  get nowMs(): number {
    return Math.round(performance.now() * 1_000) / 1_000;
  }

  /** Records a fire-and-forget value or command. Call it before sending. */
  fire(client: string, text: string): void {
    this.add(this.#recorder.recordFireAndForget(client, text, this.nowMs));
  }

  /** Records the start of a request. Call the returned function when the request has ended. */
  ask(client: string, request: SessionRequest): (result: Outcome) => HistoryEntry {
    const recordEnd = this.#recorder.recordCall(client, request, this.nowMs);
    return (result) => this.add(recordEnd(this.nowMs, result));
  }

  add(entry: HistoryEntry): HistoryEntry {
    if (entry !== null) appendFileSync(this.path, `${JSON.stringify(entry)}\n`);
    return entry;
  }
}

/** The settings of a client. */
interface ClientSettings {
  readonly name: string;
  readonly history: HistoryFile;
  readonly random: Random;
  /** The generator of store commands; null if the servers are not stores. */
  readonly questions: StoreWorkload | null;
  /** Whether the client may use quorum reads. */
  readonly mayAskQuorum: boolean;
}

/** A client that sends one request at a time. */
export class UdpChaosClient {
  readonly name: string;
  /** The number of its requests that were answered. */
  answered = 0;
  /** The reason why its latest unanswered request failed. */
  lastWord = '';
  readonly #network: ClientNetwork;
  readonly #client: AsyncClient;
  readonly #history: HistoryFile;
  readonly #random: Random;
  readonly #questions: StoreWorkload | null;
  readonly #mayAskQuorum: boolean;
  #writeCount = 0;
  #requestCount = 0;

  private constructor(network: ClientNetwork, settings: ClientSettings) {
    const { name, history, random, questions, mayAskQuorum } = settings;
    this.name = name;
    this.#mayAskQuorum = mayAskQuorum;
    this.#network = network;
    this.#client = new AsyncClient(network);
    this.#history = history;
    this.#random = random;
    this.#questions = questions;
  }

  /** Opens a socket, and creates a client of the cluster. */
  static async join(cluster: Cluster, settings: ClientSettings): Promise<UdpChaosClient> {
    const network = await ClientNetwork.open(cluster, NO_AUTHENTICATION, () => {});
    return new UdpChaosClient(network, settings);
  }

  /** Sends random reads and writes, each with a timeout, until `shouldStop` returns true. */
  async askUntil(shouldStop: () => boolean): Promise<void> {
    const random = this.#random;
    while (!shouldStop()) {
      const timeoutMs = random.between(MIN_TIMEOUT_MS, MAX_TIMEOUT_MS);
      await (random.chance(0.5) ? this.#write(timeoutMs) : this.read(timeoutMs));
      await sleep(random.between(0, MAX_PAUSE_MS));
    }
  }

  /** Reads once. Returns true if the read was answered. */
  read(timeoutMs: number): Promise<boolean> {
    return this.#send({ type: 'read', isLocal: false }, timeoutMs);
  }

  /** Looks up the address of a server that has joined. */
  meet(uid: Uid): void {
    void this.#network.findAddress(uid, LOOKUP_TIMEOUT_MS);
  }

  /** Stops the client and closes its socket. */
  leave(): void {
    this.#client.stop();
    this.#network.close();
  }

  /** Writes a value that no client has ever written. */
  #write(timeoutMs: number): Promise<boolean> {
    this.#writeCount += 1;
    return this.#send({ type: 'request', value: `${this.name}: ${this.#writeCount}` }, timeoutMs);
  }

  async #send(baseRequest: RegisterOperation, timeoutMs: number): Promise<boolean> {
    const server = this.#random.pick(this.#network.uids);
    this.#requestCount += 1;
    const seed = `${this.name} ${this.#requestCount}`;
    const request =
      this.#questions?.toStoreRequest(baseRequest, seed, this.#mayAskQuorum) ?? baseRequest;
    const recordEnd = this.#history.ask(this.name, request);
    const result = await this.#client.sendRequest(request, { server, timeoutMs, mayMove: true });
    const entry = recordEnd(result);
    if (entry !== null && 'line' in entry && entry.outcome === 'ok')
      this.#questions?.recordAnswer(entry);
    if (result.outcome === 'answered') this.answered += 1;
    else this.lastWord = result.lastWord;
    return result.outcome === 'answered';
  }
}
