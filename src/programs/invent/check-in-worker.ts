/**
 * Model-checks a consensus protocol that the user has written. The check runs in a worker thread,
 * and a watchdog ends it if the user's code loops forever.
 */
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { scriptPath } from '../../io/processes/node-arguments.ts';
import { PROTOCOL_FUNCTIONS } from '../../learn/invent/own-protocol.ts';
import {
  ACTIVITY_SLOT,
  CALL_COUNT_SLOT,
  findDefinitionLine,
  IDLE,
  LOADING,
  type ProtocolCheckResult,
  SLOT_COUNT,
} from './results.ts';

const POLL_INTERVAL_MS = 100;
/**
 * The limits for one call of a user's function, and for loading the user's file. They are in CPU
 * time, so that a busy machine does not cause a false timeout.
 */
const MAX_CALL_MS = 3_000;
const MAX_LOAD_MS = 15_000;
const MICROSECONDS_IN_MS = 1_000;

/**
 * The worker's bootstrap script. A worker starts without tsx, and must register it before it
 * imports TypeScript. It registers both the CommonJS and the ESM hook, because a file outside this
 * project may be treated as CommonJS.
 */
const BOOTSTRAP_SCRIPT = `const { workerData } = require('node:worker_threads');
Promise.all(workerData.tsxHookUrls.map((url) => import(url))).then((hookModules) => {
  for (const { register } of hookModules) register();
  return import(workerData.program);
});`;

/**
 * Checks the file, passes each result to `onResult`, and resolves after the last one. Ends early if
 * `signal` aborts, or if a call of the user's code takes `maxCallMs` of CPU time.
 */
export async function checkProtocolInWorker(
  path: string,
  onResult: (result: ProtocolCheckResult) => void,
  signal: AbortSignal,
  maxCallMs = MAX_CALL_MS,
): Promise<void> {
  const memory = new SharedArrayBuffer(SLOT_COUNT * Int32Array.BYTES_PER_ELEMENT);
  const progress = new Int32Array(memory);
  progress[ACTIVITY_SLOT] = IDLE; // the worker's start-up is not the user's code
  const worker = new Worker(BOOTSTRAP_SCRIPT, {
    eval: true,
    execArgv: ['--enable-source-maps'],
    workerData: {
      path,
      memory,
      tsxHookUrls: ['tsx/cjs/api', 'tsx/esm/api'].map((specifier) =>
        import.meta.resolve(specifier),
      ),
      program: pathToFileURL(scriptPath('src/programs/invent/worker.ts')).href,
    },
  });
  const terminate = () => void worker.terminate();
  signal.addEventListener('abort', terminate);
  let isFinished = false;
  const stopWatchdog = startWatchdog(path, progress, maxCallMs, (result) => {
    isFinished = true;
    onResult(result);
    terminate();
  });
  worker.on('message', (result: ProtocolCheckResult) => {
    isFinished = result.kind !== 'tried' || result.wrong !== null;
    onResult(result);
    if (isFinished) terminate(); // a timer in the user's file would keep the thread alive
  });
  const fail = (why: string) => {
    if (!isFinished && !signal.aborted) onResult({ kind: 'error', line: null, why });
    isFinished = true;
  };
  await new Promise<void>((resolve) => {
    worker.on('error', ({ message }) => fail(`the file cannot be checked: ${message}`));
    worker.once('exit', () => resolve());
  });
  fail('your file exited the process before the check finished');
  stopWatchdog();
  signal.removeEventListener('abort', terminate);
}

/** Starts the watchdog, which reports a call that takes too long. Returns its stop function. */
function startWatchdog(
  path: string,
  progress: Int32Array,
  maxCallMs: number,
  onResult: (result: ProtocolCheckResult) => void,
): () => void {
  const cpuMs = () => process.cpuUsage().user / MICROSECONDS_IN_MS;
  let previousCallCount = -1;
  let lastProgressMs = cpuMs();
  const timer = setInterval(() => {
    const activity = progress[ACTIVITY_SLOT] ?? IDLE;
    const callCount = progress[CALL_COUNT_SLOT] ?? 0;
    if (callCount !== previousCallCount || activity === IDLE) {
      previousCallCount = callCount;
      lastProgressMs = cpuMs();
      return;
    }
    const isLoading = activity === LOADING;
    if (cpuMs() - lastProgressMs < (isLoading ? MAX_LOAD_MS : maxCallMs)) return;
    clearInterval(timer);
    const functionName = PROTOCOL_FUNCTIONS[activity];
    const line = functionName === undefined ? null : findDefinitionLine(functionName, path);
    onResult({ kind: 'error', line, why: `${functionName ?? 'the file'} does not terminate` });
  }, POLL_INTERVAL_MS);
  return () => clearInterval(timer);
}
