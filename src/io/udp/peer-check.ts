/** Connects `layers/lost-disk/vouching.ts` to the datagrams of a real server. */
import type { Uid } from '../../composable-paxos.ts';
import type { DatagramFields } from '../../datagrams.ts';
import { readClaim, readStorageMessage } from '../../layers/lost-disk/storage-id-claims.ts';
import type { Claim, Conflict } from '../../layers/lost-disk/storage-ids.ts';
import type { Vouching } from '../../layers/lost-disk/vouching.ts';

export class PeerCheck {
  /** Whether a client has needed this server's vote during the wait. */
  hasKeptClientWaiting = false;
  readonly #vouching: Vouching;
  readonly #onDisagreement: (peer: Uid, uid: Uid) => void;
  /** The peers that were refused as too old. A report names no version, so it does not show that. */
  readonly #tooOld = new Set<Uid>();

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
    // A peer that asks has been restarted, perhaps after an upgrade.
    if (message.type === 'storage_query') this.#tooOld.delete(from);
    if (this.#tooOld.has(from)) return 'its release is too old';
    return this.#explain(from, this.#vouching.receive(from, message));
  }

  /** Notes whether a peer's release is too old. If so, the peer cannot vouch. */
  noteRelease(peer: Uid, isTooOld: boolean): void {
    if (isTooOld) this.#tooOld.add(peer);
    else this.#tooOld.delete(peer);
  }

  /** Notes a valid message that arrives while the server waits. It may end the wait. */
  noteWhileWaiting(from: Uid, fields: DatagramFields): void {
    if ('storageIds' in fields) this.#vouching.askAgain(from);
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
