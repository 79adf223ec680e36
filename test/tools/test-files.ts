/** Finds the test files, and what they import. */

import { join } from 'node:path';
import { buildSync, type Metafile } from 'esbuild';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { PROJECT } from '../support/project.ts';

/** The ending of the quick tests, and that of the long tests. */
export type TestSuffix = '.test.ts' | '.long.ts';

/** Returns the files anywhere below `test/` whose names end in `suffix`, as paths from `root`. */
export function findTestFiles(suffix: TestSuffix, root = PROJECT): string[] {
  return listFiles(join(root, 'test'), suffix, { recursive: true }).map((name) => `test/${name}`);
}

/** Returns the imports of these files, and of all files that they reach. */
export function importGraph(root: string, files: readonly string[]): Metafile['inputs'] {
  const contents = files.map((file) => `import './${file}';`).join('\n');
  const { metafile } = buildSync({
    absWorkingDir: root,
    stdin: { contents, resolveDir: root },
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    metafile: true,
    write: false,
  });
  return metafile.inputs;
}
