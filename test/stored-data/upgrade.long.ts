/** Tests the upgrade in the changelog: all servers start on the files of release 1.22. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { copyTree } from '../support/copy.ts';
import { client, prepareCluster, TEST_TIMEOUT_MS } from '../support/processes.ts';
import { storedData } from '../support/stored-data.ts';

const VALUE = { read: ['--read'], found: /^"grüße" is the value/, write: 'later' };
const KEY = { read: ['--read', 'get "a key"'], found: /ein Wort mit ü/, write: 'add n 1' };

for (const [folder, uids, flags, { read, found, write }] of [
  ['plain', 'ABC', [], VALUE],
  ['journal', 'ABC', ['--journal'], VALUE],
  ['store', 'AB', ['--store', '--members'], KEY], // C was removed
  ['leaderless', 'ABC', ['--leaderless'], KEY],
] as const) {
  test(`every server answers with the stored data, and confirms a write (${folder})`, async (t) => {
    const cluster = await prepareCluster(t, { flags });
    copyTree(storedData('1.22', folder), cluster.stateDirectory);
    await Promise.all([...uids].map((uid) => cluster.server(uid).start()));
    const ask = async (...args: string[]) => {
      const exit = await client(cluster, ...args, '--timeout', `${TEST_TIMEOUT_MS}`);
      assert.equal(exit.code, 0, exit.stderr);
      return exit.stdout;
    };
    for (const uid of uids) assert.match(await ask(uid, ...read), found);
    for (const uid of folder === 'plain' ? [] : uids) {
      const journal = readFileSync(join(cluster.stateDirectory, `${uid}.journal`), 'utf8');
      assert.ok(journal.startsWith('{"version":2,'), `${uid} has not converted its journal`);
    }
    for (const uid of uids) await ask(uid, write, '--wait');
  });
}
