/**
 * Test options that skip a test on Windows, each with the reason that the report prints:
 *
 *     test('the server exits with 0 after Ctrl-C', NEEDS_SIGNALS, async (t) => { … });
 *
 * Skip only the test that needs the feature. If only one of its assertions does, move that
 * assertion into a test of its own. Do not skip a test for a difference that you can avoid:
 *
 *   - Split and join paths with `node:path`, and put none into a regular expression.
 *   - Take error numbers from `getSystemErrorMap`.
 *   - Use `temporaryDirectory` for `mkdtempSync`, `listFiles` for `readdirSync`, `spawnGroup` for a
 *     detached `spawn`, and `sendBytes` for a long datagram.
 *
 * Wine lacks the junction with which the test runner links `node_modules` into its temporary
 * directory. To test there, mount `node_modules` above that directory.
 */
import { existsSync } from 'node:fs';
import type { TestOptions } from 'node:test';

export const IS_WINDOWS = process.platform === 'win32';
const IS_WINE = IS_WINDOWS && existsSync('C:/windows/system32/wineboot.exe');

export const NEEDS_SIGNALS = skipOnWindows('Windows kills a process that is sent a signal');
export const NEEDS_FILE_MODES = skipOnWindows('Windows has no POSIX file modes');
export const NEEDS_SYMLINKS = skipOnWindows('Windows needs a privilege to create symbolic links');
export const NEEDS_SPECIAL_FILES = skipOnWindows('Windows has no FIFOs or device files');
export const NEEDS_UNLINK = skipOnWindows('Windows may keep a deleted file until it is closed');
export const NEEDS_SH = skipOnWindows('Windows has no POSIX shell or process groups');

// Gaps of Wine 10. These tests do run on Windows.
export const NEEDS_EXCLUSIVE_LOCK = skipUnderWine('Wine lets two servers listen on one named pipe');
export const NEEDS_JUNCTIONS = skipUnderWine('Wine has no junctions');

/** Returns test options that skip a test on Windows, and nowhere else. */
export function skipOnWindows(reason: string): TestOptions {
  return { skip: IS_WINDOWS && reason };
}

function skipUnderWine(reason: string): TestOptions {
  return { skip: IS_WINE && reason };
}
