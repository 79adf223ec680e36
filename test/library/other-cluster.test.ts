/** Tests the warnings of a node whose option `cluster` differs from that of its peers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeError } from '../../src/library/exports/index.ts';
import { COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';
import { freePort } from '../support/processes.ts';

function expectWarning(code: string) {
  let onWarning!: (warning: NodeError) => void;
  const message = new Promise<string>((resolve) => {
    onWarning = (warning) => warning.code === code && resolve(warning.message);
  });
  return { onWarning, message };
}

test('a node that its peers do not know, or know elsewhere, learns the difference', async (t) => {
  const { cluster, start } = await prepareNodes(t);
  const key = 'a secret of sixteen bytes';
  await start('A', COUNTER, { key });
  const [C, D] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const [moved, unknown] = [expectWarning('NETWORK'), expectWarning('OTHER_MACHINE')];
  await start('C', COUNTER, { key, cluster: { ...cluster, C }, onWarning: moved.onWarning });
  await start('D', COUNTER, { key, cluster: { ...cluster, D }, onWarning: unknown.onWarning });
  assert.match(await unknown.message, /A has the founders A, B, C, and D has A, B, C, D\./);
  assert.ok((await moved.message).includes(`${C}, but A expects it at ${cluster['C']}`));
});

test('a node that restarts with its files at a wrong address learns the difference', async (t) => {
  const { cluster, start, startThree } = await prepareNodes(t);
  const [, b] = await startThree(COUNTER);
  await b.propose(1, PATIENT);
  await b.close();
  const B = `127.0.0.1:${await freePort()}`;
  const { onWarning, message } = expectWarning('NETWORK');
  await start('B', COUNTER, { cluster: { ...cluster, B }, onWarning });
  assert.match(await message, new RegExp(`${B}, but [AC] expects it at ${cluster['B']}`));
});
