/** Helpers that read the project's source files, and find those that a program loads. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { PROJECT } from './project.ts';

export function readSourceFile(path: string): string {
  return readFileSync(join(PROJECT, path), 'utf8');
}

/** Returns a file's source without its comments. */
export function readCodeWithoutComments(path: string): string {
  return readSourceFile(path)
    .replaceAll(/\/\*[\s\S]*?\*\//g, '')
    .replaceAll(/(^|\s)\/\/.*$/gm, '');
}

/** Returns the files that a program imports statically, directly or indirectly. */
export function listStaticImports(program: string): readonly string[] {
  const seen = new Set<string>();
  const visit = (path: string): void => {
    if (seen.has(path)) return;
    seen.add(path);
    const imports = readCodeWithoutComments(path).matchAll(
      /^(?:import|export)\b(?! type\b)[^;'()]*?'(\.[./][^']+)'/gm,
    );
    for (const [, name = ''] of imports) visit(posix.join(posix.dirname(path), name));
  };
  visit(program);
  if (program === 'server.ts') visit('src/shell/main.ts'); // every real server loads it
  return [...seen].sort();
}
