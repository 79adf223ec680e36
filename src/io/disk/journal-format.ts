/** How the rule of `changed-files.ts` reads and compares journals. */

import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { Journal, type JournalPiece } from '../../store/journal/journal.ts';
import { concatBytes, filler } from '../../store/journal/journal-lines.ts';
import { isRecord } from '../../validation/shapes.ts';
import type { FileFormat } from './changed-files.ts';
import { chunkReader } from './file-chunks.ts';
import { readOutline } from './journal-outline.ts';
import { continuesLeaderlessState, isLeaderlessStateAhead } from './leaderless-state-order.ts';
import { type FileSystem, withOpenFile } from './state-directory.ts';
import { continuesState, isStateAhead } from './state-order.ts';

/** Returns the format of the journals of server `uid`. */
export function journalFormat(uid: Uid, fs: FileSystem): FileFormat<ServerState> {
  return {
    // Unlike a start, this leaves a torn line in place: a second server may be writing it.
    read(path) {
      const state = withOpenFile(path, fs, /* followSymlinks */ false, (file) => {
        return readOutline(chunkReader(file, fs));
      });
      if (state?.uid !== uid) throw new Error(`it holds no state of server ${uid}`);
      return state;
    },
    isAhead: (a, b) => isStateAhead(a, b) || isLeaderlessStateAhead(a, b),
    continues: (a, b) =>
      continuesState(withoutBlocks(a), withoutBlocks(b)) || continuesLeaderlessState(a, b),
    encode(state) {
      const { bytes } = new Journal().save(state).piece as JournalPiece;
      return concatBytes([bytes, filler(1)]);
    },
  };
}

/** Omits the log's blocks: which of them an outline has depends on how the journal was written. */
function withoutBlocks(state: ServerState): ServerState {
  const { kept } = state;
  return isRecord(kept) ? { ...state, kept: { ...kept, blocks: [] } } : state;
}
