/**
 * Warns if a reader's layer bypasses its environment in a simulation. A simulation is synchronous,
 * so real timers and promises act only when it is over. Real clocks and random numbers ignore its
 * seed. Without a warning, the verdict would blame the protocol.
 */
import { promiseHooks } from 'node:v8';
import { printFatalError, withStackIfUnexpected } from '../../io/cli/failure.ts';
import { printProseOnStderr } from '../../io/cli/print-prose.ts';
import { flushOutput, runProgram } from '../../io/cli/program.ts';
import { simulator } from '../../simulator/world/importing-server.ts';
import { DiskError, InjectedCrashError } from '../../simulator/world/injected-faults.ts';
import { Machine } from '../../simulator/world/machine.ts';
import { formatFrame } from '../../trace/checker/stack-frame.ts';
import { shorten } from '../../trace/printable.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { callersOf } from './callers.ts';

/** The kinds of slip, each with its consequence and its remedy. A kind gets one warning. */
const ADVICE = {
  'real timer':
    'The simulator does not wait for a real timer, so its result may be wrong. ' +
    'Use this.environment.clock.after(delayMs, callback).',
  promise:
    'The simulator does not wait for that, so its result may be wrong. ' +
    'Keep hooks synchronous. To act later, use this.environment.clock.after(delayMs, callback).',
  'real clock':
    'The real clock does not follow simulated time, so the result may be wrong. ' +
    'Use this.environment.clock.now() or wallNow().',
  randomness: 'That ignores the seed, so each run may differ. Use this.environment.random().',
  'missed start': 'The layers below it have not started. Call super.start() first.',
};
export type Slip = keyof typeof ADVICE;

/** How long a layer's timers and I/O may keep a finished program alive. */
const LINGER_MS = 1_000;
/** Matches a stack frame with a line number, outside Node and the installed packages. */
const OWN_FRAME = /^ +at(?!.*(?:[ (]node:|node_modules)) .*:\d+\)?$/m;

/** The results of `setInterval`. Each simulated start of a server may have added one. */
export const intervals: NodeJS.Timeout[] = [];
/** The cause that each warning names. */
const reportedSlips = new Map<Slip, string>();
const unprintedLines: string[] = [];

/**
 * Like `runProgram`, for a program that runs the reader's layers and has imported
 * `watch-globals.ts`. Prints the warnings last, where they stay on the screen.
 */
export async function runWithLayerWarnings(main: Parameters<typeof runProgram>[0]): Promise<void> {
  Machine.onMissedStart = () =>
    warn('missed start', 'the method start of a layer has not called super.start()');
  promiseHooks.onInit(onPromise);
  process.on('uncaughtException', onLateError);
  process.on('beforeExit', printWarnings);
  process.on('exit', printWarnings); // after a fatal error, which a slip may have caused
  await runProgram(main);
  for (const interval of intervals) clearInterval(interval);
  await flushOutput();
  setTimeout(() => {
    printWarnings();
    void flushOutput().then(() => process.exit());
  }, LINGER_MS).unref();
}

/** Returns the lines of the warnings that are new since the last call. */
export function takeLayerWarnings(): string[] {
  return unprintedLines.splice(0);
}

/** Puts the first slip before a terminal's line of progress: a user may not wait for the end. */
export function withFirstSlip(progress: string, terminal: NodeJS.WriteStream): string {
  const [cause] = reportedSlips.values();
  return cause === undefined
    ? progress
    : shorten(`${cause}; ${progress}`, proseColumns(terminal) - 1);
}

/**
 * Warns if the running function `callee` was called by a replica, or by a module that `server.ts`
 * imports. The project's own layers use only their environment, so the caller is the reader's.
 */
export function warnIfCalledByLayer(
  slip: Slip,
  action: string,
  callee: (...args: never[]) => unknown,
): void {
  if (reportedSlips.has(slip)) return;
  const frames = callersOf(callee);
  const isInReplica = frames.some((frame) => frame.getTypeName() === Machine.name);
  if (!isInReplica && !simulator.isImportingServer) return;
  // Ignore Node's own calls, such as `nextTick` in `console.log`. A promise that Node creates
  // counts, because the layer may wait for it.
  if (slip !== 'promise' && frames[0]?.getFileName()?.startsWith('node:')) return;
  // Only the text of a stack has the line numbers of the TypeScript source.
  const holder = { stack: '' };
  Error.captureStackTrace(holder, callee);
  const [frame] = OWN_FRAME.exec(holder.stack) ?? [];
  if (frame !== undefined) warn(slip, `a layer ${action}`, formatFrame(frame));
}

function onPromise(): void {
  warnIfCalledByLayer('promise', 'runs an async function, or creates a Promise', onPromise);
}

/** Exits on an uncaught error, unless it is a fault that the simulator injected outside a turn. */
function onLateError(error: unknown): void {
  const isInjected = error instanceof InjectedCrashError || error instanceof DiskError;
  if (!isInjected) process.exit(printFatalError(withStackIfUnexpected(error)));
  if (!reportedSlips.has('real timer')) warn('promise', 'a layer acts after its hook has returned');
}

function warn(slip: Slip, cause: string, ...frame: readonly string[]): void {
  if (reportedSlips.has(slip)) return;
  reportedSlips.set(slip, cause);
  unprintedLines.push(`warning: ${cause}. ${ADVICE[slip]}`, ...frame);
}

function printWarnings(): void {
  if (unprintedLines.length > 0) printProseOnStderr('', ...takeLayerWarnings());
}
