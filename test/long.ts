/** Entry point of `npm run test:long`: runs the `*.long.ts` files, and the whole of each sweep. */

import { runProgram } from '../src/io/cli/program.ts';
import { hasNewSeeds } from './support/seeds.ts';
import { LONG_TEST_TIMEOUT_MS, TEST_TIMEOUT_MS } from './support/timeouts.ts';
import { runTests } from './tools/runner/run-tests.ts';
import { parseTestArguments } from './tools/select-tests.ts';
import { bundlePath, transpile } from './tools/transpile.ts';

/** These take longest. They start first, so that no core is idle while the last of them ends. */
const FIRST =
  /\/(?:site|simulation|injected-bugs|progress|own-change|package|commands|chaos)\.long/;
/** These sweeps run only in the weekly workflow, or if the command line names them. */
const WEEKLY = /\/(?:bench|outage|chaos|mutants|type-check-alone)\.long/;

await runProgram(async (args) => {
  const selection = parseTestArguments('.long.ts', args);
  const files = selection.files
    .filter((file) => hasNewSeeds || selection.isNamed || !WEEKLY.test(file))
    .toSorted((a, b) => Number(FIRST.test(b)) - Number(FIRST.test(a)));
  const bundles = await transpile(files, { isLong: true });
  await runTests(
    { ...selection, files },
    {
      groups: files.map((file) => [file]),
      locate: (file) => bundlePath(bundles, file),
      bundles,
      // Many files wait for timers or a browser, so more of them run than two cores could compute.
      nodeFlags: ['--enable-source-maps', '--test-concurrency=4'],
      deadlineMs: LONG_TEST_TIMEOUT_MS + TEST_TIMEOUT_MS,
      listedSlowest: 10,
    },
  );
});
