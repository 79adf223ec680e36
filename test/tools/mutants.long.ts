/**
 * Mutation testing on a sample of the Paxos core. A sample of all protocol code would change with
 * every edit, and fail commits for old gaps. `npm run mutate` tries other samples.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG_TEST_TIMEOUT_MS, Program } from '../support/processes.ts';
import { hasNewSeeds } from '../support/seeds.ts';

/** The core's own tests kill the first four. Later ones need all quick tests, and so minutes. */
const SAMPLE = ['src/composable-paxos.ts', '--sample', hasNewSeeds ? '12' : '4', '--seed', '1'];

test('mutation testing: every sampled mutant is killed, or exempted with a reason', async (t) => {
  const mutate = 'test/tools/mutate/mutate.ts';
  process.env['PAXOS_SAMPLE'] = '1'; // a sample of each sweep suffices for these mutants
  const program = new Program(mutate, SAMPLE);
  const { code, stdout, stderr } = await program.end(LONG_TEST_TIMEOUT_MS);
  t.diagnostic(stdout.split('\n')[0] ?? '');
  assert.deepEqual([code, stderr], [0, ''], stdout);
});
