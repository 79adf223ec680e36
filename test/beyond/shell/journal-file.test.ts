/**
 * Tests `JournalFile`: its system calls, its errors, and the migration from a JSON state file.
 * `journal-crashes.test.ts` covers crash consistency.
 */

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { JournalFile } from '../../../src/beyond/shell/journal-file.ts';
import { Journal } from '../../../src/beyond/store/journal.ts';
import { FatalStateError } from '../../../src/checks/cluster-check.ts';
import { JsonStateFile } from '../../../src/shell/storage/json-state-file.ts';
import type { FileSystem } from '../../../src/shell/storage/state-directory.ts';
import {
  readServerState,
  type ServerState,
  STATE_IS_MISSING,
  stateAfterDiskLoss,
} from '../../../src/state.ts';
import { NEEDS_FILE_MODES, NEEDS_UNLINK } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';

function stateAt(instanceNumber: number, overrides: Partial<ServerState> = {}): ServerState {
  return { ...stateAfterDiskLoss('A', ['A']), votesFrom: 1, instanceNumber, ...overrides };
}

/** Opens A's journal. `limits` are the compaction threshold and the size of a compaction piece. */
function open(directory: string, system: FileSystem = fs, ...limits: number[]): JournalFile {
  return new JournalFile(directory, 'A', system, process.platform, limits as [number?, number?]);
}

/**
 * Returns a file system that logs calls and file names to `calls`. A write of zeros is
 * `preallocate`.
 */
function recordingCalls(calls: string[]): FileSystem {
  const names = new Map<number, string>();
  const record = (call: string, file: number) => calls.push(`${call} ${names.get(file)}`);
  return {
    ...fs,
    openSync: (path, ...options) => {
      const file = fs.openSync(path, ...options);
      names.set(file, basename(String(path)));
      if (fs.fstatSync(file).isDirectory()) names.set(file, 'directory');
      return file;
    },
    writeSync: (file, bytes, ...position) => {
      record(bytes.every((byte) => byte === 0) ? 'preallocate' : 'write', file);
      return fs.writeSync(file, bytes, ...position);
    },
    fsyncSync: (file) => {
      record('fsync', file);
      fs.fsyncSync(file);
    },
    fdatasyncSync: (file) => {
      record('fdatasync', file);
      fs.fdatasyncSync(file);
    },
    ftruncateSync: (file, length) => {
      record('truncate', file);
      fs.ftruncateSync(file, length);
    },
    renameSync: (from, to) => {
      calls.push('rename');
      fs.renameSync(from, to);
      for (const [file, name] of names) {
        if (basename(String(from)) === name) names.set(file, basename(String(to)));
      }
    },
    rmSync: (path) => {
      calls.push(`remove ${basename(String(path))}`);
      fs.unlinkSync(path);
    },
  };
}

const JOURNAL_CREATED = ['write A.journal.tmp', 'fsync A.journal.tmp', 'rename', 'fsync directory'];
const MARKED = ['write A.mark', 'fsync A.mark', 'fsync directory'];
const JSON_REPLACED = ['write A.json.tmp', 'fsync A.json.tmp', 'rename', 'fsync directory'];
const APPENDED = ['write A.journal', 'fdatasync A.journal'];

