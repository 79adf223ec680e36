/** Tests what `npm run simulate` reports and writes after a violation. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ALL_BUGS } from '../../../src/simulator/bugs/all.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { formatVerdict } from '../../../src/simulator/stories/verdict.ts';
import { Program, temporaryDirectory } from '../../support/processes.ts';

const SIMULATE = 'src/programs/simulate/simulate.ts';
const simulate = (cwd: string, args: string) =>
  new Program(SIMULATE, args.split(' '), { cwd }).exited;

test('simulate writes a story of the violation, and says if it replaces one', async (t) => {
  const cwd = temporaryDirectory(t);
  const { stdout } = await simulate(cwd, '--break quorum-of-one');
  assert.match(stdout, /Does it do harm.*invariant 12 .*:\n {2}A proposes .*^This is a harm/ms);
  assert.deepEqual(stdout.match(/invariant \d+|A proposes/g), ['invariant 12', 'A proposes']);
  assert.doesNotMatch(stdout, /only the simulator/);
  assert.match(stdout, /^the story is in violation\.txt; .*\n +npm run play -- violation\.txt\n$/m);
  const result = executeStory(readFileSync(join(cwd, 'violation.txt'), 'utf8'));
  const { violations, harm, steps } = result;
  assert.deepEqual([violations[0]?.invariant, harm?.stepIndex], [12, steps.length - 1]);
  assert.ok(steps.length <= 30 && stdout.includes(formatVerdict(result).join('\n')), stdout);
  const again = await simulate(cwd, '--break quorum-of-one');
  assert.match(again.stdout, /violation\.txt \(replaced the earlier file\)/);
});

test("simulate does not write its story over a user's file", async (t) => {
  const cwd = temporaryDirectory(t);
  writeFileSync(join(cwd, 'violation.txt'), 'my notes\n');
  const { stdout } = await simulate(cwd, '--break quorum-of-one');
  assert.match(stdout, /^no story was written: violation\.txt exists/m);
  assert.equal(readFileSync(join(cwd, 'violation.txt'), 'utf8'), 'my notes\n');
});

test('simulate reports a stall once, and says that no story or trace shows it', async (t) => {
  const cwd = temporaryDirectory(t);
  const { stdout } = await simulate(cwd, '--break every-number --seconds 20');
  assert.equal(stdout.match(/invariant 10 is violated/g)?.length, 1);
  assert.match(stdout, /^At .*invariant 10 .*\n {2}\S.*\n\nThis is a lack .*\nno harm found/m);
  assert.match(stdout, /^no harm found in [\d,]+ stories and \d+ seeds/m);
  assert.match(stdout, /^note: "npm run check" does not find.*^no story reproduces/ms);
  assert.equal(existsSync(join(cwd, 'violation.txt')), false);
});

test('simulate warns of a mode that the injected bug lacks, and ignores it', async (t) => {
  const args = '--break first-value --master --store --journal --seed 1';
  const { stdout, stderr } = await simulate(temporaryDirectory(t), args);
  assert.deepEqual(stderr.match(/(?<=^warning: )\S+/gm), ['--master', '--store']);
  assert.match(stdout, /^7 servers without leases, with journals.*\n1 seed, no violation/);
});

test('simulate runs a bug with --journal, unless only a state file can have it', async (t) => {
  const withJournal = (bug: string) =>
    simulate(temporaryDirectory(t), `--break ${bug} --journal --seed 1`);
  assert.match(
    (await withJournal('no-file-sync')).stdout,
    /with journals.*invariant 6 is.*the trace is/s,
  );
  assert.match((await withJournal('no-checksum')).stderr, /^warning: --journal has no effect/);
});

test("simulate --help keeps each bug's name apart from its description", async (t) => {
  const { stdout } = await simulate(temporaryDirectory(t), '--help');
  for (const { name } of ALL_BUGS) assert.ok(stdout.includes(`\n  ${name}  `), name);
});
