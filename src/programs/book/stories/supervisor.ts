/**
 * The child process of `run-stories.ts`. A *job* runs stories against source code that a reader of
 * the documentation may have edited.
 *
 * This process runs the job in a worker thread, and sends back the results, or the reason why the
 * worker did not finish. The main thread stays free, so it can detect an endless loop. The process
 * exits when its parent does.
 */
import { Worker } from 'node:worker_threads';
import type { StoryJob, WorkerMessage } from './job.ts';
import type { StoryResults } from './results.ts';

const POLL_INTERVAL_MS = 50;
const MAX_HEAP_MB = 1_024;
/** The minimum time limit for loading the sources, which takes up to 0.7 s on a 2 GHz Xeon. */
const MIN_LOAD_LIMIT_MS = 10_000;
/**
 * The work after a story's last command may take this many times as long as a command. The pictures
 * repeat the whole story, and the verdict may let it run on, which takes up to 3 s on that machine.
 */
const AFTER_STORY_FACTOR = 3;
const LOOP_ADVICE = 'Look for an endless loop in your last edit.';

process.once('disconnect', () => process.exit());
process.on('message', (job) => supervise(job as StoryJob));

function supervise(job: StoryJob): void {
  const worker = new Worker(job.bundle.code, {
    eval: true,
    execArgv: [],
    workerData: job,
    resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB },
  });
  let activity = 'Loading the sources';
  let deadlineMs = cpuTimeMs() + Math.max(job.maxCommandMs, MIN_LOAD_LIMIT_MS);

  worker.on('message', (message: WorkerMessage) => {
    if (message.kind === 'done') return report(message.results);
    const { path, command, hasEnded } = message;
    activity = hasEnded
      ? `Checking and drawing the run of ${path}`
      : `The command "${command}" in ${path}`;
    deadlineMs = cpuTimeMs() + job.maxCommandMs * (hasEnded ? AFTER_STORY_FACTOR : 1);
  });
  worker.on('error', (error: unknown) => {
    const isOutOfMemory = Object(error).code === 'ERR_WORKER_OUT_OF_MEMORY';
    const why = isOutOfMemory ? `ran out of memory. ${LOOP_ADVICE}` : `failed: ${String(error)}`;
    report({ error: `${activity} ${why}` });
  });
  worker.on('exit', (code) => report({ error: `${activity} exited with code ${code}.` }));
  setInterval(() => {
    if (cpuTimeMs() > deadlineMs) report({ error: `${activity} does not finish. ${LOOP_ADVICE}` });
  }, POLL_INTERVAL_MS);
}

/** Sends the results to the parent, which uses the first message and then kills this process. */
function report(results: StoryResults): void {
  process.send?.(results);
}

/** Returns the CPU time used so far. Wall-clock time would also count waiting on a busy machine. */
function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
