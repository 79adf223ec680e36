/** Parses JSON that users write by hand, and names the line of a mistake. */
import { isNestedTooDeeply, TOO_DEEP } from '../../validation/json-data.ts';
import { describeError } from './failure.ts';

/** A JSON string, including its escapes. */
const STRING = /"(?:[^"\\\n]|\\.)*"/;
/** A line comment or a block comment, as in JavaScript. */
const COMMENT = /\/\/.*|\/\*[\s\S]*?\*\//;
/** Unicode spaces, which often come with text that was copied from a web page. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200b\u202f\u3000\ufeff]/;
/** A comma directly before a closing brace or bracket. */
const TRAILING_COMMA = /,(?=\s*[}\]])/;
const anyOf = (...parts: readonly RegExp[]) =>
  new RegExp(parts.map(({ source }) => source).join('|'), 'g');

/**
 * Parses JSON that may contain comments and trailing commas. Throws an `Error` that names the line
 * of the first mistake.
 */
export function parseJson(text: string): unknown {
  if (text.trim() === '') throw new Error('it is empty');
  const strict = toStrictJson(text);
  if (isNestedTooDeeply(strict)) throw new Error(`it ${TOO_DEEP}`);
  const why = jsonError(strict);
  if (why === null) {
    checkDuplicateKeys(strict);
    return JSON.parse(strict);
  }
  const errorAt = errorOffset(strict);
  const before = strict.slice(0, errorAt).trimEnd();
  const syntaxError = (offset: number, problem: string) =>
    new Error(`line ${lineAt(strict, offset)} is not JSON: ${problem}`);
  // The parser notices some mistakes only at the next token, which may be lines later.
  if (strict.slice(errorAt).trim() === '') {
    throw syntaxError(before.length, 'the text ends too early: a closing ", } or ] is missing');
  }
  if (strict[errorAt] === '\n') throw syntaxError(errorAt, 'a string has no closing "');
  if (before.endsWith(':') && /[,}]/.test(strict[errorAt] ?? '')) {
    throw syntaxError(before.length, 'a value is missing after the colon');
  }
  if (strict.startsWith('```', errorAt))
    throw syntaxError(errorAt, 'remove the ``` lines of Markdown');
  const isCommaMissing = jsonPrefixError(`${before},${strict[errorAt]}`) === null;
  if (isCommaMissing && /^\s/.test(strict.slice(before.length))) {
    throw syntaxError(before.length, 'a comma is missing after an entry');
  }
  // The error is at a single or typographic quote, or at an unquoted word.
  if (/^['“”„‘’a-z]/i.test(strict.slice(errorAt))) {
    throw syntaxError(
      errorAt,
      'names and strings need straight double quotes, as in {"A": "text"}',
    );
  }
  throw syntaxError(errorAt, why.replace(ERROR_LOCATION_SUFFIX, ''));
}

/** Blanks out comments, trailing commas and non-breaking spaces. Offsets stay the same. */
function toStrictJson(text: string): string {
  const blankUnlessString = (part: string) =>
    part.startsWith('"') ? part : part.replaceAll(/[^\n]/g, ' ');
  return text
    .replace(anyOf(STRING, COMMENT, UNICODE_SPACE), blankUnlessString)
    .replace(anyOf(STRING, TRAILING_COMMA), blankUnlessString);
}

/** Returns the length of the longest prefix that could begin valid JSON, by binary search. */
function errorOffset(text: string): number {
  let valid = 0;
  let invalid = text.length + 1;
  while (invalid - valid > 1) {
    const length = Math.floor((valid + invalid) / 2);
    if (jsonPrefixError(text.slice(0, length)) === null) valid = length;
    else invalid = length;
  }
  return valid;
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

/** Returns the line of a top-level key, in a text that `parseJson` accepts. */
export function lineOfKey(text: string, key: string): number {
  let depth = 0;
  for (const { 0: token, 1: name, index } of toStrictJson(text).matchAll(KEYS_AND_BRACES)) {
    if (token === '{') depth += 1;
    if (token === '}') depth -= 1;
    if (depth === 1 && name !== undefined && JSON.parse(name) === key) return lineAt(text, index);
  }
  return 1;
}

/** How `JSON.parse` describes the place of an error, which may span lines. */
const ERROR_LOCATION_SUFFIX =
  /(?: in JSON)? at position.*|, (?:\.\.\.)?".*"(?:\.\.\.)? is not valid JSON$/s;
/** Matches an object key (captured), any other string (so that it is skipped), or a brace. */
const KEYS_AND_BRACES = /("(?:[^"\\]|\\.)*")\s*:|"(?:[^"\\]|\\.)*"|[{}]/g;

/** Throws if an object has a duplicate key. `JSON.parse` would silently keep the last value. */
function checkDuplicateKeys(text: string): void {
  const openObjects: Set<string>[] = [];
  for (const { 0: token, 1: name, index } of text.matchAll(KEYS_AND_BRACES)) {
    if (token === '{') openObjects.push(new Set());
    if (token === '}') openObjects.pop();
    if (name === undefined) continue;
    if (openObjects.at(-1)?.has(name)) {
      throw new Error(`line ${lineAt(text, index)} has the duplicate key ${name}`);
    }
    openObjects.at(-1)?.add(name);
  }
}

function jsonError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return describeError(error);
  }
}

/** Returns why a text is neither valid JSON nor a prefix of it, or null if it is. */
export function jsonPrefixError(text: string): string | null {
  const why = jsonError(text);
  const [, position] = /at position (\d+)/.exec(why ?? '') ?? [];
  return /end of JSON input/.test(why ?? '') || Number(position) >= text.length ? null : why;
}
