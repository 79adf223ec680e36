/** Tests the check for mutation in stored commands that have had no dry run, and on a node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonMachine } from '../../../src/library/layers/json-machine.ts';
import {
  defineMachine,
  encodeCommand,
  messageOf,
} from '../../../src/library/layers/machine-definition.ts';
import { PATIENT, prepareNodes } from '../../support/nodes.ts';

const INITIAL = { sum: 0, rows: [{ id: 2 }, { id: 1 }], table: { a: { n: 1 } } };

/** Applies one command with this code, outside strict mode. Returns the error's message, if any. */
function applySloppily(code: string, lacksDryRun = true) {
  const apply = new Function(
    'state',
    'command',
    `${code}; return { state: { ...state, done: 1 } }`,
  );
  const machine = new JsonMachine(defineMachine({ initial: INITIAL, apply }));
  machine.apply(encodeCommand({ row: { id: 3 } }, 1, lacksDryRun), 1);
  const { applied } = machine.latest;
  return { state: machine.state, error: 'error' in applied ? messageOf(applied.error) : null };
}

test('a command fails, and names the property, if apply mutates it outside strict mode', () => {
  for (const [code, path] of [
    ['state.sum += 1', 'state.sum'],
    ['state.other = 1', 'state.other'],
    ['delete state.table', 'state.table'],
    ['state.table = {}', 'state.table'],
    ['({ ...state.table }).a.n = 2', 'state.table.a.n'],
    ['state.rows.find(({ id }) => id === 1).id = 5', 'state.rows.1.id'],
    ['state.rows.length = 0', 'state.rows.length'],
    ['state.rows[2] = structuredClone(command.row)', 'state'],
    ['try { state.rows.push(1) } catch {}', 'state.rows.2'],
    ['command.row.id = 4', 'command.row.id'],
    ['Reflect.set(state.table, "b", 1)', 'state.table.b'],
    ['Reflect.defineProperty(state, "b", {})', 'state.b'],
    ['Object.getOwnPropertyDescriptor(state, "table").value.a = 1', 'state.table.a'],
    ['structuredClone(state); command.row.id = 4', 'command'],
  ] as const) {
    const error = `apply mutates ${path}: it must return a changed copy`;
    assert.deepEqual(applySloppily(code), { state: INITIAL, error });
  }
});

test('a command succeeds outside strict mode if apply mutates only its own copies', () => {
  for (const code of [
    'structuredClone(state).table.a.n = 2',
    'Object.freeze(state.table)',
    'if (Object.keys(state.rows).join() !== "0,1") throw 1',
    '[...state.rows].sort((a, b) => a.id - b.id).push(command.row)',
    'if (!state.rows.includes(state.rows[1]) || !Array.isArray(state.rows)) throw 1',
  ]) {
    assert.deepEqual(applySloppily(code), { state: { ...INITIAL, done: 1 }, error: null });
  }
});

test('a stored command without the mark replays as it did, although apply mutates', () => {
  const expected = { state: { ...INITIAL, done: 1 }, error: null };
  assert.deepEqual(applySloppily('state.sum += 1', false), expected);
});

test('a checked command has the outcome of release 2.0 if apply can tell a proxy from its state', () => {
  const { state } = applySloppily('return { state: Object.isFrozen(state) }');
  assert.equal(state, true);
  const { error } = applySloppily('if (!Object.isFrozen(state)) state.sum = 0');
  assert.match(error ?? '', /mutates state\.sum/);
});

test('a command that throws fails without a copy of the whole state', (t) => {
  const parse = t.mock.method(JSON, 'parse');
  assert.equal(applySloppily('throw new Error("no")').error, 'no');
  assert.ok(parse.mock.calls.every(({ arguments: [text] }) => !text.includes('table')));
});

test('a node rejects a mutation by a helper of a strict apply, also after a restart', async (t) => {
  const setSloppily = new Function('object', 'key', 'object[key] = 1');
  const apply = (state: { n: number }, n: number) => {
    if (n === 2) setSloppily(state, 'n');
    if (n === 3) Reflect.set(state, 'n', 1);
    return { state: { n: state.n + n }, result: null };
  };
  const machine = { initial: { n: 0 }, apply };
  const nodes = await prepareNodes(t, 'A');
  const node = await nodes.start('A', machine);
  await node.propose(1, PATIENT);
  for (const n of [2, 3]) {
    await assert.rejects(node.propose(n, PATIENT), { code: 'APPLY_FAILED', message: /state\.n/ });
  }
  await node.close();
  assert.deepEqual(await (await nodes.start('A', machine)).read(PATIENT), { n: 1 });
});
