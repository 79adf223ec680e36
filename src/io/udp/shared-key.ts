/** Loads the secret key that servers and clients share. The key is never printed. */
import type { KeyObject } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { printAdvice } from '../cli/advice.ts';
import { describeError, UsageError } from '../cli/failure.ts';
import { shellQuote } from '../cli/invocation.ts';
import { decodeTextFile, markedEncoding, readText } from '../cli/text-file.ts';
import { createSharedKey } from './envelope.ts';

/** Maximum size of a key file. */
const MAX_KEY_FILE_BYTES = 4_096;
/** The permission bits of all users except the owner. */
const GROUP_AND_OTHER_BITS = 0o077;
/**
 * The mode of a secret that Kubernetes mounts: readable by owner and group, and writable by nobody.
 * This mode counts as private, because no editor sets it by accident.
 */
const MOUNTED_SECRET_MODE = 0o440;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/**
 * Loads the key from `file`, without its final line ending, or else from the environment variable
 * PAXOS_KEY. Returns null if neither is given. Throws a `UsageError` if the key cannot be read, is
 * too short, or is accessible to other users. An empty key is an error, not the same as no key.
 */
export function loadSharedKey(file: string | undefined, env = process.env): KeyObject | null {
  const text = env['PAXOS_KEY'];
  if (file !== undefined) return readKey(`the key file ${file}`, () => readSecretFile(file));
  if (text === undefined) return null;
  // The value looks like a path if it starts with `~/`, or names an existing file.
  if (/^~[/\\]/.test(text) || existsSync(text)) {
    const advice = 'to read the key from a file, use --key-file';
    printAdvice(`warning: PAXOS_KEY looks like a path, but is used as the key itself; ${advice}`);
  }
  return readKey('the key in PAXOS_KEY', () => Buffer.from(text));
}

/**
 * Describes any byte order mark or surrounding whitespace in a key, for a warning. Returns null if
 * there is none, or if the key is not text. These characters are not stripped: they are part of the
 * key, and other servers may use the same file.
 */
export function describeInvisibleCharacters(key: Uint8Array): string | null {
  let text: string;
  try {
    text = decodeTextFile(key);
  } catch {
    return null; // random bytes
  }
  // Only printable ASCII and whitespace count as text.
  if (!/^[ -~\s]+$/.test(text)) return null;
  if (markedEncoding(key) !== null) return 'a byte order mark';
  return text === text.trim() ? null : 'leading or trailing white space';
}

function readKey(source: string, read: () => Uint8Array): KeyObject {
  try {
    const bytes = read();
    const invisible = describeInvisibleCharacters(bytes);
    const why = 'which is part of the key: all servers and clients must have it too';
    if (invisible !== null) printAdvice(`warning: ${source} has ${invisible}, ${why}`);
    return createSharedKey(bytes);
  } catch (error) {
    throw new UsageError(`${source} cannot be used: ${describeError(error)}`);
  }
}

/**
 * Reads a secret from a file, without the final line ending that editors and `echo` add. Throws an
 * `Error` unless it is a small regular file that is private to its owner.
 */
export function readSecretFile(file: string): Buffer {
  checkFile(file, MAX_KEY_FILE_BYTES);
  const bytes = readFileSync(file);
  if (bytes.at(-1) !== LINE_FEED) return bytes;
  return bytes.subarray(0, bytes.at(-2) === CARRIAGE_RETURN ? -2 : -1);
}

/** Like `readSecretFile`, but decodes the file as text and trims whitespace. */
export function readSecretText(file: string, maxBytes = MAX_KEY_FILE_BYTES): string {
  checkFile(file, maxBytes);
  return readText(file).trim();
}

/**
 * Throws an `Error` unless this is a small regular file that is private to its owner. The caller
 * puts the file's name before the message.
 */
function checkFile(file: string, maxBytes: number): void {
  const stats = statSync(file);
  if (!stats.isFile()) throw new Error('it is not a regular file');
  if (stats.size > maxBytes) {
    throw new Error(`it has ${stats.size} bytes, but the maximum is ${maxBytes}`);
  }
  // Windows uses access control lists instead of mode bits.
  const isPrivate =
    (stats.mode & GROUP_AND_OTHER_BITS) === 0 || (stats.mode & 0o777) === MOUNTED_SECRET_MODE;
  if (process.platform !== 'win32' && !isPrivate) {
    throw new Error(
      `other users have access to it; make it private with \`chmod 600 ${shellQuote(file)}\``,
    );
  }
}
