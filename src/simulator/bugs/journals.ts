/**
 * Broken on purpose: servers that write or read their journal incorrectly. Each bug makes the
 * simulated disk skip one step of saving or loading.
 */

import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { JOURNAL_STEP } from '../world/disk.ts';
import { defineBugs } from './bug.ts';

export const JOURNAL_BUGS = defineBugs(['journal'], {
  'said-before-sync': {
    description: 'a server acts on a line of the journal before the line is fsynced',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: [JOURNAL_STEP.syncLine],
  },
  'begun-too-early': {
    description: 'a new journal replaces the old one before the new file is fsynced',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: ['sync'], // the fsync of the new file
  },
  'read-before-sync': {
    description: 'a server acts on a line whose writer was killed before the line was fsynced',
    invariants: [INVARIANT.saveBeforeSend],
    faults: [FAULT.crashes, FAULT.messageLoss, FAULT.partitions],
    skippedSaveSteps: [JOURNAL_STEP.syncBeforeLoad],
  },
  'torn-line-kept': {
    description: 'a torn line is not erased, and the next one is written after it',
    firstSeed: 4,
    invariants: [INVARIANT.liveness],
    faults: [FAULT.powerCuts, FAULT.failedSaves],
    skippedSaveSteps: [JOURNAL_STEP.eraseTornLine],
  },
  'written-behind-room': {
    description: 'a restarted server appends after the unused filler, not over it',
    invariants: [INVARIANT.promisesOnlyGrow, INVARIANT.chainOnlyGrows, INVARIANT.liveness],
    faults: [FAULT.crashes, FAULT.powerCuts, FAULT.failedSaves],
    skippedSaveSteps: [JOURNAL_STEP.reuseFiller],
  },
  'hole-taken-for-bad': {
    description:
      'a last line whose end reached the disk before its middle is treated as damaged, not as torn',
    firstSeed: 60,
    invariants: [INVARIANT.liveness],
    faults: [FAULT.powerCuts, FAULT.failedSaves],
    skippedSaveSteps: [JOURNAL_STEP.tolerateMissingSectors],
  },
  'bad-line-cut-off': {
    description: 'a damaged line is treated as torn, and everything after it is erased',
    invariants: [INVARIANT.promisesOnlyGrow, INVARIANT.chainOnlyGrows],
    faults: [FAULT.bitFlips, FAULT.crashes, FAULT.messageLoss],
    skippedSaveSteps: [JOURNAL_STEP.rejectCorruptLine],
  },
});
