/** Tests the check of EPaxos's order of execution, on the orders that each server reports. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkTraces } from '../../../src/programs/check/traces.ts';
import { TraceBuilder, UIDS } from '../../support/trace-builder.ts';

/** Checks steps such as `A1`, in which A executes instance 1, and `A`, in which it restarts. */
function check(steps: string) {
  const trace = new TraceBuilder().startAll(['Leaderless']);
  for (const [server = '', number] of steps.split(' ')) {
    const done = { event: 'done', version: 1, answers: ['ok'], requests: [null] } as const;
    const value = { update: 'set k v', id: `A-00000001-${number}` };
    if (number === undefined) trace.start(server, ['Leaderless']);
    else trace.record(server, { ...done, instanceNumber: Number(number), value });
  }
  return checkTraces({ uids: UIDS, traced: UIDS, resumed: [], events: trace.events }, false);
}

for (const [steps, conflict] of [
  ['A1 A2 B1 B3', 'the next instance in the order seen so far is 2'],
  ['A1 A3 B2 B3', 'in the order seen so far, it follows instance 1'],
  ['A1 A2 A3 B3 B1', 'in the order seen so far, it comes earlier'],
] as const) {
  test(`check calls the executions ${steps} a harm`, () => {
    const { violation, harm } = check(steps);
    assert.deepEqual([violation?.invariant, violation?.isHarm], [13, true]);
    assert.equal(harm?.why.split(', but ')[1], conflict);
  });
}

test('check accepts one order of execution, even if a server has executed a part untraced', () => {
  assert.equal(check('A1 A A3 A4 B1 B2 B3 B4').violation, null);
});
