/** Helpers for the tests of `simulateMachine`, whose machines and options may be invalid. */
import assert from 'node:assert/strict';
import { type SimulationReport, simulateMachine } from '../../src/library/exports/testing.ts';

/** Returns an `apply` that adds up its commands, and takes its results from `result`. */
export function returning(result: (command: number) => unknown) {
  return ({ n }: { n: number }, command: number) => {
    return { state: { n: n + command }, result: result(command) };
  };
}

/** Simulates a machine whose state begins as `{ n: 0 }`, with commands from 0 to 499. */
export function simulate(apply: unknown, options: object = {}): SimulationReport {
  const machine = { initial: { n: 0 }, apply: apply as ReturnType<typeof returning> };
  return simulateMachine(machine, { command: (below) => below(500), ...options });
}

/** Asserts that a failure mentions `text`, and that its seed repeats it. Returns the seed. */
export function assertFailsRepeatably(
  createApply: () => unknown,
  text: string,
  options: object = {},
): number {
  const first = failureOf(createApply(), options);
  assert.ok(first.message.includes(text), first.message);
  const again = failureOf(createApply(), { ...options, seed: first.seed, runs: 1 });
  // The last line says how to repeat the run, and may name the first seed.
  const findings = ({ message }: Error) => message.split('\n').slice(0, -1);
  assert.deepEqual(findings(again), findings(first));
  return first.seed;
}

function failureOf(apply: unknown, options: object): Error & { seed: number } {
  try {
    simulate(apply, options);
  } catch (error) {
    return error as Error & { seed: number };
  }
  return assert.fail('the simulation has passed');
}
