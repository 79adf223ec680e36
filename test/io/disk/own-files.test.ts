/** A server stops if its files are taken away, and writes them again if they are only changed. */

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { Failure } from '../../../src/io/cli/failure.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { FilesTakenError } from '../../../src/io/disk/own-files.ts';
import { readStateOnDisk } from '../../../src/io/disk/read-state.ts';
import { type FileSystem, StateDirectory } from '../../../src/io/disk/state-directory.ts';
import { StorageIdFile } from '../../../src/io/disk/storage-id-file.ts';
import { createRecord } from '../../../src/layers/lost-disk/id-record.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { copyTree } from '../../support/copy.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../../support/nodes.ts';
import { NEEDS_UNLINK } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';

function stateWith(currentValue: string, instanceNumber = 1): ServerState {
  return { ...stateAfterDiskLoss('A', ['A']), instanceNumber, currentValue };
}

function recordWith(id: string, peers = {}) {
  return createRecord(id, { isNew: false, hasState: true, peers });
}

/** Loads a file of server A. Returns its path, and a function that saves the n-th version. */
type Open = (
  t: TestContext,
  directory: string,
  system?: FileSystem,
) => { path: string; save: (n: number) => void; repair?: () => void };

function opener(File: typeof JournalFile | typeof JsonStateFile, growth = 1): Open {
  return (t, directory, system = fs) => {
    const file = new File(directory, 'A', system, process.platform, [/* limitBytes */ 1_000]);
    t.after(() => file.close());
    file.load();
    const save = (n: number) => file.save(stateWith(`${n}`.repeat(growth ** n), n));
    return { path: file.path, save, repair: () => file.repair() };
  };
}

const openJson = opener(JsonStateFile);
const openJournal = opener(JournalFile);
const FILES: Readonly<Record<string, Open>> = {
  'a JSON state': openJson,
  'a journal': openJournal,
  'a journal that is rewritten': opener(JournalFile, 20),
  'storage ids': (t, directory) => {
    const file = new StorageIdFile(directory, 'A');
    t.after(() => file.close());
    file.load();
    const save = (n: number) => {
      const record = recordWith('0000000a', { B: `r${n}` });
      file.copy.save(record);
      file.save(record);
    };
    return { path: file.path, save };
  },
};

interface Paths {
  readonly directory: string;
  readonly path: string;
  /** A copy of the directory from before the last save. */
  readonly backup: string;
}

function replaceDirectory(directory: string, source = `${directory}.old`): void {
  fs.renameSync(directory, `${directory}.old`);
  copyTree(source, directory);
}

const MISHAPS: Readonly<Record<string, (paths: Paths) => void>> = {
  'the directory is removed': ({ directory }) => removeTree(directory),
  'the directory is moved': ({ directory }) => fs.renameSync(directory, `${directory}.old`),
  'the directory is emptied': ({ directory }) => {
    for (const name of fs.readdirSync(directory)) fs.unlinkSync(join(directory, name));
  },
  'an exact copy replaces the directory': ({ directory }) => replaceDirectory(directory),
  'a backup replaces the directory': ({ directory, backup }) => replaceDirectory(directory, backup),
  'the file is moved': ({ path }) => fs.renameSync(path, `${path}.old`),
};

const CHANGES: Readonly<Record<string, (paths: Paths) => void>> = {
  'the file is reformatted': ({ path }) =>
    fs.writeFileSync(path, `\r\n${fs.readFileSync(path, 'utf8')}`),
  'a backup is copied into the file': ({ path, backup }) =>
    fs.writeFileSync(path, fs.readFileSync(join(backup, basename(path)))),
};

/** Returns the name and contents of each file that a restart could find. */
function contentsOf(directory: string): string[] {
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names
    .filter((name) => !name.endsWith('.old'))
    .map((name) => `${name}: ${fs.readFileSync(join(directory, name))}`);
}

/** Saves twice, with a backup in between. With `restarts`, opens the file again after that. */
function saveTwice(t: TestContext, open: Open, restarts: boolean) {
  const directory = join(temporaryDirectory(t), 'state');
  const backup = `${directory}.backup`;
  const first = open(t, directory);
  first.save(1);
  copyTree(directory, backup);
  first.save(2);
  return { ...(restarts ? open(t, directory) : first), directory, backup };
}

