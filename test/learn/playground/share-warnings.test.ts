/** Tests the warnings next to a shared URL. The URLs are only parsed, never requested. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shareWarnings } from '../../../src/learn/playground/ui/share-warnings.ts';

test('shareWarnings says that a loopback or file URL works only on this machine', () => {
  for (const url of ['http://127.0.0.1:1/', 'http://localhost/', 'http://[::1]/', 'file:///a']) {
    assert.match(shareWarnings(`${url}#play`).join(), /^This URL works only on this machine/, url);
  }
});

test('shareWarnings says that a private address works only in the local network', () => {
  for (const host of ['192.168.1.2', '10.1.2.3', '172.20.0.2', 'laptop', 'laptop.local']) {
    assert.match(shareWarnings(`http://${host}/`).join(), /only in your local network/, host);
  }
});

test('shareWarnings warns about a public URL only if it is very long', () => {
  assert.deepEqual(shareWarnings('https://localhost.example.org/#play'), []);
  const longUrl = `https://example.org/#story=${'a'.repeat(8_000)}`;
  assert.match(shareWarnings(longUrl).join(), /^This URL has 8027 characters/);
});
