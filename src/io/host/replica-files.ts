/**
 * A server's state file and its file of storage ids, guarded together against other programs that
 * change them: see `changed-files.ts`.
 */

import { renameSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import { checkConflicts, unusedPath } from '../disk/changed-files.ts';
import { statePathsOf } from '../disk/extension-files.ts';
import { FilesTakenError } from '../disk/own-files.ts';
import { type StateFile, withFileErrors } from '../disk/state-directory.ts';
import type { StorageIdFile } from '../disk/storage-id-file.ts';
import type { Host } from './host.ts';

export class ReplicaFiles {
  readonly directory: string;
  readonly state: StateFile;
  readonly ids: StorageIdFile;
  readonly #host: Pick<Host, 'onWarning'>;
  /** The files that have everything that their `.conflict` files have. */
  readonly #resolvedPaths: readonly string[];

  /** Changes no file. Throws a `Failure` if a `.conflict` file may be newer than the state. */
  constructor(
    directory: string,
    uid: Uid,
    state: StateFile,
    ids: StorageIdFile,
    host: Pick<Host, 'onWarning'>,
  ) {
    this.directory = directory;
    this.state = state;
    this.ids = ids;
    this.#host = host;
    const paths = [...statePathsOf(directory, uid), ids.path];
    const guardedFiles = [...(state.guardedFiles ?? []), ...ids.guardedFiles];
    this.#resolvedPaths = checkConflicts(paths, guardedFiles);
    state.identifyDirectoryBy?.(() => ids.hasOwnId());
    ids.reportRepairsTo((path) => host.onWarning({ kind: 'repaired', path }));
    state.reportRepairsTo?.((path) => {
      host.onWarning({ kind: 'repaired', path });
      repair(ids); // the ids may be from the same backup, and are rarely saved
    });
  }

  /** Replaces a lost state by the one from which a server rejoins. */
  markAsLost(founders: readonly Uid[]): void {
    this.ids.remove();
    this.state.saveAsLost(founders);
  }

  /** Renames each `.conflict` file that equals the state. After a save, it would block a start. */
  setConflictsAside(): void {
    for (const path of this.#resolvedPaths) {
      const conflictPath = `${path}.conflict`;
      const renamedTo = unusedPath(`${path}.old`);
      withFileErrors(conflictPath, 'renamed', () => renameSync(conflictPath, renamedTo));
      this.#host.onWarning({ kind: 'conflict resolved', path, renamedTo });
    }
  }

  /** Writes each file again if another program has changed it. Call it before the server stops. */
  salvage(): void {
    repair(this.state);
    repair(this.ids);
  }
}

/** Leaves no older copy behind. A file that is gone, or no longer ours, is left alone. */
function repair(file: Pick<StateFile, 'repair'>): void {
  try {
    file.repair?.();
  } catch (error) {
    if (!(error instanceof FilesTakenError)) throw error;
  }
}
