/**
 * Parses the request target and the conditional headers (`If-Match`, `If-None-Match`). Parsing is
 * strict: malformed input throws a `HttpError`. The ETag of a key in the key-value store is its
 * version.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { isCount } from '../../fields.ts';
import { isVersion } from '../../store/machine/keys.ts';
import { HttpError } from './http-error.ts';

/** The store's conditions for `If-Match: *` and for `If-None-Match: *`. */
const MUST_EXIST = 'any';
export const MUST_NOT_EXIST = 'none';

export interface RequestTarget {
  /** The decoded path segments. */
  readonly path: readonly string[];
  readonly query: ReadonlyMap<string, string>;
  /** The host of an absolute-form target, which only proxies send; otherwise null. */
  readonly authority: string | null;
}

const NO_QUERY: ReadonlyMap<string, string> = new Map();

/** Parses the target of a request line, like `/kv/a%20b?local`. */
export function parseTarget(text: string): RequestTarget {
  if (text === '*') return { path: ['*'], query: NO_QUERY, authority: null };
  // Splits `http://HOST/PATH?QUERY`, where the host and the query are optional.
  const [, authority = null, path = '', query = ''] =
    /^(?:http:\/\/([^/?#]*))?(\/[^?#]*)(?:\?([^#]*))?$/i.exec(text) ?? [];
  // `!` to `~` is the range of visible ASCII characters.
  if (path === '' || !/^[!-~]+$/.test(text)) {
    throw new HttpError(
      400,
      'the request target must be a path of printable ASCII, like /kv/color',
    );
  }
  const parts = path.slice(1).split('/').map(percentDecode);
  return { path: parts, query: query === '' ? NO_QUERY : parseQuery(query), authority };
}

function parseQuery(text: string): ReadonlyMap<string, string> {
  const query = new Map<string, string>();
  for (const pair of text.split('&').filter((part) => part !== '')) {
    // Splits `name=value` at the first `=`. In a query, `+` stands for a space.
    const [, name = '', value = ''] = /^([^=]*)=?(.*)$/.exec(pair.replaceAll('+', ' ')) ?? [];
    const decodedName = percentDecode(name);
    if (query.has(decodedName)) {
      throw new HttpError(400, `duplicate parameter ${JSON.stringify(decodedName)}`);
    }
    query.set(decodedName, percentDecode(value));
  }
  return query;
}

function percentDecode(text: string): string {
  if (!text.includes('%')) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    throw new HttpError(400, 'the URL has a % escape that is malformed or not UTF-8');
  }
}

/** Parses a decimal integer. Returns null if it is malformed or less than `min`. */
export function parseDecimal(text: string, min: number): number | null {
  const number = Number(text);
  return /^[0-9]{1,15}$/.test(text) && isCount(number) && number >= min ? number : null;
}

/**
 * Turns the conditional headers of a write into a condition of the store: a comma-separated list
 * of versions, `MUST_EXIST` or `MUST_NOT_EXIST`. Returns null if there are no such headers.
 */
export function parsePrecondition(headers: IncomingHttpHeaders): string | null {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match !== undefined && noneMatch !== undefined) {
    throw new HttpError(400, 'send either If-Match or If-None-Match, not both');
  }
  if (noneMatch !== undefined) {
    if (noneMatch.trim() === '*') return MUST_NOT_EXIST;
    throw new HttpError(400, 'on a write, If-None-Match must be * (the key must not exist)');
  }
  if (match === undefined) return null;
  if (match.trim() === '*') return MUST_EXIST;
  const tags = parseTags('If-Match', match);
  const versions = tags.flatMap(({ tag, isWeak }) => (isWeak || !isVersion(tag) ? [] : [tag]));
  if (versions.length === 0) {
    const isWeak = tags.some((entry) => entry.isWeak);
    throw new HttpError(
      412,
      isWeak
        ? WEAK_TAG_MESSAGE
        : 'If-Match does not contain a valid version: send the ETag of the key, like "17"',
    );
  }
  return versions.join(',');
}

/** The error for a weak ETag in `If-Match`, where it never matches (RFC 9110, 13.1.1). */
const WEAK_TAG_MESSAGE =
  'If-Match has a weak tag like W/"17" (a proxy that compresses may add W/): send it without W/';

/** Returns whether `If-None-Match` matches this version, so that the response can be 304. */
export function isNotModified(
  { 'if-none-match': tags }: IncomingHttpHeaders,
  version: string,
): boolean {
  if (tags === undefined) return false;
  if (tags.trim() === '*') return true;
  return parseTags('If-None-Match', tags).some(({ tag }) => tag === version);
}

/**
 * Throws 412 if `If-Match` does not match this version. `version` is the key's current version. The
 * default message says that the key was changed in that version, in the words that the key-value
 * store uses when a conditional write fails.
 */
export function checkIfMatch(
  { 'if-match': tags }: IncomingHttpHeaders,
  version: string,
  mismatchMessage = `it was changed in ${version}`,
): void {
  if (tags === undefined) return;
  const isAny = tags.trim() === '*';
  const matching = isAny ? [] : parseTags('If-Match', tags).filter(({ tag }) => tag === version);
  if (isAny || matching.some(({ isWeak }) => !isWeak)) return;
  throw new HttpError(412, matching.length > 0 ? WEAK_TAG_MESSAGE : mismatchMessage);
}

/** Parses a list of ETags. A tag may contain a comma, and empty list elements are allowed. */
function parseTags(header: string, text: string) {
  // Splits at the commas outside of quotes. Each part must then be `"tag"` or `W/"tag"`, with the
  // characters that RFC 9110 allows in a tag (`etagc`).
  const parts = text.match(/(?:[^",]|"[^"]*"?)+/g) ?? [];
  const tags = parts
    .filter((part) => part.trim() !== '')
    .map((part) => /^\s*(W\/)?"([!#-~\u0080-\u00ff]*)"\s*$/.exec(part));
  if (tags.length === 0 || tags.includes(null)) {
    throw new HttpError(400, `${header} must be * or quoted ETags, like "17"`);
  }
  return tags.map((match) => ({ tag: match?.[2] ?? '', isWeak: match?.[1] !== undefined }));
}
