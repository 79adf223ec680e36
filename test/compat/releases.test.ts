/** Tests the table of releases in `compatibility.adoc` against the version and `test/earlier/`. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PROJECT } from '../support/project.ts';
import { RELEASE_NAMES } from '../support/release-names.ts';
import { readSourceFile } from '../support/sources.ts';

const ROW = /^\| *(.+?) *\| *([0-9a-f]{7,})$/gm;
const RELEASES = [...readSourceFile('src/docs/compatibility.adoc').matchAll(ROW)].map(
  ([, name = '', commit = '']) => ({ name, commit }),
);

test('the version of the package is above that of every listed release', () => {
  const { version } = JSON.parse(readSourceFile('package.json'));
  const { compare } = new Intl.Collator('en', { numeric: true });
  for (const { name } of RELEASES) {
    const [, majorAndMinor = '0.0', patch = '.0'] = /(\d+\.\d+)(\.\d+)?/.exec(name) ?? [];
    const isAbove = compare(version, majorAndMinor + patch) > 0;
    assert.ok(isAbove, `${version} is not above ${name}: raise the version in package.json`);
  }
  assert.equal(JSON.parse(readSourceFile('package-lock.json')).version, version);
});

test('the listed releases are those whose files are in test/earlier/', () => {
  const listed = RELEASES.map(({ commit, name }) => [commit, name]);
  assert.deepEqual(listed, Object.entries(RELEASE_NAMES)); // `releasesSince` needs this order
  const folders = readdirSync(join(PROJECT, 'test/earlier')).filter((name) =>
    /^[\da-f]+$/.test(name),
  );
  assert.deepEqual(folders.toSorted(), Object.keys(RELEASE_NAMES).toSorted());
});
