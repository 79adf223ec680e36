/** The two files of a simulated server, as `layers/lost-disk/` sees them. */
import type { Uid } from '../../composable-paxos.ts';
import { createRecord, type IdRecord } from '../../layers/lost-disk/id-record.ts';
import type { PeerFiles } from '../../layers/lost-disk/shared-directory.ts';
import { readOutline } from '../../layers/lost-disk/storage-id-claims.ts';
import type { ServerState } from '../../state.ts';
import { votersOf } from '../../store/messages/members-link.ts';
import { hashText } from './random.ts';

export interface ServerFiles {
  readonly state: ServerState | null;
  readonly record: IdRecord | null;
}

export const NO_FILES: ServerFiles = { state: null, record: null };

/** Returns the record of a founder after all founders have met. */
export function recordAfterFounding(uid: Uid, founders: readonly Uid[]): IdRecord {
  const idOf = (founder: Uid) => (hashText(founder) >>> 0).toString(16).padStart(8, '0');
  const others = founders.filter((founder) => founder !== uid);
  const peers = Object.fromEntries(others.map((peer) => [peer, idOf(peer)]));
  return createRecord(idOf(uid), { isNew: false, isOriginal: true, peers });
}

/** Returns a record as `cp` leaves it: without its stamp. */
export function copyOf(record: IdRecord | null): IdRecord | null {
  return record && { ...record, isOriginal: false };
}

/** Returns the voters that a state names. */
export function votersIn(state: ServerState | null, founders: readonly Uid[]): readonly Uid[] {
  return state?.membership === undefined ? founders : votersOf(state.membership.members);
}

/** A state directory, which several servers may share. */
export interface Directory {
  readonly name: string;
  filesOf(uid: Uid): ServerFiles;
}

/** Returns the view that a server has of its directory. */
export function viewDirectory({ name, filesOf }: Directory, founders: readonly Uid[]): PeerFiles {
  return {
    directory: name,
    has: (uid) => filesOf(uid).record !== null || filesOf(uid).state !== null,
    recordOf: (uid) => filesOf(uid).record,
    stateOf(uid) {
      const { state } = filesOf(uid);
      const outline = readOutline(state);
      return outline && { ...outline, uids: votersIn(state, founders) };
    },
  };
}
