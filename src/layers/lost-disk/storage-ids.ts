/**
 * Storage ids: they let a server's peers tell whether it still has the state with which it voted.
 *
 * Each server draws a random *storage id* at its first start. Every datagram between servers
 * carries a `Claim`: the sender's name and id, the ids that the sender has recorded for the other
 * voters, and the save counts of `save-counts.ts`. The receiver checks the claim before its replica
 * sees the message:
 *
 *   1. If the sender's id is not the one recorded for it, the message is dropped.
 *   2. If the claim lists another id for the receiver, or a higher save count, the receiver stops.
 *   3. If the claim and the receiver's record differ on a third server's id, the message is
 *      dropped.
 *   4. Otherwise the receiver records all new ids, durably, and only then lets its replica handle
 *      the message, for example count it as a vote.
 *
 * These rules act only when a server meets a peer that remembers it. `vouching.ts` makes a server
 * with a doubtful state meet all its peers before it votes.
 *
 * **Replacing an id.** A server that may not vote yet sends no id. A server that has rejoined (see
 * `rejoin-strategy.ts`) votes only in instances that are later than all its earlier votes. Its new
 * id is the number of the first instance in which it may vote. That number grows with each rejoin,
 * so every server can tell that this id replaces the earlier ones. Rule 3 therefore drops no
 * message if one of the two ids is newer.
 *
 * A peer that sends no claim, such as a server that a reader has written, is not checked.
 */

import type { Uid } from '../../composable-paxos.ts';
import { REASON } from '../../reasons.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import {
  generationOf,
  type IdRecord,
  type IdStorage,
  isNewerId,
  type StorageId,
  type StorageIds,
  UNKNOWN_ID,
} from './id-record.ts';
import type { SaveCounts } from './save-counts.ts';

/** What a datagram says about storage ids. `IdRecord` explains the optional fields. */
export interface Claim {
  readonly uid: Uid;
  /** Null if the sender has no vote. */
  readonly id: StorageId | null;
  readonly peers: StorageIds;
  /** The save counts of the sender and of its `peers`. A missing count is 0. */
  readonly saves: Readonly<Record<Uid, number>>;
  /** Also set while the sender begins to rejoin: it remembers as little as a new server. */
  readonly isNew?: boolean;
  readonly predatesId?: boolean;
  readonly olderPeers?: readonly Uid[];
}

/** What the check needs to know of a replica. */
export interface Voter {
  readonly uid: Uid;
  readonly uids: readonly Uid[];
  readonly quorum: number;
  readonly isAllowedToVote: boolean;
  readonly votesFrom: number | null;
  readonly instanceNumber: number;
}

/** The reason to drop a message. */
export interface Conflict {
  /** The server that has had two states; null if the message has the wrong sender. */
  readonly uid: Uid | null;
  /** The explanation for the operator. */
  readonly why: string;
}

const STORAGE_PROBLEMS = {
  /** The server is new, but its peer knows an earlier server of this name. */
  empty: `it began with an empty directory, but PEER ${REASON.remembersState}`,
  'old copy': 'its state is an old copy: PEER has seen a later one',
  'other state': "this server's state was lost or replaced: PEER knows it by another storage id",
  replaced: 'its state is outdated: PEER knows that it has rejoined with other files since',
  'missing id': 'its state may be intact, but its storage id was missing: PEER knows it by another',
};
export type StorageProblem = keyof typeof STORAGE_PROBLEMS;

/** Stops a server because a peer remembers votes that its state may lack. */
export class WrongStorageError extends FatalStateError {
  readonly problem: StorageProblem;
  readonly peer: Uid;
  /** The id that `peer` has recorded for this server. */
  readonly recordedId: StorageId;
  /** False if the server was still waiting. Otherwise there may be two histories. */
  mayHaveVoted = true;

  constructor(problem: StorageProblem, peer: Uid, recordedId: StorageId) {
    super(STORAGE_PROBLEMS[problem].replace('PEER', peer));
    this.problem = problem;
    this.peer = peer;
    this.recordedId = recordedId;
  }
}

