/** Compares two versions of a text line by line, by their longest common subsequence. */

/** A line of either version. Its index is null in the version that does not have it. */
export interface DiffLine {
  readonly oldIndex: number | null;
  readonly newIndex: number | null;
}

/**
 * The size limit of the dynamic programming table. If a comparison needs more cells, all lines from
 * the first change to the last count as replaced.
 */
const MAX_TABLE_CELLS = 4_000_000;

/** Returns the lines of both versions in order. Removed lines come before their replacements. */
export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  const diff: DiffLine[] = [];
  let oldIndex = 0;
  let newIndex = 0;
  const advanceTo = (oldEnd: number, newEnd: number) => {
    while (oldIndex < oldEnd) diff.push({ oldIndex: oldIndex++, newIndex: null });
    while (newIndex < newEnd) diff.push({ oldIndex: null, newIndex: newIndex++ });
  };
  for (const [oldMatch, newMatch] of findCommonLines(before, after)) {
    advanceTo(oldMatch, newMatch);
    diff.push({ oldIndex: oldIndex++, newIndex: newIndex++ });
  }
  advanceTo(before.length, after.length);
  return diff;
}

type IndexPair = readonly [oldIndex: number, newIndex: number];

/** Returns the common lines. Most edits are small, so the common start and end are split off. */
function findCommonLines(before: readonly string[], after: readonly string[]): IndexPair[] {
  const shortest = Math.min(before.length, after.length);
  let head = 0;
  while (head < shortest && before[head] === after[head]) head += 1;
  let tail = 0;
  while (head + tail < shortest && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const oldEnd = before.length - tail;
  const newEnd = after.length - tail;
  const middle = longestCommonSubsequence(before.slice(head, oldEnd), after.slice(head, newEnd));
  return [
    ...Array.from({ length: head }, (_, n): IndexPair => [n, n]),
    ...middle.map(([oldIndex, newIndex]): IndexPair => [head + oldIndex, head + newIndex]),
    ...Array.from({ length: tail }, (_, n): IndexPair => [oldEnd + n, newEnd + n]),
  ];
}

function longestCommonSubsequence(a: readonly string[], b: readonly string[]): IndexPair[] {
  if (a.length * b.length > MAX_TABLE_CELLS) return [];
  const width = b.length + 1;
  const table = new Uint32Array((a.length + 1) * width);
  const lengthFrom = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      table[i * width + j] =
        a[i] === b[j]
          ? lengthFrom(i + 1, j + 1) + 1
          : Math.max(lengthFrom(i + 1, j), lengthFrom(i, j + 1));
    }
  }
  const pairs: IndexPair[] = [];
  for (let i = 0, j = 0; i < a.length && j < b.length; ) {
    if (a[i] === b[j]) pairs.push([i++, j++]);
    else if (lengthFrom(i + 1, j) >= lengthFrom(i, j + 1)) i += 1;
    else j += 1;
  }
  return pairs;
}
