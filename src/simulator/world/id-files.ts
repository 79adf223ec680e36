/** The files of `layers/lost-disk/id-record.ts` on a simulated disk. Each is saved atomically. */
import type { Uid } from '../../composable-paxos.ts';
import { createRecord, type IdRecord, type IdStorage } from '../../layers/lost-disk/id-record.ts';
import { hashText } from './random.ts';

/** What `lose` can lose. With `later ids`, the file is one from before the first save. */
export const ID_FILE_LOSSES = ['ids', 'later ids', 'marker'] as const;
export type IdFileLoss = (typeof ID_FILE_LOSSES)[number];

const FIRST_STAMP = 'ctime';

export class IdFiles {
  record: IdRecord | null = null;
  /** The copy of the record in the marker. */
  copy: IdRecord | null = null;
  /** The record as a backup from just before the first save holds it. */
  earlyRecord: IdRecord | null = null;
  stamp: string | null = null;

  /** Returns the files of a founder after all founders have met. */
  static afterFounding(uid: Uid, founders: readonly Uid[]): IdFiles {
    const idOf = (founder: Uid) => (hashText(founder) >>> 0).toString(16).padStart(8, '0');
    const others = founders.filter((founder) => founder !== uid);
    const peers = Object.fromEntries(others.map((peer) => [peer, idOf(peer)]));
    const files = new IdFiles();
    files.stamp = FIRST_STAMP;
    files.record = createRecord(idOf(uid), { isNew: false, stamp: FIRST_STAMP, peers });
    files.earlyRecord = files.record;
    return files;
  }

  /** Returns these files as `cp` leaves them: with another stamp. */
  copied(): IdFiles {
    return Object.assign(new IdFiles(), this, { stamp: this.stamp && `${this.stamp}+` });
  }

  /** Removes the record or its copy, unless they differ: no server can do without both. */
  lose(loss: IdFileLoss): void {
    if (this.record === null || this.record !== this.copy) return;
    if (loss === 'marker') this.copy = null;
    else this.record = loss === 'ids' ? null : this.earlyRecord;
  }

  /** Opens the files for one process. `write` performs a write once it is its turn. */
  open(hasState: () => boolean, write: (action: () => void) => void): IdStorage {
    return {
      get hasState() {
        return hasState();
      },
      load: () => this.record,
      save: (record) =>
        write(() => {
          this.record = record;
          if (!record.hasState) this.earlyRecord = record;
        }),
      copy: {
        load: () => this.copy,
        save: (record) =>
          write(() => {
            this.copy = record;
          }),
      },
      readStamp: () => this.stamp,
      writeStamp: () => {
        const stamp = this.stamp ?? FIRST_STAMP; // no simulated tool skips a file
        write(() => {
          this.stamp = stamp;
        });
        return stamp;
      },
    };
  }
}