/** Applies the four rules above for one server, and keeps its `IdRecord`. */
export class StorageIdCheck {
  readonly #voter: Voter;
  readonly #storage: IdStorage;
  readonly #counts: SaveCounts;
  #record: IdRecord;
  #isSaved: boolean;
  /** The peers that reject this server's id, and whose ids this server rejects too. */
  readonly #mutuallyRefusing = new Set<Uid>();

  constructor(
    voter: Voter,
    storage: IdStorage,
    counts: SaveCounts,
    { record, isSaved }: { readonly record: IdRecord; readonly isSaved: boolean },
  ) {
    this.#voter = voter;
    this.#storage = storage;
    this.#counts = counts;
    this.#record = record;
    this.#isSaved = isSaved;
  }

  get record(): IdRecord {
    return this.#record;
  }

  /** Changes the record, and returns once it is on disk. With no change, it saves what is due. */
  save(change?: Partial<IdRecord>): void {
    if (change !== undefined) this.#update(change);
    if (!this.#record.hasState && this.#storage.hasState) this.#update({ hasState: true });
    if (this.#isSaved) return;
    if (this.#record.hasState) this.#storage.copy?.save(this.#record);
    this.#storage.save(this.#record);
    this.#isSaved = true;
  }

  /** Returns the claim for an outgoing message. */
  claim(): Claim {
    const { uids, isAllowedToVote } = this.#voter;
    const recorded = Object.entries(this.#record.peers).filter(([uid]) => uids.includes(uid));
    return this.#claimOf(isAllowedToVote ? this.#id : null, recorded);
  }

  /** Returns the claim with which this server asks its peers to vouch for it. */
  claimOfSelf(): Claim {
    return this.#claimOf(this.#id, []);
  }

  /** Returns a claim that tells `peer` what this server has recorded of it. */
  claimAbout(peer: Uid, recorded = this.#record.peers[peer]): Claim {
    const hasVote = this.#voter.isAllowedToVote && !this.#record.isNew;
    return this.#claimOf(hasVote ? this.#id : null, recorded ? [[peer, recorded]] : []);
  }

  /**
   * Answers a peer's `claimOfSelf`. If the peer is new, and no earlier one of its name is known,
   * first records its id, so that the next empty server of that name is refused.
   */
  vouchFor({ uid, id, isNew }: Claim): Claim {
    const { peers, newPeers } = this.#record;
    if (!isNew || id === null || uid in peers) return this.claimAbout(uid);
    if (!(uid in newPeers)) this.save({ newPeers: { ...newPeers, [uid]: id } });
    return this.claimAbout(uid, newPeers[uid] === id ? undefined : newPeers[uid]);
  }

  /**
   * Applies all four rules to a message. Returns null if the replica may handle it. Otherwise
   * returns the conflict. If that is about the sender's id, the caller must send `claimAbout(from)`
   * to the sender. Throws a `WrongStorageError` if this server must stop (rule 2).
   */
  admit(from: Uid, claim: Claim): Conflict | null {
    const conflict = this.verify(from, claim) ?? this.#conflictAboutOthers(claim);
    if (conflict !== null) return conflict;

    if (claim.id !== null) this.#learn(from, claim.id, claim);
    for (const [uid, id] of Object.entries(claim.peers)) {
      // Only a server's own claim can replace `UNKNOWN_ID`, never the report of a third server.
      const needsOwnClaim = id === UNKNOWN_ID || this.#record.peers[uid] === UNKNOWN_ID;
      if (uid !== this.#voter.uid && !needsOwnClaim) this.#learn(uid, id, claim);
    }
    this.save();
    return null;
  }

  /** Applies rules 1 and 2 to a claim, and records nothing. Throws a `WrongStorageError`. */
  verify(from: Uid, claim: Claim): Conflict | null {
    if (claim.uid !== from) {
      return {
        uid: null,
        why:
          `a message from the address of ${from} names ${claim.uid} as its sender: ` +
          'check the addresses of the cluster',
      };
    }
    const refusal = this.#refusalIn(claim);
    if (acceptsId(claim, this.#voter.uid, this.#record.peers[from])) {
      if (refusal !== null) throw refusal;
      this.#mutuallyRefusing.delete(from);
      return null;
    }
    // Two servers that refuse each other come from different clusters with the same server names.
    // One stray server must not stop the others, so this server stops only when it is in such a
    // conflict with a quorum of servers.
    if (refusal !== null && this.#mutuallyRefusing.add(from).size >= this.#voter.quorum) {
      throw refusal;
    }
    return {
      uid: from,
      why: `${from} has voted before with another state: its storage id has changed`,
    };
  }

  /** The id under which this server votes, or will vote; null until a rejoin has decided it. */
  get #id(): StorageId | null {
    const { votesFrom } = this.#voter;
    if (votesFrom === null) return null;
    return votesFrom === 1 ? this.#record.id : `r${votesFrom}`;
  }

  #claimOf(id: StorageId | null, recorded: readonly (readonly [Uid, StorageId])[]): Claim {
    this.save(); // a peer may record the id, so it must survive a crash here
    const { uid, votesFrom } = this.#voter;
    const { predatesId, olderPeers } = this.#record;
    const isNew = this.#record.isNew || votesFrom === null;
    const saves = { [uid]: this.#counts.own };
    for (const [peer, peerId] of recorded) saves[peer] = this.#counts.of(peer, peerId);
    return {
      uid,
      id,
      peers: Object.fromEntries(recorded),
      saves,
      ...(isNew && { isNew }),
      ...(predatesId && { predatesId }),
      ...(olderPeers.length > 0 && { olderPeers }),
    };
  }

  /** Applies rule 2. Returns null if the claim agrees with this server's state. */
  #refusalIn({ uid: peer, peers, saves }: Claim): WrongStorageError | null {
    const { uid } = this.#voter;
    const { isNew, predatesId, olderPeers } = this.#record;
    const id = this.#id;
    const recorded = peers[uid];
    if (id === null || recorded === undefined) return null;
    if (isNew) return new WrongStorageError('empty', peer, recorded);
    if (recorded === id) {
      const isLatest = (saves[uid] ?? 0) <= this.#counts.own;
      return isLatest ? null : new WrongStorageError('old copy', peer, recorded);
    }
    if (acceptsId({ id, predatesId, olderPeers }, peer, recorded)) return null;
    if (generationOf(recorded) > generationOf(id))
      return new WrongStorageError('replaced', peer, recorded);
    // After a rejoin, the peer knows a later state than this one.
    const mayBeSameState = predatesId && recorded !== UNKNOWN_ID && generationOf(recorded) === 1;
    return new WrongStorageError(mayBeSameState ? 'missing id' : 'other state', peer, recorded);
  }

  /** Applies rule 3. Returns null if the claim agrees with the ids recorded for third servers. */
  #conflictAboutOthers({ peers }: Claim): Conflict | null {
    for (const [uid, claimedId] of Object.entries(peers)) {
      const recordedId = this.#record.peers[uid] ?? claimedId;
      if (recordedId === claimedId || recordedId === UNKNOWN_ID || claimedId === UNKNOWN_ID)
        continue;
      if (generationOf(recordedId) !== generationOf(claimedId)) continue;
      return { uid, why: `it knows ${uid} with a different state than I do, so I ignore it` };
    }
    return null;
  }

  /** Notes the id and the save count of a peer, unless a newer id is known. */
  #learn(uid: Uid, id: StorageId, { saves }: Claim): void {
    if (isNewerId(id, this.#record.peers[uid])) {
      const { [uid]: _, ...newPeers } = this.#record.newPeers;
      this.#update({ peers: { ...this.#record.peers, [uid]: id }, newPeers });
    }
    if (this.#record.peers[uid] === id) this.#counts.hear(uid, id, saves[uid] ?? 0);
  }

  #update(change: Partial<IdRecord>): void {
    this.#record = { ...this.#record, ...change };
    this.#isSaved = false;
  }
}

/** Returns whether the server `recorder`, which has `recorded` an id for a peer, accepts its id. */
function acceptsId(
  { id, predatesId, olderPeers }: Pick<Claim, 'id' | 'predatesId' | 'olderPeers'>,
  recorder: Uid,
  recorded: StorageId | undefined,
): boolean {
  if (id === null || recorded === undefined || recorded === id) return true;
  if (generationOf(id) > generationOf(recorded)) return true;
  // With no id to compare, the claim must show why `recorder` has none for this state.
  return recorded === UNKNOWN_ID && Boolean(predatesId || olderPeers?.includes(recorder));
}
