/**
 * `Vouching`: a server votes only with a state that it can trust.
 *
 * Paxos assumes that an acceptor remembers its votes. A server cannot know that if its directory is
 * empty, or if its files may be a copy. **Such a server waits until every peer has vouched for
 * it.** It asks each peer what that peer remembers of it, and applies the rules of `storage-ids.ts`
 * to the answer. While it waits, its replica sends and receives no message, as in a partition.
 *
 * **Why every peer?** The one peer that remembers a lost vote may be the one that is down. A quorum
 * of servers that remember nothing looks exactly like a new cluster.
 *
 * **An empty directory.** A peer records a new server's id before it vouches. So every voter's id
 * is on the disk of every other founder, and any one of them refuses a second empty server of that
 * name. Only the founding needs all servers.
 *
 * **A copy** has the right id, but its *stamp* has changed. A peer that has heard a higher save
 * count refuses it. Its count stands still while it waits, so it cannot overtake that witness.
 *
 * **What stays unseen:** a state that goes back with its stamp untouched, while its witnesses are
 * down; a lost vote whose count no peer has kept; and an operator who lowers the wait by mistake.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { Clock, Storage, Timer } from '../../environment.ts';
import { isSaveCounts } from '../../fields.ts';
import type { ServerState } from '../../state.ts';
import { isRecord } from '../../validation/shapes.ts';
import { ANY_STAMP, findRecord, type IdStorage, randomId } from './id-record.ts';
import { SaveCounts } from './save-counts.ts';
import {
  type Claim,
  type Conflict,
  StorageIdCheck,
  type Voter,
  WrongStorageError,
} from './storage-ids.ts';

/** The time until a query is repeated. It doubles each time. */
const FIRST_QUERY_INTERVAL_MS = 100;
const MAX_QUERY_INTERVAL_MS = 2_000;

/**
 * A query asks "what do you remember of me?", and its report repeats the `question`, a nonce. A
 * report without one tells a server that its message was dropped because of its id.
 */
export interface StorageMessage {
  readonly type: 'storage_query' | 'storage_report';
  readonly question?: string | undefined;
  readonly storageIds: Claim;
  /** In a report: the voters that its sender knows. A copy may have missed a change of members. */
  readonly voters?: Voters | undefined;
}

/** The voters in an open instance. */
type Voters = Pick<Voter, 'uids' | 'instanceNumber'>;

/** Why a server cannot trust its state. */
export type Doubt = 'new' | 'copy';

export interface VouchingHost {
  readonly clock: Pick<Clock, 'after'>;
  /** A number from 0 up to 1. */
  random(): number;
  /** Sends a datagram, which may be lost. */
  send(to: Uid, message: StorageMessage): void;
  /** Whether a quorum is enough: this server and those that have `vouched`, without the others. */
  isQuorumEnough(doubt: Doubt, vouched: readonly Uid[], missing: readonly Uid[]): boolean;
  /** Called when the wait has ended, and the server may vote. */
  onVouched(): void;
  /** Called if a peer refuses the server while it waits. It must stop the replica, or throw. */
  onRefused(error: WrongStorageError): void;
  /** Whether the cluster has just let this server in. Its log shows that the name is new. */
  readonly isJoining: boolean;
}

export class Vouching {
  /** Whether the directory had neither a state nor an id of this server. */
  readonly isFirstStart: boolean;
  readonly #voter: Voter;
  readonly #ids: IdStorage;
  readonly #host: VouchingHost;
  readonly #counts: SaveCounts;
  readonly #check: StorageIdCheck;
  readonly #question: string;
  #doubt: Doubt | null = null;
  #hasStamped = false;
  /** The latest voters that a peer has reported, if they are later than this server's own. */
  #laterVoters: Voters | null = null;
  readonly #vouched = new Set<Uid>();
  /** The peers that were asked out of turn since the last query to all. */
  readonly #askedAgain = new Set<Uid>();
  #queryTimer: Timer | null = null;

