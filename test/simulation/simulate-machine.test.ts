/** Tests that `simulateMachine` finds the faults of a machine, and that its seed repeats them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateMachine } from '../../src/exports/testing.ts';
import { assertFailsRepeatably, returning, simulate } from '../support/simulate-machine.ts';

const DAY_MS = 86_400_000;

test('simulateMachine reports the state and the command that break the invariant', () => {
  const machine = { initial: 0, apply: (n: number, by: number) => ({ state: n + by, result: n }) };
  assert.throws(() => simulateMachine(machine, { command: () => 2, invariant: (n) => n < 5 }), {
    seed: 1,
    message: [
      'the invariant returned false',
      '  state: 4',
      '  command: 2',
      '  new state: 6',
      'To repeat this run, pass { seed: 1, runs: 1 }.',
    ].join('\n'),
  });
});

test('simulateMachine checks the initial state, and keeps what the invariant throws', () => {
  const cause = new Error('no seats');
  const invariant = () => assert.fail(cause);
  const message = /^the invariant failed: no seats\n {2}initial state: \{"n":0\}/;
  assert.throws(() => simulate(returning(Number), { invariant }), { message, cause, seed: 1 });
});

test('simulateMachine takes the type of its commands from apply', () => {
  type Command = { type: 'book'; seats: number[] } | { type: 'clear' };
  const machine = { initial: 0, apply: (n: number, _: Command) => ({ state: n, result: n }) };
  const invariant = () => false; // ends each simulation at once
  assert.throws(() =>
    simulateMachine(machine, {
      command: (below) => (below(2) ? { type: 'book', seats: [below(9)] } : { type: 'clear' }),
      invariant,
    }),
  );
  // @ts-expect-error the machine has no such command
  assert.throws(() => simulateMachine(machine, { command: () => ({ type: 'pay' }), invariant }));
});

const IMPURE_RESULTS: Readonly<Record<string, () => unknown>> = {
  'Date.now()': () => Math.floor(Date.now() / DAY_MS),
  'new Date()': () => new Date().getUTCFullYear() > 2200,
  'Date()': () => Date().slice(0, 3),
  'performance.now()': () => performance.now() > DAY_MS,
  'Math.random()': () => Math.random() < 1e-9,
};

test('simulateMachine names a clock or Math.random, however coarsely apply uses it', () => {
  const globals = () => [Date, Date.now, performance.now, Math.random];
  const before = globals();
  for (const [call, result] of Object.entries(IMPURE_RESULTS)) {
    assertFailsRepeatably(() => returning(result), `It calls ${call}.`);
  }
  assert.deepEqual(globals(), before);
});

test('simulateMachine finds an outer variable and a collection in a closure', () => {
  const counting = () => {
    let count = 0;
    return returning(() => ++count);
  };
  const remembering = () => {
    const seen = new Set<number>();
    return returning((command) => seen.size < seen.add(command).size);
  };
  assertFailsRepeatably(counting, 'outer variable');
  assertFailsRepeatably(remembering, 'in a new process');
});

test('simulateMachine finds mutation, also where a frozen object ignores it', () => {
  for (const mode of ['"use strict";', '']) {
    const apply = new Function('state', `${mode} state.n += 1; return { state, result: null };`);
    assertFailsRepeatably(() => apply, 'machine.apply mutates its state');
  }
});

test('simulateMachine fails if apply throws, is async or returns no JSON', () => {
  assertFailsRepeatably(() => returning(() => assert.fail('sold out')), 'failed: sold out');
  assertFailsRepeatably(() => async () => assert.fail('late'), 'apply must not be async');
  assertFailsRepeatably(() => returning(() => new Map()), 'result is an instance of Map');
});

test('simulateMachine repeats commands that come from the clock and Math.random', () => {
  const command = () => [Date.now(), Math.random()];
  assertFailsRepeatably(() => returning(() => assert.fail('no')), 'command: [', { command });
});

test('simulateMachine rejects invalid options, and functions that are async', () => {
  const invalidOptions = [
    { command: undefined },
    { command: () => undefined },
    { command: (below: (limit: number) => number) => below(0) },
    { command: async () => 1 },
    { invariant: true },
    { invariant: async () => assert.fail('late') },
    { invariants: () => true },
    { runs: 0 },
    { seed: '1' },
  ];
  for (const options of invalidOptions) {
    const expected = { name: 'NodeError', code: 'INVALID_OPTIONS' };
    assert.throws(() => simulate(returning(Number), options), expected);
  }
});
