/** Tests that the texts which part I has about parts II and III match their definitions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import '../../../src/trace/all-modes.ts';
import { EXTENSION_REQUEST_REFUSALS } from '../../../src/io/cli/extensions.ts';
import { UNSUPPORTED_REQUEST_MESSAGES } from '../../../src/layers/clients/messages.ts';

test('the basic and full servers word their refusals of unsupported requests identically', () => {
  const { transfer: _ofPartOne, ...refusals } = UNSUPPORTED_REQUEST_MESSAGES;
  assert.deepEqual(Object.fromEntries(EXTENSION_REQUEST_REFUSALS), refusals);
});
