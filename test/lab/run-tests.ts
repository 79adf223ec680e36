/**
 * Runs test files with Node's test runner and the project's reporter, which lists what was skipped.
 */
import { spawnSync } from 'node:child_process';

export function runTests(flags: readonly string[], files: readonly string[]): void {
  process.once('SIGINT', () => {}); // Ctrl-C ends the tests; this process still cleans up
  const nodeFlags = [...flags, '--test', '--test-reporter=./test/reporter.mjs'];
  const { status } = spawnSync(process.execPath, [...nodeFlags, ...files], { stdio: 'inherit' });
  process.exitCode = status ?? 1;
}
