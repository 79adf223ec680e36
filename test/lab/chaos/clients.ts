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
import type { Inquiry, Outcome } from '../../../src/client/session.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import { Recorder } from '../../../src/learn/checker/history.ts';
import type { Operation } from '../../../src/learn/checker/register-history.ts';
import type { StoreOperation } from '../../../src/learn/checker/store-history.ts';
import type { Random } from '../../../src/learn/simulation/random.ts';
import type { Asked, StoreQuestions } from '../../../src/learn/simulation/store-clients.ts';
import type { Cluster } from '../../../src/shell/config/cluster-file.ts';
import { Asker } from '../../../src/shell/net/async-client.ts';
import { ClientNetwork } from '../../../src/shell/net/client-network.ts';
import { UNSEALED } from '../../../src/shell/net/hmac-envelope.ts';

/** Some clients time out before a failed server is back or a lost lease is over; others wait. */
const SHORTEST_TIMEOUT_MS = 300;
const LONGEST_TIMEOUT_MS = 3_000;
const MEET_WITHIN_MS = 2_000;
/**
 * The maximum pause between a client's requests. It keeps the longest run below about 50,000
 * operations, which can be checked in seconds because no value is written twice.
 */
const LONGEST_REST_MS = 100;

/** An entry for the history, or null if there is nothing to record. */
type HistoryEntry = Operation | StoreOperation | null;

/** Writes the history to a file, one operation per line, timed by this process's clock. */
export class HistoryFile {
  readonly path: string;
  readonly #recorder: Recorder;

  constructor(path: string, isStore: boolean) {
    this.path = path;
    this.#recorder = new Recorder(isStore);
    writeFileSync(path, '');
  }

  /** The time, rounded to microseconds. Equal times count as concurrent, which is safe. */
  get nowMs(): number {
    return Math.round(performance.now() * 1_000) / 1_000;
  }

  /** Records a fire-and-forget value or command. Call it before sending. */
  fire(client: string, text: string): void {
    this.add(this.#recorder.fire(client, text, this.nowMs));
  }

  /** Records the start of a request. Call the returned function when the request has ended. */
  ask(client: string, inquiry: Inquiry): (ended: Outcome) => HistoryEntry {
    const end = this.#recorder.ask(client, inquiry, this.nowMs);
    return (ended) => this.add(end(this.nowMs, ended));
  }

  add(told: HistoryEntry): HistoryEntry {
    if (told !== null) appendFileSync(this.path, `${JSON.stringify(told)}\n`);
    return told;
  }
}

/** The settings of a client. */
interface ClientSettings {
  readonly name: string;
  readonly history: HistoryFile;
  readonly random: Random;
  readonly questions: StoreQuestions | null;
  /** Whether the client may use quorum reads. */
  readonly mayAskQuorum: boolean;
}

/** A client that sends one request at a time. */
export class WaitingClient {
  readonly name: string;
  /** The number of its requests that were answered. */
  answered = 0;
  /** The last reason that it was given before it abandoned a request. */
  lastWord = '';
  readonly #network: ClientNetwork;
  readonly #asker: Asker;
  readonly #history: HistoryFile;
  readonly #random: Random;
  /** The generator of store commands; null if the servers are not stores. */
  readonly #questions: StoreQuestions | null;
  readonly #mayAskQuorum: boolean;
  #written = 0;
  #asked = 0;

  private constructor(network: ClientNetwork, settings: ClientSettings) {
    const { name, history, random, questions, mayAskQuorum } = settings;
    this.name = name;
    this.#mayAskQuorum = mayAskQuorum;
    this.#network = network;
    this.#asker = new Asker(network);
    this.#history = history;
    this.#random = random;
    this.#questions = questions;
  }

  static async join(cluster: Cluster, settings: ClientSettings): Promise<WaitingClient> {
    const network = await ClientNetwork.open(cluster, UNSEALED, () => {});
    return new WaitingClient(network, settings);
  }

  /** Sends random reads and writes, each with a timeout, until `isEnough` returns true. */
  async askUntil(isEnough: () => boolean): Promise<void> {
    const random = this.#random;
    while (!isEnough()) {
      const timeoutMs = random.between(SHORTEST_TIMEOUT_MS, LONGEST_TIMEOUT_MS);
      await (random.chance(0.5) ? this.#write(timeoutMs) : this.read(timeoutMs));
      await sleep(random.between(0, LONGEST_REST_MS));
    }
  }

  /** Reads once. Returns true if the read was answered. */
  read(timeoutMs: number): Promise<boolean> {
    return this.#ask({ type: 'read', isLocal: false }, timeoutMs);
  }

  /** Looks up the address of a server that has joined. */
  meet(uid: Uid): void {
    void this.#network.find(uid, MEET_WITHIN_MS);
  }

  leave(): void {
    this.#asker.stop();
    this.#network.close();
  }

  /** Writes a value that no client has ever written. */
  #write(timeoutMs: number): Promise<boolean> {
    this.#written += 1;
    return this.#ask({ type: 'request', value: `${this.name}: ${this.#written}` }, timeoutMs);
  }

  async #ask(question: Asked, timeoutMs: number): Promise<boolean> {
    const server = this.#random.pick(this.#network.uids);
    this.#asked += 1;
    const seed = `${this.name} ${this.#asked}`;
    const inquiry = this.#questions?.inquiry(question, seed, this.#mayAskQuorum) ?? question;
    const end = this.#history.ask(this.name, inquiry);
    const ended = await this.#asker.ask(inquiry, { server, timeoutMs, mayMove: true });
    const told = end(ended);
    if (told !== null && 'line' in told && told.outcome === 'ok') this.#questions?.told(told);
    if (ended.outcome === 'answered') this.answered += 1;
    else this.lastWord = ended.lastWord;
    return ended.outcome === 'answered';
  }
}
