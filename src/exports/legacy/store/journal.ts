/** The journal's exports under the names and with the types of version 1.2. */
import { applyJournalEntry } from '../../../beyond/store/journal.ts';
import type { JournalEntry } from '../../../beyond/store/journal-lines.ts';

export type { StateChange as Change } from '../../../beyond/store/journal.ts';
export * from '../../../beyond/store/journal.ts';
export {
  /** @deprecated Use `invalidLineError`. */
  invalidLineError as impossible,
  /** @deprecated Use `JournalPiece`. */
  type JournalPiece as Piece,
  /** @deprecated Use `JournalWrite`. */
  type JournalWrite as Write,
} from '../../../beyond/store/journal.ts';
export {
  /** @deprecated Use `readJournalEntries`. */
  readJournalEntries as entriesOf,
} from '../../../beyond/store/journal-lines.ts';

/** @deprecated Use `JournalEntry`, which also has the line's bytes. */
export type Entry = Omit<JournalEntry, 'bytes'> & Partial<Pick<JournalEntry, 'bytes'>>;

/** @deprecated Use `applyJournalEntry`. */
export const stateAfter = applyJournalEntry as (state: object | null, entry: Entry) => object;
