/**
 * Broken on purpose: servers that write or read their journal (write-ahead log) incorrectly.
 *
 * A *break* is a deliberate bug, and the field `breaks` describes it. These breaks make the
 * simulated disk skip a step of saving or loading: `SkippableStep` in `../disk.ts` explains the
 * names. *Room* is preallocated space at the end of the journal, filled with zeros.
 */
import { defineBugs } from './layers.ts';

/** The journal breaks. Each lists the invariants that it may violate first. */
export const JOURNAL_BUGS = defineBugs(['journal'], {
  'said-before-sync': {
    breaks: 'a server acts on a line of the journal before the line is on the disk',
    invariants: [6],
    skippedSaveSteps: ['line sync'],
  },
  'begun-too-early': {
    breaks: 'a new journal replaces the old one before its first state is on the disk',
    invariants: [6],
    skippedSaveSteps: ['sync'],
  },
  'read-before-sync': {
    breaks: 'a server acts on a line whose writer was killed before the line was on the disk',
    invariants: [6],
    faults: ['crashes', 'loss', 'cuts'],
    skippedSaveSteps: ['load sync'],
  },
  'torn-line-kept': {
    breaks: 'a torn line is not cut off, and the next one is written after it',
    invariants: [10],
    faults: ['power', 'saves'],
    skippedSaveSteps: ['cut'],
  },
  'written-behind-room': {
    breaks: 'a restarted server writes the next line after the zeros that are left, not over them',
    invariants: [5, 7, 10],
    faults: ['crashes', 'power', 'saves'],
    skippedSaveSteps: ['room'],
  },
  'hole-taken-for-bad': {
    breaks:
      'a last line whose end reached the disk before its middle is treated as damaged, not as torn',
    invariants: [10],
    faults: ['power', 'saves'],
    skippedSaveSteps: ['hole'],
  },
  'bad-line-cut-off': {
    breaks: 'a damaged line is treated as torn, and everything after it is cut off',
    invariants: [5, 7],
    faults: ['bit flips', 'crashes', 'loss'],
    skippedSaveSteps: ['bad line'],
  },
});
