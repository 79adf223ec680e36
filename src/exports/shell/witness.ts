/**
 * The start-up poll of versions 1.1 and 1.2. Each server notes in its marker file which peers have
 * had a state. A server without a state asks its peers for such a note before it starts.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { Joined } from '../../shell/parts.ts';
import { Inquiry, type Reach } from './inquiry.ts';

/** `parts.ts` uses the numbers below these, and a message that is JSON begins with another one. */
export const QUESTION = 4;
const ANSWER = 5;

/** A server has a state from its first vote on, or soon after it has heard of one. */
const NOTE = /^([A-Z][0-9]*) has voted$/gm;

/** Sends a datagram that may be lost. */
export type Say = (to: Uid, datagram: Uint8Array) => void;

/** @deprecated Servers check storage ids instead: see `trouble/storage-ids.ts`. */
export class Witness {
  readonly #directory: string;
  readonly #uid: Uid;
  /** The servers that have had a state, and those of them that are noted on the disk. */
  readonly #voters: Set<Uid>;
  readonly #noted: Set<Uid>;
  #hasState = false;
  /** While this server asks. */
  #inquiry: Inquiry | null = null;

  /** For server `uid`, which keeps its state in this directory. */
  constructor(directory: string, uid: Uid) {
    this.#directory = directory;
    this.#uid = uid;
    this.#noted = new Set([...this.#marker.matchAll(NOTE)].map(([, voter = '']) => voter));
    this.#voters = new Set(this.#noted);
  }

  /** Whether this server has never kept a state in its directory. */
  get isNew(): boolean {
    return !['json', 'journal', 'mark'].some((end) => this.#has(end));
  }

  /** Whether this server has a state by now, so that it must never start without one again. */
  get hasState(): boolean {
    this.#hasState ||= this.#has('mark');
    return this.#hasState;
  }

  /** Notes that this server has a state, durably, before anything that it says is believed. */
  see(from: Uid): void {
    this.#voters.add(from);
    // The notes are next to the marker. Before its first save this server has none.
    if (this.#noted.size === this.#voters.size || !this.hasState) return;
    const missing = [...this.#voters].filter((uid) => !this.#noted.has(uid));
    if (!this.#append(missing.map((uid) => `\n${uid} has voted\n`).join(''))) return;
    for (const uid of missing) this.#noted.add(uid);
  }

  /** Takes a datagram from another server; null if it is neither a question nor an answer. */
  take(from: Uid, datagram: Uint8Array): Joined | null {
    const [kind, hasVoted] = datagram;
    if (kind === ANSWER) this.#inquiry?.hear(from, hasVoted === 1);
    if (kind !== QUESTION) return kind === ANSWER ? { whole: null, answer: null } : null;
    this.#inquiry?.hear(from, null);
    return { whole: null, answer: Uint8Array.of(ANSWER, Number(this.#voters.has(from))) };
  }

  /** Asks the others whether this server has voted. Returns one that says so, or null. */
  async ask(others: readonly Uid[], say: Say, reach: Omit<Reach, 'ask'>): Promise<Uid | null> {
    if (others.length === 0) return null;
    const ask = (uid: Uid) => say(uid, Uint8Array.of(QUESTION));
    const witness = await new Promise<Uid | null>((end) => {
      this.#inquiry = new Inquiry(others, { ...reach, ask }, end);
    });
    this.#inquiry = null;
    return witness;
  }

  /** The text of the marker. One that cannot be read still says that there was a state. */
  get #marker(): string {
    try {
      return fs.readFileSync(this.#path('mark'), 'latin1');
    } catch {
      return '';
    }
  }

  #path(end: string): string {
    return join(this.#directory, `${this.#uid}.${end}`);
  }

  #has(end: string): boolean {
    return fs.existsSync(this.#path(end));
  }

  /**
   * Returns false if it failed. The state is on the same disk, so the next save reports the error.
   */
  #append(text: string): boolean {
    try {
      const file = fs.openSync(this.#path('mark'), fs.constants.O_WRONLY | fs.constants.O_APPEND);
      try {
        fs.writeSync(file, text);
        fs.fsyncSync(file);
      } finally {
        fs.closeSync(file);
      }
      return true;
    } catch {
      return false;
    }
  }
}
