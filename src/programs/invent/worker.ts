/**
 * The worker thread that checks the user's protocol for `check-in-worker.ts`. It is a separate
 * thread because the user's code may never return. It posts its results as messages, and records
 * what it is running in shared memory (see `PROGRESS`).
 */
import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';
import type { Link } from '../../chain.ts';
import type { Protocol } from '../../learn/invent/checker.ts';
import { DECISIONS, InvalidDecisionError, ownProtocol } from '../../learn/invent/own-protocol.ts';
import { rolesOf } from '../../learn/invent/roles.ts';
import {
  describeFault,
  faultTranscript,
  formatTranscriptLine,
} from '../../learn/invent/transcript.ts';
import { runAllTrials } from '../../learn/invent/trials.ts';
import { CORRECT_RULES } from '../../learn/simulation/broken/roles.ts';
import { Explorer } from '../../learn/simulation/explorer/explorer.ts';
import { describeError } from '../../shell/runtime/failure.ts';
import { findDefinitionLine, PROGRESS, type ProtocolCheckResult } from './results.ts';

const UIDS = ['A', 'B', 'C'];

function explore(protocol: Protocol): ProtocolCheckResult {
  const explorer = new Explorer({
    servers: UIDS.length,
    proposers: 2,
    proposals: 1,
    crashes: 1,
    invariants: [1],
    rules: {
      ...CORRECT_RULES,
      createInstance: (uid, _quorum, restored) => rolesOf<Link>(protocol, uid, UIDS, restored),
    },
  });
  const exploration = explorer.explore();
  let step = exploration.next();
  while (step.done !== true) step = exploration.next();
  const { states, violation } = step.value;
  const schedule = violation?.schedule.map((lines) => [...lines]) ?? [];
  return { kind: 'explored', states, wrong: violation?.why ?? null, schedule };
}

/** Returns an error's line in the user's file, or else the line of the function that failed. */
function findErrorLine(error: unknown, path: string, activity: number): number | null {
  const { message = '', stack = '' } = error instanceof Error ? error : {};
  const afterPath = `${message}\n${stack}`.split(path)[1] ?? '';
  const [, line] = /^:([0-9]+)/.exec(afterPath) ?? [];
  if (line !== undefined) return Number(line);
  const running = DECISIONS[activity];
  const decision = error instanceof InvalidDecisionError ? error.decision : running;
  return decision === undefined ? null : findDefinitionLine(decision, path);
}

/** Returns an error's message as one line. A tsx compile error has its reason after `ERROR:`. */
function summarizeError(error: unknown): string {
  const message = describeError(error);
  const [, compileError] = /ERROR: (.*)/.exec(message) ?? [];
  return compileError ?? message.split('\n')[0] ?? message;
}

export async function checkFile(
  path: string,
  progress: Int32Array,
  onResult: (result: ProtocolCheckResult) => void,
): Promise<void> {
  try {
    progress[PROGRESS.doing] = PROGRESS.loading;
    const module = await import(pathToFileURL(path).href);
    const protocol = ownProtocol(module, (decision, decide) => {
      progress[PROGRESS.doing] = DECISIONS.indexOf(decision);
      progress[PROGRESS.calls] = (progress[PROGRESS.calls] ?? 0) + 1;
      const answer = decide();
      progress[PROGRESS.doing] = PROGRESS.nothing;
      return answer;
    });
    progress[PROGRESS.doing] = PROGRESS.nothing;
    let hasPassed = true;
    for (const { trial, states, fault } of runAllTrials(protocol)) {
      const violation = fault === null ? null : describeFault(fault);
      const schedule =
        fault === null
          ? []
          : faultTranscript(fault).map((lines) => lines.map(formatTranscriptLine));
      onResult({ kind: 'tried', name: trial.name, states, wrong: violation, schedule });
      hasPassed = fault === null;
    }
    if (hasPassed) onResult(explore(protocol));
  } catch (error) {
    onResult({
      kind: 'error',
      line: findErrorLine(error, path, progress[PROGRESS.doing] ?? PROGRESS.nothing),
      why: summarizeError(error),
    });
  }
}

if (parentPort !== null) {
  const { path, memory } = workerData as { path: string; memory: SharedArrayBuffer };
  await checkFile(path, new Int32Array(memory), (result) => parentPort?.postMessage(result));
}
