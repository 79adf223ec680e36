/** Entry point of `npm run test:long`: runs the `*.long.ts` files, and the whole of each sweep. */
import { join } from 'node:path';
import { runProgram } from '../src/shell/program.ts';
import { runTests } from './lab/runner/run-tests.ts';
import { parseTestArguments } from './lab/select-tests.ts';
import { transpile } from './lab/transpile.ts';
import { PROJECT } from './support/project.ts';
import { LONG_TEST_TIMEOUT_MS, TEST_TIMEOUT_MS } from './support/timeouts.ts';

await runProgram(async (args) => {
  const selection = parseTestArguments('.long.ts', args);
  await runTests(selection, {
    groups: selection.files.map((file) => [file]),
    locate: (file) => join(PROJECT, file),
    bundles: await transpile(),
    nodeFlags: ['--import', 'tsx', '--test-concurrency=3'],
    deadlineMs: LONG_TEST_TIMEOUT_MS + TEST_TIMEOUT_MS,
    listedSlowest: 10,
  });
});
