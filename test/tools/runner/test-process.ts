/** One process of a test run, seen from outside: its script, its progress and its deadline. */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { projectUrl } from '../../support/project.ts';
import type { TestFailure } from './report.ts';

const ACTIVITY_URL = projectUrl('test/tools/runner/activity.mjs');

/** A line of the log that `activity.mjs` writes. */
interface Activity {
  readonly pid: number;
  readonly file: string | null;
  readonly startedFiles: number;
  readonly endedTests: number;
  readonly running: readonly string[];
  readonly lastTest: string | null;
}

/** The test files of one process. */
export interface TestGroup {
  readonly files: readonly string[];
  /** Whether they run only a sample of each sweep: see `support/extent.ts`. */
  readonly isSample: boolean;
}

export class TestProcess {
  readonly script: string;
  readonly output: string[] = [];
  /** The time since a test began or ended; 0 while the process does not run. */
  idleMs = 0;
  /** The time for which the process has run, to the nearest poll. */
  runningMs = 0;
  wasKilled = false;
  readonly files: readonly string[];
  readonly #paths: readonly string[];
  /** Null until Node has started the process. */
  #activity: Activity | null = null;
  #hasEnded = false;

  /** Writes the `script` that loads these test files, each from the path that `locate` returns. */
  constructor(script: string, { files, isSample }: TestGroup, locate: (file: string) => string) {
    this.script = script;
    this.files = files;
    this.#paths = files.map(locate);
    const urls = files.flatMap((file) => {
      const marker = `import { beginFile } from "${ACTIVITY_URL}"; beginFile("${file}");`;
      return [`data:text/javascript,${encodeURIComponent(marker)}`, pathToFileURL(locate(file))];
    });
    if (isSample) urls.unshift('data:text/javascript,process.env.PAXOS_SAMPLE=1');
    writeFileSync(script, urls.map((url) => `import "${url}";\n`).join(''));
    writeFileSync(`${script}.log`, '');
  }

  /** Tests whether `path` is this process's script, perhaps as a relative path, or a file of it. */
  loads(path: string): boolean {
    return path.endsWith(basename(this.script)) || this.#paths.includes(path);
  }

  get isRunning(): boolean {
    return this.#activity !== null && !this.#hasEnded;
  }

  get endedFiles(): number {
    return this.#hasEnded ? this.files.length : (this.#activity?.startedFiles || 1) - 1;
  }

  get endedTests(): number {
    return this.#activity?.endedTests ?? 0;
  }

  /** Reads the log. Adds up intervals, because a clock would also count while a laptop sleeps. */
  poll(intervalMs: number): void {
    if (this.#hasEnded) return;
    const before = this.#activity;
    const isRunning = this.#signal(0) && !this.wasKilled;
    this.#activity = this.#readActivity();
    this.#hasEnded = before !== null && !isRunning;
    const isIdle = isRunning && isDeepStrictEqual(this.#activity, before);
    this.idleMs = isIdle ? this.idleMs + intervalMs : 0;
    if (this.isRunning) this.runningMs += intervalMs;
  }

  kill(): void {
    this.wasKilled = true;
    this.#signal('SIGKILL');
  }

  /** Returns a failure with this text, named after the tests that the process was running. */
  failure(text: string): TestFailure {
    const { file, running = [], lastTest } = this.#readActivity() ?? {};
    if (file && running.length > 0) return { name: running.join('; '), text, file };
    // Any of its files may have failed to load, or have left something running.
    const name = lastTest ? `after the test: ${lastTest}` : 'before the first test';
    return { name, text, file: this.files.join(' ') };
  }

  #readActivity(): Activity | null {
    return JSON.parse(readFileSync(`${this.script}.log`, 'utf8').split('\n').at(-2) ?? 'null');
  }

  /** Sends a signal, or with 0 none. Returns whether the process exists. */
  #signal(signal: 'SIGKILL' | 0): boolean {
    try {
      return this.#activity !== null && process.kill(this.#activity.pid, signal);
    } catch {
      return false;
    }
  }
}
