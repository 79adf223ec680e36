/** Tests the warnings about machines that behave otherwise on a node than in a direct call. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { require as requireWithTsx } from 'tsx/cjs/api';
import { defineMachine } from '../../../src/beyond/library/machine-definition.ts';
import { MachineWarnings } from '../../../src/beyond/shell/node-machine-warnings.ts';
import type { NodeError } from '../../../src/exports/index.ts';
import { PATIENT, prepareNodes } from '../../support/nodes.ts';
import { temporaryDirectory } from '../../support/processes.ts';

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
      return { state: { first: command, last: command }, result: { why: undefined } };
    },
  };
  const { state, warnings } = await run(t, machine, [{ a: undefined }, { b: undefined }]);
  assert.deepEqual(state, { first: {}, last: {} });
  assert.deepEqual(
    warnings.map((warning) => warning.split(/,|:/)[0]),
    [
      'INVALID_OPTIONS machine.initial.n is -0',
      'INVALID_COMMAND command.a is undefined',
      'APPLY_FAILED state.first',
      'APPLY_FAILED result.why is undefined',
    ],
  );
});

test('a node does not warn of objects that move, or that a result shares', async (t) => {
  type State = { jobs: readonly object[]; running: object | null };
  const apply = ({ jobs, running }: State, job: object | null) =>
    job === null
      ? { state: { jobs: jobs.slice(1), running: jobs[0] }, result: [jobs[0], jobs[0]] }
      : { state: { jobs: [job, ...jobs].reverse(), running }, result: job };
  const commands = [{ id: 1 }, { id: 2 }, { id: 3 }, null, null];
  const { warnings } = await run(t, { initial: { jobs: [], running: null }, apply }, commands);
  assert.deepEqual(warnings, []);
});

test('a node warns of an apply outside strict mode, and its commands do as before', async (t) => {
  const apply = new Function('state', 'state.seats -= 1; return { state, result: true };');
  const { state, warnings } = await run(t, { initial: { seats: 1 }, apply }, [1, 2]);
  assert.deepEqual(state, { seats: 1 });
  assert.equal(warnings.length, 1);
  assert.match(warnings[0] ?? '', /^APPLY_FAILED machine\.apply runs outside strict mode/);
});

test('a node warns of TypeScript that tsx runs outside strict mode', async (t) => {
  const file = join(temporaryDirectory(t), 'machine.cts');
  writeFileSync(file, 'export const apply = (state: any) => ({ state, result: state.seats-- });');
  const { apply } = requireWithTsx(file, import.meta.url);
  const { warnings } = await run(t, { initial: { seats: 1 }, apply }, [1]);
  assert.match(warnings.join(), /^APPLY_FAILED .* outside strict mode/);
});

test('MachineWarnings names the side effect if apply uses a probed argument later', () => {
  let kept = { seat: '' };
  const apply = (state: unknown, command: unknown) => {
    kept = command as typeof kept;
    return { state: { ...(state as object) }, result: true };
  };
  const step = { state: { seats: 1 }, command: kept, version: 1, output: { state: {} } };
  new MachineWarnings(apply, () => {}).checkStep(step);
  assert.throws(() => kept.seat, /apply must have no side effects, but a timer or an async/);
});

test('MachineWarnings finds the mode of any kind of function, and leaves Error as it was', () => {
  const { prepareStackTrace } = Error;
  for (const source of [
    '(state) => ({ state: { ...state } })',
    '({ apply({ seats }) { return { state: { seats } }; } }).apply',
    'function (state) { delete state.gone; return { state }; }',
    '(state, command) => ({ state: command > 2 ? { seats: state.seats } : state })',
    '(state) => { try { return { state: { ...state } }; } catch { return { state }; } }',
    '(state) => ({ state: { seats: Object.values(state).length } })',
    '(state) => { const next = Object.assign({}, state); return { state: next }; }',
    '(state) => ({ state: JSON.parse(JSON.stringify(state)) })',
  ]) {
    for (const mode of ['', '"use strict";']) {
      const userApply = new Function(`${mode} return ${source};`)();
      const { apply, initial } = defineMachine({ initial: { seats: 1 }, apply: userApply });
      let count = 0;
      const warnings = new MachineWarnings(apply, () => (count += 1));
      for (const command of [1, 2, 3, 4]) {
        const output = apply(initial.value, command, 1) as { state: unknown };
        warnings.checkStep({ state: initial.value, command, version: 1, output });
      }
      assert.equal(count, mode === '' ? 1 : 0, `${mode} ${source}`);
    }
  }
  assert.equal(Error.prepareStackTrace, prepareStackTrace);
});

test('MachineWarnings judges the mode of apply, not that of a helper in another file', () => {
  const [sloppy, strict] = ['', '"use strict";'];
  for (const [helperMode, applyMode] of [
    [sloppy, strict],
    [strict, sloppy],
  ]) {
    const helper = runInThisContext(`${helperMode} (command) => command.who`, 'helper.js');
    const source = '(check) => (state, command) => check(command) && { state: { ...state } }';
    const apply = runInThisContext(`${applyMode} ${source}`, 'machine.js')(helper);
    const messages: string[] = [];
    const warnings = new MachineWarnings(apply, ({ message }) => messages.push(message));
    const state = { seats: 1 };
    // Only the helper reads the first command, which is invalid.
    for (const who of ['', 'plum']) {
      warnings.checkStep({ state, command: { who }, version: 1, output: { state } });
    }
    assert.deepEqual(
      messages.map((message) => message.split('. ')[0]),
      applyMode === sloppy ? ['machine.apply runs outside strict mode, in machine.js'] : [],
    );
  }
});
