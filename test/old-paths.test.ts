/** Tests that the source paths of each released package still resolve. */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { relative, sep } from 'node:path';
import { test } from 'node:test';
import { PROJECT, textOf } from './sources.ts';

const { resolve } = createRequire(`${PROJECT}/package.json`);
const PACKED: readonly string[] = JSON.parse(textOf('package.json')).files;

/** Checks that a package path resolves to a file that `npm pack` includes. */
function isPacked(path: string): boolean {
  try {
    const file = relative(PROJECT, resolve(`multi-paxos-example/${path}`)).replaceAll(sep, '/');
    return PACKED.some((entry) => file.startsWith(`${entry}/`));
  } catch {
    return false;
  }
}

for (const release of ['627b37e', '80536e9', '3fe5297']) {
  test(`every source path of ${release} resolves to a file of the package`, () => {
    const paths = textOf(`test/earlier/${release}/paths.txt`).trim().split('\n');
    assert.deepEqual(
      paths.filter((path) => !isPacked(path)),
      [],
    );
  });
}
