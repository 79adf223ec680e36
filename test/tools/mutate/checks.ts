/**
 * The checks that try to kill each mutant, the cheapest first: the tests that need no other
 * process, and the simulator. The quick tests run together, in one process.
 */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import { serverClassesPlugin } from '../../../src/io/browser/server-classes.ts';
import { Failure } from '../../../src/io/cli/failure.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { applyMutant, type Mutant } from './mutants.ts';
import { groupTests, transitiveImports } from './test-groups.ts';
import type { Job, JobResult } from './test-runner.ts';

export const PROJECT = join(import.meta.dirname, '..', '..', '..');
/** The `import.meta.dirname` that bundled tests see. Only `support/project.ts` uses it. */
const BUNDLE_DIRNAME = join(PROJECT, 'test', 'support');
/** The `import.meta.url` that bundled tests see. */
const BUNDLE_URL = pathToFileURL(join(BUNDLE_DIRNAME, 'any.test.ts')).href;
const SEEDS_SCRIPT = 'test/tools/mutate/seeds.ts';
/** This test reads the sources from disk, so it never sees a mutant. */
const ARCHITECTURE_TEST = 'test/project/architecture.test.ts';
const RUNNER_SCRIPT = 'test/tools/mutate/test-runner.ts';
/** One dependency is CommonJS, so an ESM bundle must provide `require`. */
const REQUIRE_SHIM =
  'import * as $module from "node:module"; ' +
  'const require = $module.createRequire(import.meta.url);';
/** A mutant that takes this many times as long as the original code counts as an endless loop. */
const TIMEOUT_FACTOR = 10;
const MIN_TIMEOUT_MS = 15_000;
/** With `isQuick`, tests that take longer are left out. */
const MAX_QUICK_TEST_MS = 100;
const MAX_TIMER_MS = 2 ** 31 - 1;
const MAX_MEMORY_MB = 2_000;

/** Slow checks that rarely kill a mutant that the others miss. They run last, one per process. */
export const SLOW_CHECKS = [
  'test/io/turns.test.ts',
  'test/io/host/system-environment.test.ts',
  'test/trace/console.test.ts',
  'test/trace/checker/trace-validation.test.ts',
  'test/protocol/load.test.ts',
  'test/simulator/explorer/deviations.test.ts',
  SEEDS_SCRIPT,
  'test/simulator/explorer/explorer.test.ts',
  'test/layers/lost-disk/rejoin.test.ts',
  'test/simulator/simulation.test.ts',
  'test/trace/checker/invariants.test.ts',
  'test/trace/checker/register-history.test.ts',
];

/** A slow file, and how long it takes without a mutant: measured before its first mutant. */
interface SlowCheck {
  readonly name: string;
  baselineMs: Promise<number> | null;
}

