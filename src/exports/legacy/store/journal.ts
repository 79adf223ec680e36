/** Compatibility entry point: the journal, with `Change`, the old name of `StateChange`. */

export type { StateChange as Change } from '../../../beyond/store/journal.ts';
export * from '../../../beyond/store/journal.ts';
export {
  /** @deprecated Use `applyJournalEntry`. */
  applyJournalEntry as stateAfter,
  /** @deprecated Use `invalidLineError`. */
  invalidLineError as impossible,
  /** @deprecated Use `JournalPiece`. */
  type JournalPiece as Piece,
  /** @deprecated Use `JournalWrite`. */
  type JournalWrite as Write,
} from '../../../beyond/store/journal.ts';
export {
  /** @deprecated Use `JournalEntry`. */
  type JournalEntry as Entry,
  /** @deprecated Use `readJournalEntries`. */
  readJournalEntries as entriesOf,
} from '../../../beyond/store/journal-lines.ts';
