/** Tests that a reader's edit of the template leaves `npm run check-types` passing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { type Edit, editSource } from '../support/sources.ts';
import { TSC } from '../tools/package/tsc.ts';

const TEMPLATE = 'src/layers/my-layer.ts';
/** The only file that imports the template. */
const USER = 'test/docs/examples.long.ts';

test('the types check if the template requires UpdateQueue', (t) => {
  const directory = temporaryDirectory(t);
  function copy(path: string, ...edits: Edit[]) {
    const text = editSource(path, ...edits).replaceAll(/(?<=from )'(\.\.?\/.+)'/g, (_, name) => {
      const imported = posix.join(posix.dirname(path), name);
      return JSON.stringify(imported === TEMPLATE ? './my-layer.ts' : join(PROJECT, imported));
    });
    writeFileSync(join(directory, posix.basename(path)), text);
  }
  copy(USER);
  copy(TEMPLATE, [
    /(?<=TBase extends )Constructor<\w+>/,
    `Constructor<import(${JSON.stringify(join(PROJECT, 'src/update-queue.ts'))}).UpdateQueue>`,
  ]);
  const compilerOptions = { incremental: false, tsBuildInfoFile: null, noUnusedLocals: false };
  const config = { extends: join(PROJECT, 'tsconfig.json'), compilerOptions, include: ['*.ts'] };
  writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify(config));
  writeFileSync(join(directory, 'package.json'), '{"type": "module"}');
  symlinkSync(join(PROJECT, 'node_modules'), join(directory, 'node_modules'), 'junction');
  const tsc = spawnSync(process.execPath, [TSC, '--project', directory], { encoding: 'utf8' });
  assert.deepEqual([tsc.stdout, tsc.status], ['', 0]);
});