export class MutationChecks {
  readonly #directory = mkdtempSync(join(tmpdir(), 'paxos-mutate-'));
  readonly #seeds: number;
  readonly #isQuick: boolean;
  readonly #children = new Set<ChildProcess>();
  /** Idle runner processes for the quick tests. */
  readonly #idleRunners: ChildProcess[] = [];
  /** For each source file, the quick tests that import it, the most specific first. */
  readonly #quickTestsBySource = new Map<string, readonly string[]>();
  readonly #slowChecks: readonly SlowCheck[] = SLOW_CHECKS.map((name) => ({
    name,
    baselineMs: null,
  }));
  readonly #importsByTest = new Map<string, ReadonlySet<string>>();
  #bundleCount = 0;
  /** How long each quick test takes without a mutant. */
  readonly #durationsMs = new Map<string, number>();
  #allQuickTests: readonly string[] = [];
  /** The lists of files that have run together without a mutant, once `#baseline` has resolved. */
  readonly #timedLists = new Set<string>();
  #baseline = Promise.resolve();
  /** How many mutants each quick test has killed. */
  readonly #killCounts = new Map<string, number>();

  /** `isQuick`: leave out the tests that take longest. */
  constructor(seeds: number, isQuick: boolean) {
    this.#seeds = seeds;
    this.#isQuick = isQuick;
  }

  /** Finds the checks that import these sources. Throws a `Failure` if a quick test cannot load. */
  async prepare(sources: readonly string[]): Promise<void> {
    const quickTests = groupTests().computing.filter(
      (name) => ![...SLOW_CHECKS, ARCHITECTURE_TEST].includes(name),
    );
    const allChecks = this.#isQuick ? quickTests : [...quickTests, ...SLOW_CHECKS];
    const { graph } = await this.#bundle(allChecks, null, 'esm');
    for (const name of allChecks) this.#importsByTest.set(name, transitiveImports(graph, name));
    // The fewer files a test imports, the more specific it is to each of them.
    const countImports = (name: string) => this.#importsByTest.get(name)?.size ?? 0;
    for (const source of sources) {
      const names = quickTests
        .filter((name) => this.#importsByTest.get(name)?.has(source) === true)
        .toSorted((a, b) => countImports(a) - countImports(b));
      this.#quickTestsBySource.set(source, names);
    }
    const runner = await this.#bundle([RUNNER_SCRIPT], null, 'cjs');
    writeFileSync(join(this.#directory, 'runner.cjs'), runner.text);
    this.#allQuickTests = quickTests;
    await this.#runWithoutMutant(quickTests, []); // loads the tests, and runs none
  }

  /**
   * Returns the name of the first check that kills the mutant, or null if the mutant survives.
   * Throws a `Failure` if a check that it needs fails without a mutant.
   */
  async findKillingCheck(mutant: Mutant): Promise<string | null> {
    const names = this.#quickTestsBySource.get(mutant.file) ?? [];
    const dedicatedTests = names.filter((name) => isNamedAfter(mutant.file, name));
    for (const testFiles of [dedicatedTests, names]) {
      if (testFiles.length === 0) continue;
      await this.#timeQuickTests(testFiles === names ? this.#allQuickTests : testFiles);
      const failure = await this.#runQuickTests(testFiles, mutant);
      if (failure !== null) return failure;
    }
    for (const check of this.#slowChecks) {
      if (this.#importsByTest.get(check.name)?.has(mutant.file) !== true) continue;
      check.baselineMs ??= this.#timeWithoutMutant(check.name);
      const timeoutMs = Math.max(MIN_TIMEOUT_MS, TIMEOUT_FACTOR * (await check.baselineMs));
      const failure = await this.#runSlowCheck(check.name, mutant, timeoutMs);
      if (failure !== null) return `${check.name}: ${failure}`;
    }
    return null;
  }

  async #runQuickTests(names: readonly string[], mutant: Mutant): Promise<string | null> {
    const bundle = await this.#bundle(names, mutant, 'cjs').catch(() => null);
    if (bundle === null) return 'the mutant does not compile';
    const job = { script: bundle.text, order: this.#testOrder() };
    const { failure } = await this.#runJob(job, this.#testTimeoutMs);
    if (failure !== null) this.#killCounts.set(failure, 1 + (this.#killCounts.get(failure) ?? 0));
    return failure;
  }

  /** Runs these files without a mutant, once. After a failure, every later call rejects too. */
  #timeQuickTests(names: readonly string[]): Promise<void> {
    if (!this.#timedLists.has(names.join())) {
      this.#timedLists.add(names.join());
      this.#baseline = this.#baseline.then(() => this.#runWithoutMutant(names, null));
    }
    return this.#baseline;
  }

  async #runWithoutMutant(names: readonly string[], order: Job['order']): Promise<void> {
    const { text } = await this.#bundle(names, null, 'cjs');
    const { failure, durationsMs } = await this.#runJob({ script: text, order }, MAX_TIMER_MS);
    if (failure !== null) throw new Failure(`a test fails without a mutant: ${failure}`);
    for (const [name, ms] of durationsMs) this.#durationsMs.set(name, ms);
  }

  async #timeWithoutMutant(name: string): Promise<number> {
    const startedMs = performance.now();
    const failure = await this.#runSlowCheck(name, null, MAX_TIMER_MS);
    if (failure !== null) throw new Failure(`${name} fails without a mutant: ${failure}`);
    return performance.now() - startedMs;
  }

  /** The duration of each quick test, except those that `isQuick` leaves out. */
  get #selectedDurationsMs(): readonly (readonly [string, number])[] {
    return [...this.#durationsMs].filter(([, ms]) => !this.#isQuick || ms <= MAX_QUICK_TEST_MS);
  }

  /** How long a single quick test may take. After that, the mutant counts as an endless loop. */
  get #testTimeoutMs(): number {
    const maxDurationMs = Math.max(...this.#selectedDurationsMs.map(([, ms]) => ms));
    return Math.max(MIN_TIMEOUT_MS, TIMEOUT_FACTOR * maxDurationMs);
  }

  /** Orders the quick tests by their duration per killed mutant, the lowest first. */
  #testOrder(): readonly string[] {
    const msPerKill = ([name, ms]: readonly [string, number]) =>
      ms / (1 + (this.#killCounts.get(name) ?? 0));
    const sortedTests = this.#selectedDurationsMs.toSorted((a, b) => msPerKill(a) - msPerKill(b));
    return sortedTests.map(([name]) => name);
  }

  /** Runs the job's tests in order in one process. Returns the first failure and the durations. */
  async #runJob(job: Job, timeoutMs: number): Promise<JobResult> {
    const runner = this.#idleRunners.pop() ?? this.#startRunner();
    const watchdog = setTimeout(() => runner.kill('SIGKILL'), timeoutMs);
    const resetWatchdog = () => watchdog.refresh();
    runner.stdout?.on('data', resetWatchdog);
    runner.send(job);
    const result = await Promise.race([
      once(runner, 'message').then(([message]) => message as JobResult),
      once(runner, 'exit').then(() => ({ failure: 'the tests timed out', durationsMs: new Map() })),
    ]);
    clearTimeout(watchdog);
    runner.stdout?.off('data', resetWatchdog);
    if (this.#children.has(runner)) this.#idleRunners.push(runner);
    return result;
  }

  #startRunner(): ChildProcess {
    const runner = fork(join(this.#directory, 'runner.cjs'), {
      cwd: PROJECT,
      execArgv: [`--max-old-space-size=${MAX_MEMORY_MB}`],
      serialization: 'advanced', // for maps
      stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    });
    this.#children.add(runner);
    runner.setMaxListeners(0); // each mutant adds an exit listener
    runner.on('exit', () => this.#children.delete(runner));
    return runner;
  }

  /** Kills all processes, and removes all files. */
  end(): void {
    for (const child of this.#children) child.kill('SIGKILL');
    removeTree(this.#directory);
  }

  /** Bundles these files into one script, with the mutant applied. */
  async #bundle(names: readonly string[], mutant: Mutant | null, format: 'esm' | 'cjs') {
    const contents = names.map((name) => `import './${name}';`).join('\n');
    const { metafile, outputFiles } = await build({
      absWorkingDir: PROJECT,
      stdin: { contents, resolveDir: PROJECT },
      write: false,
      bundle: true,
      platform: 'node',
      format,
      target: 'node20',
      keepNames: true, // layers report their names
      banner: format === 'esm' ? { js: REQUIRE_SHIM } : {},
      metafile: true,
      logLevel: 'error',
      define: {
        'import.meta.url': JSON.stringify(BUNDLE_URL),
        'import.meta.dirname': JSON.stringify(BUNDLE_DIRNAME),
      },
      plugins: [serverClassesPlugin(PROJECT), ...(mutant === null ? [] : [mutantPlugin(mutant)])],
    });
    return { text: outputFiles[0]?.text ?? '', graph: metafile.inputs };
  }

  /** Runs a slow check. Returns a description of its first failure, or null if it passes. */
  async #runSlowCheck(name: string, mutant: Mutant | null, timeoutMs: number) {
    this.#bundleCount += 1;
    const file = join(this.#directory, `${this.#bundleCount}.mjs`);
    writeFileSync(file, (await this.#bundle([name], mutant, 'esm')).text);
    const failure = await this.#runBundle(name, file, timeoutMs);
    unlinkSync(file);
    return failure;
  }

  async #runBundle(name: string, file: string, timeoutMs: number): Promise<string | null> {
    const flags = ['--test-reporter=tap', `--max-old-space-size=${MAX_MEMORY_MB}`];
    const args = name === SEEDS_SCRIPT ? [`${this.#seeds}`] : [];
    const { NODE_TEST_CONTEXT: _testContext, ...env } = process.env;
    const child = spawn(process.execPath, [...flags, file, ...args], {
      cwd: PROJECT,
      env,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#children.add(child);
    let output = '';
    let hasTimedOut = false;
    const timeout = setTimeout(() => {
      hasTimedOut = true;
      child.kill('SIGKILL');
    }, timeoutMs);
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (parseFirstFailure(output) !== null) child.kill('SIGKILL');
    });
    const [code] = await once(child, 'close');
    clearTimeout(timeout);
    this.#children.delete(child);
    if (code === 0) return null;
    return (
      parseFirstFailure(output) ??
      (hasTimedOut ? 'the tests timed out' : `the test process exited with ${code}`)
    );
  }
}

/** Whether a test is named after a source file. Such a test kills most of that file's mutants. */
function isNamedAfter(source: string, test: string): boolean {
  return basename(source).startsWith(basename(test, '.test.ts'));
}

function parseFirstFailure(output: string): string | null {
  return /^ *not ok [0-9]* ?- (.*)\n/m.exec(output)?.[1] ?? null;
}

/** Makes the bundler read the mutant instead of its file. */
function mutantPlugin(mutant: Mutant): Plugin {
  const path = join(PROJECT, mutant.file);
  return {
    name: 'mutant',
    setup: ({ onLoad }) => {
      onLoad({ filter: /\.ts$/ }, (file) => {
        if (file.path !== path) return null;
        return { contents: applyMutant(mutant, readFileSync(path, 'utf8')), loader: 'ts' };
      });
    },
  };
}
