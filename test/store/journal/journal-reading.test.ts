/** Tests journals that are large, or that are read while their server appends to them. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { suite, test } from 'node:test';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { readStateOnDisk } from '../../../src/io/disk/read-state.ts';
import type { FileSystem } from '../../../src/io/disk/state-directory.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { Journal, readUpToGap } from '../../../src/store/journal/journal.ts';
import {
  FILLER,
  filler,
  JournalGapError,
  readJournalEntries,
} from '../../../src/store/journal/journal-lines.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { generateStoreStates } from '../../support/store-states.ts';

function stateAt(instanceNumber: number, overrides: Partial<ServerState> = {}): ServerState {
  return { ...stateAfterDiskLoss('A', ['A']), votesFrom: 1, instanceNumber, ...overrides };
}

const journal = new Journal();
/** Line n holds the state of instance n. */
const LINES = [1, 2, 3, 4, 5].map((number) => {
  const { line, piece } = journal.save(stateAt(number, { currentValue: `€${number}` }));
  return Buffer.from(line ?? piece?.bytes ?? []);
});
const INTACT = Buffer.concat([...LINES, filler(100)]);
const endOfLine = (line: number): number => Buffer.concat(LINES.slice(0, line)).length;
const unwritten = (from: number, to: number): Buffer => Buffer.from(INTACT).fill(FILLER, from, to);

suite('A journal that is read in chunks', () => {
  test('gives the same result for every chunk size, even if it is torn or damaged', () => {
    const corrupt = Buffer.from(INTACT).fill('x', endOfLine(4) + 30, endOfLine(4) + 31);
    const torn = [
      unwritten(endOfLine(5) - 9, endOfLine(5)),
      unwritten(endOfLine(4) + 5, endOfLine(4) + 9),
    ];
    const cut = INTACT.subarray(0, endOfLine(4));
    for (const bytes of [INTACT, corrupt, cut, ...torn, unwritten(endOfLine(2), endOfLine(3))]) {
      const outcome = (size: number) => {
        try {
          return new Journal().load((offset) => bytes.subarray(offset, offset + size));
        } catch (error) {
          return error;
        }
      };
      for (let size = 1; size < 100; size += 1) assert.deepEqual(outcome(size), outcome(Infinity));
    }
  });

  test('is read in requests of at most 1 MiB', (t) => {
    const directory = temporaryDirectory(t);
    const state = stateAt(1, { kept: Array.from({ length: 300 }, (_, n) => `${n}`.padEnd(8_000)) });
    new JournalFile(directory, 'A').save(state);
    const readSync = (
      file: number,
      into: Buffer,
      from: number,
      length: number,
      position: number,
    ) => {
      assert.ok(length <= 2 ** 20, `a read of ${length} bytes`);
      return fs.readSync(file, into, from, length, position);
    };
    const readFileSync = () => assert.fail('readFileSync refuses files above 2 GiB');
    const limited = { ...fs, readSync, readFileSync } as unknown as FileSystem;
    assert.deepEqual(new JournalFile(directory, 'A', limited).load(), state);
  });

  test('ends at its last whole line if its server appends between two chunks', () => {
    const chunks = [unwritten(endOfLine(2), INTACT.length).subarray(0, endOfLine(3) + 10)];
    const { state } = new Journal().load((offset) => chunks.pop() ?? INTACT.subarray(offset));
    assert.deepEqual(state, stateAt(2, { currentValue: '€2' }));
  });
});

