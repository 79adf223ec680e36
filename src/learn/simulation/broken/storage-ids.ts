/**
 * Broken on purpose: servers that do not check storage ids.
 *
 * A *break* is a deliberate bug, and the field `breaks` describes it. A *storage id* is a random id
 * of a server's disk, by which its peers notice that it has started with an empty one.
 */
import { defineBugs } from './layers.ts';

export const STORAGE_ID_BUGS = defineBugs([], {
  'no-storage-ids': {
    breaks: 'the votes of a server that has started with an empty disk are counted',
    invariants: [2, 3],
    faults: ['wiped disks'],
    skippedSaveSteps: ['storage ids'],
  },
});
