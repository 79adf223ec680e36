/**
 * Error messages for data that fails a check of `shapes.ts`: the field, what was expected there,
 * and what was found. Checks only return booleans. Each check's description is stored separately,
 * and is read only after the check has failed. So descriptions do not slow down the validation of
 * valid messages.
 */

/** The set of server names that are valid in a message. An array of uids satisfies this. */
export interface KnownServers {
  includes(uid: string): boolean;
}

/** A validator for a field's value. `uids` are the servers that the value may name. */
export type Check = (value: unknown, uids: KnownServers) => boolean;

/** The reason why a value failed a check. */
export interface Mismatch {
  /** One line of bounded length that is safe to print. */
  readonly text: string;
  /**
   * The number of fields that are missing or unknown. If a value fails all members of a union, the
   * member with the lowest count was probably meant.
   */
  readonly missingOrUnknownFieldCount: number;
}

/** What a check accepts. */
export interface Description {
  /** A noun phrase that can follow "expected". */
  readonly expected: string | ((uids: KnownServers) => string);
  /** Finds the part of a rejected value that is at fault. Returns null if no single part is. */
  readonly findMismatch?: (value: unknown, uids: KnownServers, path: string) => Mismatch | null;
}

const DESCRIPTIONS = new WeakMap<Check, Description>();

/** Attaches a description to a check, and returns the check. */
export function withDescription<C extends Check>(check: C, description: Description): C {
  DESCRIPTIONS.set(check, description);
  return check;
}

/**
 * Registers `expected` for `check`, and returns `check`. Error messages print that text after the
 * word "expected". If `check` only adds a condition to another check, pass the other check as
 * `base`. If a value fails `base`, the error then names the field that `base` rejects.
 */
export function withExpectedText<C extends Check>(
  expected: string,
  check: C,
  base: Check = check,
): C {
  const inner = DESCRIPTIONS.get(base)?.findMismatch;
  return withDescription(check, {
    expected,
    findMismatch: (value, uids, path) =>
      base(value, uids) ? null : (inner?.(value, uids, path) ?? null),
  });
}

/** Returns what a check expects, as a noun phrase. */
export function expectedTextOf(check: Check, uids: KnownServers): string {
  const { expected = 'a valid value' } = DESCRIPTIONS.get(check) ?? {};
  return typeof expected === 'string' ? expected : expected(uids);
}

/** Finds the part of `value` that made `check` fail. Returns null if no single part is at fault. */
export function findMismatch(
  check: Check,
  value: unknown,
  uids: KnownServers,
  path: string,
): Mismatch | null {
  return DESCRIPTIONS.get(check)?.findMismatch?.(value, uids, path) ?? null;
}

/** Explains why `value`, found at `path`, has failed `check`. */
export function describeMismatch(
  check: Check,
  value: unknown,
  uids: KnownServers,
  path: string,
): Mismatch {
  return (
    findMismatch(check, value, uids, path) ?? {
      text: formatInvalidField(path, expectedTextOf(check, uids), value),
      missingOrUnknownFieldCount: 0,
    }
  );
}

/** Formats the error for a field with a wrong value. `undefined` means that it is missing. */
export function formatInvalidField(path: string, expected: string, value: unknown): string {
  if (value === undefined) return `${path} is missing: expected ${expected}`;
  return `invalid ${path}: expected ${expected}, got ${excerpt(value)}`;
}

const MAX_EXCERPT_LENGTH = 32;
/** Control and format characters that a terminal could interpret. JSON escapes only some. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Returns the beginning of untrusted JSON data as text that is safe to print. */
export function excerpt(value: unknown): string {
  return excerptWithSize(value, null);
}

/** Like `excerpt`. A shortened string is followed by `rawBytes`, or else by its size as JSON. */
export function excerptWithSize(value: unknown, rawBytes: number | null): string {
  if (typeof value === 'number' || value === undefined) return String(value);
  // Serialize only the first JSON nodes, so that deeply nested data cannot overflow the stack. Each
  // node takes at least one character, so the later nodes would be cut off anyway.
  let nodes = 0;
  const json = JSON.stringify(value, (_, node: unknown) => {
    nodes += 1;
    return nodes > MAX_EXCERPT_LENGTH ? null : node;
  });
  const safe = truncate(json, MAX_EXCERPT_LENGTH + 1).replace(UNPRINTABLE, escapeCharacter);
  if (safe.length <= MAX_EXCERPT_LENGTH) return safe;
  const start = truncate(safe, MAX_EXCERPT_LENGTH);
  if (Array.isArray(value)) return `${start} (length ${value.length})`;
  if (typeof value !== 'string') return start;
  if (rawBytes !== null) return `${start} (${rawBytes} bytes)`;
  return `${start} (${new TextEncoder().encode(json).length} bytes as JSON)`;
}

function escapeCharacter(character: string): string {
  const units = character.split('').map((unit) => unit.charCodeAt(0).toString(16));
  return units.map((hex) => `\\u${hex.padStart(4, '0')}`).join('');
}

/** Cuts text to `maxLength` UTF-16 units, ending in an ellipsis. Never splits a surrogate pair. */
export function truncate(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  return `${text.slice(0, maxLength - 1).replace(/\p{Surrogate}$/u, '')}…`;
}

const MAX_MESSAGE_LENGTH = 300;

/** Shortens an overlong error message by replacing its middle with an ellipsis. */
export function abridge(message: string): string {
  if (message.length <= MAX_MESSAGE_LENGTH) return message;
  const half = MAX_MESSAGE_LENGTH / 2;
  return truncate(message, half) + message.slice(-half).replace(/^\p{Surrogate}/u, '');
}