  /** Loads the ids, and writes nothing. Throws if they are damaged. */
  constructor(voter: Voter, ids: IdStorage, host: VouchingHost) {
    this.#voter = voter;
    this.#ids = ids;
    this.#host = host;
    const found = findRecord(ids, () => host.random());
    this.isFirstStart = found.isEmpty;
    this.#counts = new SaveCounts(voter.uid);
    this.#check = new StorageIdCheck(voter, ids, this.#counts, found);
    this.#question = randomId(() => host.random());
  }

  /** Whether this server has never had a vote. */
  get isNew(): boolean {
    return this.#check.record.isNew;
  }

  /** Why the server waits; null if it does not. Known once the replica has loaded its state. */
  get doubt(): Doubt | null {
    return this.#doubt;
  }

  /** The peers whose word is missing. */
  get waitsFor(): readonly Uid[] {
    if (this.#doubt === null) return [];
    return this.#voters.uids.filter((uid) => uid !== this.#voter.uid && !this.#vouched.has(uid));
  }

  /** Whether another program has changed the stamp of a server that trusts its files. */
  get hasStampChanged(): boolean {
    const stamp = this.#ids.readStamp();
    return this.#doubt === null && stamp !== null && stamp !== this.#check.record.stamp;
  }

  get #voters(): Voters {
    return this.#laterVoters ?? this.#voter;
  }

