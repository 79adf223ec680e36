/** Runs `npm run demo` from start to finish. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { assertNoFilesLeft, startProgram } from '../../support/processes.ts';

const DEMO = 'src/programs/demo/demo.ts';

// How often a lease is renewed during the demo depends on how busy the machine is.
const AGREEMENT =
  /^All three servers agree: they are at instance \d\d, and the value is "the end"\.$/;

suite('The demo', { concurrency: true }, () => {
  test('ends with three state files that agree, and leaves nothing behind', async (t) => {
    const demo = startProgram(t, DEMO, []);
    const { code, stdout, stderr } = await demo.end();
    assert.deepEqual([code, stderr], [0, ''], stdout);
    assert.match(stdout.trimEnd().split('\n').at(-1) ?? '', AGREEMENT);

    const headings = stdout.match(/^== \d\. .* ==$/gm) ?? [];
    assert.equal(headings.length, 9);
    assert.equal(stdout.match(/^-- [A-C] caught up \d+ ms after its start$/gm)?.length, 2);
    assert.ok(!stdout.includes('\u001b'));
    assertNoFilesLeft(demo);
  });
});
