/** Tests that the source paths of each release still import, and that each alias has a target. */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join, relative, sep } from 'node:path';
import { test } from 'node:test';
import { listFiles } from '../../src/programs/common/list-files.ts';
import { readAliases, writeForwarders } from '../lab/package/forwarders.ts';
import { importGraph } from '../lab/test-files.ts';
import { transitiveImports } from '../lab/test-groups.ts';
import { PROJECT } from '../support/project.ts';
import { releaseName } from '../support/release-names.ts';
import { readCodeWithoutComments, readSourceFile } from '../support/sources.ts';

writeForwarders();

const { resolve } = createRequire(join(PROJECT, 'package.json'));
const PACKED: readonly string[] = JSON.parse(readSourceFile('package.json')).files;

/** Checks that a package path resolves to a file that `npm pack` includes. */
function isPacked(path: string): boolean {
  try {
    const file = relative(PROJECT, resolve(`multi-paxos-example/${path}`)).replaceAll(sep, '/');
    return PACKED.some((entry) => file.startsWith(`${entry}/`));
  } catch {
    return false;
  }
}

for (const release of ['627b37e', '80536e9', '3fe5297', 'dc47437d']) {
  test(`every source path of ${releaseName(release)} resolves to a file of the package`, () => {
    const paths = readSourceFile(`test/earlier/${release}/paths.txt`).trim().split('\n');
    assert.deepEqual(
      paths.filter((path) => !isPacked(path)),
      [],
    );
  });
}

/** The published paths that could never be imported without a development dependency. */
const FOR_DEVELOPMENT = `build live-site page/main render/converter render/layout render/render-page
  render/search-index render/source-page serve site`
  .split(/\s+/)
  .map((name) => `programs/book/${name}.ts`);

test('no other published path needs a development dependency to be imported', () => {
  const { devDependencies } = JSON.parse(readSourceFile('package.json'));
  const paths = listFiles(join(PROJECT, 'dist/paths'), '.ts', { recursive: true });
  const graph = importGraph(
    PROJECT,
    paths.map((path) => `dist/paths/${path}`),
  );
  for (const file of Object.values(graph)) {
    file.imports = file.imports.filter(({ kind }) => kind !== 'dynamic-import');
  }
  const isForDevelopment = (specifier: string) =>
    Object.keys(devDependencies).some((name) => `${specifier}/`.startsWith(`${name}/`));
  assert.deepEqual(
    paths.filter((path) =>
      [...transitiveImports(graph, `dist/paths/${path}`)].some(isForDevelopment),
    ),
    FOR_DEVELOPMENT,
  );
});

test('the package publishes no path that version 1.3 did not have', () => {
  const privatePaths = ['src/shell/main.ts', 'src/exports/legacy/old-paths.json', 'server.ts'];
  assert.deepEqual(privatePaths.filter(isPacked), []);
});

test('each alias in old-names.json points to an existing type or value export', () => {
  const brokenAliases = [...readAliases().values()].flat().filter(({ name, file, isType }) => {
    const kind = isType
      ? '(?:type|interface)'
      : '(?:const|(?:abstract )?class|(?:async )?function\\*?)';
    const declared = new RegExp(`^export ${kind} ${name}\\b`, 'm');
    const listed = new RegExp(`^export (?:type )?\\{[^}]*\\b${name}\\b`, 'm');
    const code = readCodeWithoutComments(`src/${file}`);
    return !declared.test(code) && !listed.test(code);
  });
  assert.deepEqual(brokenAliases, []);
});
