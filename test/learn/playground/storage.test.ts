/** Tests the cookie through which pages on different ports share their stored progress. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  readAllCopies,
  readStorage,
  writeStorage,
} from '../../../src/learn/playground/ui/storage.ts';

const MAX_COOKIE_LENGTH = 4_096;

/** Imitates a page on a port, with one cookie and one entry in `localStorage`. */
function imitatePage(t: TestContext, cookie: string, stored: string): void {
  const globals = {
    location: { port: '7270' },
    localStorage: {
      getItem: () => stored,
      setItem: (_: string, text: string) => {
        stored = text;
      },
    },
    document: {
      get cookie() {
        return cookie;
      },
      set cookie(text: string) {
        if (text.length > MAX_COOKIE_LENGTH) return;
        cookie = text.includes('max-age=0') ? '' : text.slice(0, text.indexOf(';'));
      },
    },
  };
  for (const [name, value] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { value, configurable: true });
    t.after(() => Reflect.deleteProperty(globalThis, name));
  }
}

test("readStorage prefers the cookie, and readAllCopies also returns the port's text", (t) => {
  imitatePage(t, 'key=shared', 'own');
  assert.equal(readStorage('key'), 'shared');
  assert.deepEqual(readAllCopies('key'), ['shared', 'own']);
});

test('readStorage ignores a malformed cookie', (t) => {
  imitatePage(t, 'key=%E0%', 'own');
  assert.equal(readStorage('key'), 'own');
});

test('writeStorage leaves no stale cookie if the text is too long for one', (t) => {
  imitatePage(t, 'key=stale', 'stale');
  const text = 'x'.repeat(MAX_COOKIE_LENGTH);
  writeStorage('key', text);
  assert.equal(readStorage('key'), text);
});
