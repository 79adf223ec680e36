/** Tests the verdicts of `npm run explore` that take more than a moment. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../support/processes.ts';

const EXPLORE = 'src/programs/explore/explore.ts';

test('explore finds a bug that needs second rounds without being given a size', async () => {
  const { code, stdout } = await run(EXPLORE, '--break', 'first-value');
  assert.equal(code, 1);
  assert.match(stdout, /^At step \d+, invariant 1 is violated/m);
});

test('explore does not call a search complete if it gave up one size', async () => {
  const { stdout } = await run(EXPLORE, '--max-states', '2000');
  assert.match(stdout, /gave up\nnot complete: /);
  const broken = await run(EXPLORE, '--break', 'lax-acceptor', '--max-states', '2000');
  assert.match(broken.stdout, /^no harm found: .* any explored state/m);
});

test('explore --invariant checks only that invariant, and says so', async () => {
  const { stdout } = await run(EXPLORE, ...'--break lax-acceptor --invariant 5'.split(' '));
  assert.match(stdout, /This is a rule .*\n$/);
  const passed = await run(EXPLORE, ...'--break lax-acceptor --invariant 4 --servers 3'.split(' '));
  assert.match(passed.stdout, /^complete: invariant 4 is not violated/m);
});

test('explore --deviations injects a bug of the disk', async () => {
  const { code, stdout } = await run(EXPLORE, '--deviations', '1', '--break', 'no-file-sync');
  assert.equal(code, 1);
  assert.match(stdout, / invariant 6 is violated.*^This is a rule/ms);
});

test('explore --deviations refers to the simulator if it misses an injected bug', async () => {
  const { stdout } = await run(EXPLORE, '--deviations', '0', '--break', 'no-checksum');
  assert.match(stdout, /only some faults.*\n +npm run simulate -- --break no-checksum\n$/);
});
