/** Model-checks rejoining after disk loss, with more losses or more servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exploreRejoin, type RejoinModelOptions } from '../../tools/rejoin-explorer.ts';

for (const world of [
  { servers: 3, instances: 3, losses: 1 },
  { servers: 3, instances: 2, losses: 2 },
  { servers: 4, instances: 2, losses: 1 },
]) {
  const { servers, instances, losses } = world;
  test(`rejoin is safe: ${servers} servers, ${instances} instances, ${losses} lost disks`, () => {
    const { returns, violation } = exploreRejoin(world);
    assert.equal(violation, null);
    assert.ok(returns > 10_000);
  });
}

const broken: readonly [string, Partial<RejoinModelOptions>, number][] = [
  ['counts answers from before its disk loss', { oldAnswersCount: true }, 15],
  ['counts answers from servers that may not vote yet', { allAnswer: true }, 12],
];
for (const [description, change, steps] of broken) {
  test(`a ${steps}-step run has a double vote if a rejoining server ${description}`, () => {
    const { violation } = exploreRejoin({ servers: 3, instances: 3, losses: 2, ...change });
    assert.equal(violation?.length, steps);
  });
}
