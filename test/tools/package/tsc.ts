/** Runs the TypeScript compiler for the package's build. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { PROJECT } from '../../support/project.ts';

export const TSC = join(PROJECT, 'node_modules', 'typescript', 'bin', 'tsc');

/**
 * Compiles the project of a `tsconfig` file into `directory`. Returns the source path of each
 * file there with this extension, relative to the project's `rootDir`. Throws if tsc fails.
 */
export function compile(tsconfig: string, directory: string, extension = '.js'): string[] {
  const args = [TSC, '--project', tsconfig, '--outDir', directory];
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
  if (status !== 0) throw new Error(`tsc cannot compile ${tsconfig}: see its errors above`);
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(extension))
    .map((name) => `${name.slice(0, -extension.length)}.ts`.replaceAll(sep, '/'));
}
