/** Finds the test files. */
import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { PROJECT } from '../support/project.ts';

/** Returns the files anywhere below `test/` whose names end in `suffix`, as paths from `root`. */
export function findTestFiles(suffix: '.test.ts' | '.long.ts', root = PROJECT): string[] {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(suffix))
    .map((name) => `test/${name.replaceAll(sep, '/')}`)
    .sort();
}
