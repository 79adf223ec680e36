/**
 * Writes the declaration files of `multi-paxos-example` and `multi-paxos-example/testing`, beside
 * their JavaScript, and the files through which a CommonJS project uses these entry points.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { compile } from './tsc.ts';

const TSCONFIG = join(import.meta.dirname, 'tsconfig.declarations.json');
const ENTRY_POINTS = ['index', 'testing'];
/** Matches the specifier of an import or re-export. */
const SPECIFIER = /(?<=^(?:import|export) [^;]* from ['"])[^'"]+/gm;

/** Throws if a declaration imports a package, or a file that has no declaration. */
export function writeDeclarations(directory: string): void {
  const sources = compile(TSCONFIG, directory, '.d.ts');
  for (const source of sources) {
    const stem = join(directory, source.replace(/\.ts$/, ''));
    // An import for side effects would add the types of the replica's internals.
    const text = readFileSync(`${stem}.d.ts`, 'utf8').replaceAll(/^import ['"].*\n/gm, '');
    const withImportsOf = (extension: string) =>
      text.replaceAll(SPECIFIER, (path) => {
        if (sources.includes(posix.join(posix.dirname(source), path))) {
          return path.replace(/\.ts$/, extension);
        }
        throw new Error(`the types of ${source} need ${path}, which is not listed in ${TSCONFIG}`);
      });
    writeFileSync(`${stem}.d.ts`, withImportsOf('.js'));
    writeFileSync(`${stem}.d.cts`, withImportsOf('.cjs'));
  }
  // Node can require an ES module, but TypeScript before 5.8 allows that only through such a file.
  for (const name of ENTRY_POINTS) {
    const file = join(directory, 'src', 'library', 'exports', `${name}.cjs`);
    writeFileSync(file, `module.exports = require('./${name}.js');\n`);
  }
}
