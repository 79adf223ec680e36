/**
 * A small schema library for validating untrusted data. A *shape* is a type guard. A record of
 * shapes is the schema of an object, and TypeScript infers the object's type from it. Each shape
 * also describes what it expects, for the error messages of `mismatch.ts`.
 */
import {
  type Check,
  describeMismatch,
  excerpt,
  expectedTextOf,
  findMismatch,
  type KnownServers,
  type Mismatch,
  withDescription,
  withExpectedText,
} from './mismatch.ts';

export type { Check, KnownServers } from './mismatch.ts';

/** A server name: a capital letter, optionally followed by a number, such as `D` or `D2`. */
export const UID = /^[A-Z](?:[1-9][0-9]{0,3})?$/;

/** Accepts every well-formed server name, for messages that may introduce a new server. */
export const ANY_UID: KnownServers = { includes: (uid) => UID.test(uid) };

/** A type guard. `uids` holds the server names that the value may contain. */
export type Shape<T> = (value: unknown, uids: KnownServers) => value is T;
/** The schema of an object. */
export type Fields = Readonly<Record<string, Check>>;

type GuardedType<C> = C extends (value: unknown, uids: never) => value is infer T ? T : unknown;
type OptionalKeys<F> = {
  [Name in keyof F]: undefined extends GuardedType<F[Name]> ? Name : never;
}[keyof F];
/** The type of an object that matches the schema `F`. */
export type RecordOf<F> = {
  readonly [Name in Exclude<keyof F, OptionalKeys<F>>]: GuardedType<F[Name]>;
} & { readonly [Name in OptionalKeys<F>]?: Exclude<GuardedType<F[Name]>, undefined> };

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
withExpectedText('an object', isRecord);

export const isBoolean = withExpectedText(
  'true or false',
  (value: unknown): value is boolean => typeof value === 'boolean',
);

export const isUid: Shape<string> = withDescription(
  (value: unknown, uids: KnownServers): value is string =>
    typeof value === 'string' && uids.includes(value),
  {
    expected: (uids) =>
      Array.isArray(uids) ? `one of the servers ${uids.join(' ')}` : 'the name of a server',
  },
);

/** Matches an integer from `min` to `max`, inclusive. */
export const isIntegerBetween = (min: number, max: number) =>
  withDescription(
    (value: unknown): value is number =>
      Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max,
    { expected: () => `an integer from ${min} to ${formatLimit(max)}` },
  );

function formatLimit(limit: number): string {
  const exponent = Math.round(Math.log2(limit));
  return exponent > 20 && 2 ** exponent === limit ? `2^${exponent}` : `${limit}`;
}

/** Matches a string against a regular expression. */
export const isStringMatching = (pattern: RegExp, expected = `a string that matches ${pattern}`) =>
  withExpectedText(
    expected,
    (value: unknown): value is string => typeof value === 'string' && pattern.test(value),
  );

/** Matches one of the given strings. */
export const isOneOf = <Text extends string>(...texts: readonly Text[]) =>
  withExpectedText(texts.map((text) => `"${text}"`).join(' or '), (value: unknown): value is Text =>
    texts.some((text) => text === value),
  );

export const orNull = <C extends Check>(check: C): Shape<GuardedType<C> | null> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is GuardedType<C> | null =>
      value === null || check(value, uids),
    {
      expected: (uids) => `null or ${expectedTextOf(check, uids)}`,
      findMismatch: (value, uids, path) => findMismatch(check, value, uids, path),
    },
  );

/** Makes a field optional, for data that was written before the field existed. */
export const orMissing = <C extends Check>(check: C): Shape<GuardedType<C> | undefined> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is GuardedType<C> | undefined =>
      value === undefined || check(value, uids),
    {
      expected: (uids) => expectedTextOf(check, uids),
      findMismatch: (value, uids, path) => findMismatch(check, value, uids, path),
    },
  );

export const isEither = <A, B>(a: Shape<A>, b: Shape<B>): Shape<A | B> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is A | B => a(value, uids) || b(value, uids),
    {
      expected: (uids) => `${expectedTextOf(a, uids)} or ${expectedTextOf(b, uids)}`,
      findMismatch: (value, uids, path) => {
        // Report the alternative that the value comes closest to.
        const mismatches = [a, b].flatMap((shape) => findMismatch(shape, value, uids, path) ?? []);
        return (
          mismatches.sort(
            (first, second) => first.missingOrUnknownFieldCount - second.missingOrUnknownFieldCount,
          )[0] ?? null
        );
      },
    },
  );

export const isObjectOf = <F extends Fields>(fields: F): Shape<RecordOf<F>> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is RecordOf<F> =>
      isRecord(value) && hasExactly(value, fields, uids),
    {
      expected: () => `{${Object.keys(fields).join(', ')}}`,
      findMismatch: (value, uids, path) =>
        isRecord(value) ? explainFields(value, fields, uids, path) : null,
    },
  );

