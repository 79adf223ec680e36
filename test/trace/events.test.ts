/** Tests how a trace is validated if it has the message of a layer that the tools do not know. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { validateTraceEvent } from '../../src/trace/events.ts';

const validate = (message: object) =>
  validateTraceEvent({ at: 0, server: 'A', turn: 1, event: 'send', to: ['B'], seq: 1, message });

test('a trace may have an unknown message between servers, with any fields of its own', () => {
  assert.equal(validate({ type: 'myPing', instanceNumber: 1, value: [5] }), null);
});

test('an unknown message is refused if the tools could not read it', () => {
  for (const [fields, problem] of [
    [{ instanceNumber: undefined }, /instanceNumber/],
    [{ proposalId: null }, /proposalId/],
    [{ type: 'toString' }, /invalid type/],
    [{ type: '<b>' }, /invalid type/],
    [{ type: 'propose', value: 'x' }, /message.type/],
  ] as const) {
    assert.match(validate({ type: 'ping', instanceNumber: 1, ...fields }) ?? '', problem);
  }
});