/** Returns what a restart would find. */
function reload(directory: string) {
  const idFile = new StorageIdFile(directory, 'A');
  const ids = idFile.load();
  idFile.close();
  return { ids, state: readStateOnDisk(directory, 'A') };
}

for (const [kind, open] of Object.entries(FILES)) {
  suite(`The latest version of ${kind} is written again`, NEEDS_UNLINK, () => {
    for (const [change, cause] of Object.entries(CHANGES)) {
      test(`after ${change}`, (t) => {
        for (const restarts of [false, true]) {
          const [changed, control] = [saveTwice(t, open, restarts), saveTwice(t, open, restarts)];
          if (changed.repair !== undefined) {
            cause(changed);
            changed.repair();
            assert.deepEqual(reload(changed.directory), reload(control.directory));
          }
          cause(changed);
          for (const n of [3, 1]) {
            for (const file of [changed, control]) file.save(n);
            assert.deepEqual(reload(changed.directory), reload(control.directory));
          }
        }
      });
    }
  });

  suite(`A save of ${kind} fails and changes nothing`, NEEDS_UNLINK, () => {
    for (const [mishap, cause] of Object.entries(MISHAPS)) {
      test(`after ${mishap}`, (t) => {
        for (const restarts of [false, true]) {
          const { directory, path, backup, save } = saveTwice(t, open, restarts);
          cause({ directory, path, backup });
          const before = contentsOf(directory);
          assert.throws(() => save(3), FilesTakenError);
          assert.deepEqual(contentsOf(directory), before);
        }
      });
    }

    test('if it is the first, and another file has appeared', (t) => {
      const directory = temporaryDirectory(t);
      const { save } = open(t, directory);
      open(t, directory).save(1);
      const before = contentsOf(directory);
      assert.throws(() => save(2), FilesTakenError);
      assert.deepEqual(contentsOf(directory), before);
    });
  });
}

test('a migration writes no journal if the JSON state has been removed', (t) => {
  const directory = temporaryDirectory(t);
  const json = openJson(t, directory);
  json.save(1);
  const journal = openJournal(t, directory);
  fs.unlinkSync(json.path);
  assert.throws(() => journal.save(2), FilesTakenError);
  assert.equal(readStateOnDisk(directory, 'A'), null);
});

test('a reset at any step of a save keeps the new state', NEEDS_UNLINK, (t) => {
  for (const step of ['statSync', 'openSync', 'fsyncSync', 'readSync', 'renameSync'] as const) {
    const directory = temporaryDirectory(t);
    const system = { ...fs };
    const { save } = openJson(t, directory, system);
    save(1);
    const original = system[step];
    const resetFirst = (...args: unknown[]) => {
      removeTree(directory);
      openJson(t, directory).save(7);
      return Reflect.apply(original, fs, args);
    };
    t.mock.method(system, step, resetFirst, { times: 1 });
    assert.throws(() => save(2), Failure, step);
    assert.equal(readStateOnDisk(directory, 'A')?.currentValue, '7', step);
  }
});

test("a save after a reset leaves the new server's temporary file alone", NEEDS_UNLINK, (t) => {
  const directory = temporaryDirectory(t);
  const old = openJson(t, directory);
  old.save(1);
  removeTree(directory);
  const fsyncSync = (file: number) => {
    assert.throws(() => old.save(2), FilesTakenError);
    fs.fsyncSync(file);
  };
  openJson(t, directory, { ...fs, fsyncSync }).save(7);
  assert.equal(readStateOnDisk(directory, 'A')?.currentValue, '7');
});

/** What a file system reports in the n-th call of `stat` or `fstat`, after some saves. */
const UNUSUAL_STATS: Readonly<Record<string, (call: number, saves: number) => object>> = {
  'no inodes and no link counts': () => ({ ino: 0, nlink: 0 }),
  'another inode in each call': (call) => ({ ino: call }),
  'two devices for one directory': (call) => ({ dev: call % 2 }),
  'inodes that are renumbered': (_call, saves) => ({ ino: saves }),
};

