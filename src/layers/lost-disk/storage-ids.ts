/**
 * Storage ids: they let a server's peers tell whether it still has the state with which it voted.
 *
 * Each server draws a random *storage id* at its first start. Every datagram between servers
 * carries a `Claim`: the sender's name and id, the ids that the sender has recorded for the other
 * voters, and for each of these servers its count of saves and of moves. The receiver checks the
 * claim before its replica sees the message:
 *
 *   1. If the sender's id is not the one recorded for it, or if the sender has made fewer moves,
 *      the message is dropped.
 *   2. If the claim lists another id for the receiver, or a higher count, the receiver stops.
 *   3. If the claim and the receiver's record differ on a third server's id, the message is
 *      dropped.
 *   4. Otherwise the receiver records all new ids and moves, durably, and only then lets its
 *      replica handle the message, for example count it as a vote.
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
import { FatalStateError } from '../../validation/cluster-check.ts';
import {
  type Counts,
  generationOf,
  type IdRecord,
  type StorageId,
  type StorageIds,
} from './id-record.ts';
import type { SaveCounts } from './save-counts.ts';
import type { StampedState } from './stamped-state.ts';

/** What a datagram says about storage ids. */
export interface Claim {
  readonly uid: Uid;
  /** Null if the sender has no vote. */
  readonly id: StorageId | null;
  readonly peers: StorageIds;
  /** The save counts of the sender and of its `peers`. */
  readonly saves: Counts;
  /** How often the sender and its `peers` have moved. It is left out if none of them has. */
  readonly moves?: Counts;
  /** Also set while the sender begins to rejoin: it remembers as little as a new server. */
  readonly isNew?: boolean;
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

/** The voters in an open instance. */
export type Voters = Pick<Voter, 'uids' | 'instanceNumber'>;

/** The part of a waiting server's claim on which the answer depends. */
export type Asker = Pick<Claim, 'uid' | 'id' | 'isNew'>;

/** All that a server remembers of storage ids, in its process or in its files. */
export interface Memory extends Pick<Claim, 'uid' | 'id'>, Pick<Voter, 'votesFrom'> {
  readonly record: IdRecord;
  readonly counts: SaveCounts;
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
  empty: 'it began with an empty directory, but WITNESS remembers an earlier state of it',
  'old copy': 'its state is an old copy: WITNESS has seen a later one',
  'left behind': 'its state is outdated: WITNESS knows that it has run from a later copy since',
  'other state': "this server's state was lost or replaced: WITNESS knows it by another storage id",
  replaced: 'its state is outdated: WITNESS knows that it has rejoined with other files since',
};
export type StorageProblem = keyof typeof STORAGE_PROBLEMS;

/** Stops a server because a witness remembers votes that its state may lack. */
export class WrongStorageError extends FatalStateError {
  readonly problem: StorageProblem;
  /** A peer's name, or words for the server's own record. */
  readonly witness: string;
  /** False if the server was still waiting. Otherwise there may be two histories. */
  mayHaveVoted: boolean;

  constructor(problem: StorageProblem, witness: string, mayHaveVoted = true) {
    super(STORAGE_PROBLEMS[problem].replace('WITNESS', witness));
    this.problem = problem;
    this.witness = witness;
    this.mayHaveVoted = mayHaveVoted;
  }
}

/** Applies the four rules above for one server. */
export class StorageIdCheck {
  readonly #voter: Voter;
  readonly #state: StampedState;
  /** The peers that reject this server's id, and whose ids this server rejects too. */
  readonly #mutuallyRefusing = new Set<Uid>();

  constructor(voter: Voter, state: StampedState) {
    this.#voter = voter;
    this.#state = state;
  }

