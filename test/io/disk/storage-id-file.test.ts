/** The parts of the storage id check that need a real file. */

import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { withChecksum } from '../../../src/io/disk/json-state-file.ts';
import { StorageIdFile } from '../../../src/io/disk/storage-id-file.ts';
import { createRecord } from '../../../src/layers/lost-disk/id-record.ts';
import { copyTree } from '../../support/copy.ts';
import { temporaryDirectory } from '../../support/processes.ts';

suite('StorageIdFile', () => {
  const fields = { isNew: false, hasState: true, olderPeers: ['C'], peers: { B: 'r3' } };
  const record = createRecord('0a1b2c3d', fields);

  test('loads what was saved, and throws on a wrong checksum or a newer format version', (t) => {
    const directory = temporaryDirectory(t);
    const file = new StorageIdFile(directory, 'A');
    assert.equal(file.load(), null);
    file.save(record);
    assert.deepEqual(new StorageIdFile(directory, 'A').load(), record);
    writeFileSync(file.path, readFileSync(file.path, 'utf8').replace('r3', 'r4'));
    assert.throws(() => file.load(), /checksum is wrong/);
    writeFileSync(file.path, '{"version":3}');
    assert.throws(() => file.load(), /newer version/);
  });

  test('loads a record that PowerShell has written in UTF-16', (t) => {
    const file = new StorageIdFile(temporaryDirectory(t), 'A');
    writeFileSync(file.path, `\ufeff${JSON.stringify(record)}\r\n`, 'utf16le');
    assert.deepEqual(file.load(), record);
    assert.ok(file.hasOwnId());
  });

  test('reads which peers have voted from the .mark file of an earlier release', (t) => {
    const directory = temporaryDirectory(t);
    const file = new StorageIdFile(directory, 'A');
    assert.equal(file.hasState, false);
    writeFileSync(join(directory, 'A.mark'), 'A state.\n\nD has vo\nB has voted\n\nC2 has voted\n');
    assert.equal(file.hasState, true);
    assert.deepEqual(file.loadPeersWithoutId(), ['B', 'C2']);
  });

  test('loads a record of version 1, whose server has a vote and no stamp', (t) => {
    const file = new StorageIdFile(temporaryDirectory(t), 'A');
    const { isNew, stamp, newPeers, witness, ...fields } = record;
    writeFileSync(file.path, withChecksum(fields));
    assert.deepEqual(file.load(), record);
  });

  test('has a stamp that a rename keeps, and that a copy or a chmod changes', (t) => {
    const [first = '', renamed = '', copy = ''] = ['first', 'renamed', 'copy'].map((name) =>
      join(temporaryDirectory(t), name),
    );
    const stampIn = (directory: string) => new StorageIdFile(directory, 'A').readStamp();
    mkdirSync(first);
    assert.equal(stampIn(first), null);
    const stamp = new StorageIdFile(first, 'A').writeStamp();
    renameSync(first, renamed);
    assert.equal(stampIn(renamed), stamp);
    // The clock of a file system ticks only every few milliseconds.
    do copyTree(renamed, copy);
    while (stampIn(copy) === stamp);
    chmodSync(join(renamed, 'A.stamp'), 0o400);
    assert.notEqual(stampIn(renamed), stamp);
  });
});
