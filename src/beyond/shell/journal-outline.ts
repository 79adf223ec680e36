/**
 * Reads just enough of a journal to compare it with a server's own state. A full store has no room
 * in its heap for a second log and snapshot, and after a crash the restart would trust the file.
 */
import { isRecord } from '../../checks/shapes.ts';
import type { ServerState } from '../../state.ts';
import { applyJournalEntry, type JournalEntry, replayUpToGap } from '../store/journal.ts';
import type { JournalSource, RecordChange } from '../store/journal-lines.ts';

/** An EPaxos snapshot begins with the instances that it covers. They need far fewer parts. */
const MAX_SNAPSHOT_PARTS = 64;

/** Returns the state without most of its log and snapshots. Never start a server from it. */
export function readOutline(source: JournalSource): ServerState {
  return replayUpToGap(source, applyToOutline).state as ServerState;
}

function applyToOutline(before: object | null, line: JournalEntry): object {
  const keptChange = line.change.in?.['kept'] as RecordChange | undefined;
  delete keptChange?.in?.['blocks']; // the links of the log
  const state = applyJournalEntry(before, line) as ServerState;
  for (const field of Object.values(state.kept ?? {})) {
    const parts = isRecord(field) ? field['parts'] : null;
    if (Array.isArray(parts)) parts.splice(MAX_SNAPSHOT_PARTS);
  }
  return state;
}
