/**
 * The worker thread that checks the user's protocol for `judge.ts`. It is a separate thread because
 * the user's code may never return. It posts its results as messages, and records what it is
 * running in shared memory (see `PROGRESS`).
 */
import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';
import type { Link } from '../../chain.ts';
import type { Protocol } from '../../learn/invent/checker.ts';
import { DECISIONS, ownProtocol, WrongDecision } from '../../learn/invent/own-protocol.ts';
import { rolesOf } from '../../learn/invent/roles.ts';
import { attemptAll } from '../../learn/invent/trials.ts';
import { faultText, formatSaid, linesOf } from '../../learn/invent/words.ts';
import { SOUND } from '../../learn/simulation/broken/roles.ts';
import { Explorer } from '../../learn/simulation/explorer/explorer.ts';
import { describe } from '../../shell/runtime/failure.ts';
import { lineOf, type News, PROGRESS } from './news.ts';

const UIDS = ['A', 'B', 'C'];

function explore(protocol: Protocol): News {
  const explorer = new Explorer({
    servers: UIDS.length,
    proposers: 2,
    proposals: 1,
    crashes: 1,
    invariants: [1],
    rules: {
      ...SOUND,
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
function placeOf(error: unknown, path: string, doing: number): number | null {
  const { message = '', stack = '' } = error instanceof Error ? error : {};
  const place = `${message}\n${stack}`.split(path)[1] ?? '';
  const [, line] = /^:([0-9]+)/.exec(place) ?? [];
  if (line !== undefined) return Number(line);
  const running = DECISIONS[doing];
  const decision = error instanceof WrongDecision ? error.decision : running;
  return decision === undefined ? null : lineOf(decision, path);
}

/** Returns an error's message as one line. A tsx compile error has its reason after `ERROR:`. */
function whyOf(error: unknown): string {
  const why = describe(error);
  const [, wrong] = /ERROR: (.*)/.exec(why) ?? [];
  return wrong ?? why.split('\n')[0] ?? why;
}

export async function checkFile(
  path: string,
  progress: Int32Array,
  tell: (news: News) => void,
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
    let holds = true;
    for (const { trial, states, fault } of attemptAll(protocol)) {
      const wrong = fault === null ? null : faultText(fault);
      const schedule = fault === null ? [] : linesOf(fault).map((lines) => lines.map(formatSaid));
      tell({ kind: 'tried', name: trial.name, states, wrong, schedule });
      holds = fault === null;
    }
    if (holds) tell(explore(protocol));
  } catch (error) {
    tell({
      kind: 'error',
      line: placeOf(error, path, progress[PROGRESS.doing] ?? PROGRESS.nothing),
      why: whyOf(error),
    });
  }
}

if (parentPort !== null) {
  const { path, memory } = workerData as { path: string; memory: SharedArrayBuffer };
  await checkFile(path, new Int32Array(memory), (news) => parentPort?.postMessage(news));
}
