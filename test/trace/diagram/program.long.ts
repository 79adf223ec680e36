/** Tests the errors of `npm run diagram`, and `--diagram` in the simulator and the demo. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { readTraces } from '../../../src/io/trace-files/read-traces.ts';
import { simulatedEvents } from '../../support/diagram-inputs.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { splitByServer, writeFiles } from '../../support/trace-files.ts';

suite('Diagrams on the command line', { concurrency: true }, () => {
  test('npm run diagram rejects invalid arguments and unusable files', async (t) => {
    const directory = temporaryDirectory(t);
    const files = writeFiles(t, ...splitByServer(simulatedEvents(3, 5)));
    const invalidCalls: [readonly string[], number, RegExp][] = [
      [[], 2, /missing required argument/],
      [[...files, '-o', join(directory, 'x.png')], 2, /must end in \.html or \.svg/],
      [[...files, '--from', 'soon'], 2, /--from must be/],
      [[...files, '--from', '9', '--to', '3'], 2, /no row from 9 to 3/],
      [[...files, '--from', '9999'], 2, /no row from 9999 to the last: the run has \d+ rows in/],
      [[...files, '--from', '99s'], 2, /no row from 99s to the last/],
      [[...files, '--from', '9999', '--to', '9999'], 2, /no row from 9999 to 9999/],
      [[...files, '--to', '0'], 2, /no row from the first to 0/],
      [[...files, '--theme', 'grey'], 2, /light or dark/],
      [[join(directory, 'nothing.ndjson')], 1, /cannot be read/],
      [[...files, '-o', join(directory, 'no', 'x.svg')], 1, /cannot be written/],
    ];
    for (const [args, code, pattern] of invalidCalls) {
      const exit = await run('src/programs/diagram/diagram.ts', ...args);
      assert.equal(exit.code, code, exit.stderr);
      assert.match(exit.stderr, pattern);
    }
  });

  test('the simulator draws its run with --diagram, and marks a violation', async (t) => {
    const directory = temporaryDirectory(t);
    const page = join(directory, 'run.html');
    const trace = join(directory, 'run.ndjson');
    const simulate = (...args: readonly string[]) =>
      run('src/programs/simulate/simulate.ts', ...args, '--trace', trace, '--diagram', page);
    const correctRun = await simulate('--seed', '42', '--seconds', '5');
    assert.equal(correctRun.code, 0, correctRun.stderr);
    const { events, uids } = readTraces([trace]);
    assert.deepEqual(uids, ['A', 'B', 'C']);
    assert.match(correctRun.stdout, new RegExp(`run\\.ndjson: ${events.length} events$`, 'm'));
    assert.match(correctRun.stdout, /^the diagram is in .*run\.html: all \d+ rows$/m);
    assert.doesNotMatch(readFileSync(page, 'utf8'), /VIOLATES/);

    const { code } = await simulate('--break', 'quorum-of-one');
    assert.equal(code, 1);
    assert.match(readFileSync(page, 'utf8'), />VIOLATES 1:/);
  });

  test('the simulator and the demo reject a --diagram file that is not .html or .svg', async () => {
    for (const program of ['src/programs/simulate/simulate.ts', 'src/programs/demo/demo.ts']) {
      const { code, stderr } = await run(program, '--diagram', 'run.png');
      assert.equal(code, 2);
      assert.match(stderr, /--diagram must end in \.html or \.svg/);
    }
  });
});
