/**
 * Writes the types of the entry points that have no declaration files. A declaration file cannot
 * describe a mixin layer with protected and `#private` members, so the types are copies of the
 * sources. Each copy starts with `@ts-nocheck`, because TypeScript would otherwise check it with
 * the settings of the importing project.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { withoutProgram } from '../../../src/io/browser/server-classes.ts';
import { readSourceFile } from '../../support/sources.ts';
import { SERVER_CLASSES, withServerClasses } from './server-import.ts';

const TYPES_FOLDER = './dist/types/';
/** Matches the path in an import or re-export of one of the project's files. */
const IMPORTED_PATH = /(?<=^(?:import |(?:import|export) [^;]* from )')\.[^']+/gm;

/** Writes the contents of `dist/types/`: what `package.json` names, and their imports. */
export function writeLayerTypes(directory: string): void {
  const { exports } = JSON.parse(readSourceFile('package.json'));
  const paths = new Set(
    Object.values<{ types?: string }>(exports).flatMap(({ types }) =>
      types?.startsWith(TYPES_FOLDER) ? [types.slice(TYPES_FOLDER.length)] : [],
    ),
  );
  for (const path of paths) {
    const text =
      path === `${SERVER_CLASSES}.ts`
        ? withoutProgram(readSourceFile('server.ts'))
        : withServerClasses(readSourceFile(path), path, '.ts');
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), `// @ts-nocheck\n${text}`);
    for (const imported of text.match(IMPORTED_PATH) ?? []) {
      paths.add(posix.join(posix.dirname(path), imported));
    }
  }
}
