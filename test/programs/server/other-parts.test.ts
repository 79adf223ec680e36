/** Tests that the texts which part I has about parts II and III match their definitions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TRAITS } from '../../../src/store/modes.ts';
import '../../../src/trace/all-modes.ts';
import { EXTENSION_REQUEST_REFUSALS, SHORT_HELP } from '../../../src/io/cli/extensions.ts';
import { UNSUPPORTED_REQUEST_MESSAGES } from '../../../src/layers/clients/messages.ts';

test('the short and the full help describe each mixin’s flag in the same words', () => {
  const shortHelp = new Map(SHORT_HELP);
  for (const { flag, help, layer, needs } of TRAITS) {
    if (layer !== undefined && needs === undefined) assert.equal(shortHelp.get(`--${flag}`), help);
  }
});

test('the basic and full servers word their refusals of unsupported requests identically', () => {
  assert.deepEqual(Object.fromEntries(EXTENSION_REQUEST_REFUSALS), UNSUPPORTED_REQUEST_MESSAGES);
});