suite('A journal file', () => {
  test('that was never written loads as null, and is not created by loading', (t) => {
    const directory = temporaryDirectory(t);
    assert.equal(open(directory).load(), null);
    assert.deepEqual(fs.readdirSync(directory), []);
  });

  test('syncs once per save, and writes a temporary file only for compaction', (t) => {
    const directory = temporaryDirectory(t);
    const calls: string[] = [];
    const file = open(directory, recordingCalls(calls), 0);
    file.save(stateAt(1));
    assert.deepEqual(calls.splice(0), [...JOURNAL_CREATED, ...MARKED, ...JSON_REPLACED]);
    file.save(stateAt(2));
    file.save(stateAt(3));
    assert.deepEqual(calls.splice(0), ['preallocate A.journal', ...APPENDED, ...APPENDED]);
    let instanceNumber = 4;
    while (!calls.includes('rename')) {
      calls.length = 0;
      file.save(stateAt(instanceNumber));
      instanceNumber += 1;
    }
    assert.deepEqual(calls.splice(0), [...APPENDED, ...JOURNAL_CREATED]);
    file.save(stateAt(instanceNumber));
    assert.deepEqual(calls, ['preallocate A.journal', ...APPENDED]);
    assert.deepEqual(open(directory).load(), stateAt(instanceNumber));
  });

  test('is created with mode 0600', NEEDS_FILE_MODES, (t) => {
    const directory = temporaryDirectory(t);
    open(directory).save(stateAt(1));
    assert.equal(fs.statSync(join(directory, 'A.journal')).mode & 0o777, 0o600);
  });

  test('restores the last saved state after a restart', (t) => {
    const directory = temporaryDirectory(t);
    open(directory).save(stateAt(1));
    for (let number = 2; number < 6; number += 1) {
      const file = open(directory);
      assert.deepEqual(file.load(), stateAt(number - 1));
      file.save(stateAt(number));
    }
    assert.equal(readFileSync(join(directory, 'A.journal'), 'utf8').split('\n').length, 6);
  });

  test('preallocates more space after a line fills the file to the last byte', (t) => {
    const directory = temporaryDirectory(t);
    const calls: string[] = [];
    const file = open(directory, recordingCalls(calls));
    for (const number of [1, 2]) file.save(stateAt(number));
    const before = readFileSync(file.path);
    const end = before.indexOf(0);
    const journal = new Journal();
    for (const number of [1, 2]) journal.save(stateAt(number));
    const stateWithValue = (length: number) => stateAt(3, { currentValue: 'x'.repeat(length) });
    const shortest = journal.save(stateWithValue(0)).line?.length ?? 0;
    const full = stateWithValue(before.length - end - shortest);
    calls.length = 0;
    file.save(full);
    assert.deepEqual(calls.splice(0), APPENDED);
    const after = readFileSync(file.path);
    assert.deepEqual([after.length, after.indexOf(0)], [before.length, -1]);
    assert.deepEqual(open(directory).load(), full);

    for (const offset of [after.length - 1, after.length - 2, end + 4_096]) {
      writeFileSync(
        file.path,
        Buffer.from(after).fill(0, offset, Math.min(offset + 512, after.length)),
      );
      assert.deepEqual(open(directory).load(), stateAt(2));
    }
    writeFileSync(file.path, after);
    file.save(stateAt(4));
    assert.deepEqual(calls, ['preallocate A.journal', ...APPENDED]);
    assert.deepEqual(open(directory).load(), stateAt(4));
  });

  test('syncs a large compacted journal incrementally while writing it', (t) => {
    const directory = temporaryDirectory(t);
    const calls: string[] = [];
    const list = Array.from({ length: 400 }, (_, n) => `${n} `.repeat(800));
    const file = open(directory, recordingCalls(calls), 0);
    file.save(stateAt(1, { kept: { list } }));
    calls.length = 0;
    for (let number = 2; !calls.includes('rename'); number += 1) {
      const currentValue = `${number} `.repeat(10_000); // reaches the threshold quickly
      file.save(stateAt(number, { currentValue, kept: { list } }));
    }
    const temporaryFileCalls = calls.filter((call) => call.endsWith('.tmp'));
    const syncs = temporaryFileCalls.filter((call) => call.startsWith('fsync')).length;
    assert.ok(
      syncs > 1 && syncs < temporaryFileCalls.length / 4,
      `${syncs} of ${temporaryFileCalls.length}`,
    );
  });

  test('with a corrupt line fails to load, and is left unchanged', (t) => {
    const directory = temporaryDirectory(t);
    const file = open(directory);
    for (const number of [1, 2, 3]) file.save(stateAt(number));
    const text = readFileSync(file.path, 'utf8').replace(
      '"instanceNumber":2',
      '"instanceNumber":9',
    );
    writeFileSync(file.path, text);
    assert.throws(() => open(directory).load(), { message: 'line 2 is corrupt' });
    assert.equal(readFileSync(file.path, 'utf8'), text);
    writeFileSync(file.path, '');
    assert.throws(() => open(directory).load(), { message: 'it is empty' });
  });

  test('that was deleted is reported as missing, not as new', NEEDS_UNLINK, (t) => {
    const directory = temporaryDirectory(t);
    open(directory).save(stateAt(1));
    fs.unlinkSync(join(directory, 'A.journal'));
    assert.throws(() => open(directory).load(), { message: STATE_IS_MISSING });
    assert.throws(() => new JsonStateFile(directory, 'A').load(), { message: STATE_IS_MISSING });
    open(directory).saveAsLost(['A']);
    assert.deepEqual(open(directory).load(), stateAfterDiskLoss('A', ['A']));
    const expected = { message: /A\.journal exists$/, settingProblem: 'state not lost' };
    assert.throws(() => open(directory).saveAsLost(['A']), expected);
    assert.throws(() => new JsonStateFile(directory, 'A').saveAsLost(['A']), expected);
  });

  test('that is a directory is refused', (t) => {
    const directory = temporaryDirectory(t);
    fs.mkdirSync(join(directory, 'A.journal'));
    assert.throws(() => open(directory).load(), { message: 'it is not a regular file' });
  });
});

