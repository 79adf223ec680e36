/**
 * The *outline* of a journal is its state without most of the log and the snapshots. That is enough
 * to tell whether a changed journal is ahead of the server's own state.
 *
 * A full store has no room in its heap for a second whole state. It would crash before it had
 * repaired an older copy, and the restart would trust that copy.
 *
 * An outline keeps all EPaxos instances. So a leaderless server still needs the memory for a second
 * copy of the commands since its last snapshot.
 */

import type { ServerState } from '../../state.ts';
import { applyJournalEntry, replayUpToGap } from '../../store/journal/journal.ts';
import type {
  JournalEntry,
  JournalSource,
  RecordChange,
} from '../../store/journal/journal-lines.ts';
import { isRecord } from '../../validation/shapes.ts';

/**
 * How many parts of each snapshot an outline keeps. `isLeaderlessStateAhead` reads the set of
 * instances at the start of an EPaxos snapshot, so this leaves ample room for that set.
 */
const MAX_SNAPSHOT_PARTS = 64;

/** Reads a journal's outline. Use it only for comparisons: a server cannot start from it. */
export function readOutline(source: JournalSource): ServerState {
  return replayUpToGap(source, applyToOutline).state as ServerState;
}

/** Applies one line and trims the result at once, so that the whole state never builds up. */
function applyToOutline(before: object | null, line: JournalEntry): object {
  const keptChange = line.change.in?.['kept'] as RecordChange | undefined;
  delete keptChange?.in?.['blocks']; // the log's full blocks: see `LinkBlocks`
  // The copies into those blocks would now have no target.
  const copy =
    line.change.copy?.filter(({ to }) => !to.join().startsWith('in,kept,in,blocks')) ?? [];
  const state = applyJournalEntry(before, {
    ...line,
    change: { ...line.change, copy },
  }) as ServerState;
  for (const field of Object.values(state.kept ?? {})) {
    const parts = isRecord(field) ? field['parts'] : null;
    if (Array.isArray(parts)) parts.splice(MAX_SNAPSHOT_PARTS);
  }
  return state;
}
