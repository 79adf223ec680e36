/** Tests the verdicts of a dry run. Each `apply` here is outside strict mode. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { dryRun } from '../../../src/library/layers/dry-run.ts';
import { freezeJson } from '../../../src/library/layers/frozen-json.ts';
import { defineMachine } from '../../../src/library/layers/machine-definition.ts';

const INITIAL = { sum: 0, rows: [{ id: 2 }, { id: 1 }], table: { a: { n: 1 } }, none: [] };

/**
 * Makes a dry run of an `apply` with this body, which may set `result` and `more`, the fields to add
 * to the state. `outer` outlives a call, and has the functions that a library may have captured.
 */
function run(body: string) {
  const { isFrozen, freeze } = Object;
  const outer = { count: 0, seen: new Set(), clone: structuredClone, isFrozen, freeze, inspect };
  const code = `let result, more; ${body}; return { state: { ...state, ...more }, result }`;
  const apply = new Function('outer', 'state', 'command', code).bind(null, outer);
  const definition = defineMachine({ initial: INITIAL, apply });
  const command = freezeJson({ row: { id: 3 } }, 'command').value;
  return dryRun(definition, definition.initial.value, command, 1);
}

const NOT_DETERMINISTIC = /^apply is not deterministic: .* chance, a clock or an outer variable/;

test('a dry run rejects a state, key or result from chance, a clock or an outer variable', () => {
  for (const value of [
    'crypto.randomUUID()',
    'Math.random()',
    'Math.random() < 1e-9',
    'Math.random() > 1 - 1e-9',
    'Date.now()',
    'Date.now() < Date.UTC(2200, 0)',
    'Date.now() > Date.UTC(2000, 0)',
    'new Date().toISOString().slice(0, 10)',
    'new Date().getUTCDay() === 0',
    'Date().slice(0, 3)',
    'Date.now() - Date.now() < -500',
    'performance.now() > 1e12',
    'String(process.hrtime.bigint())',
    '++outer.count',
    '++outer.count % 2',
    '++outer.count === 2 || outer.count === 5',
    'outer.seen.size < outer.seen.add(command.row.id).size',
  ]) {
    for (const body of [`result = ${value}`, `more = [${value}]`, `more = { [${value}]: 1 }`]) {
      assert.throws(() => run(body), { message: NOT_DETERMINISTIC }, body);
    }
  }
});

test('a dry run names the part that differs', () => {
  for (const [body, message] of [
    ['more = { rows: [state.rows[0], { id: Date.now() }] }', /: state\.rows\.1\.id differs/],
    ['more = { table: outer.count++ ? { a: 1, b: 1 } : { b: 1, a: 1 } }', /: state\.table differs/],
    ['more = { rows: [state.rows[outer.count++ % 2]] }', /: state\.rows\.0\.id differs/],
    ['result = outer.count++ ? [] : {}', /: result differs/],
    ['if (outer.count++) result = 1', /: result differs/],
    ['if (Math.random() < 1e-9) throw new Error("unlucky")', /: only some calls throw/],
    ['if (Date.now() < Date.UTC(2200, 0)) throw new Error("early")', /: only some calls throw/],
  ] as const) {
    assert.throws(() => run(body), { message }, body);
  }
});

test('a dry run passes an apply that always throws, whatever its error says', () => {
  assert.deepEqual(run('throw new Error("failed at " + Date.now())'), INITIAL);
});

test('a dry run rejects a mutation, also if apply catches its errors', () => {
  for (const [body, path] of [
    ['state.sum += 1', 'state.sum'],
    ['command.row.id = 4', 'command.row.id'],
    ['try { state.rows.push(1) } catch {}', 'state.rows.2'],
    ['try { state.table.b = structuredClone(command.row) } catch {}', 'state.table.b'],
    ['try { state.table.b = structuredClone([command.row]) } catch {}', 'state'],
    ['try { state.table.b = Object.freeze(command.row) } catch {}', 'state.table.b'],
    ['try { state.table.b = outer.freeze(command.row) } catch {}', 'state'],
    ['try { state.table.b = outer.clone(command.row) } catch { result = "invalid" }', 'state'],
    ['outer.clone(state); command.row.id = 4; result = command', 'command'],
  ] as const) {
    const message = `apply mutates ${path}: it must return a changed copy`;
    assert.throws(() => run(body), { message }, body);
  }
});

test('a dry run passes a correct apply that logs, caches, clones, or copies what is frozen', () => {
  for (const body of [
    'outer.seen.add([new Date(), Math.random(), ++outer.count, outer.inspect(state)])',
    'const start = Date.now(); while (Date.now() < start + 2);',
    'while (Math.random() === Math.random());',
    'const row = Object.isFrozen(command) ? { ...command } : command; result = row.id = 1',
    'const row = outer.isFrozen(command) ? { ...command } : command; result = row.id = 1',
    'result = structuredClone(state); result.table.a.n = 2',
    'try { result = outer.clone(command) } catch { result = "invalid" }',
    'result = outer.inspect(command)',
    'result = new Date(command.row.id).constructor === Date',
    'result = [state.rows[0], state.rows[0], -0, { why: undefined }]',
  ]) {
    assert.deepEqual(run(body), INITIAL, body);
  }
});

test('a dry run rejects one object at two places and a missing prototype', () => {
  for (const [body, message] of [
    ['more = { first: state.rows[0] }', /^state\.first, which is also state\.rows\.0, is one/],
    ['more = { a: command.row, b: command.row }', /^state\.a, which is also state\.b/],
    ['more = { board: Array(2).fill([0]) }', /^state\.board\.0, which is also state\.board\.1/],
    ['more = { table: Object.create(null) }', /^state\.table has no ordinary prototype/],
    ['result = Object.create(null)', /^result has no ordinary prototype/],
  ] as const) {
    assert.throws(() => run(body), { message }, body);
  }
});

test('a dry run lets a state share an empty list or object', () => {
  const state = run('more = { a: state.none, b: Array(2).fill({}) }');
  assert.deepEqual(state, { ...INITIAL, a: [], b: [{}, {}] });
});

test('a dry run neither lists nor copies the parts of the state that have not changed', (t) => {
  const [keys, stringify] = [t.mock.method(Object, 'keys'), t.mock.method(JSON, 'stringify')];
  run(`Object.isFrozen(state.table); Object.freeze(state.table); Date.now();
    more = { row: structuredClone(command.row), other: state.none }`);
  const listed = keys.mock.calls.map(({ arguments: [part] }) => part as object);
  assert.ok(listed.every((part) => !('a' in part && Object.isFrozen(part))));
  assert.equal(stringify.mock.callCount(), 0);
});

test('a dry run restores the globals that it replaces', () => {
  const globals = () =>
    [Date, Math, Object, performance].map((owner) => Object.getOwnPropertyDescriptors(owner));
  const before = [globals(), structuredClone];
  assert.throws(() => run('result = Date.now()'));
  assert.deepEqual([globals(), structuredClone], before);
});
