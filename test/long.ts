/** Entry point of `npm run test:long`: runs every `*.long.ts` file in this folder. */
import { readdirSync } from 'node:fs';
import { runTests } from './lab/run-tests.ts';
import { transpile } from './lab/transpile.ts';

const files = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.long.ts'));
process.env['PAXOS_BUNDLES'] = await transpile();
const paths = files.sort().map((name) => `test/${name}`);
runTests(['--import', 'tsx', '--test-concurrency=2'], paths);
