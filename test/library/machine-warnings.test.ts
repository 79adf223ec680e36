/** Tests the warnings about machines that behave otherwise on a node than in a direct call. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { NodeError } from '../../src/library/exports/index.ts';
import { PATIENT, prepareNodes } from '../support/nodes.ts';

/** Proposes the commands at a node. Returns its state, and each warning as its code and message. */
async function run(t: TestContext, machine: object, commands: readonly unknown[]) {
  const warnings: string[] = [];
  const onWarning = ({ code, message }: NodeError) => {
    if (code !== 'STORAGE' && code !== 'NETWORK') warnings.push(`${code} ${message}`);
  };
  const node = await (await prepareNodes(t, 'A')).start('A', machine as never, { onWarning });
  for (const command of commands) await node.propose(command, PATIENT);
  return { state: await node.read(PATIENT), warnings };
}

test('a node warns once of each loss in initial, a command, a state and a result', async (t) => {
  const machine = {
    initial: { n: -0 },
    apply: (_state: unknown, command: object) => {
      return { state: { first: command, last: undefined }, result: { why: undefined } };
    },
  };
  const { state, warnings } = await run(t, machine, [{ a: undefined }, { b: undefined }]);
  assert.deepEqual(state, { first: {} });
  assert.deepEqual(
    warnings.map((warning) => warning.split(/,|:/)[0]),
    [
      'INVALID_OPTIONS machine.initial.n is -0',
      'INVALID_COMMAND command.a is undefined',
      'APPLY_FAILED state.last is undefined',
      'APPLY_FAILED result.why is undefined',
    ],
  );
});

test('a node neither refuses nor warns of objects that move, or that a result shares', async (t) => {
  type State = { jobs: readonly object[]; running: object | null };
  const apply = ({ jobs, running }: State, job: object | null) =>
    job === null
      ? { state: { jobs: jobs.slice(1), running: jobs[0] }, result: [jobs[0], jobs[0]] }
      : { state: { jobs: [job, ...jobs].reverse(), running }, result: job };
  const commands = [{ id: 1 }, { id: 2 }, { id: 3 }, null, null];
  const { warnings } = await run(t, { initial: { jobs: [], running: null }, apply }, commands);
  assert.deepEqual(warnings, []);
});
