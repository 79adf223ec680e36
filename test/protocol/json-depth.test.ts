/** Tests the limit on the depth of JSON text. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isNestedTooDeeply, MAX_TEXT_DEPTH } from '../../src/validation/json-data.ts';

test('isNestedTooDeeply counts the brackets after a string, and none in it', () => {
  const deep = '['.repeat(MAX_TEXT_DEPTH + 1);
  for (const text of ['', deep, `"${deep}`, `${deep}\\`, '\\"['.repeat(100_000)]) {
    const string = JSON.stringify(text);
    assert.equal(isNestedTooDeeply(string), false);
    assert.equal(isNestedTooDeeply(string.slice(0, -2)), false);
    assert.equal(isNestedTooDeeply(string + deep), true);
  }
});
