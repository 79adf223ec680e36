/**
 * Runs in each test process, and logs what the process is doing for `test-process.ts`. Node's own
 * events cannot tell: it holds them back until all earlier processes have ended.
 */
import { openSync, writeSync } from 'node:fs';
import { before, beforeEach, suite } from 'node:test';

const logFile = openSync(`${process.argv[1]}.log`, 'a');
const running = new Set();
const activity = { pid: process.pid, file: null, startedFiles: 0, endedTests: 0, lastTest: null };

/** Writes synchronously, because the next test may never return to the event loop. */
function log(changes) {
  Object.assign(activity, changes, { running: Array.from(running, (t) => t.fullName) });
  writeSync(logFile, `${JSON.stringify(activity)}\n`);
}

log({});
process.on('exit', () => {
  if (running.size > 0) process.exitCode ||= 1; // a test has called `process.exit(0)`
});
beforeEach((t) => {
  running.add(t);
  log({ lastTest: t.fullName });
  t.signal.addEventListener('abort', () => {
    running.delete(t);
    log({ endedTests: activity.endedTests + 1 });
  });
});

/**
 * Marks the start of a file's tests with an empty suite. Node knows only where `test` was called,
 * which may be in a helper. Call this just before the file is loaded.
 */
export function beginFile(file) {
  suite(file, () => before(() => log({ file, startedFiles: activity.startedFiles + 1 })));
}
