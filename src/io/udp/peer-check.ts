/** Connects `layers/lost-disk/vouching.ts` to the datagrams of a real server. */
import type { Uid } from '../../composable-paxos.ts';
import type { DatagramFields } from '../../datagrams.ts';
import { readClaim, readStorageMessage } from '../../layers/lost-disk/storage-id-claims.ts';
import type { Claim, Conflict } from '../../layers/lost-disk/storage-ids.ts';
import type { Vouching } from '../../layers/lost-disk/vouching.ts';

/** Matches how release 1.22 and earlier end a message: with storage ids in white space. */
const UNREADABLE_IDS = /[ \t]\n$/;

export class PeerCheck {
  /** Whether a client has needed this server's vote during the wait. */
  hasKeptClientWaiting = false;
  readonly #vouching: Vouching;
  readonly #onDisagreement: (peer: Uid, uid: Uid) => void;

  /** `onDisagreement` is called when `peer` and this server have different ids for server `uid`. */
  constructor(vouching: Vouching, onDisagreement: (peer: Uid, uid: Uid) => void) {
    this.#vouching = vouching;
    this.#onDisagreement = onDisagreement;
  }

  /** Whether the server waits for its peers to vouch for it. Its replica is then cut off. */
  get isWaiting(): boolean {
    return this.#vouching.doubt !== null;
  }

  get waitsFor(): readonly Uid[] {
    return this.#vouching.waitsFor;
  }

  /** Returns this server's claim, for an outgoing message. */
  claim(): Claim {
    return this.#vouching.claim();
  }

  /** Returns the name of a datagram's sender if its ids show that it is of this cluster. */
  identifyMember(fields: DatagramFields): Uid | null {
    const claim = readClaim(fields);
    if (claim === null || typeof claim === 'string') return null;
    return this.#vouching.isOfSameCluster(claim) ? claim.uid : null;
  }

  /** Handles a query or a report. Returns why it is invalid, or null. Throws if we must stop. */
  receiveStorageMessage(from: Uid, fields: DatagramFields): string | null {
    const message = readStorageMessage(fields);
    if (typeof message === 'string') return message;
    return this.#explain(from, this.#vouching.receive(from, message));
  }

  /** Notes a message that arrives while the server waits. It may end the wait. */
  noteWhileWaiting(from: Uid, fields: DatagramFields, datagram: Uint8Array): void {
    const keepsIds =
      'storageIds' in fields || UNREADABLE_IDS.test(String.fromCharCode(...datagram.subarray(-2)));
    if (keepsIds) this.#vouching.askAgain(from);
    else this.#vouching.takeWordOf(from);
  }

  /** Returns why a message must be dropped, or null. Throws if this server must stop. */
  admit(from: Uid, fields: DatagramFields): string | null {
    const claim = readClaim(fields);
    if (claim === null || typeof claim === 'string') return claim;
    return this.#explain(from, this.#vouching.admit(from, claim));
  }

  #explain(from: Uid, conflict: Conflict | null): string | null {
    if (conflict === null) return null;
    if (conflict.uid !== null && conflict.uid !== from) this.#onDisagreement(from, conflict.uid);
    return conflict.why;
  }
}
