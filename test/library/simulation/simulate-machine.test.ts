/** Tests that `simulateMachine` finds the faults of a machine, and that its seed repeats them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateMachine } from '../../../src/library/exports/testing.ts';
import { longTest } from '../../support/extent.ts';
import { assertFailsRepeatably, returning, simulate } from '../../support/simulate-machine.ts';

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

test('simulateMachine finds a comparison by identity that a snapshot changes', () => {
  type State = { first: object; second: object };
  const apply = (state: State, command: object) => ({
    state: { first: command, second: command },
    result: state.first === state.second,
  });
  const machine = { initial: { first: {}, second: {} }, apply };
  assert.throws(() => simulateMachine(machine, { command: () => ({}) }), {
    message: /depends on identity.*state\.first, which is also state\.second/s,
  });
});

test('simulateMachine finds an answer that differs from that of a direct call', () => {
  const NOBODY = {};
  const observers: [create: () => unknown, observe: (value: never) => unknown][] = [
    [() => ({ owner: undefined }), (seat: object) => 'owner' in seat],
    [() => -0, (n: number) => 1 / n > 0],
    [() => ({ [Symbol.iterator]: 1 }), (value: object) => Symbol.iterator in value],
    [() => Object.assign([], { n: 1 }), (list: object) => 'n' in list],
    [() => Array(2).fill({}), ([a, b]: object[]) => a === b],
    [() => NOBODY, (owner: object) => owner === NOBODY],
  ];
  const expected = { message: /^machine\.apply behaves otherwise on a node/ };
  for (const [create, observe] of observers) {
    const inState = (state: { value?: unknown }) => ({
      state: { value: create() },
      result: 'value' in state && observe(state.value as never),
    });
    assert.throws(() => simulate(inState), expected, `${observe}`);
    const inCommand = (state: unknown, command: never) => ({ state, result: observe(command) });
    assert.throws(() => simulate(inCommand, { command: create }), expected, `${observe}`);
  }
});

test('simulateMachine fails what a master would reject, although no answer depends on it', () => {
  const storing = (create: () => unknown) => () => () => ({ state: create(), result: null });
  assertFailsRepeatably(
    storing(() => Array(2).fill([1])),
    'state.0, which is also state.1',
  );
  assertFailsRepeatably(
    storing(() => Object.create(null)),
    'state has no ordinary prototype',
  );
  const machine = { initial: Array(2).fill([1]), apply: () => ({ state: [], result: null }) };
  assert.throws(() => simulateMachine(machine, { command: () => 1 }), /machine\.initial\.0, which/);
});

longTest('simulateMachine passes an apply that copies what is frozen, and keeps initial', () => {
  const apply = (state: { n: number }, by: number) => {
    const next = Object.isFrozen(state) ? { ...state } : state;
    next.n += by;
    return { state: next, result: next.n };
  };
  const machine = { initial: { n: 0 }, apply };
  assert.ok(simulateMachine(machine, { command: () => 1, runs: 1 }).commands > 2);
  assert.deepEqual(machine.initial, { n: 0 });
});

test('simulateMachine lets minutes and days pass for command', () => {
  const expiring = (state: { n: number }, atMs: number) => {
    assert.ok(state.n === 0 || atMs < state.n + 30 * DAY_MS, 'expired');
    return { state: { n: state.n || atMs }, result: null };
  };
  assert.throws(() => simulate(expiring, { command: () => Date.now() }), /expired/);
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

longTest('simulateMachine does not take two equal commands for one object', () => {
  const machine = {
    initial: [] as object[],
    apply: (jobs: readonly object[], job: object) => ({
      state: [...jobs.slice(-1), job],
      result: jobs.filter((other) => other !== jobs[0]).length,
    }),
  };
  assert.ok(simulateMachine(machine, { command: () => ({}), runs: 1 }).commands > 2);
});
