/** The query table of the key-value store, and the code that parses and answers queries. */
import type { Refusal } from '../../contracts.ts';
import { argumentConflictKeys, type KeyValueState } from './commands.ts';
import { matchSyntax, parseSafeInteger, quoteWord, type Syntax } from './state-machine.ts';

interface QuerySpec {
  /**
   * The syntax. A query with a KEY or NAME argument reads only that key or lock. Other queries may
   * read all keys. A trailing `?` marks an optional argument.
   */
  readonly form: Syntax;
  /**
   * Computes the answer from the query's words, verb first. Returns null if the key or lock does
   * not exist.
   */
  readonly find: (words: readonly string[], state: KeyValueState) => string | null;
}

/** The highest LIMIT that an `entries` query may have. */
export const MAX_LISTED_ENTRIES = 1_000;

export const QUERIES: Readonly<Record<string, QuerySpec>> = {
  get: {
    form: 'get KEY',
    find: ([, key = ''], { keys }) => keys.get(key)?.value ?? null,
  },
  entry: {
    form: 'entry KEY',
    find: ([, key = ''], { keys }) => {
      const entry = keys.get(key);
      return entry === undefined ? null : `${entry.version} ${quoteWord(entry.value)}`;
    },
  },
  // One page of the keys that start with PREFIX, with versions and values. AFTER is a key: the page
  // begins after it.
  entries: {
    form: 'entries PREFIX LIMIT AFTER?',
    find: ([, prefix = '', limit, after = null], { keys }) =>
      keys.listEntries(prefix, Number(limit), after),
  },
  keys: {
    form: 'keys PREFIX?',
    find: ([, prefix = ''], { keys }) => keys.listKeys(prefix),
  },
  size: { form: 'size', find: (_, { keys }) => `${keys.size}` },
  lock: { form: 'lock NAME', find: ([, name = ''], { locks }) => locks.describe(name) },
};

const SYNTAXES = Object.values(QUERIES).map(({ form }) => form);

interface Query {
  readonly spec: QuerySpec;
  readonly words: readonly string[];
}

/** Parses a line into a query, or returns an error message in `why`. */
function parseQuery(line: string): Query | { readonly why: string } {
  const match = matchSyntax(line, SYNTAXES);
  if ('why' in match) return match;
  const { words } = match;
  const [verb = '', , limitText = ''] = words;
  const limit = parseSafeInteger(limitText) ?? 0;
  if (verb === 'entries' && (limit < 1 || limit > MAX_LISTED_ENTRIES)) {
    return { why: `LIMIT must be an integer from 1 to ${MAX_LISTED_ENTRIES}` };
  }
  return { spec: QUERIES[verb] as QuerySpec, words };
}

/** Validates a query. Returns an error message or null. */
export function validateQuery(line: string): string | null {
  const query = parseQuery(line);
  return 'why' in query ? query.why : null;
}

/** Answers a query; null if nothing was found. For an invalid line, returns the error message. */
export function answerQuery(line: string, state: KeyValueState): string | null {
  const query = parseQuery(line);
  return 'why' in query ? query.why : query.spec.find(query.words, state);
}

/**
 * Returns the conflict key of a query: see `commandConflictKeys`. Returns null if the query does
 * not read exactly one key or lock.
 */
export function queryConflictKey(line: string): string | null {
  const query = parseQuery(line);
  if ('why' in query) return null;
  return argumentConflictKeys(query.spec.form, query.words)[0] ?? null;
}

/** A query with more characters than this counts as long. Such queries are rare. */
const LONG_QUERY_LENGTH = 512;
/** A long query is refused if this many queries are already waiting for their answers. */
const MAX_WAITING_BEFORE_LONG_QUERY = 16;

/**
 * Bounds the memory of waiting queries. Returns a temporary refusal, or null to admit the query.
 */
export function checkLongQuery(query: string, waitingCount: number): Refusal | null {
  if (query.length <= LONG_QUERY_LENGTH || waitingCount < MAX_WAITING_BEFORE_LONG_QUERY)
    return null;
  const why =
    `the server is too busy for a query of ${query.length} characters: try again later, ` +
    `or shorten the query to ${LONG_QUERY_LENGTH} characters`;
  return { why, master: null };
}
