/** Tests that a mutation by `apply` fails its command, also outside strict mode. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { require as requireWithTsx } from 'tsx/cjs/api';
import { JsonMachine } from '../../../src/library/layers/json-machine.ts';
import {
  defineMachine,
  encodeCommand,
  messageOf,
} from '../../../src/library/layers/machine-definition.ts';
import { isKnownAsStrict } from '../../../src/library/node-strict-mode.ts';
import { PATIENT, prepareNodes } from '../../support/nodes.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const INITIAL = { sum: 0, rows: [{ id: 2 }, { id: 1 }], table: { a: { n: 1 } } };
const [SLOPPY, STRICT] = ['', '"use strict";'];

/** Applies one command with this code, outside strict mode. Returns the error's message, if any. */
function applySloppily(code: string, checksMutation = true) {
  const apply = new Function(
    'state',
    'command',
    `${code}; return { state: { ...state, done: 1 } }`,
  );
  const machine = new JsonMachine(defineMachine({ initial: INITIAL, apply }));
  machine.apply(encodeCommand({ row: { id: 3 } }, 1, checksMutation), 1);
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

test('a node rejects a mutation in TypeScript that tsx runs outside strict mode', async (t) => {
  const file = join(temporaryDirectory(t), 'machine.cts');
  writeFileSync(
    file,
    'export const apply = (s: any, n: number) => ({ state: { n }, result: n > 1 && s.n-- });',
  );
  const machine = { initial: { n: 0 }, apply: requireWithTsx(file, import.meta.url).apply };
  const nodes = await prepareNodes(t, 'A');
  const node = await nodes.start('A', machine);
  await node.propose(1, PATIENT);
  await assert.rejects(node.propose(2, PATIENT), { code: 'APPLY_FAILED', message: /state\.n/ });
  await node.close();
  assert.deepEqual(await (await nodes.start('A', machine)).read(PATIENT), { n: 1 });
});

test('isKnownAsStrict finds the mode of any kind of function, and leaves Error as it was', () => {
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
    for (const mode of [SLOPPY, STRICT]) {
      const apply = new Function(`${mode} return ${source};`)();
      const isStrict = isKnownAsStrict(defineMachine({ initial: { seats: 1 }, apply }));
      assert.equal(isStrict, mode === STRICT, `${mode} ${source}`);
    }
  }
  assert.equal(Error.prepareStackTrace, prepareStackTrace);
});

test('isKnownAsStrict is true only if both apply and its helper in another file are strict', () => {
  for (const helperMode of [SLOPPY, STRICT]) {
    for (const applyMode of [SLOPPY, STRICT]) {
      const helper = runInThisContext(`${helperMode} (command) => command.who`, 'helper.js');
      const source = '(check) => (state, command) => check(command) ?? { state: { ...state } }';
      const apply = runInThisContext(`${applyMode} ${source}`, 'machine.js')(helper);
      const isStrict = isKnownAsStrict(defineMachine({ initial: { seats: 1 }, apply }));
      assert.equal(isStrict, helperMode === STRICT && applyMode === STRICT);
    }
  }
});

test('isKnownAsStrict is false if only a class that apply uses is strict', () => {
  const apply = runInThisContext(`{
    class Add { constructor(command) { this.n = command.n; } }
    (state, command) => { const { n } = new Add(command); state.count += n; return { state }; };
  }`);
  assert.equal(isKnownAsStrict(defineMachine({ initial: { count: 0 }, apply })), false);
});
