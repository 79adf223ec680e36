/** Tests what `npm run explore` says about injected bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../support/processes.ts';

const EXPLORE = 'src/programs/explore/explore.ts';

test('explore says so if its bounds are too small to expose the injected bug', async () => {
  const { stdout } = await run(EXPLORE, '--break', 'first-value', '--crashes', '0');
  assert.match(
    stdout,
    /^complete: .*\n.*no layers.*\nthe injected bug caused no violation within these bounds/m,
  );
});

test('explore refers to the simulator if the injected bug is in a mixin', async () => {
  const { code, stderr } = await run(EXPLORE, '--break', 'stale-reads');
  assert.equal(code, 2);
  assert.match(
    stderr,
    /^error: --break stale-reads needs whole servers; try:\n {4}npm run simulate/,
  );
});
