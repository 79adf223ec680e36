/**
 * Entry point of `npm run test:long`: runs the `*.long.ts`, and the `*.test.ts` that `npm test`
 * leaves out. `NEW_SEEDS=1` makes it the weekly run, which has all files.
 */

import { runProgram } from '../src/io/cli/program.ts';
import { hasNewSeeds } from './support/seeds.ts';
import { LONG_TEST_TIMEOUT_MS, TEST_TIMEOUT_MS } from './support/timeouts.ts';
import { isForLearners } from './tools/learner-tests.ts';
import { runTests, shareProcesses } from './tools/runner/run-tests.ts';
import { parseTestArguments } from './tools/select-tests.ts';
import { bundlePath, transpile } from './tools/transpile.ts';
import { isWeekly } from './tools/weekly.ts';

/** These take longest. They start first, so that no core is idle while the last of them ends. */
const FIRST =
  /\/(?:site|simulation|injected-bugs|own-change|commands|vouching|kills|chaos|styles)\.long/;

const SHARED_PROCESSES = 8;

await runProgram(async (args) => {
  const selection = parseTestArguments('.long.ts', args);
  const inFull = selection.files
    .filter((file) => hasNewSeeds || selection.isNamed || !isWeekly(file))
    .toSorted((a, b) => Number(FIRST.test(b)) - Number(FIRST.test(a)));
  const sampled = selection.files.filter(
    (file) => file.endsWith('.test.ts') && !isForLearners(file) && !inFull.includes(file),
  );
  const files = [...sampled, ...inFull];
  const bundles = await transpile(files, { isLong: true });
  await runTests(
    { ...selection, files },
    {
      groups: [
        ...shareProcesses(sampled, SHARED_PROCESSES),
        ...inFull.map((file) => ({ files: [file], isSample: false })),
      ],
      locate: (file) => bundlePath(bundles, file),
      bundles,
      // Many files wait for timers or a browser, so more of them run than two cores could compute.
      nodeFlags: ['--enable-source-maps', '--test-concurrency=5'],
      deadlineMs: LONG_TEST_TIMEOUT_MS + TEST_TIMEOUT_MS,
      listedSlowest: 10,
    },
  );
});
