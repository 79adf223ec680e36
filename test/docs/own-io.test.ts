/** Checks the page "Bring your own I/O": the output of its example, and the exports it lists. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { register } from 'tsx/esm/api';
import { LISTINGS, readBookFile } from '../support/book.ts';
import { longTest } from '../support/extent.ts';
import { PROJECT, projectUrl } from '../support/project.ts';

const PAGE = 'src/docs/own-io.adoc';

test('the example of three replicas prints the output on its page, and exits', async () => {
  const output = LISTINGS.find(({ chapter, title }) => chapter === PAGE && title === 'Output');
  const args = ['--import', 'tsx', 'test/support/three-replicas.ts'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: PROJECT });
  assert.equal(stdout.trimEnd(), output?.text);
});

longTest('each module on the page exports exactly the values listed for it', async (t) => {
  t.after(register());
  const [, table = ''] = /^\[#modules\]$.*?^\|===$(.*?)^\|===$/ms.exec(readBookFile(PAGE)) ?? [];
  const rows = [...table.matchAll(/^\| `([a-z-]+)` \|([^|]*)\|/gm)];
  assert.notEqual(rows.length, 0, 'the page has no table of modules');
  for (const [, moduleName, names = ''] of rows) {
    const exported = await import(projectUrl(`src/library/exports/${moduleName}.ts`).href);
    assert.deepEqual(Object.keys(exported).sort(), (names.match(/\w+/g) ?? []).sort(), moduleName);
  }
});
