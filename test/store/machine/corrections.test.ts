/** Tests what a store says when it refuses a malformed command or query. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '../../../src/store/machine/key-value.ts';
import { MAX_ANSWER_LENGTH } from '../../../src/store/machine/state-machine.ts';

const machine = new KeyValue();
const SET_FORMS =
  'it must be: set KEY VALUE, or set KEY VALUE if VERSION, or set KEY VALUE if-token NAME TOKEN';

function refusalOf(kind: 'command' | 'query', line: string): string {
  const why = kind === 'command' ? machine.validateCommand(line) : machine.validateQuery(line);
  assert.ok(why !== null, `${line} is valid`);
  const message = machine.explain(kind, line, why);
  assert.ok(message.length <= MAX_ANSWER_LENGTH, message);
  return message;
}

test('a command with too many words gets the valid forms, and no corrected line', () => {
  for (const line of [
    'set page mine if 1 if-token job 2',
    'set page mine if-match 1',
    'set color dark blue',
    `set text ${'word '.repeat(5_000)}`,
  ]) {
    const expected =
      'quote a key or value with spaces; for two conditions, use a transaction with all';
    assert.equal(refusalOf('command', line), `${SET_FORMS}; ${expected}`);
  }
  assert.equal(refusalOf('command', 'set color'), SET_FORMS);
  assert.match(refusalOf('query', 'get my color'), /^it must be: get KEY; quote a key/);
});

test('a malformed transaction gets the forms of its parts', () => {
  for (const line of ['all "set a 1" "held job"', 'all set a 1', 'all "get a"', 'held job 14']) {
    assert.match(refusalOf('command', line), /^a transaction must be .*"held NAME TOKEN"/, line);
  }
  assert.match(refusalOf('command', 'all "set a 1" "set a 2"'), /^part 2: an earlier part/);
});

test('an unknown verb gets the list of verbs', () => {
  for (const line of ['', 'SET a 1', 'constructor a b']) {
    assert.match(refusalOf('command', line), /^it is none of these: set KEY VALUE/);
    assert.match(refusalOf('query', line), /^it is none of these: get KEY/);
  }
});

test('a read that is sent as a write, or the reverse, is told to change the flag', () => {
  assert.match(refusalOf('command', 'get color'), /send it with --read$/);
  assert.match(refusalOf('query', 'set a 5'), /send it without --read$/);
  assert.match(refusalOf('query', 'lock job me 500'), /send it without --read$/);
});

test('applying a malformed command returns the same error text as in earlier releases', () => {
  assert.match(machine.apply('get color', 1), /^it is none of these: set KEY .* NAME TOKEN$/);
  assert.equal(machine.apply('set color dark blue', 2), SET_FORMS);
});
