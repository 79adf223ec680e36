/** The queries of a store, one row for each. */
import { placesIn, type State } from './commands.ts';
import { type Form, matchForm, spelled, wholeNumberOf } from './state-machine.ts';

interface Row {
  /** A query that names a KEY, or the NAME of a lock, is about that. Others are about all keys. */
  readonly form: Form;
  /** The answer; null if there is nothing. */
  readonly find: (words: readonly string[], state: State) => string | null;
}

/** Maximum number of entries in a list. */
export const MOST_ENTRIES = 1_000;

export const QUERIES: Readonly<Record<string, Row>> = {
  get: {
    form: 'get KEY',
    find: ([, key = ''], { keys }) => keys.get(key)?.value ?? null,
  },
  entry: {
    form: 'entry KEY',
    find: ([, key = ''], { keys }) => {
      const entry = keys.get(key);
      return entry === undefined ? null : `${entry.version} ${spelled(entry.value)}`;
    },
  },
  entries: {
    form: 'entries PREFIX LIMIT AFTER?',
    find: ([, prefix = '', limit, after = null], { keys }) =>
      keys.entries(prefix, Number(limit), after),
  },
  keys: {
    form: 'keys PREFIX?',
    find: ([, prefix = ''], { keys }) => keys.names(prefix),
  },
  size: { form: 'size', find: (_, { keys }) => `${keys.size}` },
  lock: { form: 'lock NAME', find: ([, name = ''], { locks }) => locks.find(name) },
};

const FORMS = Object.values(QUERIES).map(({ form }) => form);

interface Query {
  readonly row: Row;
  readonly words: readonly string[];
}

/** The query in this line, or what is wrong with the line. */
function queryIn(line: string): Query | { readonly why: string } {
  const match = matchForm(line, FORMS);
  if ('why' in match) return match;
  const { words } = match;
  const [verb = '', , limit = ''] = words;
  const number = wholeNumberOf(limit) ?? 0;
  if (verb === 'entries' && (number < 1 || number > MOST_ENTRIES)) {
    return { why: `a limit is a whole number from 1 to ${MOST_ENTRIES}` };
  }
  return { row: QUERIES[verb] as Row, words };
}

export function whyNoQuery(line: string): string | null {
  const query = queryIn(line);
  return 'why' in query ? query.why : null;
}

export function find(line: string, state: State): string | null {
  const query = queryIn(line);
  return 'why' in query ? query.why : query.row.find(query.words, state);
}

/** The key or the lock that this query is about; null if it is about more than one. */
export function placeOf(line: string): string | null {
  const query = queryIn(line);
  if ('why' in query) return null;
  return placesIn(query.row.form, query.words)[0] ?? null;
}
