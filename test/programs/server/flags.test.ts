/** Tests which flags make a server load parts II and III. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCommandLine } from '../../../src/programs/server/flags.ts';

const needsExtensions = (flags: string) =>
  parseCommandLine(['A', ...flags.split(' ')]).needsExtensions;

test('parseCommandLine asks for no extensions if all flags belong to part I', () => {
  for (const flags of ['--master', '--heartbeats --lease 900', '-vq', '--state-dir=store']) {
    assert.equal(needsExtensions(flags), false, flags);
  }
});

test('parseCommandLine asks for the extensions if one of their flags is given', () => {
  const switches = ['--store', '--leaderless', '--thrifty', '--journal', '--members', '--passive'];
  const withValues = [
    '--prefer B',
    '--keep-links 9',
    '--join B',
    '--http 1',
    '--http-allow-origin x',
  ];
  for (const flags of [...switches, ...withValues]) assert.ok(needsExtensions(flags), flags);
});
