/**
 * `npm run bench -- --turns`: measures how long the turns (event handlers) of a large store take.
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

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { encodeDatagram } from '../../../src/beyond/datagrams.ts';
import { JournalFile } from '../../../src/beyond/shell/journal-file.ts';
import { KEEP_LINKS } from '../../../src/beyond/store/log.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Storage } from '../../../src/environment.ts';
import {
  CLUSTER,
  fill,
  InMemory,
  type Station,
  Stations,
  Stopwatch,
  syncRequest,
  UIDS,
} from './stations.ts';

const CONTROL_EVERY_MS = 5;
const CONTROL_COUNTS = 200_000;

/** Sets keys one after the other, as fast as they are answered, until it is stopped. */
class Load {
  #isOver = false;
  #number = 0;

  constructor(station: Station, keys: number) {
    const ask = () => {
      if (this.#isOver) return;
      this.#number += 1;
      const command = `add key-${this.#number % keys}-more 1`;
      station.ask(this.#number % 1_000, this.#number, command, () => setImmediate(ask));
    };
    ask();
  }

  get asked(): number {
    return this.#number;
  }

  stop(): void {
    this.#isOver = true;
  }
}

/** A fixed task that only counts, so its longest turn shows the noise from the machine. */
class Control {
  readonly watch = new Stopwatch();
  readonly #timer: NodeJS.Timeout;
  #sum = 0;

  constructor() {
    this.#timer = setInterval(() => this.watch.time(() => this.#count()), CONTROL_EVERY_MS);
  }

  #count(): void {
    for (let number = 0; number < CONTROL_COUNTS; number += 1) this.#sum ^= number;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/** The pauses for garbage collection. They belong to all three stores, which share one process. */
class Collections {
  readonly #watch = new Stopwatch();
  readonly #observer = new PerformanceObserver((list) => this.#note(list.getEntries()));

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  /** The pauses up to now. */
  get watch(): Stopwatch {
    this.#note(this.#observer.takeRecords());
    return this.#watch;
  }

  stop(): void {
    this.#observer.disconnect();
  }

  #note(pauses: readonly PerformanceEntry[]): void {
    for (const { duration } of pauses) this.#watch.add(duration);
  }
}

export interface TurnsSettings {
  readonly keys: number;
  readonly valueLength: number;
  /** Whether the stores keep journals on the disk of this machine. */
  readonly hasJournals: boolean;
}

/** Runs the benchmark, and passes each line of output to `say` as soon as it is ready. */
export async function measureTurns(
  settings: TurnsSettings,
  say: (line: string) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'paxos-turns-'));
  const storageOf = (uid: Uid) =>
    settings.hasJournals ? new JournalFile(directory, uid) : new InMemory();
  try {
    await measureWith(settings, storageOf, say);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function measureWith(
  { keys, valueLength, hasJournals }: TurnsSettings,
  storageOf: (uid: Uid) => Storage,
  say: (line: string) => void,
): Promise<void> {
  const control = new Control();
  const collections = new Collections();
  const stations = new Stations();
  const kept = hasJournals ? 'kept in journals' : 'kept in memory';
  say(`${keys} keys of ${valueLength} characters each, ${kept}; milliseconds a turn:`);
  say(`${''.padEnd(44)}${'turns'.padStart(8)}      p50    p99.9  longest`);
  const tell = (what: string, watch: Stopwatch) => say(what.padEnd(44) + watch.take());

  const keepLinks = Math.min(KEEP_LINKS, keys / 10);
  const a = stations.start('A', keys, storageOf('A'));
  const b = stations.start('B', keepLinks, storageOf('B'));
  fill(a, keys, valueLength);
  a.watch.take();
  control.watch.take();
  collections.watch.take();

  say(`B catches up by ${keys} links`);
  b.hear('A', encodeDatagram(1, syncRequest(keys + 1), CLUSTER));
  await b.until((it) => it.event === 'advance' && it.instanceNumber === keys + 1);
  tell('  A tells them', a.watch);
  tell('  B closes its instances, and takes snapshots', b.watch);
  tell('  the control', control.watch);
  tell('  collecting garbage', collections.watch);

  const load = new Load(b, keys);
  await pause(500);
  tell('B and A serve', b.watch);
  await b.until((it) => it.event === 'snapshot' && it.what === 'taken');
  tell('  B goes on, until it has taken a snapshot', b.watch);
  tell('  the control', control.watch);
  tell('  collecting garbage', collections.watch);

  const asked = load.asked;
  stations.cut('A', 'C'); // A has all links, and would send those instead of a snapshot
  const c = stations.start('C', keepLinks, storageOf('C'));
  say('C reads a snapshot, while A and B serve');
  c.hear('B', encodeDatagram(1, syncRequest(keys + 1), CLUSTER));
  await c.until((it) => it.event === 'snapshot' && it.what === 'installed');
  say(`  ${load.asked - asked} updates were answered meanwhile`);
  tell('  B gives it, and serves', b.watch);
  tell('  A serves', a.watch);
  tell('  C reads it', c.watch);
  tell('  the control', control.watch);
  tell('  collecting garbage', collections.watch);

  load.stop();
  for (const uid of UIDS) stations.stop(uid);
  control.stop();
  collections.stop();
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
