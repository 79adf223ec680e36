/**
 * Broken on purpose: servers that do not check storage ids. A *storage id* is a random id of a
 * server's disk, by which its peers notice that the server has started with an empty disk.
 */

import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { FAULT } from '../fault-names.ts';
import { BASIC_CLUSTER, defineBugs } from './layers.ts';

/** Under the injected `faults`, the bug must cause a violation of one of its `invariants`. */
export const STORAGE_ID_BUGS = defineBugs(BASIC_CLUSTER, {
  'no-storage-ids': {
    description: 'the votes of a server that has started with an empty disk are counted',
    invariants: [INVARIANT.stability, INVARIANT.validity],
    faults: [FAULT.temporarilyEmptyDisks],
    // Despite its name, this list can also disable a check. Here it disables the storage id check.
    skippedSaveSteps: ['storage ids'],
  },
});
