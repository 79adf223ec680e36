/** Checks the user's protocol in a worker thread, with a watchdog against infinite loops. */
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { DECISIONS } from '../../learn/invent/own-protocol.ts';
import { scriptOf } from '../common/own-program.ts';
import { lineOf, type News, PROGRESS } from './news.ts';

const POLL_INTERVAL_MS = 100;
/** These limits are in CPU time, so that a busy machine does not cause a false timeout. */
const MAX_CALL_MS = 3_000;
const MAX_LOAD_MS = 15_000;
const MICROSECONDS_IN_MS = 1_000;

/**
 * The worker's bootstrap script. A worker starts without tsx, and must register it before it
 * imports TypeScript. It registers both the CommonJS and the ESM hook, because a file outside this
 * project may be treated as CommonJS.
 */
const BOOT = `const { workerData } = require('node:worker_threads');
Promise.all(workerData.tsx.map((half) => import(half))).then((halves) => {
  for (const { register } of halves) register();
  return import(workerData.program);
});`;

/**
 * Checks the file, passes each result to `tell`, and resolves after the last one. Ends early if
 * `signal` aborts, or if a call of the user's code takes `longestMs` of CPU time.
 */
export async function judge(
  path: string,
  tell: (news: News) => void,
  signal: AbortSignal,
  longestMs = MAX_CALL_MS,
): Promise<void> {
  const memory = new SharedArrayBuffer(PROGRESS.length * Int32Array.BYTES_PER_ELEMENT);
  const worker = new Worker(BOOT, {
    eval: true,
    execArgv: ['--enable-source-maps'],
    workerData: {
      path,
      memory,
      tsx: ['tsx/cjs/api', 'tsx/esm/api'].map((half) => import.meta.resolve(half)),
      program: pathToFileURL(scriptOf('src/programs/invent/worker.ts')).href,
    },
  });
  const end = () => void worker.terminate();
  signal.addEventListener('abort', end);
  let isOver = false;
  const stopWatchdog = startWatchdog(path, new Int32Array(memory), longestMs, (news) => {
    isOver = true;
    tell(news);
    end();
  });
  worker.on('message', (news: News) => {
    isOver = news.kind !== 'tried' || news.wrong !== null;
    tell(news);
    if (isOver) end(); // a timer in the user's file would keep the thread alive
  });
  const fail = (why: string) => {
    if (!isOver && !signal.aborted) tell({ kind: 'error', line: null, why });
    isOver = true;
  };
  await new Promise<void>((resolve) => {
    worker.on('error', ({ message }) => fail(`it cannot be checked: ${message}`));
    worker.once('exit', () => resolve());
  });
  fail('it ends the program that checks it');
  stopWatchdog();
  signal.removeEventListener('abort', end);
}

/** Starts the watchdog, which reports a call that takes too long. Returns its stop function. */
function startWatchdog(
  path: string,
  progress: Int32Array,
  longestMs: number,
  tell: (news: News) => void,
): () => void {
  const cpuMs = () => process.cpuUsage().user / MICROSECONDS_IN_MS;
  let calls = -1;
  let sinceMs = cpuMs();
  const timer = setInterval(() => {
    const doing = progress[PROGRESS.doing] ?? PROGRESS.nothing;
    const now = progress[PROGRESS.calls] ?? 0;
    if (now !== calls || doing === PROGRESS.nothing) {
      calls = now;
      sinceMs = cpuMs();
      return;
    }
    const isLoading = doing === PROGRESS.loading;
    if (cpuMs() - sinceMs < (isLoading ? MAX_LOAD_MS : longestMs)) return;
    clearInterval(timer);
    const decision = DECISIONS[doing];
    const line = decision === undefined ? null : lineOf(decision, path);
    tell({ kind: 'error', line, why: `${decision ?? 'the file'} does not terminate` });
  }, POLL_INTERVAL_MS);
  return () => clearInterval(timer);
}
