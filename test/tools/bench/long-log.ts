/**
 * Measures whether an update gets more expensive as a store's log grows; it must not. One server
 * runs alone in this process, with storage that takes no time.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Environment } from '../../../src/environment.ts';
import { TimerQueue } from '../../../src/simulator/world/timer-queue.ts';
import type { ServerState } from '../../../src/state.ts';
import { keeping, StoreReplica } from '../../../src/store/replicas.ts';
import { progress } from './progress.ts';
import { median, quantile } from './report.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const KEYS = 1_000;
const CLIENTS = 50;
/** Virtual time must advance, so that cancelled timers leave the queue. */
const MS_BETWEEN_UPDATES = 1;

/** The cost of the updates in one slice. */
interface SliceCost {
  readonly cpuPerUpdateUs: number;
  /** The 99th percentile of an update's elapsed time, in microseconds. */
  readonly p99Us: number;
}

const SHORT_LOG_LINKS = 1_000;
const LINKS_PER_SLICE = 1_000;
const MAX_SLICES = 40;

/**
 * Grows a log to `links` links, and compares its update cost with that of logs of a thousand links.
 * The measurements are interleaved, so that background load slows both. Yields the lines to print.
 */
export function* benchLongLog(links: number): Generator<string> {
  progress(`building a log of ${links} links`);
  storeWithLinks(20 * SHORT_LOG_LINKS); // warm up the JIT compiler
  const longStore = new StandaloneStore();
  for (let nextReportAt = SHORT_LOG_LINKS; longStore.links < links; ) {
    longStore.update(longStore.links);
    if (longStore.links < nextReportAt) continue;
    yield `${formatHeapUsage()} at ${String(nextReportAt).padStart(9)} links`;
    nextReportAt *= 10;
  }
  const longCosts: SliceCost[] = [];
  const shortCosts: SliceCost[] = [];
  // Each slice adds links to the long log, which must not more than double.
  for (let n = 0; n < Math.min(MAX_SLICES, links / LINKS_PER_SLICE); n += 1) {
    const shortStore = storeWithLinks(SHORT_LOG_LINKS);
    const measureShort = () => shortCosts.push(measureSlice(shortStore, shortStore.links));
    if (n % 2 === 0) measureShort();
    longCosts.push(measureSlice(longStore, longStore.links));
    if (n % 2 === 1) measureShort();
  }
  const medianCpuUs = (slices: readonly SliceCost[]) =>
    median(slices.map((cost) => cost.cpuPerUpdateUs));
  const medianP99Us = (slices: readonly SliceCost[]) => median(slices.map((cost) => cost.p99Us));
  const formatRow = (linkCount: number, slices: readonly SliceCost[]) => {
    const cpuText = `${medianCpuUs(slices).toFixed(1).padStart(6)} µs of CPU time`;
    const p99Text = `99 % within ${medianP99Us(slices).toFixed(0)} µs`;
    return `one update after ${String(linkCount).padStart(9)} links ${cpuText}, ${p99Text}`;
  };
  yield formatRow(SHORT_LOG_LINKS, shortCosts);
  yield formatRow(links, longCosts);
  const ratio = median(
    longCosts.map((cost, n) => cost.cpuPerUpdateUs / cpuUsOrZero(shortCosts[n])),
  );
  const label = `CPU time after ${links} links / after ${SHORT_LOG_LINKS}`;
  yield `${label}: ${ratio.toFixed(2)}`;
}

function cpuUsOrZero(cost: SliceCost | undefined): number {
  return cost?.cpuPerUpdateUs ?? 0;
}

function storeWithLinks(links: number): StandaloneStore {
  const store = new StandaloneStore();
  while (store.links < links) store.update(store.links);
  return store;
}

/** Measures the next `LINKS_PER_SLICE` updates of a store. */
function measureSlice(store: StandaloneStore, from: number): SliceCost {
  const latenciesUs: number[] = [];
  const cpuBefore = process.cpuUsage();
  for (let n = from; n < from + LINKS_PER_SLICE; n += 1) {
    const startMs = performance.now();
    store.update(n);
    latenciesUs.push(1_000 * (performance.now() - startMs));
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  const sorted = latenciesUs.toSorted((a, b) => a - b);
  return { cpuPerUpdateUs: (user + system) / LINKS_PER_SLICE, p99Us: quantile(sorted, 0.99) };
}

function formatHeapUsage(): string {
  collectGarbage();
  return `${(process.memoryUsage().heapUsed / 1_000_000).toFixed(1).padStart(6)} MB in use`;
}

/** A store that runs alone in this process. `saved` is its latest state. */
export class StandaloneStore {
  readonly #timers = new TimerQueue();
  readonly #replica: StoreReplica;
  readonly #keys: number;
  #nowMs = 0;
  #replyCount = 0;
  saved: ServerState | null = null;

  constructor({
    keys = KEYS,
    keepLinks = null,
  }: { keys?: number; keepLinks?: number | null } = {}) {
    this.#keys = keys;
    const environment: Environment = {
      clock: {
        now: () => this.#nowMs,
        wallNow: () => this.#nowMs,
        after: (delayMs, callback) => {
          const entry = this.#timers.add(this.#nowMs + delayMs, callback);
          return {
            cancel: () => {
              entry.act = null;
            },
          };
        },
      },
      random: () => 0.5,
      messenger: {
        send: () => {},
        reply: () => {
          this.#replyCount += 1;
        },
        canCarry: () => true,
      },
      storage: {
        load: () => null,
        save: (state) => {
          this.saved = state;
        },
      },
      trace: () => {},
    };
    this.#replica = new (keeping(StoreReplica, keepLinks))('A', ['A'], environment);
    this.#replica.start();
  }

  get links(): number {
    return this.#replica.instanceNumber - 1;
  }

  /** Stops the replica, which also saves the chosen links. */
  stop(): void {
    this.#replica.stop();
  }

  /** Runs one update, from its request to its reply. */
  update(n: number): void {
    const client = (n % CLIENTS).toString(16).padStart(16, '0');
    const requestId = `${client}-1-${Math.floor(n / CLIENTS) + 1}`;
    const value = `set key-${n % this.#keys} value-${n}`;
    const repliesBefore = this.#replyCount;
    this.#replica.receiveFromClient('client', { type: 'request', requestId, value });
    while (this.#replyCount === repliesBefore) this.#runNextTimer();
    this.#nowMs += MS_BETWEEN_UPDATES;
    while (this.#timers.nextAtMs <= this.#nowMs) this.#runNextTimer();
  }

  #runNextTimer(): void {
    const entry = this.#timers.pop();
    if (entry === undefined) throw new Error('no events are left, and no server has answered');
    this.#nowMs = Math.max(this.#nowMs, entry.atMs);
    entry.act?.();
  }
}
