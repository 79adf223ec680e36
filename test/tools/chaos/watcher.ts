/**
 * A watcher of a chaos run, which follows a store's changes as server-sent events. When its server
 * dies or a random time has passed, it resumes at another server with `Last-Event-ID`. If all
 * servers have compacted the changes that it missed, it reads all keys again. What it records must
 * agree with the log.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Uid } from '../../../src/composable-paxos.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import type { Random } from '../../../src/simulator/world/random.ts';
import type {
  StoredKey,
  WatchEntry,
  WatcherRecord,
} from '../../../src/trace/checker/watch-history.ts';

/** How long it stays at one server. Some watches end between two changes of one instance. */
const MIN_WATCH_MS = 200;
const MAX_WATCH_MS = 4_000;
const MAX_PAUSE_MS = 100;
/** How often it disconnects for longer, so that the servers may compact what it missed. */
const LONG_PAUSE_PROBABILITY = 0.15;
const MAX_LONG_PAUSE_MS = 8_000;
const MAX_KEYS = 1_000;

/** The names of a watcher's counters, as printed at the end of a run. */
export const WATCHER_COUNTERS = [
  'changes watched',
  'times a watcher went on at another server',
  'times a server had forgotten what a watcher lacked',
  'times a watcher read all keys again',
] as const;

export class ChaosWatcher implements WatcherRecord {
  readonly name: string;
  readonly prefix: string;
  readonly notes: WatchEntry[] = [];
  readonly counts = new Map<(typeof WATCHER_COUNTERS)[number], number>();
  readonly #ports: ReadonlyMap<Uid, number>;
  readonly #random: Random;
  /** The id of the last event received, from which the next watch resumes. */
  #lastId = '0';
  /** The servers that have compacted the changes after that id. */
  readonly #compactedServers = new Set<Uid>();
  #server: Uid | null = null;
  readonly #abortController = new AbortController();

  constructor(name: string, prefix: string, ports: ReadonlyMap<Uid, number>, random: Random) {
    this.name = name;
    this.prefix = prefix;
    this.#ports = ports;
    this.#random = random;
  }

  /** Watches at one server after another, until `leave` is called. */
  async watch(): Promise<void> {
    while (!this.#abortController.signal.aborted) {
      const others = [...this.#ports.keys()].filter((uid) => uid !== this.#server);
      this.#server = this.#random.pick(others.length > 0 ? others : [...this.#ports.keys()]);
      try {
        await this.#watchAt(this.#server);
      } catch {
        // The server is down, or this watch's time is up. Continue at another server.
      }
      const isLongPause = this.#random.chance(LONG_PAUSE_PROBABILITY);
      await this.#pause(this.#random.between(0, isLongPause ? MAX_LONG_PAUSE_MS : MAX_PAUSE_MS));
    }
  }

  async #pause(forMs: number): Promise<void> {
    await sleep(forMs, null, { signal: this.#abortController.signal }).catch(() => {});
  }

  /** Stops watching. */
  leave(): void {
    this.#abortController.abort();
  }

  async #watchAt(uid: Uid): Promise<void> {
    const durationMs = Math.ceil(this.#random.between(MIN_WATCH_MS, MAX_WATCH_MS));
    const signal = AbortSignal.any([AbortSignal.timeout(durationMs), this.#abortController.signal]);
    const headers = { accept: 'text/event-stream', 'last-event-id': this.#lastId };
    const response = await fetch(this.#buildUrl(uid, 'watch'), { headers, signal });
    if (response.status === 410) {
      await response.arrayBuffer();
      return await this.#handleGone(uid, signal);
    }
    if (response.status !== 200 || response.body === null) {
      await response.text(); // frees the connection
      return;
    }
    this.#count('times a watcher went on at another server');
    let buffered = '';
    const decoder = new TextDecoder();
    for await (const bytes of response.body) {
      const blocks = (buffered + decoder.decode(bytes, { stream: true })).split('\n\n');
      buffered = blocks.pop() ?? ''; // an incomplete event is dropped; the next server resends it
      for (const block of blocks) this.#handleEvent(block);
    }
  }

  #handleEvent(block: string): void {
    const fields = new Map(block.split('\n').map(parseField));
    const id = fields.get('id');
    const event = fields.get('event');
    if (id === undefined) return; // a heartbeat, or `gone`: another server may have more
    this.#lastId = id;
    this.#compactedServers.clear();
    const { key, value = null, instance, version } = JSON.parse(fields.get('data') ?? '');
    if (event === 'progress') {
      this.notes.push({ note: 'all told', upTo: instance });
      return;
    }
    const changeId = id.replace(/:[0-9]{11}$/, ''); // strip the suffix that identifies the link
    const change = { id: changeId, instanceNumber: instance, key, value, version };
    this.notes.push({ note: 'change', change });
    this.#count('changes watched');
  }

  /** Handles 410 Gone. Once every server has answered so, reads all keys again. */
  async #handleGone(uid: Uid, signal: AbortSignal): Promise<void> {
    this.#count('times a server had forgotten what a watcher lacked');
    this.#compactedServers.add(uid);
    if (this.#compactedServers.size < this.#ports.size) return;
    const response = await fetch(`${this.#buildUrl(uid, 'kv')}&limit=${MAX_KEYS}`, { signal });
    if (response.status !== 200) {
      await response.text(); // frees the connection
      return;
    }
    const { instance, keys, next } = (await response.json()) as KeyListing;
    if (next !== null) throw new Error('there are too many keys for one page');
    this.notes.push({ note: 'read', upTo: instance, keys });
    this.#count('times a watcher read all keys again');
    this.#lastId = `${instance}`;
    this.#compactedServers.clear();
  }

  #buildUrl(uid: Uid, path: string): string {
    const port = this.#ports.get(uid);
    return `http://${LOOPBACK}:${port}/${path}?prefix=${encodeURIComponent(this.prefix)}`;
  }

  #count(name: (typeof WATCHER_COUNTERS)[number]): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }
}

interface KeyListing {
  readonly instance: number;
  readonly keys: readonly StoredKey[];
  readonly next: string | null;
}

function parseField(line: string): readonly [name: string, value: string] {
  const colon = line.indexOf(':');
  return [line.slice(0, colon), line.slice(colon + 2)];
}
