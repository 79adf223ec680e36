/** Looks up an option's argument in a table. */
import { UsageError } from './failure.ts';

/** A longer list of names would bury the error. */
const MAX_LISTED_NAMES = 25;

/**
 * Returns the row with this name. Throws a `UsageError` if there is none. The error lists the
 * names, or refers to `--help` if there are many.
 */
export function findByName<Row extends { readonly name: string }>(
  option: string,
  name: string,
  rows: readonly Row[],
): Row {
  const found = rows.find((row) => row.name === name);
  if (found !== undefined) return found;
  const names = rows.map((row) => row.name).join(', ');
  const advice = rows.length > MAX_LISTED_NAMES ? '--help lists the names' : `use one of: ${names}`;
  throw new UsageError(`unknown ${option} name ${JSON.stringify(name)}; ${advice}`);
}
