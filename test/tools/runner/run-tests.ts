/**
 * Runs test files with Node's test runner. The runner gets fixed variables and no terminal, so the
 * result is the same wherever the command was typed.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { testEnvironment } from '../../support/environment.ts';
import { signalChild, spawnGroup } from '../../support/process-group.ts';
import { PROJECT } from '../../support/project.ts';
import { TEST_TIMEOUT_MS } from '../../support/timeouts.ts';
import type { Selection } from '../select-tests.ts';
import { Report, type TestEvent } from './report.ts';
import { type TestGroup, TestProcess } from './test-process.ts';

const POLL_MS = 1_000;
const EXIT_INTERRUPTED = 130;

export interface TestRun {
  /** The selected files, as one group for each process. */
  readonly groups: readonly TestGroup[];
  /** Returns the absolute path from which a test file is loaded. */
  readonly locate: (file: string) => string;
  /** The directory of the compiled programs. */
  readonly bundles: string;
  readonly nodeFlags: readonly string[];
  /**
   * A process is stuck if no test begins or ends in it for this long. Choose more than the tests'
   * own timeouts, whose errors say what a test was waiting for.
   */
  readonly deadlineMs: number;
  /** How many of the slowest processes the report lists, with their files. The default is none. */
  readonly listedSlowest?: number;
}

/** Deals `*.test.ts` files out to at most `count` processes, which run a sample of each sweep. */
export function shareProcesses(files: readonly string[], count: number): TestGroup[] {
  return Array.from({ length: Math.min(count, files.length) }, (_, group) => ({
    files: files.filter((_file, index) => index % count === group),
    isSample: true,
  }));
}

/** Runs the tests, prints the report, and sets the exit code. */
export async function runTests(selection: Selection, run: TestRun): Promise<void> {
  const report = new Report(selection);
  const processes = run.groups.map((group, index) => {
    const name = `tests-${String(index).padStart(3, '0')}.mjs`; // Node starts them in name order
    return new TestProcess(join(run.bundles, name), group, run.locate);
  });
  process.once('SIGINT', () => {
    report.close();
    console.log('interrupted: not all tests have run');
    process.exit(EXIT_INTERRUPTED);
  });

  const node = startNodeRunner(processes, run, report);
  const killAll = () => signalChild(node, 'SIGKILL');
  const timer = supervise(killAll, processes, run.deadlineMs, report);
  const [code] = await once(node, 'close');
  killAll(); // a killed test may have left children
  process.exitCode = code ?? 1;
  clearInterval(timer);
  const byTime = processes.toSorted((a, b) => b.runningMs - a.runningMs);
  report.showSlowest(byTime.slice(0, run.listedSlowest ?? 0));
  report.close();
}

/** Starts `node --test` on these processes, and passes its events to the report. */
function startNodeRunner(
  processes: readonly TestProcess[],
  run: TestRun,
  report: Report,
): ChildProcess {
  const flags = [...run.nodeFlags, '--test', '--test-reporter=./test/tools/runner/reporter.mjs'];
  const node = spawnGroup(process.execPath, [...flags, ...processes.map(({ script }) => script)], {
    cwd: PROJECT,
    env: { ...testEnvironment(), PAXOS_BUNDLES: run.bundles },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  node.stderr?.pipe(process.stderr);
  createInterface(node.stdout as Readable).on('line', (line) => {
    if (line.startsWith('{"type":')) dispatch(JSON.parse(line), processes, report);
    else console.log(line); // from a preloaded module
  });
  return node;
}

/** Reports an event. Node names a process by its script, which would mean nothing to a person. */
function dispatch(event: TestEvent, processes: readonly TestProcess[], report: Report): void {
  const processAt = (path = '') => processes.find((candidate) => candidate.loads(path));
  if (event.message !== undefined) processAt(event.file)?.output.push(event.message.trimEnd());
  const whole = processAt(event.name);
  if (whole === undefined) report.add(event);
  else if (event.type === 'test:fail' && !whole.wasKilled) {
    report.addFailure(whole.failure([...whole.output, event.error?.text].join('\n')));
  }
}

/** Shows the progress, and kills the processes that are stuck, until the timer is cleared. */
function supervise(
  killAll: () => void,
  processes: readonly TestProcess[],
  deadlineMs: number,
  report: Report,
) {
  const stuck = `Stuck for ${deadlineMs / 1_000} s. Its process was killed, and ran no more tests.`;
  let elapsedMs = 0;
  let lastRunningMs = 0;
  return setInterval(() => {
    let [files, tests] = [0, 0];
    for (const testProcess of processes) {
      testProcess.poll(POLL_MS);
      if (testProcess.idleMs >= deadlineMs) {
        report.addFailure(testProcess.failure(stuck));
        testProcess.kill();
      }
      if (testProcess.isRunning) lastRunningMs = elapsedMs;
      files += testProcess.endedFiles;
      tests += testProcess.endedTests;
    }
    if (elapsedMs - lastRunningMs === TEST_TIMEOUT_MS) {
      console.error('\nerror: no test is running, but a child of one keeps its output open');
      killAll();
    }
    elapsedMs += POLL_MS;
    report.showProgress(files, tests, elapsedMs / 1_000);
  }, POLL_MS);
}
