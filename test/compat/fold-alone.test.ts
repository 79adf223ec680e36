/**
 * Tests the package's `src/trace/fold.ts` when it is imported alone. That needs a process of its
 * own, because other sources could register the link kinds in its place.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { writeForwarders } from '../lab/package/forwarders.ts';
import { PROJECT } from '../support/project.ts';

const FOLD_PATH = 'multi-paxos-example/src/trace/fold.ts';
const PROGRAM = `
const { chainAfter } = await import(${JSON.stringify(FOLD_PATH)});
const before = { currentValue: null, latestUpdateIds: {}, requests: [], forgottenUpTo: 0 };
const batch = [
  { update: 'x', id: 'A-0123456789abcdef-1' },
  { update: 'y', id: 'A-0123456789abcdef-2' },
];
const link = { batch, id: 'A-0123456789abcdef-3' };
const advance = { event: 'advance', instanceNumber: 2, link, chain: null };
console.log(chainAfter(before, advance).currentValue);
`;

test('chainAfter applies a batch when only fold.ts is imported', async () => {
  writeForwarders();
  const args = ['--import', 'tsx', '--input-type=module', '--eval', PROGRAM];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: PROJECT });
  assert.equal(stdout, 'y\n');
});
