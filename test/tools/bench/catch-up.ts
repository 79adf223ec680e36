/**
 * `npm run bench -- --catch-up --delay 20`: measures how fast a store catches up, from links and
 * from a snapshot, at a given network delay.
 *
 * A store that requests each datagram only after the previous one has arrived waits a round trip
 * each time, whatever the bandwidth. So each method is measured twice: with one datagram in flight,
 * and with the store's default window.
 */
import { performance } from 'node:perf_hooks';
import type { Uid } from '../../../src/composable-paxos.ts';
import { formatTable } from '../../../src/programs/print-table.ts';
import { fillWithKeys, InMemoryStorage, InProcessCluster } from './in-process-cluster.ts';
import { progress } from './progress.ts';

const BYTES_PER_MEGABYTE = 1_000_000;

export interface CatchUpSettings {
  readonly keys: number;
  readonly valueLength: number;
  /** The delay of each datagram. */
  readonly delayMs: number;
}

/** Runs the benchmark, and yields the lines of its table. */
export async function* benchCatchUp(settings: CatchUpSettings): AsyncGenerator<string> {
  const { keys, valueLength, delayMs } = settings;
  const keysText = keys.toLocaleString('en');
  yield `${keysText} keys of ${valueLength} characters, ${delayMs} ms from one server to another:`;
  const rows = [['a store catches up', 'MB', 's', 'MB/s', 'beside one', 'longest turn']];
  for (const method of ['links', 'a snapshot'] as const) {
    const stopAndWait = await measure(settings, method, 1);
    const windowed = await measure(settings, method, null);
    const speedup = stopAndWait.seconds / windowed.seconds;
    rows.push([
      `by ${method}, one datagram at a time`,
      ...stopAndWait.cells,
      '',
      stopAndWait.longest,
    ]);
    rows.push([`by ${method}`, ...windowed.cells, `${speedup.toFixed(1)} times`, windowed.longest]);
  }
  yield* formatTable(rows);
}

async function measure(
  { keys, valueLength, delayMs }: CatchUpSettings,
  method: 'links' | 'a snapshot',
  window: number | null,
) {
  progress(`catching up by ${method}${window === 1 ? ', one datagram at a time' : ''}`);
  const network = new InProcessCluster(delayMs);
  const start = (uid: Uid, keepLinks: number) =>
    network.start(uid, keepLinks, new InMemoryStorage(), window);
  // A store that keeps half of the links takes a snapshot at the last one.
  const source = start('A', method === 'links' ? keys : keys / 2);
  const snapshotReady =
    method === 'links' ||
    source.until((decision) => decision.event === 'snapshot' && decision.what === 'taken');
  fillWithKeys(source, keys, valueLength);
  await snapshotReady;
  const startMs = performance.now();
  const laggingStore = start('B', keys); // it requests the links on its own
  await laggingStore.until(
    (decision) => decision.event === 'advance' && decision.instanceNumber === keys + 1,
  );
  const seconds = (performance.now() - startMs) / 1_000;
  const megabytes = network.bytesTo('B') / BYTES_PER_MEGABYTE;
  const { longestMs } = laggingStore.watch;
  for (const uid of ['A', 'B']) network.stop(uid);
  const cells = [megabytes, seconds, megabytes / seconds].map((figure) => figure.toFixed(2));
  return { seconds, cells, longest: `${longestMs.toFixed(1)} ms` };
}
