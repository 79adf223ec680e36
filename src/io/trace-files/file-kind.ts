/**
 * Recognises the kinds of file that the programs read. Traces and histories even share a file name
 * extension, and each reader would take another kind for a damaged file, or for a newer version.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { Failure } from '../cli/failure.ts';
import { rewriteCommandsForNpx } from '../cli/invocation.ts';

const HEAD_BYTES = 8 * 1_024;

/** For each kind: how such a file begins, without its comments, and how to read it. */
const KINDS = {
  trace: {
    start: /^(?=.*"server":)(?=.*"event":)/,
    advice: 'pass it to `npm run check`, before any --history',
  },
  journal: {
    start: /^\{(?:"version":\d+,)?"checksum":"\w+","entry":/,
    advice: 'pass it to `npm run journal`',
  },
  'state file': {
    start: /^\{\s*(?:"checksum":\s*"\w+",\s*)?"uid":/,
    advice: 'read it in a text editor',
  },
  history: {
    start: /^(?=.*"client":)(?=.*"call":)/,
    advice: 'pass it to `npm run check`, after --history',
  },
  story: { start: /^(?:cluster|textbook)\s/, advice: 'pass it to `npm run story`' },
} as const;

/** Matches the blank lines and comments with which a story or a history may begin. */
const LEADING_COMMENTS = /^(?:\s|(?:#|\/\/).*\n)*/;

/**
 * Throws a `Failure` if the file is plainly of another kind than `expected`. Every other problem is
 * left to the file's reader.
 */
export function refuseOtherKind(path: string, expected: keyof typeof KINDS): void {
  const head = readHead(path).replaceAll('\r', '\n').replace(LEADING_COMMENTS, '');
  if (KINDS[expected].start.test(head)) return;
  for (const [kind, { start, advice }] of Object.entries(KINDS)) {
    if (!start.test(head)) continue;
    throw new Failure(`${path} is a ${kind}, not a ${expected}: ${rewriteCommandsForNpx(advice)}`);
  }
}

/** Returns the beginning of a file, or '' if it is unreadable, or a pipe, which a read drains. */
function readHead(path: string): string {
  let file: number | undefined;
  try {
    if (!statSync(path).isFile()) return '';
    file = openSync(path, 'r');
    const bytes = Buffer.alloc(HEAD_BYTES);
    return bytes.toString('utf8', 0, readSync(file, bytes, 0, HEAD_BYTES, 0));
  } catch {
    return '';
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
