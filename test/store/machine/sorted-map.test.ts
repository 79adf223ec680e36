/** Tests the persistent (immutable) balanced search tree that holds the store's keys. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../src/simulator/world/random.ts';
import {
  countWithPrefix,
  entriesFrom,
  getValue,
  sizeOf,
  type Tree,
  withKey,
  withoutKey,
} from '../../../src/store/machine/sorted-map.ts';

/** Returns the height of a tree, and asserts that the cached size of every node is correct. */
function depthOf(tree: Tree<unknown>): number {
  if (tree === null) return 0;
  assert.equal(tree.size, sizeOf(tree.left) + 1 + sizeOf(tree.right));
  return 1 + Math.max(depthOf(tree.left), depthOf(tree.right));
}

function mapWithKeys(keys: Iterable<string>): Tree<string> {
  let tree: Tree<string> = null;
  for (const key of keys) tree = withKey(tree, key, `of ${key}`);
  return tree;
}

test('the sorted map matches a Map under random inserts and deletes', () => {
  const random = new Random('sorted-map', 'fuzz');
  const model = new Map<string, number>();
  let tree: Tree<number> = null;
  for (let step = 0; step < 20_000; step += 1) {
    const key = `${Math.floor(random.next() * 300)}`;
    if (random.chance(0.55)) {
      tree = withKey(tree, key, step);
      model.set(key, step);
    } else {
      tree = withoutKey(tree, key);
      model.delete(key);
    }
    assert.equal(getValue(tree, key), model.get(key));
    assert.equal(sizeOf(tree), model.size);
    if (step % 500 > 0) continue;
    const sorted = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
    assert.deepEqual([...entriesFrom(tree)], sorted);
    assert.deepEqual(
      [...entriesFrom(tree, key)],
      sorted.filter(([other]) => other >= key),
    );
    const withPrefix = sorted.filter(([other]) => other.startsWith('12')).length;
    assert.equal(countWithPrefix(tree, '12'), withPrefix);
    assert.ok(depthOf(tree) <= 2.5 * Math.log2(model.size + 1) + 1);
  }
});

test('the sorted map stays balanced if keys are added or removed in order', () => {
  const keys = Array.from({ length: 20_000 }, (_, index) => String(index).padStart(5, '0'));
  let tree = mapWithKeys(keys);
  assert.ok(depthOf(tree) < 36, `${depthOf(tree)}`);
  for (const key of keys.slice(0, 19_000)) tree = withoutKey(tree, key);
  assert.ok(depthOf(tree) < 25, `${depthOf(tree)}`);
  assert.deepEqual(
    [...entriesFrom(tree)].map(([key]) => key),
    keys.slice(19_000),
  );
});

test('an old version of the sorted map is unaffected by later updates', () => {
  const before = mapWithKeys(['b', 'a', 'd', 'c', '__proto__']);
  const entries = [...entriesFrom(before)];
  const iterator = entriesFrom(before);
  const first = iterator.next().value;
  let after = before;
  for (const [key] of entries) after = withoutKey(withKey(after, `${key}!`, 'new'), key);
  assert.deepEqual([...entriesFrom(before)], entries);
  assert.deepEqual([first, ...iterator], entries);
  assert.equal(sizeOf(after), entries.length);
  assert.equal(countWithPrefix(after, ''), entries.length);
  assert.equal(withoutKey(null, 'a'), null);
});
