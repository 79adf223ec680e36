/** Prepares the sources from which the package's `dist/` is compiled. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The first line of the part of `server.ts` that starts a real server. */
export const START_OF_PROGRAM = '// Only a real server loads the shell';

/**
 * Copies the sources to a directory that is removed at exit, and returns it. In the copy, the
 * replica classes of `server.ts` are a module in `src/`, without the code that starts a server. So
 * `dist/` is complete in itself, and a bundler for browsers finds no Node module in it.
 */
export function copyLibrarySources(project: string): string {
  const copy = mkdtempSync(join(tmpdir(), 'paxos-build-'));
  process.once('exit', () => rmSync(copy, { recursive: true, force: true }));
  for (const path of ['src', 'package.json', 'tsconfig.json', 'tsconfig.build.json']) {
    cpSync(join(project, path), join(copy, path), { recursive: true });
  }
  symlinkSync(join(project, 'node_modules'), join(copy, 'node_modules'), 'junction');

  const [classes = '', program] = readFileSync(join(project, 'server.ts'), 'utf8').split(
    START_OF_PROGRAM,
  );
  assert.ok(program !== undefined, `server.ts has no line "${START_OF_PROGRAM}"`);
  const module = classes.replace(/^import \{ simulator .*\n/m, '').replaceAll("'./src/", "'./");
  writeFileSync(join(copy, 'src/server.ts'), module);
  const importer = join(copy, 'src/learn/simulation/replicas.ts');
  writeFileSync(importer, readFileSync(importer, 'utf8').replace('../server.ts', 'server.ts'));
  return copy;
}
