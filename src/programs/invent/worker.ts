/**
 * The worker thread that model-checks a consensus protocol written by the user.
 * `check-in-worker.ts` starts it. It is a separate thread because the user's code may never return.
 * It posts its results as messages, and records its activity in shared memory, so that the main
 * thread can report which function hangs.
 */
import { basename } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { describeError } from '../../io/cli/failure.ts';
import { InvalidFunctionError, PROTOCOL_FUNCTIONS } from '../../learn/invent/own-protocol.ts';
import {
  ACTIVITY_SLOT,
  findDefinitionLine,
  IDLE,
  LOADING,
  type ProtocolCheckResult,
} from './results.ts';
import { runChecks } from './run-checks.ts';
import { ImpureFunctionError, importTwice, UserFile } from './user-file.ts';
import { UserGlobals } from './user-globals.ts';

/** Matches tsx's compile errors, which have the form `FILE:LINE:COLUMN: ERROR: REASON`. */
const COMPILE_ERROR = /^(.*):([0-9]+):[0-9]+: ERROR: (.*)/m;

/**
 * Returns the line of the user's file that an error names. If it names none, returns the line that
 * defines the failed function, or null if that is unknown too.
 */
function findErrorLine(error: unknown, path: string, activity: number): number | null {
  const { message = '', stack = '' } = error instanceof Error ? error : {};
  // If the path is not ASCII, tsx's stack traces shorten endings like .mts to .ts.
  const frames = stack.replaceAll(path.replace(/\.[cm]([jt]s)$/, '.$1'), () => path);
  const afterPath = `${message}\n${frames}`.split(path)[1] ?? '';
  const [, line] = /^:([0-9]+)/.exec(afterPath) ?? [];
  if (line !== undefined) return Number(line);
  const running = PROTOCOL_FUNCTIONS[activity];
  const functionName = error instanceof InvalidFunctionError ? error.functionName : running;
  return functionName === undefined ? null : findDefinitionLine(functionName, path);
}

/** Returns an error's message as one line. */
function summarizeError(error: unknown, path: string): string {
  const message = describeError(error);
  const [, file = '', line, reason] = COMPILE_ERROR.exec(message) ?? [];
  if (reason === undefined) return message.split('\n')[0] ?? message;
  return basename(file) === basename(path) ? reason : `${basename(file)}:${line}: ${reason}`;
}

/**
 * Turns an error into a result. If the user's functions keep state between calls, the result
 * reports that hidden state instead, since the state may have caused the error.
 */
function reportError(
  error: unknown,
  path: string,
  activity: number,
  file: UserFile | null,
): ProtocolCheckResult {
  if (error instanceof ImpureFunctionError) {
    return {
      kind: 'error',
      line: findDefinitionLine(error.functionName, path),
      why: error.message,
    };
  }
  try {
    file?.assertPure();
  } catch (impurity) {
    return reportError(impurity, path, activity, null);
  }
  const line = findErrorLine(error, path, activity);
  return { kind: 'error', line, why: summarizeError(error, path) };
}

/**
 * Checks the protocol in the file at `path`, and passes each result to `onResult`. `progress` is
 * the shared memory that holds the activity.
 */
export async function checkFile(
  path: string,
  progress: Int32Array,
  onResult: (result: ProtocolCheckResult) => void,
): Promise<void> {
  const globals = new UserGlobals();
  const restoreGlobals = globals.install();
  const outputOnLoading = globals.startCapture().lines;
  const report = (result: ProtocolCheckResult) => {
    // Only the last result is sure to stay on the screen.
    if (result.kind === 'tried' && result.wrong === null) return onResult(result);
    const labelled = outputOnLoading.map((line) => `  on loading: ${line}`);
    const output = [...labelled, ...(result.output ?? [])];
    onResult(output.length === 0 ? result : { ...result, output });
  };
  let file: UserFile | null = null;
  try {
    progress[ACTIVITY_SLOT] = LOADING;
    // A second instance of the module reveals state that is kept between calls. Its console output
    // during loading goes into a separate buffer, so that the user does not see that output twice.
    const modules = await importTwice(path, () => globals.startCapture());
    file = new UserFile(modules, globals, progress);
    progress[ACTIVITY_SLOT] = IDLE;
    for (const result of runChecks(file)) report(result);
  } catch (error) {
    // Show the console output of the last call into the user's code, which is the call that failed.
    const output = file === null ? [] : globals.currentCapture.lines;
    const activity = progress[ACTIVITY_SLOT] ?? IDLE;
    report({ ...reportError(error, path, activity, file), output });
  } finally {
    restoreGlobals();
  }
}

if (parentPort !== null) {
  const { path, memory } = workerData as { path: string; memory: SharedArrayBuffer };
  void checkFile(path, new Int32Array(memory), (result) => parentPort?.postMessage(result));
}
