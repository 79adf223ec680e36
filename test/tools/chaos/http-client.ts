/**
 * An HTTP client of a chaos run. It gets, puts and deletes keys, and makes some puts conditional on
 * the version that it has read (`If-Match`).
 *
 * Its operations go into the same history as those of the other clients. A successful conditional
 * put is recorded as a `swap` of the value that was read. A failed one shows only that the version
 * differs, and the checker's model has no versions, so it is recorded as having had no effect.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../../src/composable-paxos.ts';
import { describeError } from '../../../src/io/cli/failure.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import type { StoreWorkload } from '../../../src/simulator/clients/store-clients.ts';
import type { Random } from '../../../src/simulator/world/random.ts';
import { quoteWord, splitWords } from '../../../src/store/machine/state-machine.ts';
import type { StoreOperation } from '../../../src/trace/checker/store-history.ts';
import type { HistoryFile } from './clients.ts';

const MIN_TIMEOUT_MS = 300;
const MAX_TIMEOUT_MS = 3_000;
const MAX_PAUSE_MS = 100;
/** The number of puts that the client sometimes sends at once, so that a server groups them. */
const BURST_PUTS = 3;

/** An HTTP response. `status` is 0 if none arrived. */
interface Reply {
  readonly status: number;
  readonly etag: string | null;
  readonly text: string;
}

/** The outcome of an operation, and the version that was read. */
type OperationResult = Pick<StoreOperation, 'answer' | 'outcome'> & {
  readonly etag?: string | null;
};

const UNKNOWN_RESULT: OperationResult = { answer: null, outcome: 'unknown' };

export class HttpChaosClient {
  readonly name: string;
  /** The number of its requests that were answered. */
  answered = 0;
  /** The error text of its latest failed request. */
  lastWord = '';
  readonly #ports: ReadonlyMap<Uid, number>;
  readonly #history: HistoryFile;
  readonly #random: Random;
  readonly #workload: StoreWorkload;
  #sequenceNumber = 0;

  constructor(
    name: string,
    ports: ReadonlyMap<Uid, number>,
    history: HistoryFile,
    random: Random,
    workload: StoreWorkload,
  ) {
    this.name = name;
    this.#ports = ports;
    this.#history = history;
    this.#random = random;
    this.#workload = workload;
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

  /** Reads a key, and returns true on success. Retries, since a server may time out sooner. */
  async read(timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    do {
      const { outcome } = await this.#get(this.#pickKey('read'), timeoutMs);
      if (outcome === 'ok') return true;
      await sleep(this.#random.between(0, MAX_PAUSE_MS));
    } while (performance.now() < deadlineMs);
    return false;
  }

  /** Does nothing: unlike the UDP client, this one has no socket to close. */
  leave(): void {}

  async #write(timeoutMs: number): Promise<void> {
    this.#sequenceNumber += 1;
    const value = `${this.name}: ${this.#sequenceNumber}`;
    if (this.#random.chance(0.2)) return this.#putBurst(value, timeoutMs);
    const key = this.#pickKey('write');
    // Keys that are only set and read are fast to check, even after many fire-and-forget writes.
    const isRegister = key.startsWith('r');
    if (this.#random.chance(0.2) && !isRegister) {
      await this.#delete(key, timeoutMs);
      return;
    }
    const isConditional = this.#random.chance(0.4) && !isRegister;
    if (!isConditional) {
      await this.#put(key, value, timeoutMs);
      return;
    }
    const { answer, etag } = await this.#get(key, timeoutMs);
    if (answer === null || etag === null || etag === undefined) return;
    await this.#putIfMatch(key, { oldValue: answer, etag }, value, timeoutMs);
  }

  async #putBurst(value: string, timeoutMs: number): Promise<void> {
    const port = this.#pickPort();
    const puts = Array.from({ length: BURST_PUTS }, (_, index) =>
      this.#put(this.#pickKey('write'), `${value}.${index + 1}`, timeoutMs, port),
    );
    await Promise.all(puts);
  }

  #pickPort(): number {
    return this.#random.pick([...this.#ports.values()]);
  }

  /** Picks a key that the other clients also use. */
  #pickKey(purpose: string): string {
    this.#sequenceNumber += 1;
    const read = { type: 'read', isLocal: false } as const;
    const request = this.#workload.toStoreRequest(
      read,
      `${this.name} ${purpose} ${this.#sequenceNumber}`,
      false,
    );
    return (request.type === 'query' && splitWords(request.query)?.[1]) || 'r0';
  }

  #get(key: string, timeoutMs: number): Promise<OperationResult> {
    return this.#record(`get ${key}`, async () => {
      const { status, etag, text } = await this.#fetch('GET', key, {}, null, timeoutMs);
      if (status === 404) return { answer: null, outcome: 'ok' };
      return status === 200 ? { answer: text, outcome: 'ok', etag } : this.#unknownResult(text);
    });
  }

  #put(key: string, value: string, timeoutMs: number, port?: number): Promise<OperationResult> {
    return this.#record(`set ${key} ${quoteWord(value)}`, async () => {
      const { status, text } = await this.#fetch('PUT', key, {}, value, timeoutMs, port);
      return status === 200 || status === 201
        ? { answer: 'ok', outcome: 'ok' }
        : this.#unknownResult(text);
    });
  }

  #putIfMatch(
    key: string,
    { oldValue, etag }: { oldValue: string; etag: string },
    value: string,
    timeoutMs: number,
  ): Promise<OperationResult> {
    return this.#record(`swap ${key} ${quoteWord(oldValue)} ${quoteWord(value)}`, async () => {
      const headers = { 'if-match': etag };
      const { status, text } = await this.#fetch('PUT', key, headers, value, timeoutMs);
      if (status === 412) return { answer: null, outcome: 'refused' };
      return status === 200 ? { answer: 'ok', outcome: 'ok' } : this.#unknownResult(text);
    });
  }

  #delete(key: string, timeoutMs: number): Promise<OperationResult> {
    return this.#record(`delete ${key}`, async () => {
      const { status, text } = await this.#fetch('DELETE', key, {}, null, timeoutMs);
      if (status === 404) return { answer: 'there is no such key', outcome: 'ok' };
      return status === 200 ? { answer: 'ok', outcome: 'ok' } : this.#unknownResult(text);
    });
  }

  #unknownResult(text: string): OperationResult {
    this.lastWord = text;
    return UNKNOWN_RESULT;
  }

  async #record(
    command: string,
    execute: () => Promise<OperationResult>,
  ): Promise<OperationResult> {
    const startMs = this.#history.nowMs;
    const result = await execute();
    const { answer, outcome } = result;
    const endMs = outcome === 'unknown' ? null : this.#history.nowMs;
    const operation = {
      client: this.name,
      line: command,
      answer,
      call: startMs,
      return: endMs,
      outcome,
    };
    this.#history.add(operation);
    if (outcome === 'ok') {
      this.#workload.recordAnswer(operation);
      this.answered += 1;
    }
    return result;
  }

  async #fetch(
    method: string,
    key: string,
    headers: Record<string, string>,
    body: string | null,
    timeoutMs: number,
    port = this.#pickPort(),
  ): Promise<Reply> {
    const url = `http://${LOOPBACK}:${port}/kv/${encodeURIComponent(key)}`;
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs));
    try {
      const reply = await fetch(url, { method, headers, body, signal });
      return { status: reply.status, etag: reply.headers.get('etag'), text: await reply.text() };
    } catch (error) {
      // The server is down, or timed out.
      return { status: 0, etag: null, text: describeError(error) };
    }
  }
}