/** Matches an array of at most `max` items. If `keyOf` is given, their keys must be unique. */
export const isListOf = <T>(
  shape: Shape<T>,
  max = Number.POSITIVE_INFINITY,
  keyOf?: (item: T) => string,
): Shape<readonly T[]> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is readonly T[] =>
      Array.isArray(value) &&
      value.length <= max &&
      value.every((item) => shape(item, uids)) &&
      (keyOf === undefined || new Set(value.map(keyOf)).size === value.length),
    {
      expected: () => {
        const size = Number.isFinite(max) ? ` of at most ${max} items` : '';
        return `an array${size}${keyOf === undefined ? '' : ' without duplicates'}`;
      },
      findMismatch: (value, uids, path) => {
        if (!Array.isArray(value)) return null;
        const index = value.findIndex((item) => !shape(item, uids));
        return index < 0 ? null : describeMismatch(shape, value[index], uids, `${path}[${index}]`);
      },
    },
  );

/** Matches an object whose keys are server names and whose values match `shape`. */
export const isRecordByUid = <T>(shape: Shape<T>): Shape<Readonly<Record<string, T>>> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is Readonly<Record<string, T>> =>
      isRecord(value) &&
      Object.entries(value).every(([uid, item]) => isUid(uid, uids) && shape(item, uids)),
    {
      expected: 'an object with servers as keys',
      findMismatch: (value, uids, path) => {
        for (const [uid, item] of isRecord(value) ? Object.entries(value) : []) {
          if (!isUid(uid, uids)) return describeMismatch(isUid, uid, uids, `key in ${path}`);
          if (!shape(item, uids)) return describeMismatch(shape, item, uids, `${path}.${uid}`);
        }
        return null;
      },
    },
  );

/** Like `isObjectOf`, but allows unknown fields, which a newer server may add to a reply. */
export const isObjectWithAtLeast = <F extends Fields>(fields: F): Shape<RecordOf<F>> =>
  withDescription(
    (value: unknown, uids: KnownServers): value is RecordOf<F> =>
      isRecord(value) && hasAtLeast(value, fields, uids),
    {
      expected: () => `{${Object.keys(fields).join(', ')}}`,
      findMismatch: (value, uids, path) =>
        isRecord(value) ? explainFields(value, fields, uids, path) : null,
    },
  );

/**
 * Describes the first missing, unknown or invalid field, or returns null if the record is valid. A
 * field whose check accepts `undefined` is optional.
 */
export function validateFields(
  record: Record<string, unknown>,
  fields: Fields,
  uids: KnownServers,
): string | null {
  return hasExactly(record, fields, uids) ? null : explainFields(record, fields, uids, '').text;
}

/** Like `validateFields`, but ignores unknown fields. */
export function validateKnownFields(
  record: Record<string, unknown>,
  fields: Fields,
  uids: KnownServers,
): string | null {
  return hasAtLeast(record, fields, uids) ? null : explainFields(record, fields, uids, '').text;
}

/** Looks at the names first, so that `isEither` passes over a wrong alternative quickly. */
function hasExactly(record: Record<string, unknown>, fields: Fields, uids: KnownServers): boolean {
  return (
    Object.keys(record).every((name) => Object.hasOwn(fields, name)) &&
    hasAtLeast(record, fields, uids)
  );
}

function hasAtLeast(record: Record<string, unknown>, fields: Fields, uids: KnownServers): boolean {
  for (const name of Object.keys(fields)) {
    if (!fields[name]?.(ownField(record, name), uids)) return false;
  }
  return true;
}

function ownField(record: Record<string, unknown>, name: string): unknown {
  return Object.hasOwn(record, name) ? record[name] : undefined;
}

/**
 * Explains why a record has failed its check. Names the first field that is missing or invalid. If
 * there is none, names the first unknown field. `path` is empty for the outermost record.
 */
function explainFields(
  record: Record<string, unknown>,
  fields: Fields,
  uids: KnownServers,
  path: string,
): Mismatch {
  const failed = Object.entries(fields).filter(([name, check]) => {
    return !check(ownField(record, name), uids);
  });
  const missing = failed.map(([name]) => name).filter((name) => !Object.hasOwn(record, name));
  const unknown = Object.keys(record).filter((name) => !Object.hasOwn(fields, name));
  const missingOrUnknownFieldCount = missing.length + unknown.length;
  const [first] = failed;
  if (first === undefined) {
    const where = path === '' ? '' : ` in ${path}`;
    const known = Object.keys(fields).join(', ');
    const expected = known === '' ? 'no more fields' : `only ${known}`;
    return {
      text: `unknown field ${excerpt(unknown[0])}${where}: expected ${expected}`,
      missingOrUnknownFieldCount,
    };
  }
  const [name, check] = first;
  const fieldPath = path === '' ? name : `${path}.${name}`;
  const { text } = describeMismatch(check, ownField(record, name), uids, fieldPath);
  const alsoMissing = missing[0] === name ? missing.slice(1).join(', ') : '';
  return {
    text: alsoMissing === '' ? text : `${text}; also missing: ${alsoMissing}`,
    missingOrUnknownFieldCount,
  };
}
