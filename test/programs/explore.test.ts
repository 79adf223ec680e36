/** Tests the command line of `npm run explore`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../support/processes.ts';

const EXPLORE = 'src/programs/explore/explore.ts';

test('explore warns about flags that need --deviations, and still runs', async () => {
  const { code, stdout, stderr } = await run(EXPLORE, '--master', '--store', '--crashes', '0');
  assert.equal(code, 0);
  assert.match(stdout, /^complete: /m);
  assert.deepEqual(stderr.match(/^warning: .*/gm), [
    'warning: --master has no effect without --deviations',
    'warning: --store has no effect without --deviations',
  ]);
});

test('explore --deviations warns about the flags of the default mode only', async () => {
  const { code, stderr } = await run(EXPLORE, '--deviations', '0', '--servers', '5', '--master');
  assert.equal(code, 0);
  assert.deepEqual(stderr.match(/^warning: .*/gm), [
    'warning: --servers has no effect with --deviations, whose scenario is fixed',
  ]);
});
