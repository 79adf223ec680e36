/** Entry point of `npm run test:long`: runs every `*.long.ts` file below this folder. */
import { runTests } from './lab/run-tests.ts';
import { findTestFiles } from './lab/test-files.ts';
import { transpile } from './lab/transpile.ts';

process.env['PAXOS_BUNDLES'] = await transpile();
runTests(['--import', 'tsx', '--test-concurrency=3'], findTestFiles('.long.ts'));
