/** Reads the state of a server without changing anything. */
import * as nodeFs from 'node:fs';
import { join } from 'node:path';
import { readUpToGap } from '../../beyond/store/journal.ts';
import type { JournalGap } from '../../beyond/store/journal-lines.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { chunkReader } from './file-chunks.ts';
import { storedIn } from './json-state-file.ts';
import { contentOf, withOpenFile } from './state-directory.ts';

/**
 * Reads the state of server `uid` from its journal or JSON file, or returns null if it has none.
 * The server may be running. Throws an `Error` if the file is corrupt. The state's fields are not
 * validated.
 */
export function stateOnDisk(directory: string, uid: Uid): ServerState | null {
  const { state, gap } = stateInBackup(directory, uid);
  if (gap !== null) throw gap;
  return state;
}

/**
 * Reads a state like `stateOnDisk`, but accepts a journal with a gap, as in a copy that was made
 * while the server wrote. The state is then that before the gap, which the caller must report.
 */
export function stateInBackup(
  directory: string,
  uid: Uid,
): { state: ServerState | null; gap: JournalGap | null } {
  const journal = withOpenFile(join(directory, `${uid}.journal`), nodeFs, true, (file) => {
    return readUpToGap(chunkReader(file, nodeFs));
  });
  if (journal === null) return { state: stateInJsonFile(directory, uid), gap: null };
  return { state: journal.state as ServerState, gap: journal.gap };
}

function stateInJsonFile(directory: string, uid: Uid): ServerState | null {
  const file = contentOf(join(directory, `${uid}.json`), nodeFs, true);
  if (file === null) return null;
  const { state } = storedIn(file);
  // This is only a stub that points to a journal, which is missing. See `json-state-file.ts`.
  return 'see' in state ? null : (state as ServerState);
}
