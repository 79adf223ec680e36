/**
 * Save counts: they tell an old copy of a state from the latest one, which has the same storage id.
 *
 * Each state counts its saves, and each datagram carries the counts that its sender knows. A count
 * is sent only once that save is durable, so no server ever hears a higher count for itself than
 * its own state has, unless that state has gone back. A server keeps the counts of its peers with
 * its next save, so they cost no further fsync.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import type { StorageId } from './id-record.ts';

/**
 * The field `saves` of a state. The server's own count is under its name. A peer's is under its
 * name and id, as in `{"A": 17, "B 5e6f7a8b": 12}`, because a peer that rejoins counts anew.
 */
type StoredCounts = NonNullable<ServerState['saves']>;

export class SaveCounts {
  /** How often this server's state has been saved. */
  own: number;
  readonly #uid: Uid;
  readonly #heard = new Map<Uid, { readonly id: StorageId; readonly count: number }>();

  constructor(uid: Uid, stored: StoredCounts) {
    this.#uid = uid;
    this.own = stored[uid] ?? 0;
    for (const [key, count] of Object.entries(stored)) {
      const [peer = '', id] = key.split(' ');
      if (id !== undefined) this.hear(peer, id, count);
    }
  }

  /** Returns the counts to store in a state whose own count is `own`. */
  toStore(own: number): StoredCounts {
    const stored = { [this.#uid]: own };
    for (const [uid, { id, count }] of this.#heard) stored[`${uid} ${id}`] = count;
    return stored;
  }

  /** Returns the highest count that was heard for this state of a peer; 0 if there is none. */
  of(uid: Uid, id: StorageId): number {
    const heard = this.#heard.get(uid);
    return heard?.id === id ? heard.count : 0;
  }

  /** Notes a count of a peer's current state. Datagrams may be reordered, so the highest stays. */
  hear(uid: Uid, id: StorageId, count: number): void {
    if (count > this.of(uid, id)) this.#heard.set(uid, { id, count });
  }
}
