/** Reads the state of a server without changing anything. */
import * as nodeFs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { readUpToGap } from '../../store/journal/journal.ts';
import type { JournalGapError } from '../../store/journal/journal-lines.ts';
import { chunkReader } from './file-chunks.ts';
import { readJsonState } from './json-state-file.ts';
import { withOpenFile } from './state-directory.ts';

/**
 * Reads the state of server `uid` from its journal or JSON file, or returns null if it has none.
 * The server may be running. Throws an `Error` if the file is corrupt. The state's fields are not
 * validated.
 */
export function readStateOnDisk(directory: string, uid: Uid): ServerState | null {
  const { state, gap } = readStateInBackup(directory, uid);
  if (gap !== null) throw gap;
  return state;
}

/**
 * Reads a state like `readStateOnDisk`, but accepts a journal with a gap or a cut, as in a copy
 * that was made while the server wrote. It then returns the state before the gap. The caller must
 * report the gap.
 */
export function readStateInBackup(
  directory: string,
  uid: Uid,
): { state: ServerState | null; gap: JournalGapError | null } {
  const path = join(directory, `${uid}.journal`);
  const journal = withOpenFile(path, nodeFs, /* followSymlinks */ true, (file) => {
    return readUpToGap(chunkReader(file, nodeFs));
  });
  if (journal === null) return { state: readJsonState(directory, uid), gap: null };
  return { state: journal.state as ServerState, gap: journal.gap };
}
