/**
 * `npm run bench -- --turns`: measures how long the turns of a large store take.
 *
 * During a long turn all clients wait, and a lease may expire. So a large store must work
 * incrementally when it takes, sends or loads a snapshot, or catches up. Here three stores do all
 * of that in one process. They encode and validate their datagrams, and use real timers. There are
 * no sockets, and no disks except with `--journal`. `--catch-up` measures the speed of catching up.
 *
 * Background load can interrupt a turn for many milliseconds. So a turn's duration is its elapsed
 * time or the CPU time of the whole process, whichever is less. A *control* task that only counts
 * runs alongside the stores: its longest turn shows how much noise remains. Garbage collection can
 * also pause a turn, so the number and length of those pauses get their own row. Incremental
 * collection steps between the pauses are not in that row; they count as part of the turns.
 */

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Storage } from '../../../src/environment.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { KEEP_LINKS } from '../../../src/store/log/log.ts';
import { encodeDatagram } from '../../../src/trace/all-datagrams.ts';
import {
  CLUSTER,
  fillWithKeys,
  InMemoryStorage,
  InProcessCluster,
  Stopwatch,
  syncRequest,
  type TimedStore,
  UIDS,
} from './in-process-cluster.ts';
import { progress } from './progress.ts';

const CONTROL_INTERVAL_MS = 5;
const CONTROL_ITERATIONS = 200_000;

/** Sets keys one after the other, as fast as they are answered, until it is stopped. */
class LoadGenerator {
  #isStopped = false;
  #requestCount = 0;

  constructor(store: TimedStore, keys: number) {
    const sendNext = () => {
      if (this.#isStopped) return;
      this.#requestCount += 1;
      const command = `add key-${this.#requestCount % keys}-more 1`;
      store.ask(this.#requestCount % 1_000, this.#requestCount, command, () =>
        setImmediate(sendNext),
      );
    };
    sendNext();
  }

  get requestCount(): number {
    return this.#requestCount;
  }

  stop(): void {
    this.#isStopped = true;
  }
}

/** A fixed task that only counts, so its longest turn shows the noise from the machine. */
class ControlTask {
  readonly stopwatch = new Stopwatch();
  readonly #timer: NodeJS.Timeout;
  #sum = 0;

  constructor() {
    this.#timer = setInterval(() => this.stopwatch.time(() => this.#count()), CONTROL_INTERVAL_MS);
  }

  #count(): void {
    for (let number = 0; number < CONTROL_ITERATIONS; number += 1) this.#sum ^= number;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/** The pauses for garbage collection. They belong to all three stores, which share one process. */
class GcPauses {
  readonly #stopwatch = new Stopwatch();
  readonly #observer = new PerformanceObserver((list) => this.#record(list.getEntries()));

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  /** The pauses up to now. */
  get stopwatch(): Stopwatch {
    this.#record(this.#observer.takeRecords());
    return this.#stopwatch;
  }

  stop(): void {
    this.#observer.disconnect();
  }

  #record(pauses: readonly PerformanceEntry[]): void {
    for (const { duration } of pauses) this.#stopwatch.add(duration);
  }
}

export interface TurnsSettings {
  readonly keys: number;
  readonly valueLength: number;
  /** Whether the stores keep journals on the disk of this machine. */
  readonly hasJournals: boolean;
}

/** Runs the benchmark, and passes each line of output to `print` as soon as it is ready. */
export async function measureTurns(
  settings: TurnsSettings,
  print: (line: string) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'paxos-turns-'));
  const createStorage = (uid: Uid) =>
    settings.hasJournals ? new JournalFile(directory, uid) : new InMemoryStorage();
  try {
    await runScenario(settings, createStorage, print);
  } finally {
    removeTree(directory);
  }
}

async function runScenario(
  { keys, valueLength, hasJournals }: TurnsSettings,
  createStorage: (uid: Uid) => Storage,
  print: (line: string) => void,
): Promise<void> {
  progress(`filling a store with ${keys} keys`);
  const control = new ControlTask();
  const gcPauses = new GcPauses();
  const network = new InProcessCluster();
  const storageText = hasJournals ? 'kept in journals' : 'kept in memory';
  print(`${keys} keys of ${valueLength} characters each, ${storageText}; milliseconds a turn:`);
  print(`${''.padEnd(44)}${'turns'.padStart(8)}      p50    p99.9  longest`);
  const printRow = (label: string, stopwatch: Stopwatch) =>
    print(label.padEnd(44) + stopwatch.take());

  const keepLinks = Math.min(KEEP_LINKS, keys / 10);
  const a = network.start('A', keys, createStorage('A'));
  const b = network.start('B', keepLinks, createStorage('B'));
  fillWithKeys(a, keys, valueLength);
  a.watch.take();
  control.stopwatch.take();
  gcPauses.stopwatch.take();

  print(`B catches up by ${keys} links`);
  b.hear('A', encodeDatagram(1, syncRequest(keys + 1), CLUSTER));
  await b.until((decision) => decision.event === 'advance' && decision.instanceNumber === keys + 1);
  printRow('  A tells them', a.watch);
  printRow('  B closes its instances, and takes snapshots', b.watch);
  printRow('  the control', control.stopwatch);
  printRow('  collecting garbage', gcPauses.stopwatch);

  const load = new LoadGenerator(b, keys);
  await pause(500);
  printRow('B and A serve', b.watch);
  await b.until((decision) => decision.event === 'snapshot' && decision.what === 'taken');
  printRow('  B goes on, until it has taken a snapshot', b.watch);
  printRow('  the control', control.stopwatch);
  printRow('  collecting garbage', gcPauses.stopwatch);

  const requestsBefore = load.requestCount;
  network.cut('A', 'C'); // A has all links, and would send those instead of a snapshot
  const c = network.start('C', keepLinks, createStorage('C'));
  print('C reads a snapshot, while A and B serve');
  c.hear('B', encodeDatagram(1, syncRequest(keys + 1), CLUSTER));
  await c.until((decision) => decision.event === 'snapshot' && decision.what === 'installed');
  print(`  ${load.requestCount - requestsBefore} updates were answered meanwhile`);
  printRow('  B gives it, and serves', b.watch);
  printRow('  A serves', a.watch);
  printRow('  C reads it', c.watch);
  printRow('  the control', control.stopwatch);
  printRow('  collecting garbage', gcPauses.stopwatch);

  load.stop();
  for (const uid of UIDS) network.stop(uid);
  control.stop();
  gcPauses.stop();
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
