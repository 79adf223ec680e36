/** The parts of the storage id check that need a real file or timers. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { StorageIdExchange } from '../../src/shell/net/storage-id-exchange.ts';
import { StorageIdFile } from '../../src/shell/storage/storage-id-file.ts';
import { StorageIdCheck, WrongStorageError } from '../../src/trouble/storage-ids.ts';
import { temporaryDirectory } from '../support/processes.ts';

suite('StorageIdFile', () => {
  const record = {
    id: '0a1b2c3d',
    hasState: true,
    predatesId: false,
    olderPeers: ['C'],
    peers: { B: 'r3' },
  };

  test('loads what was saved, and throws on a wrong checksum or a newer format version', (t) => {
    const directory = temporaryDirectory(t);
    const file = new StorageIdFile(directory, 'A');
    assert.equal(file.load(), null);
    file.save(record);
    assert.deepEqual(new StorageIdFile(directory, 'A').load(), record);
    writeFileSync(file.path, readFileSync(file.path, 'utf8').replace('r3', 'r4'));
    assert.throws(() => file.load(), /checksum is wrong/);
    writeFileSync(file.path, '{"version":2}');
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
});

test('StorageIdExchange throws if a late reply shows that the disk was wiped', async (t) => {
  const storage = new StorageIdFile(temporaryDirectory(t), 'B');
  const voter = { uid: 'B', uids: ['A', 'B'], quorum: 2, isAllowedToVote: true, votesFrom: 1 };
  const check = new StorageIdCheck(voter, storage, Math.random);
  const send = t.mock.fn();
  const exchange = new StorageIdExchange({
    check,
    storage,
    cluster: 'A B',
    send,
    onDisagreement: () => {},
  });
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const started = exchange.queryPeers(['A']);
  t.mock.timers.tick(500);
  await started;
  send.mock.resetCalls();
  t.mock.timers.tick(1_000);
  assert.notEqual(send.mock.callCount(), 0, 'it repeats the query');
  const peers = { B: '0000000b' };
  const storageIds = { uid: 'A', id: '0000000a', hasState: true, predatesId: false, peers };
  const report = { type: 'storage_report', storageIds };
  assert.throws(() => exchange.receiveControl('A', report), WrongStorageError);
});
