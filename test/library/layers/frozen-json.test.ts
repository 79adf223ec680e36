import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { freezeJson } from '../../../src/library/layers/frozen-json.ts';
import {
  defineMachine,
  encodeCommand,
  MAX_STATE_LENGTH,
} from '../../../src/library/layers/machine-definition.ts';

test('freezeJson gives the same value and hash before and after a trip through JSON text', () => {
  const property = fc.property(fc.jsonValue({ stringUnit: 'binary' }), (value) => {
    const before = freezeJson(value, 'state');
    const after = freezeJson(JSON.parse(JSON.stringify(before.value)), 'state');
    assert.deepEqual(after, before);
    assert.ok(before.length <= JSON.stringify(value).length, 'length overestimates the text');
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});

test('freezeJson hashes values differently if apply could tell them apart', () => {
  const values = [1, '1', [1], [[1]], { 0: 1 }, [], {}, '[]', null, 'null', [1, 2], [2, 1]];
  const hashes = [...values, { a: 1, b: 2 }, { b: 2, a: 1 }, { a: 2, b: 1 }].map(
    (value) => freezeJson(value, 'state').hash,
  );
  assert.equal(new Set(hashes).size, hashes.length);
});

test('freezeJson leaves its argument alone, and shares the objects that it froze before', () => {
  const seats = { list: [1] };
  const first = freezeJson({ seats, gone: undefined }, 'state').value as { seats: typeof seats };
  assert.deepEqual(first, { seats });
  assert.deepEqual([seats, first, first.seats.list].map(Object.isFrozen), [false, true, true]);
  const second = freezeJson({ ...first, more: 1 }, 'state').value as typeof first;
  assert.equal(second.seats, first.seats);
});

test('freezeJson names the part of a value that JSON cannot hold', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const [value, message] of [
    [{ at: new Date(0) }, /^state\.at is an instance of Date/],
    [{ seats: new Map() }, /^state\.seats is an instance of Map/],
    [[1, Number.NaN], /^state\.1 is NaN/],
    [[undefined], /^state\.0 is undefined/],
    [{ toJSON: () => 1 }, /^state\.toJSON is a function/],
    [1n, /^state is a bigint/],
    [cycle, /^state has a cycle/],
  ] as const) {
    assert.throws(() => freezeJson(value, 'state'), { name: 'TypeError', message });
  }
});

test('freezeJson limits the depth, also of a value that grows by one level at a time', () => {
  let value: unknown = null;
  for (let depth = 1; depth <= 100; depth += 1) value = freezeJson([value], 'state').value;
  assert.throws(() => freezeJson([value], 'state'), /more than 100 levels/);
});

test('freezeJson keeps a key that is read-only in Object.prototype', () => {
  Object.defineProperty(Object.prototype, 'valueOf', { writable: false });
  try {
    assert.equal(JSON.stringify(freezeJson({ valueOf: 1 }, 'state').value), '{"valueOf":1}');
  } finally {
    Object.defineProperty(Object.prototype, 'valueOf', { writable: true });
  }
});

test('freezeJson accepts a value of exactly the maximum length, and no longer one', () => {
  const property = fc.property(fc.jsonValue(), (value) => {
    const { length, value: frozen } = freezeJson(value, 'state');
    for (const same of [value, frozen]) {
      assert.equal(freezeJson(same, 'state', length).length, length);
      assert.throws(() => freezeJson(same, 'state', length - 1), /state would exceed/);
    }
  });
  fc.assert(property, { seed: 1, numRuns: 200 });
});

test('encodeCommand refuses an oversized command without reading the rest of it', () => {
  const rows = Array.from({ length: 10_000 }, (_, id) => ({ id }));
  Object.defineProperty(rows, 9_999, { get: () => assert.fail('the last row was read') });
  assert.throws(() => encodeCommand(rows, 1), { code: 'INVALID_COMMAND', message: /too large/ });
});

test('defineMachine refuses an initial state above the limit', () => {
  const machine = { initial: 'x'.repeat(MAX_STATE_LENGTH), apply: () => {} };
  assert.throws(() => defineMachine(machine), { code: 'INVALID_OPTIONS', message: /exceed/ });
});

test('freezeJson puts no object into a WeakMap, which is slow beyond two million keys', (t) => {
  const set = t.mock.method(WeakMap.prototype, 'set');
  const { value } = freezeJson([[1]], 'state');
  assert.ok(set.mock.calls.every(({ arguments: [key] }) => key !== value));
  assert.deepEqual(Reflect.ownKeys(value as object), ['0', 'length']);
});
