/** Compiles the programs of the `multi-paxos` command, and the entry points. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import { withoutProgram } from '../../../src/io/browser/server-classes.ts';
import {
  COMPILED_DIRECTORY,
  compiledPath,
  EDITABLE_FILES,
} from '../../../src/io/processes/compiled.ts';
import { PROJECT } from '../../support/project.ts';
import { SERVER_CLASSES, withServerClasses } from './server-import.ts';
import { compile } from './tsc.ts';

/** Writes the contents of `dist/` to `directory`. */
export function compileSources(directory: string): void {
  const outputOf = (source: string) =>
    join(directory, relative(COMPILED_DIRECTORY, compiledPath(source)));
  const tsconfig = join(import.meta.dirname, 'tsconfig.compiled.json');
  for (const source of compile(tsconfig, directory)) {
    const code = withServerClasses(readFileSync(outputOf(source), 'utf8'), source, '.js');
    writeFileSync(outputOf(source), pointToSource(code, source));
  }
  for (const file of EDITABLE_FILES) {
    copyFileSync(join(PROJECT, file), join(directory, file));
  }
  const server = readFileSync(outputOf('server.ts'), 'utf8');
  writeFileSync(outputOf(`${SERVER_CLASSES}.ts`), withoutProgram(server));
}

/**
 * Makes `import.meta.url` and `import.meta.dirname` of a compiled module refer to its source, so
 * that the module finds the package's pages, stories and sources where it does in a checkout.
 */
function pointToSource(code: string, source: string): string {
  const finalDirectory = dirname(compiledPath(source));
  const path = relative(finalDirectory, join(PROJECT, source)).replaceAll(sep, '/');
  const pointing = code
    .replaceAll('import.meta.url', `new URL('${path}', import.meta.url).href`)
    .replaceAll(
      'import.meta.dirname',
      () => `$join(import.meta.dirname, '${posix.dirname(path)}')`,
    );
  return pointing === code ? code : `${pointing}import { join as $join } from 'node:path';\n`;
}
