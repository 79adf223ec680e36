/**
 * A worker that runs many test jobs in one process, to avoid a process start per mutant. A job is
 * one script with all tests. The worker replies with the name of the first failing test, or null,
 * and with each test's CPU time. It prints a dot before each test.
 */
import { writeSync } from 'node:fs';
import { createRequire } from 'node:module';

export interface Job {
  /** A script that registers its tests. Its `require` finds this runner in place of `node:test`. */
  readonly script: string;
  /** The names of the tests to run, in this order; null: all tests in their own order. */
  readonly order: readonly string[] | null;
}

export interface Verdict {
  readonly fault: string | null;
  /** How long each test took, in milliseconds. */
  readonly costs: ReadonlyMap<string, number>;
}

type Act = (context: object) => unknown;

const requireBuiltIn = createRequire(import.meta.url);
const STDOUT = 1;
const CONTEXT = { diagnostic: () => {} };

async function judge({ script, order }: Job): Promise<Verdict> {
  const tests: { readonly name: string; readonly act: Act }[] = [];
  // An options argument may come between the name and the function.
  const runner = {
    test: (name: string, ...given: unknown[]) => tests.push({ name, act: given.at(-1) as Act }),
    suite: (_name: string, ...given: unknown[]) => (given.at(-1) as () => void)(),
  };
  const requireHere = (name: string) => (name === 'node:test' ? runner : requireBuiltIn(name));
  const took = new Map<string, number>();
  try {
    new Function('require', 'module', script)(requireHere, {});
  } catch (error) {
    return { fault: `it does not start: ${error}`, costs: took };
  }
  const ranks = new Map(order?.map((name, rank) => [name, rank]));
  const rankOf = ({ name }: { name: string }) => ranks.get(name) ?? -1;
  const chosen = order === null ? tests : tests.filter(({ name }) => ranks.has(name));
  for (const { name, act } of chosen.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    writeSync(STDOUT, '.'); // tells the parent that the previous test has ended
    const before = process.cpuUsage();
    try {
      await act(CONTEXT);
    } catch {
      return { fault: name, costs: took };
    }
    const { user, system } = process.cpuUsage(before); // does not depend on how busy the machine is
    took.set(name, (user + system) / 1_000);
  }
  return { fault: null, costs: took };
}

process.on('message', async (job: Job) => process.send?.(await judge(job)));
process.on('disconnect', () => process.exit());
