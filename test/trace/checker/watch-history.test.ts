/** Tests the checker that compares the notifications of watchers with the log. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Link, RequestId } from '../../../src/chain.ts';
import {
  findUndeliveredChange,
  findWatchContradiction,
  type LoggedChange,
  replayChanges,
  type WatchEntry,
  type WatcherRecord,
} from '../../../src/trace/checker/watch-history.ts';

let ids = 0;
function update(line: string): Link {
  ids += 1;
  return { update: line, id: `A-0123abcd-${ids}` };
}

function request(requestId: RequestId, line: string): Link {
  return { ...update(line), request: requestId } as Link;
}

const C1 = '00000000000000c1-1-1' as RequestId;
const LINKS: readonly Link[] = [
  update('set color blue'),
  { batch: [update('add n 1'), update('add n 1'), update('set r0 x')], id: 'B-0123abcd-1' } as Link,
  update('swap color red green'), // fails
  request(C1, 'add n 5'),
  { lease: 'A', id: 'A-0123abcd-99' } as Link,
  request(C1, 'add n 5'), // a repeated request, which changes nothing
  update('delete color'),
  update('set r1 y'),
];
const CHANGES = replayChanges(new Map(LINKS.map((link, index) => [index + 1, link])));

function watcherRecord(notes: readonly WatchEntry[], prefix = ''): WatcherRecord {
  return { name: 'w', prefix, notes };
}

function toEntries(changes: readonly (LoggedChange | undefined)[]): WatchEntry[] {
  return changes.map((change) => ({ note: 'change', change: change as LoggedChange }));
}

const ALL_ENTRIES = toEntries(CHANGES);

/** Returns how these notes contradict the log, or 'nothing'. */
function findProblem(notes: readonly WatchEntry[], prefix?: string): string {
  return findWatchContradiction(watcherRecord(notes, prefix), CHANGES) ?? 'nothing';
}

suite('Replaying the changes of a log', () => {
  test('lists the changes that took effect, each request once, with their event ids', () => {
    assert.deepEqual(
      CHANGES.map(({ id, key, value, version }) => `${id} ${key} ${value} ${version}`),
      [
        '1 color blue 1',
        '2:1 n 1 2',
        '2:2 n 2 2.2',
        '2 r0 x 2',
        '4 n 7 4',
        '7 color null 7',
        '8 r1 y 8',
      ],
    );
  });

  test('throws if a link of the log is missing', () => {
    const withGap = new Map(LINKS.map((link, index) => [index + 1, link]));
    withGap.delete(3);
    assert.throws(() => replayChanges(withGap), { message: /what instance 3 chose/ });
  });
});

suite('The history of a watcher', () => {
  test('is valid if it is a prefix of the changes in the log', () => {
    for (let count = 0; count <= ALL_ENTRIES.length; count += 1) {
      const notes = ALL_ENTRIES.slice(0, count);
      assert.equal(findProblem(notes), 'nothing');
      assert.deepEqual(
        findUndeliveredChange(watcherRecord(notes), CHANGES),
        CHANGES[count] ?? null,
      );
    }
    const progress = (upTo: number): WatchEntry => ({ note: 'all told', upTo });
    assert.equal(
      findProblem([...ALL_ENTRIES.slice(0, 5), progress(6), ...ALL_ENTRIES.slice(5)]),
      'nothing',
    );
    const matching = CHANGES.filter(({ key }) => key.startsWith('r'));
    assert.equal(findProblem([...toEntries(matching), progress(100)], 'r'), 'nothing');
  });

  test('is invalid if the id of an instance’s last event is not the instance number', () => {
    const [first, second, third] = CHANGES.filter(({ key }) => key === 'n');
    assert.deepEqual([first?.id, second?.id, third?.id], ['2:1', '2:2', '4']);
    const correct = toEntries([first, { ...second, id: '2' } as LoggedChange, third]);
    assert.equal(findProblem(correct, 'n'), 'nothing');
    assert.match(findProblem(toEntries([first, second, third]), 'n'), /which is not in the log$/);
  });

  test('is invalid if any change is missing, repeated, out of order, or different', () => {
    for (let index = 0; index < ALL_ENTRIES.length; index += 1) {
      const current = ALL_ENTRIES.slice(index, index + 1);
      const before = ALL_ENTRIES.slice(0, index);
      const after = ALL_ENTRIES.slice(index + 1);
      const end: WatchEntry = { note: 'all told', upTo: LINKS.length };
      assert.match(
        findProblem([...before, ...after, end]),
        /^watcher w (?:received .* before|never received)/,
      );
      assert.match(
        findProblem([...before, ...current, ...current, ...after]),
        /^watcher w received .* twice/,
      );
      if (after.length > 0) {
        const overtaken = [...before, ...after.slice(0, 1), ...current, ...after.slice(1)];
        assert.match(findProblem(overtaken), /^watcher w received .* before the earlier change "/);
      }
      const alteredFields = { id: '9', instanceNumber: 3, key: 'x', value: 'other', version: '5' };
      for (const [field, value] of Object.entries(alteredFields)) {
        const other = { ...(CHANGES[index] as LoggedChange), [field]: value };
        const notes = [...before, ...toEntries([other]), ...after];
        assert.match(findProblem(notes), /^watcher w received .*, which is not in the log$/);
      }
    }
  });

  test('may resume from a read of all keys, if that read matches the log', () => {
    const keys = [
      { key: 'color', value: 'blue', version: '1' },
      { key: 'n', value: '7', version: '4' },
      { key: 'r0', value: 'x', version: '2' },
    ];
    const read = (upTo: number, storedKeys = keys): WatchEntry => ({
      note: 'read',
      upTo,
      keys: storedKeys,
    });
    const rest = ALL_ENTRIES.slice(5);
    const other = keys.map((entry) => ({ ...entry, version: '1' }));
    for (const [notes, pattern] of [
      [[...ALL_ENTRIES.slice(0, 2), read(5), ...rest], /^nothing$/],
      [[read(5), ...ALL_ENTRIES.slice(4)], /twice, or too late$/],
      [[read(5), ...ALL_ENTRIES.slice(6)], /before the earlier change "delete color"/],
      [
        [...ALL_ENTRIES, read(5)],
        /^watcher w read the keys as of instance 5 after it had received "set r1/,
      ],
      [[read(5, keys.slice(1)), ...rest], /^watcher w did not find key color as of instance 5/],
      [
        [read(8), ...rest],
        /^watcher w read "blue" .* from key color as of instance 8, but the log/,
      ],
      [
        [read(5, other), ...rest],
        /^watcher w read "7" .* from key n as of instance 5, but the log/,
      ],
    ] as const) {
      assert.match(findProblem(notes), pattern);
    }
  });
});
