/**
 * Every source file type-checks when a program imports nothing else. Layers add messages, links and
 * events with `declare module`, so a check of the whole project hides a missing import of those.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { readCodeWithoutComments, readSourceFile } from '../support/sources.ts';

const TSC = join(PROJECT, 'node_modules', 'typescript', 'bin', 'tsc');
const SOURCES = listFiles(join(PROJECT, 'src'), '.ts', { recursive: true })
  .map((name) => posix.join('src', name))
  .concat('server.ts', 'client.ts');
const IMPORTS = new Map(SOURCES.map((path) => [path, importsOf(path)]));

/** The files that change the types of other files. */
const AUGMENTING = SOURCES.filter((path) => /^declare module/m.test(readSourceFile(path)));
const USING_DOM = SOURCES.filter((path) => readSourceFile(path).includes('<reference lib="dom"'));

function importsOf(path: string): string[] {
  const found = readCodeWithoutComments(path).matchAll(/\b(?:from|import)\s*\(?\s*'(\.[^'\n]+)'/g);
  return [...found].map(([, name = '']) => posix.join(posix.dirname(path), name));
}

/** Groups the files that see the same global types. Checking them together hides nothing. */
function groupByGlobalTypes(): string[][] {
  const groups = new Map<string, string[]>();
  for (const path of SOURCES) {
    const seen = new Set([path]);
    for (const file of seen) for (const name of IMPORTS.get(file) ?? []) seen.add(name);
    const isSeen = (file: string) => seen.has(file);
    const key = [...AUGMENTING.filter(isSeen), USING_DOM.some(isSeen)].join();
    groups.set(key, [...(groups.get(key) ?? []), path]);
  }
  return [...groups.values()];
}

test('each source file type-checks with only its own imports', (t) => {
  const directory = temporaryDirectory(t);
  const compilerOptions = {
    incremental: false,
    tsBuildInfoFile: null,
    typeRoots: [join(PROJECT, 'node_modules', '@types')],
  };
  const projects = groupByGlobalTypes().map((paths, index) => {
    const files = paths.map((path) => join(PROJECT, path));
    const config = { extends: join(PROJECT, 'tsconfig.json'), compilerOptions, include: [], files };
    const project = join(directory, `group-${index}.json`);
    writeFileSync(project, JSON.stringify(config));
    return project;
  });
  assert.ok(projects.length > AUGMENTING.length);
  const tsc = spawnSync(process.execPath, [TSC, '--build', ...projects], { encoding: 'utf8' });
  assert.deepEqual([tsc.stdout, tsc.status], ['', 0]);
});