  /** Loads the replica's state, and decides whether to trust it. */
  load(storage: Storage): unknown {
    const stored = storage.load();
    const { saves, votesFrom = 1 } = isRecord(stored) ? stored : {};
    if (isSaveCounts(saves)) this.#counts.restore(saves); // otherwise the replica refuses the state
    const { id, isNew, stamp, witness } = this.#check.record;
    if (votesFrom === null || this.#host.isJoining) return stored; // it has no vote to misuse
    if (witness !== null && witness.saves > this.#counts.own) {
      throw new WrongStorageError('old copy', witness.peer, id);
    }
    // A state from before version 2 of the record has neither a stamp nor a count.
    const hasOwnStamp = stamp === ANY_STAMP || stamp === this.#ids.readStamp();
    const isOriginal = hasOwnStamp && (stamp !== null || saves === undefined);
    if (isNew) this.#doubt = 'new';
    else if (!isOriginal) this.#doubt = 'copy';
    return stored;
  }

  /** Saves the replica's state, with the save counts. */
  save(storage: Storage, state: ServerState): void {
    this.#stampIfTrusted();
    this.#check.save(); // a state must never be found without its id
    const count = this.#counts.own + (this.#doubt === null ? 1 : 0);
    storage.save({ ...state, saves: this.#counts.toStore(count) });
    this.#counts.own = count;
    this.#check.save();
  }

  /** Begins to ask the peers, if the server must wait. Call it once the replica has started. */
  start(): void {
    this.#stampIfTrusted();
    this.#finishIfVouched();
    this.#query(FIRST_QUERY_INTERVAL_MS);
  }

  stop(): void {
    this.#queryTimer?.cancel();
  }

  /**
   * Records that these files are the server's own, so that its next start need not wait. The stamp
   * is a new one, because a tool such as `rsync` does not restore a file that equals its backup.
   */
  renewStamp(): void {
    if (this.#doubt !== null) return;
    this.#hasStamped = true;
    this.#check.save({ isNew: false, stamp: ANY_STAMP }); // a crash must not look like a copy
    this.#check.save({ stamp: this.#ids.writeStamp() });
  }

  /** Returns the claim for a message of the replica. Send none while there is a `doubt`. */
  claim(): Claim {
    this.#stampIfTrusted();
    return this.#check.claim();
  }

  /** Handles a query or a report. Throws a `WrongStorageError` if a voter must stop. */
  receive(from: Uid, { type, question, storageIds, voters }: StorageMessage): Conflict | null {
    if (type === 'storage_report') {
      if (question !== (this.#doubt === null ? undefined : this.#question)) return null;
      return this.#unlessRefused(storageIds, () => {
        const conflict = this.#check.verify(from, storageIds);
        if (conflict === null && voters && voters.instanceNumber > this.#voters.instanceNumber)
          this.#laterVoters = voters;
        // A peer that has lost its state may have been the only witness against this copy.
        const hasForgotten = storageIds.isNew === true && from in this.#check.record.peers;
        if (conflict === null && !hasForgotten) this.takeWordOf(from);
        return conflict;
      });
    }
    if (storageIds.uid !== from) return this.#check.verify(from, storageIds); // a wrong address
    const { uids, instanceNumber } = this.#voter;
    const answer = {
      storageIds: this.#check.vouchFor(storageIds),
      voters: { uids, instanceNumber },
    };
    this.#host.send(from, { type: 'storage_report', question, ...answer });
    this.askAgain(from);
    return null;
  }

  /**
   * Checks the claim of a message for the replica. Call it only while there is no `doubt`. Returns
   * why the message must be dropped, or null. Throws a `WrongStorageError` to stop the server.
   */
  admit(from: Uid, claim: Claim): Conflict | null {
    const conflict = this.#unlessRefused(claim, () => this.#check.admit(from, claim));
    if (conflict?.uid === from) {
      this.#host.send(from, { type: 'storage_report', storageIds: this.#check.claimAbout(from) });
    }
    return conflict;
  }

  /** Asks a peer at once, because it has just shown that it is running. */
  askAgain(peer: Uid): void {
    if (!this.waitsFor.includes(peer) || this.#askedAgain.has(peer)) return;
    this.#askedAgain.add(peer);
    this.#ask(peer);
  }

  /** Counts a peer as having vouched. A peer that keeps no ids has nothing to remember. */
  takeWordOf(peer: Uid): void {
    this.#vouched.add(peer);
    this.#finishIfVouched();
  }

  #query(intervalMs: number): void {
    if (this.#doubt === null) return;
    this.#askedAgain.clear();
    for (const peer of this.waitsFor) this.#ask(peer);
    const nextMs = Math.min(2 * intervalMs, MAX_QUERY_INTERVAL_MS);
    this.#queryTimer = this.#host.clock.after(intervalMs, () => this.#query(nextMs));
  }

  #ask(peer: Uid): void {
    const storageIds = this.#check.claimOfSelf();
    this.#host.send(peer, { type: 'storage_query', question: this.#question, storageIds });
  }

  #finishIfVouched(): void {
    if (this.#doubt === null) return;
    const missing = this.waitsFor;
    const vouched = [...this.#vouched];
    // The server may know no address of a later voter, so this is a quorum of its own voters.
    const { uid, uids, quorum } = this.#voter;
    const hasQuorum = uids.filter((it) => it === uid || vouched.includes(it)).length >= quorum;
    const isEnough = hasQuorum && this.#host.isQuorumEnough(this.#doubt, vouched, missing);
    if (missing.length > 0 && !isEnough) return;
    this.#doubt = null;
    this.stop();
    this.#stampIfTrusted();
    this.#host.onVouched();
  }

  #stampIfTrusted(): void {
    if (!this.#hasStamped) this.renewStamp();
  }

  /** Runs a check. A voter that is refused as an old copy notes that, so that it stays stopped. */
  #unlessRefused({ uid: peer, saves }: Claim, check: () => Conflict | null): Conflict | null {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof WrongStorageError)) throw error;
      if (this.#doubt !== null) {
        this.stop();
        error.mayHaveVoted = false;
        this.#host.onRefused(error);
        return null;
      }
      const witness = { peer, saves: saves[this.#voter.uid] ?? 0 };
      if (error.problem === 'old copy') this.#check.save({ witness });
      throw error;
    }
  }
}