/** Returns a file system with such stats. `countSaves` tells how many saves were made. */
function withStats(statsOf: (typeof UNUSUAL_STATS)[string], countSaves = () => 0): FileSystem {
  let calls = 0;
  const distort = (stats: fs.Stats) => Object.assign(stats, statsOf(calls++, countSaves()));
  return {
    ...fs,
    statSync: ((path: string) => distort(fs.statSync(path))) as typeof fs.statSync,
    fstatSync: ((file: number) => distort(fs.fstatSync(file))) as typeof fs.fstatSync,
  };
}

for (const [oddity, statsOf] of Object.entries(UNUSUAL_STATS)) {
  test(`with ${oddity}, saves succeed until the file is removed`, NEEDS_UNLINK, (t) => {
    for (const open of [openJson, openJournal]) {
      let saves = 0;
      const system = withStats(statsOf, () => saves);
      const { path, save } = open(t, temporaryDirectory(t), system);
      for (; saves < 3; saves += 1) save(saves);
      fs.unlinkSync(path);
      assert.throws(() => save(saves), FilesTakenError);
    }
  });
}

test('without inodes or a storage id, a save leaves other contents alone', NEEDS_UNLINK, (t) => {
  for (const open of [openJson, openJournal]) {
    for (const statsOf of [() => ({ ino: 0 }), (call: number) => ({ ino: call + 1 })]) {
      const directory = temporaryDirectory(t);
      const old = open(t, directory, withStats(statsOf));
      old.save(1);
      removeTree(directory);
      open(t, directory).save(7);
      assert.throws(() => old.save(2), FilesTakenError);
      assert.equal(readStateOnDisk(directory, 'A')?.currentValue, '7');
    }
  }
});

/** Opens a state file and its storage ids as a server does, and saves both. */
function startServer(t: TestContext, file: JournalFile | JsonStateFile, id: string, value: string) {
  const idFile = new StorageIdFile(dirname(file.path), 'A');
  t.after(() => [file, idFile].map((opened) => opened.close()));
  file.identifyDirectoryBy(() => idFile.hasOwnId());
  idFile.load();
  file.load();
  file.save(stateWith(value));
  idFile.copy.save(recordWith(id));
  idFile.save(recordWith(id));
  return idFile;
}

for (const File of [JsonStateFile, JournalFile]) {
  test(`${File.name} tells an older copy from a reset by the storage id`, NEEDS_UNLINK, (t) => {
    for (const system of [fs, withStats(() => ({ ino: 0 }))]) {
      const directory = temporaryDirectory(t);
      const file = new File(directory, 'A', system);
      const idFile = startServer(t, file, '0000000a', 'first');
      const older = fs.readFileSync(file.path);
      file.save(stateWith('second', 2));
      fs.writeFileSync(file.path, older);
      fs.unlinkSync(idFile.path); // the marker has a copy
      file.save(stateWith('third', 3));
      assert.equal(readStateOnDisk(directory, 'A')?.currentValue, 'third');

      for (const name of fs.readdirSync(directory)) fs.unlinkSync(join(directory, name));
      startServer(t, new File(directory, 'A'), '0000000b', 'new');
      const before = contentsOf(directory);
      assert.throws(() => file.save(stateWith('fourth', 4)), FilesTakenError);
      assert.throws(() => idFile.save(recordWith('0000000a')), FilesTakenError);
      assert.deepEqual(contentsOf(directory), before);
    }
  });
}

/** Opens a file and saves once. From then on, opening its path fails with the error `code`. */
function openThenFail(t: TestContext, open: Open, code: string) {
  const [directory, system] = [temporaryDirectory(t), { ...fs }];
  const file = open(t, directory, system);
  file.save(1);
  system.openSync = (path, ...rest) => {
    if (path === file.path) throw Object.assign(new Error(code), { code });
    return fs.openSync(path, ...rest);
  };
  return { ...file, directory };
}

test('without a free descriptor, a journal grows until it is removed', NEEDS_UNLINK, (t) => {
  const { directory, path, save } = openThenFail(t, openJournal, 'EMFILE');
  save(2);
  assert.equal(readStateOnDisk(directory, 'A')?.currentValue, '2');
  fs.unlinkSync(path);
  assert.throws(() => save(3), FilesTakenError);
});

