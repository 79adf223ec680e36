/** Broken on purpose: servers that do not check storage ids. */

import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { FAULT } from '../fault-names.ts';
import { BASIC_CLUSTER, defineBugs } from './layers.ts';

/** The setting that makes a simulated server ignore conflicts between storage ids. */
const WITHOUT_STORAGE_ID_CHECK = { skippedSaveSteps: ['storage ids'] } as const;

export const STORAGE_ID_BUGS = defineBugs(BASIC_CLUSTER, {
  'no-storage-ids': {
    description: 'the votes of a server that has started with an empty disk are counted',
    invariants: [INVARIANT.stability, INVARIANT.validity],
    faults: [FAULT.temporarilyEmptyDisks],
    ...WITHOUT_STORAGE_ID_CHECK,
  },
});
