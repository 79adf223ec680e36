/**
 * Standard output that is redirected to a file, whose disk may be full.
 *
 * Node ignores a short write to such a file. It reports a failed write only later, when the program
 * may already have exited with 0. So this module does the writing itself. It leaves pipes and
 * terminals to Node: a synchronous write to them fails whenever their reader is slow.
 * An error on stderr ends no program.
 */
import { writeFileSync } from 'node:fs';
import { printAdvice } from './advice.ts';
import { describeError, Failure, printFatalError } from './failure.ts';

/** The latest error that `keepLoggingAfterFailure` has survived, or null if there was none. */
let logError: unknown = null;

/** Makes the program exit with an error as soon as a part of its output cannot be written. */
export function exitIfOutputFails(): void {
  takeOverWrites((bytes) => {
    try {
      writeFileSync(process.stdout.fd, bytes);
    } catch (error) {
      const why = `standard output cannot be written: ${describeError(error)}`;
      const failure = new Failure(`${why}; the program stops here, and its output is incomplete`);
      process.exit(printFatalError(failure));
    }
  });
}

/**
 * Makes the program drop the output that cannot be written, as a server must. It warns on stderr
 * when a gap begins, and marks the gap in the file once there is room.
 */
export function keepLoggingAfterFailure(): void {
  let gapNotice = '';
  takeOverWrites((bytes) => {
    try {
      writeFileSync(process.stdout.fd, Buffer.concat([Buffer.from(gapNotice), bytes]));
      gapNotice = '';
    } catch (error) {
      const why = `the log cannot be written: ${describeError(error)}`;
      if (gapNotice === '') printAdvice(`warning: ${why}; lines are dropped until it can`);
      // The notice begins a new line, because the last one may be cut.
      gapNotice = `\n-- lines are missing here: ${describeError(error)} --\n`;
      logError = error;
    }
  });
}

/** Throws a `Failure` if `keepLoggingAfterFailure` has dropped any output. */
export function checkLogIsComplete(): void {
  if (logError === null) return;
  throw new Failure(`a part of standard output was not written: ${describeError(logError)}`);
}

/**
 * Passes all standard output to `write`, if it goes to a file or to a device such as `/dev/full`.
 * Ignores all errors of stderr, because there is nowhere to report them.
 */
function takeOverWrites(write: (bytes: Buffer) => void): void {
  process.stderr.on('error', () => {});
  // Node has no public way to ask which kind of stream it has chosen.
  if ((process.stdout as { _type?: string })._type !== 'fs') return;
  process.stdout._write = (bytes: Buffer, _encoding, done) => {
    write(bytes);
    done();
  };
}