test('without a free descriptor, a journal notices that it was replaced', NEEDS_UNLINK, (t) => {
  const { path, save } = openThenFail(t, openJournal, 'EMFILE');
  fs.renameSync(path, `${path}.old`);
  fs.copyFileSync(`${path}.old`, path);
  assert.throws(() => save(2), FilesTakenError);
});

test('a JSON state file stays a stub once a second server has migrated to a journal', (t) => {
  const directory = temporaryDirectory(t);
  const json = openJson(t, directory);
  json.save(1);
  openJournal(t, directory).save(2);
  assert.throws(() => json.save(3), /newer contents/);
});

test("a journal is written again if only a second server's torn line follows it", (t) => {
  const directory = temporaryDirectory(t);
  const { path, save } = openJournal(t, directory);
  save(1);
  const bytes = fs.readFileSync(path);
  bytes.write(`{"checks${'x'.repeat(1_000)}`, bytes.lastIndexOf('\n') + 1);
  fs.writeFileSync(path, bytes);
  save(2);
  assert.doesNotMatch(fs.readFileSync(path, 'utf8'), /xxx/);
  assert.equal(readStateOnDisk(directory, 'A')?.currentValue, '2');
});

test('a save leaves files alone whose storage id it may not read', (t) => {
  const directory = temporaryDirectory(t);
  const file = new JsonStateFile(directory, 'A');
  startServer(t, file, '0000000a', 'first');
  fs.writeFileSync(file.path, 'another state');
  t.mock.method(StateDirectory.prototype, 'read', () => {
    throw Object.assign(new Error('EACCES'), { code: 'EACCES' });
  });
  assert.throws(() => file.save(stateWith('second')), FilesTakenError);
  assert.equal(fs.readFileSync(file.path, 'utf8'), 'another state');
});

test('the first storage id replaces the placeholder in a file that was reformatted', (t) => {
  const file = new StorageIdFile(temporaryDirectory(t), 'A');
  t.after(() => file.close());
  file.save(recordWith('00000000'));
  fs.writeFileSync(file.path, ` ${fs.readFileSync(file.path)}`);
  file.copy.save(recordWith('0000000a'));
  file.save(recordWith('0000000a'));
  assert.equal(file.load()?.id, '0000000a');
});

test('a save renames no file that is open, because WSL loses track of it', (t) => {
  for (const open of [openJson, openJournal, opener(JournalFile, 20)]) {
    const openPaths = new Map<number, string>();
    let renames = 0;
    const { save } = open(t, temporaryDirectory(t), {
      ...fs,
      openSync: (path, ...rest) => {
        const file = fs.openSync(path, ...rest);
        openPaths.set(file, String(path));
        return file;
      },
      closeSync: (file) => {
        openPaths.delete(file);
        fs.closeSync(file);
      },
      renameSync: (from, to) => {
        assert.ok(![...openPaths.values()].some((path) => path === from || path === to));
        renames += 1;
        fs.renameSync(from, to);
      },
    });
    for (const n of [1, 2, 3]) save(n);
    assert.notEqual(renames, 0);
  }
});

test('a node warns of a repair, and leaves a newer journal alone', NEEDS_UNLINK, async (t) => {
  const { start, stateDirectory } = await prepareNodes(t, 'A');
  const path = join(stateDirectory, 'A.journal');
  const warnings: string[] = [];
  const node = await start('A', COUNTER, { onWarning: ({ message }) => warnings.push(message) });
  await node.propose(1, PATIENT);
  fs.truncateSync(path);
  await node.propose(2, PATIENT);
  assert.equal(warnings.filter((message) => message.includes(path)).length, 1);
  openJournal(t, stateDirectory).save(1_000);
  await node.close();
  assert.equal((await node.stopped)?.code, 'STORAGE');
  assert.equal(readStateOnDisk(stateDirectory, 'A')?.instanceNumber, 1_000);
});

test('a node whose directory is removed confirms nothing, and stops', NEEDS_UNLINK, async (t) => {
  const { start, stateDirectory } = await prepareNodes(t, 'A');
  const node = await start('A', COUNTER);
  await node.propose(1, PATIENT);
  removeTree(stateDirectory);
  await assertFails(node.propose(2, PATIENT), 'OUTCOME_UNKNOWN');
  assert.equal((await node.stopped)?.code, 'STORAGE');
});
