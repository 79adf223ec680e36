/** Tests that the package's build gives every old name of a member its type. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RENAMED_REPLICA_MEMBERS } from '../../src/exports/legacy/old-replica-members.ts';
import { readRenamedMembers, withOldMemberTypes } from '../lab/package/member-aliases.ts';
import { editSource, readSourceFile } from '../support/sources.ts';

test('withOldMemberTypes finds the member of every old name in the tables', () => {
  for (const file of [...Object.keys(RENAMED_REPLICA_MEMBERS), ...readRenamedMembers().keys()]) {
    assert.match(withOldMemberTypes(file, readSourceFile(`src/${file}`)), /@deprecated/, file);
  }
});

test('withOldMemberTypes names the tables if a member is gone', () => {
  const [file = ''] = Object.keys(RENAMED_REPLICA_MEMBERS);
  assert.throws(() => withOldMemberTypes(file, ''), /no member for .*old-replica-members\.ts/);
});

test("withOldMemberTypes declares a machine's old method even if the signature wraps", () => {
  const file = 'beyond/store/state-machine.ts';
  const wrapped = editSource(`src/${file}`, [/^( {2}validateCommand\()([^)]*)/m, '$1\n    $2\n  ']);
  assert.match(withOldMemberTypes(file, wrapped), /^ {2}whyNoCommand\?: any;$/m);
});
