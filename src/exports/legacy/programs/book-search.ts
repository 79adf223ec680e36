/** The book's search of version 1.3, which needs no index. */

export interface SearchEntry {
  readonly url: string;
  readonly title: string;
  /** The title of the page that has the section, or null for a source file. */
  readonly page: string | null;
  readonly text: string;
}

const CHARS_BEFORE_MATCH = 50;
const SNIPPET_CHARS = 190;
const TITLE_SCORE = 20;
const PHRASE_SCORE = 10;
/** At most this many occurrences of a word count, so that long sections do not rank too high. */
const MAX_COUNTED_MATCHES = 8;
/** A documentation page ranks above a source file's header comment that matches equally well. */
const SOURCE_WEIGHT = 0.4;

export interface SearchResult {
  readonly entry: SearchEntry;
  /** The text around the first match. */
  readonly snippet: string;
}

/** Returns the entries that have every word of the query, the best first. */
export function search(index: readonly SearchEntry[], query: string): SearchResult[] {
  const words = wordsOf(query);
  if (words.length === 0) return [];
  const patterns = words.map((word) => patternFor([word]));
  const phrase = patternFor([words.join(' ')]);
  const scored = index.map((entry) => ({ entry, score: scoreOf(entry, patterns, phrase) }));
  return scored
    .filter(({ score }) => score > 0)
    .toSorted((a, b) => b.score - a.score)
    .map(({ entry }) => {
      const position = entry.text.search(phrase);
      const first = position === -1 ? entry.text.search(patternFor(words)) : position;
      return { entry, snippet: snippetAt(entry.text, first) };
    });
}

/** Splits a text so that the parts at odd indexes are the matches of the query's words. */
export function splitAtMatches(text: string, query: string): string[] {
  return text.split(patternFor(wordsOf(query)));
}

function wordsOf(query: string): string[] {
  return query.split(/\s+/).filter((word) => word !== '');
}

/** Matches only at the start of a word, so that "lease" does not find "please". */
function patternFor(words: readonly string[]): RegExp {
  const escaped = words.map((word) => word.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  return new RegExp(`(?<![\\p{L}\\p{N}])(${escaped.join('|')})`, 'giu');
}

function scoreOf(entry: SearchEntry, patterns: readonly RegExp[], phrase: RegExp): number {
  const { title, text, page } = entry;
  const scores = patterns.map((pattern) => {
    const count = Math.min(MAX_COUNTED_MATCHES, text.match(pattern)?.length ?? 0);
    return count + (title.search(pattern) === -1 ? 0 : TITLE_SCORE);
  });
  if (scores.includes(0)) return 0;
  const phraseScore = text.search(phrase) === -1 ? 0 : PHRASE_SCORE;
  const isSourceFile = page === null;
  return scores.reduce((sum, n) => sum + n, phraseScore) * (isSourceFile ? SOURCE_WEIGHT : 1);
}

function snippetAt(text: string, position: number): string {
  const start =
    position <= CHARS_BEFORE_MATCH ? 0 : text.lastIndexOf(' ', position - CHARS_BEFORE_MATCH) + 1;
  const end = text.indexOf(' ', start + SNIPPET_CHARS);
  const snippet = end === -1 ? text.slice(start) : `${text.slice(start, end)} …`;
  return start === 0 ? snippet : `… ${snippet}`;
}
