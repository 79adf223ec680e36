/** Tests that `LinkList` behaves like an array, and that its saved form is immutable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from '../../../src/chain.ts';
import { LinkList } from '../../../src/store/log/link-list.ts';

function link(number: number): Link {
  return { update: 'x', id: `A-0123abcd-${number}` };
}

for (const blockLength of [1, 3, 1_000]) {
  test(`LinkList adds, finds and drops links if its block length is ${blockLength}`, () => {
    const list = new LinkList(blockLength);
    let model: Link[] = [];
    for (let number = 1; number <= 40; number += 1) {
      list.push(link(number));
      model.push(link(number));
      if (number % 10 === 0) {
        const before = model.length;
        list.dropOldest(7);
        model = model.slice(model.length - list.length);
        const dropped = before - list.length;
        assert.ok(dropped <= 7 && dropped > 7 - blockLength);
      }
      assert.deepEqual(list.slice(0, 100), model);
      assert.deepEqual(list.slice(2, 3), model.slice(2, 5));
      assert.deepEqual(list.at(model.length - 1), model.at(-1));
      assert.equal(list.at(model.length), undefined);
    }
    list.dropOldest(-1);
    assert.equal(list.length, model.length);
  });
}

test('LinkList tracks its size in bytes, and counts the newest links within a byte limit', () => {
  const list = new LinkList(2);
  for (let number = 1; number <= 5; number += 1) list.push(link(number));
  const linkBytes = JSON.stringify(link(1)).length;
  assert.equal(list.bytes, 5 * linkBytes);
  assert.equal(list.countNewestWithinBytes(0), 1);
  assert.equal(list.countNewestWithinBytes(3 * linkBytes - 1), 1);
  assert.equal(list.countNewestWithinBytes(3 * linkBytes), 3);
  assert.equal(list.countNewestWithinBytes(100 * linkBytes), 5);
  list.dropOldest(2);
  assert.equal(list.bytes, 3 * linkBytes);
  list.push({ update: 'é', id: 'A-0123abcd-6' });
  assert.equal(list.bytes, 4 * linkBytes + 1);
  assert.ok(new LinkList(2, list.savedForm).bytes >= list.bytes);
});

test('LinkList ends a block at its byte limit, and handles blocks of different lengths', () => {
  const model = [1, 2, 3, 4, 5, 6, 7, 8].map((number) =>
    [2, 3, 7].includes(number) ? { ...link(number), update: 'x'.repeat(500) } : link(number),
  );
  const original = new LinkList(3, undefined, 500);
  for (const entry of model) original.push(entry);
  const { savedForm } = original;
  assert.deepEqual(
    savedForm.blocks.map(({ length }) => length),
    [2, 1, 3, 1],
  );
  const list = new LinkList(3, savedForm, 500);
  assert.equal(list.savedForm.blocks, savedForm.blocks);
  assert.equal(list.bytes, original.bytes);
  for (let from = 0; from <= 9; from += 1) {
    for (let count = 0; count <= 9; count += 1) {
      assert.deepEqual(list.slice(from, count), model.slice(from, from + count));
    }
  }
  assert.equal(list.countNewestWithinBytes(1_000), 5);
  list.dropOldest(5);
  assert.deepEqual(list.slice(0, 100), model.slice(3));
});

test('a saved LinkList is immutable, and later saves share its full blocks', () => {
  const list = new LinkList(3);
  for (let number = 1; number <= 7; number += 1) list.push(link(number));
  const { savedForm } = list;
  const text = JSON.stringify(savedForm);
  for (let number = 8; number <= 12; number += 1) list.push(link(number));
  const later = list.savedForm;
  assert.equal(savedForm.blocks[1], later.blocks[1]);
  list.dropOldest(6);
  assert.equal(JSON.stringify(savedForm), text);
  assert.deepEqual(new LinkList(5, later).slice(0, 100), new LinkList(3, later).slice(0, 100));
  assert.equal(new LinkList(5, later).length, 12);
});

test('LinkList reuses saved blocks on load if the block length is unchanged', () => {
  const list = new LinkList(3);
  for (let number = 1; number <= 8; number += 1) list.push(link(number));
  const { savedForm } = list;
  const reloaded = new LinkList(3, savedForm);
  assert.equal(reloaded.savedForm.blocks, savedForm.blocks);
  assert.deepEqual(reloaded.savedForm, savedForm);
  reloaded.push(link(9));
  assert.deepEqual(
    reloaded.savedForm.blocks.map((block, index) => block === savedForm.blocks[index]),
    [true, true, false],
  );
  assert.equal(savedForm.blocks.length, 2);
  assert.deepEqual(new LinkList(4, savedForm).slice(0, 100), list.slice(0, 100));
});

test('a list that far outgrows its block length uses longer blocks', () => {
  const list = new LinkList(1);
  for (let count = 1; count <= 20_000; count += 1)
    list.push({ read: null, id: `A-0123abcd-${count}` });
  assert.ok(list.savedForm.blocks.length < list.length / 2);
  assert.ok(new LinkList(1, list.savedForm).savedForm.blocks === list.savedForm.blocks, 'reused');
  assert.equal(list.at(12_344)?.id, 'A-0123abcd-12345');
});
