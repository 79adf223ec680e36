/** The width at which a program wraps its prose. */
import { LINE_COLUMNS } from '../../trace/line.ts';

/** Longer rows are hard to read, even if they fit. */
const MAX_COLUMNS = 100;

/** Returns the width for `wrapColumns`. It is `Infinity` for a pipe or a file. */
export function proseColumns({ isTTY, columns }: { isTTY?: boolean; columns?: number }): number {
  // A terminal whose size was never set reports 0 columns.
  return isTTY ? Math.min(columns || LINE_COLUMNS, MAX_COLUMNS) : Number.POSITIVE_INFINITY;
}
