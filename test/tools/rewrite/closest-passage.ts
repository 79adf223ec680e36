/** Finds what has become of a quotation in an edited file, by the edit distance of their lines. */
import { diffLines } from '../../../src/programs/book/line-diff.ts';

/** A range of lines. `end` is the index after the last. */
export interface Passage {
  readonly start: number;
  readonly end: number;
}

interface Match {
  readonly start: number;
  readonly cost: number;
}

/** A changed line costs up to 1. A new one is cheap, so that a method that grew is quoted whole. */
const ADDED_LINE_COST = 0.1;
const REMOVED_LINE_COST = 0.99;
/** A passage that differs by more is other code, and no longer an edited version. */
const MAX_COST_PER_LINE = 0.6;
const COMMENT = /^ *(?:\/\/|\/?\*)/;
const STATEMENT_END = /[;{}](?: *\/\/.*)?$/;

/**
 * Returns the lines that have taken the place of `quoted` since the `original` of a file. Returns
 * all lines if the original lacks the quotation too.
 */
export function findEditedRegion(
  quoted: readonly string[],
  original: readonly string[],
  lines: readonly string[],
): Passage {
  const first = original.findIndex((_, at) => quoted.every((line, n) => line === original[at + n]));
  if (first === -1) return { start: 0, end: lines.length };
  let start = 0;
  for (const { oldIndex, newIndex } of diffLines(original, lines)) {
    // A diff may pair any two braces or blank lines, so these are no landmarks.
    if (oldIndex === null || newIndex === null || !/\w/.test(lines[newIndex] ?? '')) continue;
    if (oldIndex < first) start = newIndex + 1;
    if (oldIndex >= first + quoted.length) return { start, end: newIndex };
  }
  return { start, end: lines.length };
}

/** Returns the first of the passages that differ least from `quoted`, or null if none is close. */
export function findClosestPassage(
  quoted: readonly string[],
  lines: readonly string[],
): Passage | null {
  // `matches[end]` is the cheapest match of the quoted lines so far that ends before line `end`.
  let matches: Match[] = Array.from({ length: lines.length + 1 }, (_, start) => ({
    start,
    cost: 0,
  }));
  for (const old of quoted) {
    const next = [extend(matches[0], REMOVED_LINE_COST)];
    for (const [index, line] of lines.entries()) {
      const changed = extend(matches[index], costOfChange(old, line));
      const removed = extend(matches[index + 1], REMOVED_LINE_COST);
      next.push(cheapest([changed, removed, extend(next[index], ADDED_LINE_COST)]));
    }
    matches = next;
  }
  const best = cheapest(matches);
  if (best.cost > MAX_COST_PER_LINE * quoted.length) return null;
  let { start } = best;
  // If the quotation begins with a comment, that comment may have grown.
  if (best.cost > 0 && COMMENT.test(quoted[0] ?? '')) {
    while (COMMENT.test(lines[start - 1] ?? '')) start -= 1;
  }
  let end = matches.indexOf(best);
  // If it ends with a statement, the formatter may have wrapped that statement.
  if (STATEMENT_END.test(quoted.at(-1) ?? '')) {
    while (end < lines.length && !STATEMENT_END.test(lines[end - 1] ?? '')) end += 1;
  }
  return { start, end };
}

function extend(match: Match | undefined, cost: number): Match {
  if (match === undefined) throw new Error('there is no match for this line');
  return { start: match.start, cost: match.cost + cost };
}

function cheapest(matches: readonly Match[]): Match {
  return matches.reduce((best, match) => (match.cost < best.cost ? match : best));
}

/** Returns 0 for equal lines, and up to 1 for lines without a common word. */
function costOfChange(old: string, line: string): number {
  if (old === line) return 0;
  const [oldWords, words] = [new Set(old.match(/\w+/g)), new Set(line.match(/\w+/g))];
  const common = [...words].filter((word) => oldWords.has(word)).length;
  const cost = 1 - (2 * common) / (oldWords.size + words.size + 1);
  // A comment may be reworded entirely.
  return COMMENT.test(old) && COMMENT.test(line) ? cost / 2 : cost;
}
