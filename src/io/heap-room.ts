/** Lets a program give up before its heap is full. V8 would abort it, without a report. */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { oldSpaceBytes } from './heap-limit.ts';

const LIMIT_BYTES = oldSpaceBytes();
/** The share of the old space that live data may fill. */
const MAX_HEAP_SHARE = 0.9;
/** Garbage is collected above this share. The gap to `MAX_HEAP_SHARE` keeps collections rare. */
const COLLECT_ABOVE_SHARE = 0.94;
/** The share that even a brief peak leaves free. After a collection, twice as much must be. */
const SLACK_SHARE = 0.02;

/** What to tell the user after `hasHeapRoom` has returned false. */
export const HEAP_ADVICE = 'to allow more memory, set NODE_OPTIONS=--max-old-space-size=MEGABYTES';

let areFlagsSet = false;

/** Whether the heap has room to go on, and for a peak of `bytes`. Usually takes a microsecond. */
export function hasHeapRoom(bytes = 0): boolean {
  if (!areFlagsSet) {
    setFlagsFromString('--expose-gc');
    // Otherwise V8 may abort from 80 % on, if it spends most of its time collecting garbage.
    setFlagsFromString('--no-detect-ineffective-gcs-near-heap-limit');
    areFlagsSet = true;
  }
  if (fits(bytes, COLLECT_ABOVE_SHARE)) return true;
  runInNewContext('gc()');
  return fits(bytes + SLACK_SHARE * LIMIT_BYTES, MAX_HEAP_SHARE);
}

function fits(bytes: number, maxShare: number): boolean {
  const used = usedBytes();
  return used <= maxShare * LIMIT_BYTES && used + bytes <= (1 - SLACK_SHARE) * LIMIT_BYTES;
}

/**
 * Counts whole pages, because long strings leave gaps in them. Leaves out small young objects, most
 * of which are garbage.
 */
function usedBytes(): number {
  const spaces = getHeapSpaceStatistics().filter((space) => space.space_name !== 'new_space');
  return spaces.reduce((sum, space) => sum + space.space_size, 0);
}
