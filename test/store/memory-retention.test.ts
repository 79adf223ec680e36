/** The memory estimates of a store, compared with what V8 retains. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { EMPTY_CHAIN } from '../../src/chain.ts';
import { ClientTable } from '../../src/store/client-table.ts';
import { LinkList } from '../../src/store/log/link-list.ts';
import { type Snapshot, SnapshotWriter, snapshotTextLength } from '../../src/store/log/snapshot.ts';
import { KeyValue } from '../../src/store/machine/key-value.ts';
import { detachString } from '../../src/store/machine/memory.ts';
import { longTest, quickSample } from '../support/extent.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const COUNT = 100;
const TEXT = 'x'.repeat(30_000);
const PADDING = ' '.repeat(30_000);
/** Allowance for compiled code and the like. Each leak that these tests look for retains 3 MB. */
const TOLERANCE_BYTES = 1_000_000;

/** Asserts that the result of `build` retains no more than its estimate. */
function assertEstimated<Built>(build: () => Built, estimate: (built: Built) => number): void {
  collectGarbage();
  const before = getHeapStatistics().used_heap_size;
  const built = build();
  collectGarbage();
  const retained = getHeapStatistics().used_heap_size - before;
  const estimated = estimate(built);
  assert.ok(retained < estimated + TOLERANCE_BYTES, `${retained} retained, ${estimated} estimated`);
}

function machineAfter(makeCommand: (n: number) => string): KeyValue {
  const machine = new KeyValue();
  for (let n = 1; n <= COUNT; n += 1) machine.apply(makeCommand(n), n);
  return machine;
}

const COMMANDS: Record<string, (n: number) => string> = {
  'values with one non-Latin-1 character': (n) => `set k${n} ${TEXT}€`,
  'ASCII values under non-Latin-1 keys': (n) => `set €${n} ${TEXT}`,
  'short values parsed from long commands': (n) =>
    `set the-key-of-number-${n} ${PADDING} a-rather-short-value`,
  'values of 1 to 14 characters parsed from long commands': (n) =>
    `set k${n} ${PADDING.repeat(14)} ${'x'.repeat(1 + (n % 14))}`,
  'keys that outlive their long values': (n) =>
    `all "set the-key-of-number-${n} 1${PADDING}" "set long ${TEXT}"`,
  'locks parsed from long commands': (n) =>
    `lock the-lock-of-number-${n} the-owner-of-it ${PADDING} 500`,
};

for (const [name, makeCommand] of quickSample(Object.entries(COMMANDS), 6)) {
  test(`KeyValue.bytes does not underestimate heap use for ${name}`, () => {
    assertEstimated(
      () => machineAfter(makeCommand),
      ({ bytes }) => bytes,
    );
  });
}

test('an entry of the client table does not keep its command in memory', () => {
  const build = () => {
    const table = new ClientTable(COUNT);
    for (let n = 1; n <= COUNT; n += 1) {
      table.remember(`${`${n}`.padStart(16, '0')}-1-1`, n, `${n}${TEXT}`.slice(0, 50));
    }
    return table;
  };
  assertEstimated(build, (table) => [...table.snapshot()].length * 500);
});

test('LinkList.bytes does not underestimate heap use for non-Latin-1 commands', () => {
  const build = () => {
    const links = new LinkList(10);
    for (let n = 1; n <= COUNT; n += 1) {
      links.push({ update: detachString(`set k ${TEXT}€`), id: `A-0123abcd-${n}` });
    }
    return links;
  };
  assertEstimated(build, ({ bytes }) => bytes);
});

longTest('a snapshot uses one byte of memory per character, and at most KeyValue.bytes', () => {
  for (const value of [`${TEXT}€`, '\\'.repeat(15_000)]) {
    const machine = machineAfter((n) => `set k${n} ${value}`);
    const head = { instanceNumber: 1, chain: EMPTY_CHAIN, digest: machine.digest };
    const write = () => {
      const writer = new SnapshotWriter({ head, pieces: machine.snapshot() }, 8_000);
      return writer.write(Number.POSITIVE_INFINITY) as Snapshot;
    };
    assertEstimated(write, (snapshot) => {
      assert.ok(snapshotTextLength(snapshot) <= machine.bytes);
      return snapshotTextLength(snapshot);
    });
  }
});
