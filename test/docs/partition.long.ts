/** The prompt of a cluster answers as "Cut off the master" in chapter 19 shows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startProgram } from '../support/processes.ts';

test('a master that is cut off keeps its old value, but gives it only to a local read', async (t) => {
  const cluster = startProgram(t, 'src/programs/cluster/cluster.ts', ['--master'], {
    hasInput: true,
  });
  cluster.type('set A plum\n');
  const [, master = ''] = await cluster.waitForOutput(/^-- plum: chosen .* answered by (.)$/m);
  const other = master === 'B' ? 'C' : 'B';
  cluster.type(`cut ${master}\nset ${other} pear\nread ${master} local\nread ${master}\nquit\n`);
  const { stdout } = await cluster.end();
  const [, reader] =
    /^-- "pear" is the value, answered by (.)$/m.exec(stdout) ?? assert.fail(stdout);
  assert.notEqual(reader, master);
  assert.match(stdout, new RegExp(`^-- "plum" is the value at ${master}, .* may be stale$`, 'm'));
});
