/** Tests that the programs which create a learner's files say if git ignores them. */
import assert from 'node:assert/strict';
import { execSync, spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Program, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';

const CONFORM = 'src/programs/conform/conform.ts';
const INVENT = 'src/programs/invent/invent.ts';
const skip = spawnSync('git', ['--version']).status !== 0 && 'git is not installed';

for (const place of ['repository', 'download']) {
  test(`in a ${place}, the printed commands stage just the ignored files`, { skip }, async (t) => {
    const cwd = temporaryDirectory(t);
    const shell = (command: string) => execSync(command, { cwd, encoding: 'utf8' });
    copyFileSync(join(PROJECT, '.gitignore'), join(cwd, '.gitignore'));
    if (place === 'repository') shell('git init --quiet');
    let output = '';
    for (const [program, ...args] of [
      [CONFORM, '--init'],
      [CONFORM, '--init', 'my_server.py'],
      [CONFORM, '--init', 'not-ignored.ts'],
      [INVENT, '--once'],
    ] as const) {
      output += (await new Program(program, args, { cwd }).end()).stdout;
    }
    shell('git init --quiet');
    for (const [command] of output.matchAll(/git add .*/g)) shell(command);
    assert.equal(shell('git ls-files'), 'my-paxos-server.ts\nmy-paxos.ts\nmy_server.py\n');
  });
}
