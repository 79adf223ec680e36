/** Tests how a node keeps the floor of its fencing tokens. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonMachine } from '../../../src/library/layers/json-machine.ts';
import { defineMachine } from '../../../src/library/layers/machine-definition.ts';

const DEFINITION = defineMachine({ initial: 0, apply: (state: number) => ({ state }) });

test('JsonMachine takes a floor only from the first instance, and keeps it in a snapshot', () => {
  const [machine, restored] = [new JsonMachine(DEFINITION), new JsonMachine(DEFINITION)];
  machine.apply('floor 500', 1);
  machine.apply('floor 900', 2);
  for (const piece of machine.snapshot()) restored.restore(piece);
  assert.equal(restored.tokenFloor, 500);
});

test('JsonMachine has no floor after a snapshot of release 2.0', () => {
  const machine = new JsonMachine(DEFINITION);
  for (const piece of ['7', null, '{"revision":3,"version":1}']) machine.restore(piece);
  assert.deepEqual([machine.state, machine.tokenFloor], [7, 0]);
});