suite('A state directory in the other file format (JSON or journal)', () => {
  /** Returns a directory in which server A has saved its state as a JSON file. */
  function withJson(t: TestContext): string {
    const directory = temporaryDirectory(t);
    new JsonStateFile(directory, 'A').save(stateAt(7));
    return directory;
  }

  test('is migrated: the JSON file is replaced only after the journal is synced', (t) => {
    const directory = withJson(t);
    const calls: string[] = [];
    const file = open(directory, recordingCalls(calls));
    assert.deepEqual(file.load(), stateAt(7));
    assert.equal(file.takesOver, join(directory, 'A.json'));
    assert.deepEqual(fs.readdirSync(directory).sort(), ['A.json', 'A.mark']);
    calls.length = 0;
    file.save(stateAt(8));
    assert.deepEqual(calls, [...JOURNAL_CREATED, ...JSON_REPLACED]);
    assert.equal(file.takesOver, null);
    assert.deepEqual(fs.readdirSync(directory).sort(), ['A.journal', 'A.json', 'A.mark']);
    assert.deepEqual(open(directory).load(), stateAt(8));
  });

  test('keeps its JSON file if the journal belongs to another server', NEEDS_UNLINK, (t) => {
    const directory = withJson(t);
    const other = new JournalFile(directory, 'B');
    other.save(stateAt(8, { uid: 'B', members: ['A', 'B'] }));
    fs.renameSync(other.path, join(directory, 'A.journal'));
    const loaded = open(directory).load();
    assert.throws(() => readServerState(loaded, 'A', ['A', 'B']), /it belongs to server "B"/);
    fs.unlinkSync(join(directory, 'A.journal'));
    assert.deepEqual(open(directory).load(), stateAt(7));
  });

  test('is not migrated to a journal if its JSON file is corrupt', (t) => {
    const directory = withJson(t);
    const path = join(directory, 'A.json');
    writeFileSync(path, readFileSync(path, 'utf8').replace(':7', ':8'));
    assert.throws(() => open(directory).load(), /^Error: its checksum is wrong/);
    assert.throws(() => open(directory).saveAsLost(['A']), /A\.json exists/);
    assert.equal(existsSync(path), true);
  });

  test('cannot be migrated back to JSON, and the error names --journal', (t) => {
    const directory = temporaryDirectory(t);
    open(directory).save(stateAt(1));
    const expected = /A\.journal has replaced the state file: start the server .*--journal/;
    assert.throws(
      () => new JsonStateFile(directory, 'A').load(),
      (error) => error instanceof FatalStateError && expected.test(error.message),
    );
  });
});
