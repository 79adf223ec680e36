/** What a server prints when a layer that a reader has added throws. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { prepareCluster, startProgram } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';
import { editServer } from '../../support/sources.ts';

const MISTAKES = {
  'a hook': 'submit() { fail(); }',
  'a timer': 'submit() { this.environment.clock.after(1, fail); }',
  'start, before super': 'start() { fail(); }',
  'start, after super': 'start() { super.start(); fail(); }',
  'a field': '#field = fail();',
};

for (const [place, member] of Object.entries(MISTAKES)) {
  test(`a server prints the stack of an error in ${place}, and no advice`, async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'] });
    const layer = `function fail() { throw new Error('oops'); }
      const Faulty = (Base) => class extends Base { ${member} };`;
    const edited = editServer('ClientAnswers', '(Base) => Faulty(Original(Base))');
    const source = edited.replaceAll("'./src/", `'${pathToFileURL(PROJECT)}/src/`);
    const file = join(cluster.directory, 'server.mts');
    writeFileSync(file, layer + source);
    const server = startProgram(t, file, cluster.server('A').commandLine());
    if (member.startsWith('submit')) {
      await server.waitForOutput(/ start /);
      await cluster.propose('A', 'hello');
    }
    const { code, stderr } = await server.end();
    assert.equal(code, 1);
    assert.match(stderr, /^error: .*oops\n +at .*server\.m?ts:1:.*\n(?: +at .*\n)*$/);
  });
}
