/** Correct servers pass, whatever their style. The weekly run gives each 1,000 random runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createModelSolution } from '../../../src/learn/conformance/model-server.ts';
import { listRandomRuns } from '../../../src/learn/conformance/stages/cluster.ts';
import { STAGES } from '../../../src/learn/conformance/stages.ts';
import { FIRST_SEED, hasNewSeeds, seeds } from '../../support/seeds.ts';
import { type CreateProgram, findFailure, plainServer } from './servers.ts';
import { STYLES } from './styles.ts';

const SCRIPTED = STAGES.slice(0, 10);
const [PARTITIONS, RANDOM] = STAGES.slice(10);
assert.ok(PARTITIONS && RANDOM);

async function assertPasses(program: CreateProgram, stages: typeof STAGES, seed: number) {
  const failure = await findFailure(program, stages, seed);
  if (failure === null) return;
  const { steps, ...verdict } = failure.verdict;
  assert.fail(`stage ${failure.stage.number} fails: ${JSON.stringify(verdict, null, 2)}`);
}

const SERVERS = {
  'is the model solution': () => createModelSolution,
  ...Object.fromEntries(
    Object.entries(STYLES).map(([title, edits]) => [title, () => plainServer(...edits)]),
  ),
};

for (const [title, compile] of Object.entries(SERVERS)) {
  test(`the tester passes a server that ${title}`, async () => {
    const program = compile();
    for (const seed of seeds(hasNewSeeds ? 10 : 1)) await assertPasses(program, SCRIPTED, seed);
    for (const seed of hasNewSeeds ? seeds(2) : []) await assertPasses(program, [PARTITIONS], seed);
    const situations = (seed: number) => listRandomRuns(seed, hasNewSeeds ? 1_000 : 2);
    await assertPasses(program, [{ ...RANDOM, situations }], FIRST_SEED);
  });
}
