/**
 * Escaping for stories, so that they can be printed, copied and parsed again whatever their values
 * contain. In a value, `\u202e` and `\x00` stand for the characters with these codes, and `\\`
 * stands for a backslash. Any other backslash is literal. Terminal output uses the same notation
 * for character codes: see `printable`.
 */
import { printable } from '../../trace/printable.ts';

/** Matches `\\`, `\xNN`, `\uNNNN` or `\u{N…}`, and captures the hexadecimal digits. */
const ESCAPES = /\\(?:\\|x([0-9a-f]{2})|u([0-9a-f]{4})|u\{([0-9a-f]{1,5}|10[0-9a-f]{4})\})/g;
/**
 * Matches an escaped backslash, or else an optional backslash and an unprintable character: a
 * control, format, surrogate or line separator character.
 */
const UNPRINTABLE = /(\\\\)|(\\?)([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/gu;

/** Escapes the characters in a story line that a terminal could interpret as controls. */
export function escapeStoryLine(line: string): string {
  const text = line.trimEnd();
  // Double a preceding backslash, or it would pair with the backslash of the new escape.
  return text.replace(
    UNPRINTABLE,
    (_, escapedBackslash: string | undefined, backslash: string, character: string) =>
      escapedBackslash ?? `${backslash}${backslash}${printable(character)}`,
  );
}

/** Escapes a comment line. Comments are never parsed, so backslashes need no care. */
export function escapeStoryComment(line: string): string {
  return printable(line.replaceAll('\t', ' ').trimEnd());
}

/** Escapes a value for use in a command. `unescapeStoryValue` is its exact inverse. */
export function escapeStoryValue(value: string): string {
  // Escape backslashes, and then leading and trailing whitespace, which would otherwise be lost.
  // The lookbehind makes a match start only at the first of several consecutive spaces, which keeps
  // the search linear.
  const text = value
    .replaceAll('\\', '\\\\')
    .replace(/^\s+|(?<!\s)\s+$/gu, (spaces) =>
      spaces.replace(/\s/gu, (space) => `\\u${space.charCodeAt(0).toString(16).padStart(4, '0')}`),
    );
  return printable(text);
}

/** Unescapes a value from a command. */
export function unescapeStoryValue(escaped: string): string {
  return escaped.replace(ESCAPES, (_, ...codes: readonly (string | undefined)[]) => {
    const code = codes.slice(0, 3).find((group) => group !== undefined);
    return code === undefined ? '\\' : String.fromCodePoint(Number.parseInt(code, 16));
  });
}