  /** The id under which this server votes, or will vote; null until a rejoin has decided it. */
  get id(): StorageId | null {
    return idOf(this.#state.record, this.#voter.votesFrom);
  }

  /** Returns the claim for an outgoing message. */
  claim(id = this.#voter.isAllowedToVote ? this.id : null): Claim {
    const { uids } = this.#voter;
    const recorded = Object.entries(this.#state.record.peers).filter(([uid]) => uids.includes(uid));
    return claimOf(this.#remember(id), recorded);
  }

  /** Returns a claim that tells a peer what this server has recorded of it. */
  answerTo(asker: Asker): Claim {
    const hasVote = this.#voter.isAllowedToVote && !this.#state.record.isNew;
    return answerTo(this.#remember(hasVote ? this.id : null), asker);
  }

  /**
   * Answers the claim of a waiting peer. If the peer is new, and no earlier one of its name is
   * known, first records its id, so that the next empty server of that name is refused.
   */
  vouchFor(asker: Asker): Claim {
    const { uid, id, isNew } = asker;
    const { peers, newPeers } = this.#state.record;
    if (isNew && id !== null && !(uid in peers || uid in newPeers)) {
      this.#state.update({ newPeers: { ...newPeers, [uid]: id } });
    }
    return this.answerTo(asker);
  }

  /** Records the move in a peer's own claim. */
  recordMove(claim: Claim): void {
    if (claim.id !== null) this.#learn(claim.uid, claim.id, claim);
  }

  /**
   * Applies all four rules to a message. Returns null if the replica may handle it. Otherwise
   * returns the conflict. If that is about the sender's id, the caller must send `answerTo(claim)`
   * to the sender. Throws a `WrongStorageError` if this server must stop (rule 2).
   */
  admit(from: Uid, claim: Claim): Conflict | null {
    const conflict = this.verify(from, claim) ?? this.#conflictAboutOthers(claim);
    if (conflict !== null) return conflict;

    if (claim.id !== null) this.#learn(from, claim.id, claim);
    for (const [uid, id] of Object.entries(claim.peers)) {
      if (uid !== this.#voter.uid) this.#learn(uid, id, claim);
    }
    this.#state.saveRecord();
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
    const why = whyOutdated(this.#state.record, claim);
    if (why === null) {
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
    return { uid: from, why };
  }

  /** Returns the memory for a claim. A peer may record the claim, so it must survive a crash. */
  #remember(id: StorageId | null): Memory {
    this.#state.saveRecord();
    const { uid, votesFrom } = this.#voter;
    const { record, counts } = this.#state;
    return { uid, id, votesFrom, record, counts };
  }

  /** Applies rule 2. Returns null if the claim agrees with this server's state. */
  #refusalIn({ uid: peer, peers, saves, moves }: Claim): WrongStorageError | null {
    const { uid } = this.#voter;
    const { record, counts } = this.#state;
    const { id } = this;
    const recorded = peers[uid];
    if (id === null || recorded === undefined) return null;
    if (record.isNew) return new WrongStorageError('empty', peer);
    if (recorded === id) {
      if ((saves[uid] ?? 0) > counts.own) return new WrongStorageError('old copy', peer);
      const hasMovedOn = (moves?.[uid] ?? 0) > (record.moves[uid] ?? 0);
      return hasMovedOn ? new WrongStorageError('left behind', peer) : null;
    }
    if (generationOf(id) > generationOf(recorded)) return null;
    const hasRejoined = generationOf(recorded) > generationOf(id);
    return new WrongStorageError(hasRejoined ? 'replaced' : 'other state', peer);
  }

  /** Applies rule 3. Returns null if the claim agrees with the ids recorded for third servers. */
  #conflictAboutOthers({ peers }: Claim): Conflict | null {
    for (const [uid, claimedId] of Object.entries(peers)) {
      const recordedId = this.#state.record.peers[uid] ?? claimedId;
      if (recordedId === claimedId) continue;
      if (generationOf(recordedId) !== generationOf(claimedId)) continue;
      return { uid, why: `it knows ${uid} with a different state than I do, so I ignore it` };
    }
    return null;
  }

  /** Notes the id and the counts of a peer, unless a newer id is known. */
  #learn(uid: Uid, id: StorageId, claim: Claim): void {
    const { record, counts } = this.#state;
    const recorded = record.peers[uid];
    const isNewerId = recorded === undefined || generationOf(id) > generationOf(recorded);
    if (!isNewerId && id !== recorded) return;
    // Files that lack a later save must not replace those that have it.
    if ((claim.saves[uid] ?? 0) < counts.of(uid, id)) return;
    counts.hear(uid, id, claim.saves[uid] ?? 0);
    const moveCount = claim.moves?.[uid] ?? 0;
    if (!isNewerId && moveCount <= (record.moves[uid] ?? 0)) return;
    const { [uid]: _newId, ...newPeers } = record.newPeers;
    const { [uid]: _moves, ...otherMoves } = record.moves;
    const moves = moveCount > 0 ? { ...otherMoves, [uid]: moveCount } : otherMoves;
    this.#state.update({ peers: { ...record.peers, [uid]: id }, moves, newPeers });
  }
}

/** Returns the id under which a server votes, or will vote; null until a rejoin has decided it. */
export function idOf(record: IdRecord, votesFrom: number | null): StorageId | null {
  if (votesFrom === null) return null;
  return votesFrom === 1 ? record.id : `r${votesFrom}`;
}

/** Returns the claim that tells a peer what a server with this memory has recorded of it. */
export function answerTo(memory: Memory, { uid, id, isNew }: Asker): Claim {
  const { record } = memory;
  const recorded = isNew && id !== null ? earlierIdOf(record, uid, id) : record.peers[uid];
  return claimOf(memory, recorded ? [[uid, recorded]] : []);
}

function claimOf(memory: Memory, recorded: readonly (readonly [Uid, StorageId])[]): Claim {
  const { uid, id, votesFrom, record, counts } = memory;
  const isNew = record.isNew || votesFrom === null;
  const saves = { [uid]: counts.own };
  for (const [peer, peerId] of recorded) saves[peer] = counts.of(peer, peerId);
  const moves = Object.entries(record.moves).filter(([server]) => server in saves);
  return {
    uid,
    id,
    peers: Object.fromEntries(recorded),
    saves,
    ...(moves.length > 0 && { moves: Object.fromEntries(moves) }),
    ...(isNew && { isNew }),
  };
}

/** Applies rule 1: returns why this record shows a claim's sender to be outdated, or null. */
export function whyOutdated(record: IdRecord, { uid, id, moves }: Claim): string | null {
  const recorded = record.peers[uid];
  if (id === null || recorded === undefined) return null;
  if (id === recorded) {
    const hasMovedOn = (record.moves[uid] ?? 0) > (moves?.[uid] ?? 0);
    return hasMovedOn ? `${uid} runs from files that it has left behind in a move` : null;
  }
  if (generationOf(id) > generationOf(recorded)) return null;
  return `${uid} has voted before with another state: its storage id has changed`;
}

/** Returns the id of an earlier server `uid` in this record, given the `id` of a new one. */
export function earlierIdOf(record: IdRecord, uid: Uid, id: StorageId): StorageId | undefined {
  const { peers, newPeers } = record;
  return peers[uid] ?? (newPeers[uid] === id ? undefined : newPeers[uid]);
}
