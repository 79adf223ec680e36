/** Tests the corrections that a store suggests when it refuses a malformed command or query. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '../../../src/beyond/store/key-value.ts';
import { MAX_ANSWER_LENGTH, splitWords } from '../../../src/beyond/store/state-machine.ts';
import { printable } from '../../../src/trace/printable.ts';

const machine = new KeyValue();

function suggestionFor(kind: 'command' | 'query', line: string): string | undefined {
  const why = kind === 'command' ? machine.validateCommand(line) : machine.validateQuery(line);
  assert.ok(why !== null, `${line} is valid`);
  return machine.explain(kind, line, why).split('; try: ')[1];
}

test('the error for a command with a common mistake suggests a valid command', () => {
  const mistakes = [
    ['set color dark blue', 'set color "dark blue"'],
    ['set color dark blue if 17', 'set color "dark blue" if 17'],
    ['set "my color" dark blue if-token job 3', 'set "my color" "dark blue" if-token job 3'],
    ["set color 'dark blue'", 'set color "dark blue"'],
    ['set color “dark blue”', 'set color "dark blue"'],
    ['set color "dark blue', 'set color "dark blue"'],
    ['set size {"width": 3}', String.raw`set size "{\"width\": 3}"`],
    [String.raw`set dir "C:\my dir"`, String.raw`set dir "C:\\my dir"`],
    ['set note "one\ntwo"', String.raw`set note "one\ntwo"`],
    ["set note say 'hi' now", `set note "say 'hi' now"`],
    ["set 'my color' dark blue", 'set "my color" "dark blue"'],
    ['delete my color', 'delete "my color"'],
    ['"set color blue"', 'set color blue'],
    ['set color=blue', 'set color blue'],
    ['set color = blue', 'set color blue'],
    ['SET Color Blue', 'set Color Blue'],
    ['set color blue IF NONE', 'set color blue if none'],
    ['  Set color Dark Blue\r', 'set color "Dark Blue"'],
    [' all "set a 1"', 'all "set a 1"'],
    ['all set a 1 delete b', 'all "set a 1" "delete b"'],
    ['all "SET a 1" "Check b if any"', 'all "set a 1" "check b if any"'],
  ] as const;
  for (const [line, corrected] of mistakes) {
    assert.equal(suggestionFor('command', line), corrected, line);
    assert.equal(machine.validateCommand(corrected), null, corrected);
  }
});

test('the error for a query with a common mistake suggests the corrected query', () => {
  assert.equal(suggestionFor('query', 'GET color'), 'get color');
  assert.equal(suggestionFor('query', 'get my color'), 'get "my color"');
});

test('the error for a read sent as a write, or the reverse, suggests what to type', () => {
  assert.equal(suggestionFor('command', 'get color'), '--read "get color"');
  assert.equal(suggestionFor('command', 'Get my color'), `--read 'get "my color"'`);
  assert.equal(suggestionFor('command', 'get'), '--read "get KEY"');
  assert.equal(suggestionFor('query', 'set a $5'), `'set a $5' --wait`);
  assert.equal(suggestionFor('query', 'lock job me 500'), '"lock job me 500" --wait');
  assert.equal(suggestionFor('query', 'set a'), undefined);
});

test('the error for a command whose intent is unclear suggests no correction', () => {
  for (const line of [
    '',
    'paint it',
    'set a=b c d',
    'set a "b c if 17',
    'set a "b" "c"',
    'all set a b  c',
    'set color',
    'lock job',
    'set a 1 if',
    'set a 1 if-token x',
  ]) {
    assert.equal(suggestionFor('command', line), undefined, line);
  }
});

test('the error for a very long command keeps its advice and fits in MAX_ANSWER_LENGTH', () => {
  const why = machine.explain('command', `set text ${'word '.repeat(5_000)}`, 'too many words');
  assert.match(why, /double quotes$/);
  assert.ok(why.length <= MAX_ANSWER_LENGTH);
});

test('applying a malformed command returns the same error text as in earlier releases', () => {
  assert.match(machine.apply('get color', 1), /^it is none of these: set KEY .* NAME TOKEN$/);
  assert.equal(
    machine.apply('set color dark blue', 2),
    'it must be: set KEY VALUE, or set KEY VALUE if VERSION, or set KEY VALUE if-token NAME TOKEN',
  );
});

test('a suggested command, as it is printed, sets exactly the value that was meant', () => {
  const pieces = [
    '',
    ' ',
    'b',
    '\n',
    '\x7f',
    '\u200d',
    '\\d',
    " 'c' ",
    ' “c” ',
    ' "c',
    ' IF-TOKEN x ',
  ];
  let offered = 0;
  for (const value of pieces.flatMap((first) => pieces.map((second) => `a${first}${second}z`))) {
    const forms = [value, JSON.stringify(value), `"${value}"`, `"${value}`];
    forms.push(`'${value}'`, `“${value}”`, `”${value}”`, `«${value}»`);
    for (const line of forms.flatMap((form) => [
      `set k ${form}`,
      `SET k ${form}`,
      `set k = ${form}`,
    ])) {
      const suggestion = machine.validateCommand(line) && suggestionFor('command', line);
      if (!suggestion) continue;
      offered += 1;
      assert.deepEqual(splitWords(printable(suggestion)), ['set', 'k', value], line);
    }
  }
  assert.ok(offered > 300, `${offered}`);
});

test('no transaction is suggested that would store the quotes of a value', () => {
  assert.ok(!suggestionFor('command', `all "SET k 'a'" "set j 1"`));
});
