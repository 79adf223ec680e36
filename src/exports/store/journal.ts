/** Compatibility entry point: the journal, with `Change`, the old name of `StateChange`. */

export type { StateChange as Change } from '../../beyond/store/journal.ts';
export * from '../../beyond/store/journal.ts';
