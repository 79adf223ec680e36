/**
 * `npm run bench -- --restart`: how long a store takes to start again with a large journal. It
 * reads the journal and rebuilds its state, and serves no client until it is done.
 */
import { mkdirSync, mkdtempSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { Environment } from '../../../src/environment.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { formatTable } from '../../../src/programs/print-table.ts';
import type { ServerState } from '../../../src/state.ts';
import { keeping, StoreReplica } from '../../../src/store/replicas.ts';
import { StandaloneStore } from './long-log.ts';
import { progress } from './progress.ts';

/**
 * The journal is written only every this many updates: it gets many lines, but is built quickly.
 */
const SAVE_EVERY = 100;
const BYTES_PER_MEGABYTE = 1_000_000;

/** The contents of a store's disk. */
interface Scenario {
  readonly label: string;
  readonly keys: number;
  /** How many links the store keeps; null: the default number. */
  readonly keepLinks: number | null;
}

/** Yields the lines of the table, for stores with `size` links or keys, in `parentDirectory`. */
export function* benchRestarts(parentDirectory: string, size: number): Generator<string> {
  const sizeText = size.toLocaleString('en');
  const scenarios: readonly Scenario[] = [
    { label: `${sizeText} links kept, 1,000 keys`, keys: 1_000, keepLinks: size },
    { label: `${sizeText} keys`, keys: size, keepLinks: null },
  ];
  yield* formatTable([
    ['a store starts again with', 'journal', 'read in', 'made again in', 'together'],
    ...scenarios.map((scenario) => measure(parentDirectory, size, scenario)),
  ]);
}

function measure(
  parentDirectory: string,
  size: number,
  { label, keys, keepLinks }: Scenario,
): string[] {
  mkdirSync(parentDirectory, { recursive: true });
  const directory = mkdtempSync(join(parentDirectory, 'restart-'));
  try {
    progress(`writing a journal, and restarting from it: ${label}`);
    const links = writeJournal(directory, size, keys, keepLinks);
    const startMs = performance.now();
    const file = new JournalFile(directory, 'A');
    const state = file.load();
    const loadedAtMs = performance.now();
    const replica = new (keeping(StoreReplica, keepLinks))('A', ['A'], stubEnvironment(state));
    replica.start();
    const endMs = performance.now();
    if (replica.instanceNumber !== links + 1) throw new Error('the log was not fully replayed');
    const megabytes = statSync(file.path).size / BYTES_PER_MEGABYTE;
    return [
      label,
      `${megabytes.toFixed(1)} MB`,
      ...[loadedAtMs - startMs, endMs - loadedAtMs, endMs - startMs].map(
        (ms) => `${ms.toFixed(0)} ms`,
      ),
    ];
  } finally {
    removeTree(directory);
  }
}

/** Writes the journal of a store. Returns the number of links that the store has applied. */
function writeJournal(
  directory: string,
  links: number,
  keys: number,
  keepLinks: number | null,
): number {
  const file = new JournalFile(directory, 'A');
  const server = new StandaloneStore({ keys, keepLinks });
  for (let n = 0; n < links; n += 1) {
    server.update(n);
    if (n % SAVE_EVERY === 0) file.save(server.saved as ServerState);
  }
  server.stop();
  file.save(server.saved as ServerState);
  return server.links;
}

function stubEnvironment(state: unknown): Environment {
  return {
    clock: { now: () => 0, wallNow: () => 0, after: () => ({ cancel: () => {} }) },
    random: () => 0.5,
    messenger: { send: () => {}, reply: () => {}, canCarry: () => true },
    storage: { load: () => state, save: () => {} },
    trace: () => {},
  };
}
