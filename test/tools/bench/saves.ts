/**
 * Compares the cost of a save in a JSON file, which is rewritten whole, and in a journal, which
 * appends a line. The measurements are interleaved, and save the states of a server that accepts
 * one update after another: either a replica of part I, or a store with a long log.
 */

import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { type ChainState, EMPTY_CHAIN, type Link } from '../../../src/chain.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import type { ServerState } from '../../../src/state.ts';
import { KEEP_LINKS } from '../../../src/store/log/log.ts';
import { applyLink } from '../../../src/store/messages/links.ts';
import { progress } from './progress.ts';

const SLICES = 10;
/** Journal saves are much faster, so this many are measured for each save of the JSON file. */
const JOURNAL_SAVES_PER_FILE_SAVE = 10;
const CLIENTS = 100;

const SUBJECTS = {
  replica: 'a replica of part I',
  store: `a store with ${KEEP_LINKS.toLocaleString('en')} links`,
} as const;
type Subject = keyof typeof SUBJECTS;

/** Generates the successive states that a server would save. */
class StateGenerator {
  readonly #isStore: boolean;
  #chain: ChainState = EMPTY_CHAIN;
  #instanceNumber = 1;
  #links: Link[] = [];

  constructor(subject: Subject) {
    this.#isStore = subject === 'store';
    while (this.#instanceNumber <= (this.#isStore ? KEEP_LINKS : CLIENTS)) this.next();
  }

  /** Returns the next state, in which the previous link is chosen and a new one is accepted. */
  next(): ServerState {
    const instanceNumber = this.#instanceNumber;
    const client = (instanceNumber % CLIENTS).toString(16).padStart(16, '0');
    const request = `${client}-1-${instanceNumber}`;
    const update = `set key${instanceNumber % 1_000} "value ${instanceNumber}"`;
    const link = { update, id: `A-01234567-${instanceNumber}`, request };
    this.#chain = applyLink(this.#chain, link, instanceNumber);
    this.#instanceNumber += 1;
    this.#links = [...this.#links, link].slice(-KEEP_LINKS);
    const id = { number: 1, uid: 'A' };
    const state: ServerState = {
      uid: 'A',
      members: ['A', 'B', 'C'],
      instanceNumber,
      votesFrom: 1,
      ...this.#chain,
      promisedId: id,
      acceptedId: id,
      acceptedValue: link,
    };
    return this.#isStore ? { ...state, kept: this.#storeData() } : state;
  }

  #storeData(): object {
    return {
      snapshot: SNAPSHOT,
      first: this.#instanceNumber - this.#links.length,
      links: this.#links,
    };
  }
}

const SNAPSHOT = { instanceNumber: 1, chain: EMPTY_CHAIN, state: null };

/**
 * Measures saves per second in `parentDirectory`, with `count` JSON saves. Returns a table's lines.
 */
export function benchSaves(parentDirectory: string, count: number): string[] {
  mkdirSync(parentDirectory, { recursive: true });
  const directory = mkdtempSync(join(parentDirectory, 'saves-'));
  try {
    const rows = (Object.keys(SUBJECTS) as Subject[]).map((subject) => {
      progress(`saving the state of ${SUBJECTS[subject]}`);
      const perSecond = measure(join(directory, subject), subject, count);
      return formatRow(SUBJECTS[subject], [
        perSecond.file.toFixed(0),
        perSecond.journal.toFixed(0),
        (perSecond.journal / perSecond.file).toFixed(1),
      ]);
    });
    return [formatRow('saves a second', ['JSON file', 'journal', 'times as many']), ...rows];
  } finally {
    removeTree(directory);
  }
}

function formatRow(name: string, cells: readonly string[]): string {
  return name.padEnd(32) + cells.map((cell) => cell.padStart(15)).join('');
}

function measure(directory: string, subject: Subject, count: number) {
  const states = new StateGenerator(subject);
  const file = new JsonStateFile(join(directory, 'file'), 'A');
  const journal = new JournalFile(join(directory, 'journal'), 'A');
  const totalMs = { file: 0, journal: 0 };
  const saves = Math.ceil(count / SLICES);
  // Warm up both kinds of file without measuring.
  timeSaves(states, file, saves);
  timeSaves(states, journal, saves);
  for (let slice = 0; slice < SLICES; slice += 1) {
    totalMs.file += timeSaves(states, file, saves);
    totalMs.journal += timeSaves(states, journal, JOURNAL_SAVES_PER_FILE_SAVE * saves);
  }
  const perSecond = (savesPerSlice: number, ms: number) => (1_000 * SLICES * savesPerSlice) / ms;
  return {
    file: perSecond(saves, totalMs.file),
    journal: perSecond(JOURNAL_SAVES_PER_FILE_SAVE * saves, totalMs.journal),
  };
}

/** Returns the milliseconds that `count` saves take, without the time to build the states. */
function timeSaves(
  states: StateGenerator,
  file: Pick<JsonStateFile, 'save'>,
  count: number,
): number {
  let tookMs = 0;
  for (let n = 0; n < count; n += 1) {
    const state = states.next();
    const startMs = performance.now();
    file.save(state);
    tookMs += performance.now() - startMs;
  }
  return tookMs;
}
