/**
 * The results of the key-value store's commands. A result is a code with data, encoded as readable
 * text: the code `token` with the number 7 becomes "token 7".
 *
 * Servers remember the result of each client's latest request. It is replicated state, so all
 * servers must produce the same text, even during a rolling upgrade. **Never change a template in
 * `TEMPLATES`.** New templates may be added for new commands.
 *
 * People can read the text as it is. Programs parse it into code and data with `parseResult`, and
 * may then display it in their own words.
 */

/** Matches a version of a key, like 17 or 17.2. */
export const KEY_VERSION_PATTERN = '[1-9][0-9]{0,15}(?:\\.[1-9][0-9]{0,15})?';

/** The regular expression for each placeholder in the templates. */
const FIELD_PATTERNS = {
  version: KEY_VERSION_PATTERN,
  sum: '-?[0-9]+',
  // Visible ASCII except the double quote.
  owner: '[!#-~]+',
  token: '[0-9]+',
  count: '[0-9]+',
  // The duration of a lock, and the instance in which the lock was acquired or last renewed.
  ms: '[0-9]+',
  since: '[0-9]+',
  // The position of the command that failed in a transaction, and that command's result.
  part: '[0-9]+',
  why: '.*',
} as const;

/**
 * The text of each result, by its code. Programs depend on the codes and the texts, so neither may
 * change, even where the wording is awkward.
 */
const TEMPLATES = {
  done: 'ok',
  /** A `set` whose version is not the instance number, as with 17.2 or after an import. */
  doneAs: 'ok, as {version}',
  /** The new value after an `add`. */
  sum: '{sum}',
  noKey: 'there is no such key',
  /** The condition `if VERSION` failed: the key has this other version. */
  changed: 'it was changed in {version}',
  /** A `swap` found a value other than the expected one. */
  otherValue: 'it is something else by now',
  /** An `add` found a value that is not an integer. */
  noNumber: 'what it holds is no whole number',
  /** The result of an `add` would not be a safe integer. */
  tooLarge: 'the sum would be too large',
  /** A lock was granted, with this fencing token. */
  token: 'token {token}',
  /** The lock has another holder. */
  held: 'held by {owner}, token {token}',
  /** No client holds the lock. */
  notHeld: 'the lock is not held',
  /** The answer to the query `lock`, which asks who holds a lock. */
  heldFor: 'held by {owner}, token {token}, for {ms} ms since instance {since}',
  /** The limit on the number of locks is reached. */
  manyLocks: '{count} locks are held already',
  /** An `expire` command did not release a lock, because it was renewed or has a new holder. */
  renewed: 'renewed or taken meanwhile',
  /** A failed transaction: command number `part` failed, with the result `why`. */
  part: 'part {part}: {why}',
} as const;

export type ResultCode = keyof typeof TEMPLATES;
/** The names of the `{placeholders}` in a template. */
type Placeholders<Text extends string> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholders<Rest>
  : never;
type DataOf<C extends ResultCode> = {
  readonly [Name in Placeholders<(typeof TEMPLATES)[C]>]: string | number;
};

/** A parsed result. All data fields are strings. */
export interface Result {
  readonly code: ResultCode;
  readonly data: Readonly<Partial<Record<keyof typeof FIELD_PATTERNS, string>>>;
}

/** A regular expression for each template, with a named group for each `{placeholder}`. */
const PATTERNS = Object.entries(TEMPLATES).map(([code, text]) => {
  const pattern = text.replace(/\{(\w+)\}/g, (_, name: keyof typeof FIELD_PATTERNS) => {
    return `(?<${name}>${FIELD_PATTERNS[name]})`;
  });
  return { code: code as ResultCode, pattern: new RegExp(`^${pattern}$`, 's') };
});

/**
 * Formats a result as the text that is stored and sent. The argument `data` is required if the
 * template has placeholders, and not allowed otherwise.
 */
export function formatResult<C extends ResultCode>(
  code: C,
  ...[data]: [Placeholders<(typeof TEMPLATES)[C]>] extends [never] ? [] : [DataOf<C>]
): string {
  return data === undefined ? TEMPLATES[code] : fillTemplate(TEMPLATES[code], data);
}

/** Parses a result. Returns null for other texts, such as answers of another state machine. */
export function parseResult(text: string): Result | null {
  for (const { code, pattern } of PATTERNS) {
    const match = pattern.exec(text);
    if (match !== null) return { code, data: { ...match.groups } };
  }
  return null;
}

function fillTemplate(text: string, data: Readonly<Record<string, string | number>>): string {
  return text.replace(/\{(\w+)\}/g, (_, name) => `${data[name]}`);
}
