/** Compares two versions of a text line by line. */
import { diffArrays } from 'diff';

/** A line of either version. Its index is null in the version that does not have it. */
export interface DiffLine {
  readonly oldIndex: number | null;
  readonly newIndex: number | null;
}

/** Returns the lines of both versions in order. Removed lines come before their replacements. */
export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  let oldIndex = 0;
  let newIndex = 0;
  return diffArrays([...before], [...after]).flatMap(({ value, added, removed }) =>
    value.map(() => ({
      oldIndex: added ? null : oldIndex++,
      newIndex: removed ? null : newIndex++,
    })),
  );
}