suite('A journal copy that was made while the server appended', () => {
  test('is read up to a gap by readUpToGap, but refused by a server', () => {
    for (const from of [endOfLine(2), endOfLine(2) + 20]) {
      for (let to = from + 2; to < endOfLine(4) - 1; to += 1) {
        const { state, gap } = readUpToGap(unwritten(from, to));
        assert.deepEqual([state, gap?.lineNumber], [stateAt(2, { currentValue: '€2' }), 3]);
        assert.throws(() => new Journal().load(unwritten(from, to)), JournalGapError);
      }
    }
  });

  test('is refused by readUpToGap if a byte is corrupt, or the gap is in its first line', () => {
    const changed = (byte: number) =>
      Buffer.from(INTACT).fill(byte, endOfLine(2) + 30, endOfLine(2) + 31);
    assert.throws(() => readUpToGap(changed(0x78)), /line 3 is corrupt/);
    assert.throws(() => readUpToGap(changed(0)), /line 3 is corrupt/);
    assert.throws(() => readUpToGap(unwritten(30, 40)), /line 1 is corrupt/);
  });

  test('is read by npm run rescue --accept-loss, but refused by readStateOnDisk', async (t) => {
    const directory = temporaryDirectory(t);
    const file = new JournalFile(directory, 'A');
    for (const state of generateStoreStates(9)) file.save(state);
    const bytes = fs.readFileSync(file.path);
    const [from, to] = [...readJournalEntries(bytes)].slice(3).map(({ endsAt }) => endsAt);
    fs.writeFileSync(file.path, bytes.fill(FILLER, from, to));
    assert.throws(() => readStateOnDisk(directory, 'A'), JournalGapError);
    await assertRescueNeedsConsent(directory, /warning: .*A\.journal has a gap in line 5,/);
  });
});

/** Asserts that `rescue` gives this warning, and exports the keys only with `--accept-loss`. */
async function assertRescueNeedsConsent(directory: string, warning: RegExp): Promise<void> {
  const args = ['src/programs/rescue/rescue.ts', directory, '--export'] as const;
  const refused = await run(...args);
  assert.deepEqual([refused.code, refused.stdout], [1, '']);
  const { code, stdout, stderr } = await run(...args, '--accept-loss');
  assert.equal(code, 0);
  assert.match(stdout, /^set key/m);
  assert.match(stderr, warning);
}

test('a journal that has lost its end is read by npm run rescue --accept-loss', async (t) => {
  const directory = temporaryDirectory(t);
  const file = new JournalFile(directory, 'A');
  for (const state of generateStoreStates(9)) file.save(state);
  fs.truncateSync(file.path, [...readJournalEntries(fs.readFileSync(file.path))][3]?.endsAt);
  assert.throws(() => readStateOnDisk(directory, 'A'), /it has lost its end/);
  await assertRescueNeedsConsent(directory, /warning: .*A\.journal has lost its end at line 5,/);
});

suite('The lines of a journal stay short', () => {
  const TEXT = 'x'.repeat(8_000);
  const longestLineIn = (bytes: Uint8Array = new Uint8Array()): number =>
    Math.max(
      ...[...readJournalEntries(Buffer.concat([bytes, filler(1)]))].map(
        (entry) => entry.bytes.length,
      ),
    );

  test('even if the state has large nested records (leaderless mode) or long entries', () => {
    const record = (count: number, value: unknown) =>
      Object.fromEntries(Array.from({ length: count }, (_, n) => [n, value]));
    const instances = record(3, record(10, { seen: { update: TEXT }, chosen: { update: TEXT } }));
    const state = stateAt(1, { kept: { instances, blocks: [Array(10).fill(TEXT), [], [1]] } });
    const { piece } = new Journal().save(state);
    assert.ok(longestLineIn(piece?.bytes) < 35_000);
    assert.deepEqual(
      new Journal().load(Buffer.concat([piece?.bytes ?? INTACT, filler(1)])).state,
      state,
    );
  });

  test('even if a single save replaces a large snapshot', () => {
    const stateWith = (text: string) => stateAt(1, { kept: { parts: Array(520).fill(text) } });
    const large = new Journal(100_000_000);
    large.save(stateWith('old'));
    const { line, piece } = large.save(stateWith(TEXT));
    assert.equal(line, null);
    assert.ok(longestLineIn(piece?.bytes) < 35_000);
  });
});
