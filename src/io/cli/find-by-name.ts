/** Looks up an option's argument in a table, and suggests similar names if it is unknown. */
import { UsageError } from './failure.ts';

/** The minimum similarity, from 0 to 1, at which a name is suggested. */
const MIN_SIMILARITY = 0.4;
const MAX_SUGGESTIONS = 3;

/**
 * Returns the row with this name. Throws a `UsageError` if there is none. The error refers to
 * `--help`, which must list all names.
 */
export function findByName<Row extends { readonly name: string }>(
  option: string,
  name: string,
  rows: readonly Row[],
): Row {
  const found = rows.find((row) => row.name === name);
  if (found !== undefined) return found;
  const suggestions = rows
    .map((row) => ({ name: row.name, score: similarity(row.name, name) }))
    .filter((suggestion) => suggestion.score >= MIN_SIMILARITY)
    .sort((a, b) => b.score - a.score)
    .slice(0, MAX_SUGGESTIONS);
  const names = suggestions.map((suggestion) => suggestion.name).join(' or ');
  const hint = names === '' ? '' : ` (did you mean ${names}?)`;
  throw new UsageError(`unknown ${option} name ${JSON.stringify(name)}${hint}; see --help`);
}

/** Returns the share of letter pairs that two names have in common (Dice coefficient), 0 to 1. */
function similarity(name: string, otherName: string): number {
  const pairs = letterPairs(name);
  const otherPairs = letterPairs(otherName);
  const shared = [...pairs].filter((pair) => otherPairs.has(pair)).length;
  return (2 * shared) / Math.max(1, pairs.size + otherPairs.size);
}

function letterPairs(name: string): ReadonlySet<string> {
  const text = name.toLowerCase();
  return new Set(Array.from(text.slice(1), (letter, index) => `${text[index]}${letter}`));
}
