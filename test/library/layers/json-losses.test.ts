import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { freezeJson } from '../../../src/library/layers/frozen-json.ts';
import {
  findFault,
  findFaultOfState,
  findLosses,
  findObjectAtTwoPlaces,
} from '../../../src/library/layers/json-losses.ts';

test('findLosses names each part that a node accepts but does not keep', () => {
  for (const [part, message] of [
    [{ a: undefined }, /^command\.0\.a is undefined/],
    [Math.round(-0.2), /^command\.0 is -0/],
    [{ [Symbol('s')]: 1 }, /^command\.0 has a property that JSON omits/],
    [Object.defineProperty({}, 'toJSON', { value: () => 1 }), /JSON omits/],
    [Object.assign([1], { total: 1 }), /JSON omits/],
  ] as const) {
    freezeJson([part], 'command');
    const [description, ...others] = findLosses([part], 'command').values();
    assert.match(description ?? '', message);
    assert.deepEqual(others, []);
  }
  assert.equal(findLosses(-0, 'result').size, 1);
  assert.equal(findLosses({ n: -0 }, 'state', { n: 0 }).size, 1);
});

test('findFault names an object without an ordinary prototype, and only that', () => {
  class List extends Array {}
  for (const part of [Object.create(null), Object.create(Object.create(null)), new List()]) {
    assert.match(findFault([part], 'result') ?? '', /^result\.0 has no ordinary prototype/);
  }
  assert.equal(findFault(Array(2).fill({ a: undefined, b: -0 }), 'result'), null);
  assert.equal(findFault(runInNewContext('({ list: [{}] })'), 'result'), null);
});

test('a value without losses equals its frozen copy, also in the order of its keys', () => {
  const special = JSON.parse('{"b":1,"2":2,"__proto__":{"1":[]},"constructor":null,"a":"\\ud800"}');
  const property = fc.property(fc.jsonValue(), (value) => {
    fc.pre(findLosses(value, 'state').size === 0);
    const copy = freezeJson(value, 'state').value;
    assert.deepEqual(copy, value);
    assert.equal(JSON.stringify(copy), JSON.stringify(value));
  });
  fc.assert(property, { seed: 1, numRuns: 200, examples: [[special]] });
  assert.equal(findLosses(special, 'state').size, 0);
});

/** Returns all objects and arrays of a value. */
function partsOf(value: unknown): object[] {
  if (typeof value !== 'object' || value === null) return [];
  return [value, ...Object.values(value).flatMap(partsOf)];
}

test('findFaultOfState finds an object at two places exactly if a full search does', () => {
  const frozen = (value: unknown) => freezeJson(value, 'value').value;
  const previous = frozen({ queue: [{ a: [1] }, { b: [] }, {}], running: [2] }) as {
    queue: object[];
  };
  const command = frozen({ job: { c: 3 } });
  const part = fc.constantFrom(...partsOf(previous), ...partsOf(command), {}, [], [4]);
  const queue = fc.tuple(fc.array(part, { maxLength: 1 }), fc.subarray([...previous.queue]));
  const change = fc.record(
    { queue: queue.map((lists) => lists.flat()), running: part, other: part },
    { requiredKeys: [] },
  );
  const verdicts = new Set<boolean>();
  const property = fc.property(change, (fields) => {
    const state = { ...previous, ...fields };
    const isFound = findFaultOfState(state, 'state', previous, command) !== null;
    assert.equal(isFound, findObjectAtTwoPlaces(state, 'state') !== null);
    verdicts.add(isFound);
  });
  fc.assert(property, { seed: 1, numRuns: 1_000 });
  assert.equal(verdicts.size, 2);
});
