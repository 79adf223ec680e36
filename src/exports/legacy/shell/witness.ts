/**
 * The bootstrap check of versions 1.1 and 1.2, which detects that a server has lost its state file.
 * Each server records in its marker file (`A.mark` for server A, next to its state file) which
 * peers have saved state. Before a server without a state file starts, it asks its peers whether
 * they have such a record of it. A server that has saved state is said to have *voted*, and a peer
 * with a record of that is a *witness*.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../../composable-paxos.ts';
import type { ReassemblyResult } from '../../../shell/net/fragmentation.ts';
import { Inquiry as BootstrapPoll, type Reach as PollNetwork } from './inquiry.ts';

/** The first byte of the question "have you seen me vote?". Datagram fragmentation uses 1 to 3. */
export const QUESTION = 4;
/** The first byte of the answer. The second byte is 1 for yes and 0 for no. */
const ANSWER = 5;

/** Matches a line like "A has voted" in the marker file, which records that A has saved state. */
const VOTER_RECORD = /^([A-Z][0-9]*) has voted$/gm;

/** A function that sends a datagram to a peer. The datagram may be lost. */
export type Say = (to: Uid, datagram: Uint8Array) => void;

/** @deprecated Servers check storage ids instead: see `trouble/storage-ids.ts`. */
export class Witness {
  readonly #directory: string;
  readonly #uid: Uid;
  /** The peers known to have saved state. */
  readonly #voters: Set<Uid>;
  /** Those of `#voters` that are recorded in the marker file. */
  readonly #recorded: Set<Uid>;
  #hasState = false;
  /** The running poll, if any. */
  #poll: BootstrapPoll | null = null;

  /** Reads the records of server `uid` from its state directory. */
  constructor(directory: string, uid: Uid) {
    this.#directory = directory;
    this.#uid = uid;
    this.#recorded = new Set(
      [...this.#markerText.matchAll(VOTER_RECORD)].map(([, voter = '']) => voter),
    );
    this.#voters = new Set(this.#recorded);
  }

  /** Whether this server has never kept a state in its directory. */
  get isNew(): boolean {
    return !['json', 'journal', 'mark'].some((extension) => this.#fileExists(extension));
  }

  /** Whether this server has saved a state. If so, it must never again start without one. */
  get hasState(): boolean {
    this.#hasState ||= this.#fileExists('mark');
    return this.#hasState;
  }

  /** Durably records that a peer has saved state. Call it before handling that peer's message. */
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
    // `hear` passes a peer's answer to the running poll.
    if (kind === ANSWER) this.#poll?.hear(from, hasVoted === 1);
    // `whole` is null, because neither datagram holds a Paxos message. The caller sends `answer` to
    // the peer unless it is null.
    if (kind !== QUESTION) return kind === ANSWER ? { whole: null, answer: null } : null;
    // A question shows that the peer is running. Tell the poll, so that it asks that peer again.
    this.#poll?.hear(from, null);
    return { whole: null, answer: Uint8Array.of(ANSWER, Number(this.#voters.has(from))) };
  }

  /**
   * Asks the peers whether this server has voted. Returns a peer that says yes, or null. `network`
   * looks up the peers' addresses.
   */
  async ask(
    peers: readonly Uid[],
    send: Say,
    network: Omit<PollNetwork, 'ask'>,
  ): Promise<Uid | null> {
    if (peers.length === 0) return null;
    const ask = (uid: Uid) => send(uid, Uint8Array.of(QUESTION));
    const witness = await new Promise<Uid | null>((resolve) => {
      this.#poll = new BootstrapPoll(peers, { ...network, ask }, resolve);
    });
    this.#poll = null;
    return witness;
  }

  /** The contents of the marker file; empty if it cannot be read. */
  get #markerText(): string {
    try {
      return fs.readFileSync(this.#path('mark'), 'latin1');
    } catch {
      return '';
    }
  }

  #path(extension: string): string {
    return join(this.#directory, `${this.#uid}.${extension}`);
  }

  #fileExists(extension: string): boolean {
    return fs.existsSync(this.#path(extension));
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
