/**
 * Test options that skip a test on Windows, each with the reason that the report prints:
 *
 *     test('the server exits with 0 after Ctrl-C', NEEDS_SIGNALS, async (t) => { … });
 *
 * Skip only the test that needs the feature. If only one of its assertions does, move that
 * assertion into a test of its own.
 */
import type { TestOptions } from 'node:test';

export const IS_WINDOWS = process.platform === 'win32';

export const NEEDS_SIGNALS = skipOnWindows('Windows kills a process that is sent a signal');
export const NEEDS_FILE_MODES = skipOnWindows('Windows has no POSIX file modes');
export const NEEDS_SYMLINKS = skipOnWindows('Windows needs a privilege to create symbolic links');
export const NEEDS_SPECIAL_FILES = skipOnWindows('Windows has no FIFOs or device files');
export const NEEDS_UNLINK = skipOnWindows('Windows may keep a deleted file until it is closed');
export const NEEDS_SH = skipOnWindows('Windows has no POSIX shell or process groups');

/** Returns test options that skip a test on Windows, and nowhere else. */
export function skipOnWindows(reason: string): TestOptions {
  return { skip: IS_WINDOWS && reason };
}
