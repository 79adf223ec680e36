/**
 * A worker that runs many test jobs in one process, to avoid a process start per mutant. A job is
 * one script with all tests. The worker replies with the name of the first failing test, or null,
 * and with each test's CPU time. It prints a dot before each test.
 */
import { writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { mock } from 'node:test';

export interface Job {
  /** A script that registers its tests. Its `require` finds this runner in place of `node:test`. */
  readonly script: string;
  /** The names of the tests to run, in this order; null: all tests in their own order. */
  readonly order: readonly string[] | null;
}

export interface JobResult {
  /** The name of the first failing test; null if all passed. */
  readonly failure: string | null;
  /** How long each test took, in milliseconds. */
  readonly durationsMs: ReadonlyMap<string, number>;
}

type TestFunction = (context: object) => unknown;

const requireBuiltIn = createRequire(import.meta.url);
const STDOUT = 1;
const cleanUps: (() => unknown)[] = [];
const CONTEXT = { diagnostic: () => {}, mock, after: cleanUps.push.bind(cleanUps) };

async function runJob({ script, order }: Job): Promise<JobResult> {
  const tests: { readonly name: string; readonly run: TestFunction }[] = [];
  // An options argument may come between the name and the function.
  const nodeTestStub = {
    test: (name: string, ...args: unknown[]) =>
      tests.push({ name, run: args.at(-1) as TestFunction }),
    suite: (_name: string, ...args: unknown[]) => (args.at(-1) as () => void)(),
  };
  const requireWithRunner = (name: string) =>
    name === 'node:test' ? nodeTestStub : requireBuiltIn(name);
  const durationsMs = new Map<string, number>();
  try {
    new Function('require', 'module', script)(requireWithRunner, {});
  } catch (error) {
    return { failure: `the test script failed to load: ${error}`, durationsMs };
  }
  const ranks = new Map(order?.map((name, rank) => [name, rank]));
  const rankOf = ({ name }: { name: string }) => ranks.get(name) ?? -1;
  const selectedTests = order === null ? tests : tests.filter(({ name }) => ranks.has(name));
  for (const { name, run } of selectedTests.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    writeSync(STDOUT, '.'); // tells the parent that the previous test has ended
    const cpuBefore = process.cpuUsage();
    try {
      await run(CONTEXT);
    } catch {
      return { failure: name, durationsMs };
    } finally {
      for (const cleanUp of cleanUps.splice(0)) await cleanUp();
      mock.reset();
    }
    // CPU time, unlike elapsed time, does not depend on how busy the machine is.
    const { user, system } = process.cpuUsage(cpuBefore);
    durationsMs.set(name, (user + system) / 1_000);
  }
  return { failure: null, durationsMs };
}

process.on('message', async (job: Job) => process.send?.(await runJob(job)));
process.on('disconnect', () => process.exit());
