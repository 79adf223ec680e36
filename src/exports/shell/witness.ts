/**
 * The bootstrap check of versions 1.1 and 1.2, which detects a lost state. Each server records in
 * its marker file (`A.mark` for server A, next to its state) which peers have had a state. Before a
 * server without a state starts, it asks its peers whether they have such a record of it.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { ReassemblyResult } from '../../shell/net/fragmentation.ts';
import { Inquiry, type Reach } from './inquiry.ts';

/** The first byte of a question. Fragmentation uses 1 to 3, and a JSON message begins with `{`. */
export const QUESTION = 4;
const ANSWER = 5;

/**
 * A record in the marker file. A server has a state once it votes, or soon after it sees a vote.
 */
const VOTER_RECORD = /^([A-Z][0-9]*) has voted$/gm;

/** Sends a datagram that may be lost. */
export type Say = (to: Uid, datagram: Uint8Array) => void;

/** @deprecated Servers check storage ids instead: see `trouble/storage-ids.ts`. */
export class Witness {
  readonly #directory: string;
  readonly #uid: Uid;
  /** The peers known to have had a state. `#recorded` has those that are recorded on disk. */
  readonly #voters: Set<Uid>;
  readonly #recorded: Set<Uid>;
  #hasState = false;
  /** The running poll, if any. */
  #poll: Inquiry | null = null;

  /** Reads the records of server `uid` from its state directory. */
  constructor(directory: string, uid: Uid) {
    this.#directory = directory;
    this.#uid = uid;
    this.#recorded = new Set(
      [...this.#marker.matchAll(VOTER_RECORD)].map(([, voter = '']) => voter),
    );
    this.#voters = new Set(this.#recorded);
  }

  /** Whether this server has never kept a state in its directory. */
  get isNew(): boolean {
    return !['json', 'journal', 'mark'].some((end) => this.#has(end));
  }

  /** Whether this server has saved a state. If so, it must never again start without one. */
  get hasState(): boolean {
    this.#hasState ||= this.#has('mark');
    return this.#hasState;
  }

  /** Durably records that a peer has a state. Call it before handling that peer's message. */
  see(from: Uid): void {
    this.#voters.add(from);
    // The records go into the marker file, which does not exist before the first save.
    if (this.#recorded.size === this.#voters.size || !this.hasState) return;
    const missing = [...this.#voters].filter((uid) => !this.#recorded.has(uid));
    if (!this.#append(missing.map((uid) => `\n${uid} has voted\n`).join(''))) return;
    for (const uid of missing) this.#recorded.add(uid);
  }

  /** Handles a peer's datagram. Returns null if it is neither a question nor an answer. */
  take(from: Uid, datagram: Uint8Array): ReassemblyResult | null {
    const [kind, hasVoted] = datagram;
    if (kind === ANSWER) this.#poll?.hear(from, hasVoted === 1);
    // `whole` is a message for the replica, of which there is none here. `answer` is sent back.
    if (kind !== QUESTION) return kind === ANSWER ? { whole: null, answer: null } : null;
    this.#poll?.hear(from, null);
    return { whole: null, answer: Uint8Array.of(ANSWER, Number(this.#voters.has(from))) };
  }

  /** Asks the others whether this server has voted. Returns one that says so, or null. */
  async ask(peers: readonly Uid[], send: Say, network: Omit<Reach, 'ask'>): Promise<Uid | null> {
    if (peers.length === 0) return null;
    const ask = (uid: Uid) => send(uid, Uint8Array.of(QUESTION));
    const witness = await new Promise<Uid | null>((end) => {
      this.#poll = new Inquiry(peers, { ...network, ask }, end);
    });
    this.#poll = null;
    return witness;
  }

  /** The contents of the marker file; empty if it cannot be read. `isNew` needs only its name. */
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
   * Appends to the marker file and fsyncs it. Returns false on failure. The state is on the same
   * disk, so the next save reports the error.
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
