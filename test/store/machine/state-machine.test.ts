/** Tests the state machines `KeyValue` and `Bank`: commands, queries, snapshots and digests. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { isValue, MAX_VALUE_BYTES } from '../../../src/fields.ts';
import { Bank } from '../../../src/store/machine/bank.ts';
import {
  COMMANDS,
  commandConflictKeys,
  MAX_KEY_LENGTH,
} from '../../../src/store/machine/commands.ts';
import { KeyValue, versionAfter } from '../../../src/store/machine/key-value.ts';
import { Keys } from '../../../src/store/machine/keys.ts';
import { Locks } from '../../../src/store/machine/locks.ts';
import { Numbering } from '../../../src/store/machine/numbering.ts';
import {
  IncrementalDigest,
  MAX_ANSWER_LENGTH,
  quoteWord,
  type StateMachine,
  splitWords,
} from '../../../src/store/machine/state-machine.ts';

test('a command line is split into words, and quoted words are read as JSON strings', () => {
  const lines: [string, readonly string[] | null][] = [
    ['set color blue', ['set', 'color', 'blue']],
    ['  set\tcolor   blue ', ['set', 'color', 'blue']],
    ['set color "dark blue"', ['set', 'color', 'dark blue']],
    ['set color ""', ['set', 'color', '']],
    ['set "a \\"b\\" \\\\ \\u00e9" x', ['set', 'a "b" \\ é', 'x']],
    ['set __proto__ x', ['set', '__proto__', 'x']],
    ['', []],
    ['   ', []],
    ['set color "dark blue', null],
    ['set color dark"blue', null],
    ['set color "dark"blue', null],
    ['set color "\\x"', null],
    ['set color "a\nb"', null],
    ['set color "\\ud800"', null],
  ];
  for (const [line, words] of lines) {
    assert.deepEqual([splitWords(line), splitWords(line)], [words, words], line);
  }
});

test('a word that was quoted for a command is parsed back unchanged', () => {
  for (const word of ['blue', 'dark blue', '', '"', 'a"b', '\\', '\n', 'é☃', '"x"', '\u2028']) {
    assert.deepEqual(splitWords(`get ${quoteWord(word)}`), ['get', word]);
  }
});

/** Applies each command in its own instance, and checks the answer. */
function assertAnswers(machine: StateMachine, steps: readonly (readonly [string, string])[]) {
  for (const [index, [command, answer]] of steps.entries()) {
    assert.equal(machine.validateCommand(command), null, command);
    assert.equal(machine.apply(command, index + 1), answer, command);
  }
}

function assertQueryResults(machine: StateMachine, found: Readonly<Record<string, string | null>>) {
  for (const [query, answer] of Object.entries(found)) {
    assert.equal(machine.validateQuery(query), null, query);
    assert.equal(machine.query(query), answer, query);
  }
}

const INVALID_ENTRY_QUERIES = [
  'entry',
  'entries',
  'entries a',
  'entries a x',
  'entries a 0',
  'entries a 1001',
];

/** Asserts that each of these lines is refused with a reason, and changes nothing. */
function assertRejected(machine: StateMachine, lines: readonly string[]) {
  const { digest } = machine;
  for (const line of lines) {
    const why = machine.validateCommand(line);
    assert.ok(why !== null && why.length <= MAX_ANSWER_LENGTH && !why.includes('\n'), line);
    assert.equal(machine.apply(line, 1_000), why);
    assert.equal(machine.digest, digest, line);
  }
}

/** Wraps `object` to record the first argument (a key or lock name) of each method call. */
function recordingAccess<T extends object>(kind: string, object: T, touched: Set<string>): T {
  return new Proxy(object, {
    get(target, name) {
      const method = Reflect.get(target, name, target);
      if (typeof method !== 'function') return method;
      return (first: string, ...others: readonly unknown[]) => {
        touched.add(`${kind} ${first}`);
        return method.call(target, first, ...others);
      };
    },
  });
}

test('the conflict keys of a command cover every key and lock that it touches', () => {
  for (const { form, checkPrecondition, execute } of Object.values(COMMANDS)) {
    if (form.startsWith('all ')) continue; // it consists of such commands
    const words = form.split(' ').map((word, index) => (index === 0 ? word : `${index}`));
    const digest = new IncrementalDigest();
    const numbering = new Numbering(digest);
    const touched = new Set<string>();
    const state = {
      keys: recordingAccess('key', new Keys(digest, numbering), touched),
      locks: recordingAccess('lock', new Locks(digest, numbering), touched),
      numbering,
    };
    checkPrecondition?.(words, state, 1);
    execute(words, state, 1);
    const declared = commandConflictKeys(words.join(' '));
    assert.deepEqual(
      [...touched].filter((conflictKey) => !declared.includes(conflictKey)),
      [],
      form,
    );
  }
});

test('no command can grow a value beyond the maximum value size', () => {
  const half = 'x'.repeat(MAX_VALUE_BYTES / 2);
  for (const { form } of Object.values(COMMANDS)) {
    const machine = new KeyValue();
    const line = form.replace(/^(\S+ KEY) [A-Z]+/, `$1 ${half}`);
    for (const instanceNumber of [1, 2]) machine.apply(line, instanceNumber);
    assert.ok(isValue(machine.query('get KEY') ?? ''), form);
  }
});

suite('KeyValue', () => {
  test('answers each command and query correctly', () => {
    const machine = new KeyValue();
    assertAnswers(machine, [
      ['set color blue', 'ok'],
      ['set color "dark blue"', 'ok'],
      ['swap color blue red', 'it is something else by now'],
      ['swap color "dark blue" red', 'ok'],
      ['swap shape round flat', 'there is no such key'],
      ['add color 1', 'what it holds is no whole number'],
      ['add visits 1', '1'],
      ['add visits -3', '-2'],
      ['set visits 9007199254740991', 'ok'],
      ['add visits 1', 'the sum would be too large'],
      ['set __proto__ x', 'ok'],
      ['delete visits', 'ok'],
      ['delete visits', 'there is no such key'],
      ['set "a b" ""', 'ok'],
      ['set constructor y', 'ok'],
    ]);
    assertQueryResults(machine, {
      'get color': 'red',
      'get visits': null,
      'get toString': null,
      'get __proto__': 'x',
      'get "a b"': '',
      size: '4',
      keys: '__proto__ "a b" color constructor',
      'keys co': 'color constructor',
      'keys x': '',
    });
  });

  test('applies a conditional write only if the version matches', () => {
    const machine = new KeyValue();
    assertAnswers(machine, [
      ['set color blue if 1', 'there is no such key'],
      ['set color blue if any', 'there is no such key'],
      ['set color blue if none', 'ok'], // 3
      ['set color red if none', 'it was changed in 3'],
      ['set color red if 2', 'it was changed in 3'],
      ['set color red if 3', 'ok'], // 6
      ['set color blue if 3', 'it was changed in 6'],
      ['set color blue if 3,6', 'ok'], // 8
      ['delete color if 6', 'it was changed in 8'],
      ['delete color if 8', 'ok'],
      ['delete color if 8', 'there is no such key'],
      ['set color blue', 'ok'], // 12: the same as it was in 8
      ['set color red if 8', 'it was changed in 12'],
      ['set color red if any', 'ok'],
      ['swap color red blue', 'ok'],
      ['delete color if 14', 'it was changed in 15'],
      ['delete color if any', 'ok'],
      ['set if if', 'ok'],
      ['set if if if 18', 'ok'],
      ['delete if if 19', 'ok'],
    ]);
    assertQueryResults(machine, { size: '0' });
  });

  test('gives each change of a key a distinct version, even within one instance', () => {
    const machine = new KeyValue();
    const answers = ['set a 1', 'set b 1', 'set a 1', 'delete a', 'set a 1', 'add a 1', 'set c x'];
    assert.deepEqual(
      answers.map((command) => machine.apply(command, 17)),
      ['ok', 'ok', 'ok, as 17.2', 'ok', 'ok, as 17.4', '2', 'ok'],
    );
    assertQueryResults(machine, { 'entry a': '17.5 2', 'entry b': '17 1' });
    assert.equal(machine.apply('set a 3 if 17', 18), 'it was changed in 17.5');
    assert.equal(machine.apply('set a 3 if 17.5', 18), 'ok');
    assert.equal(versionAfter('ok', 18), '18');
    assert.equal(versionAfter('ok, as 17.2', 17), '17.2');
    assert.equal(versionAfter('there is no such key', 17), null);
  });

  test('applies a transaction (`all`) completely or not at all', () => {
    const machine = new KeyValue();
    const answers = [
      'set a 1',
      'lock job alice 60000',
      'all "set b 2 if none" "set a 5 if 1" "check c if none" "held job 2"',
      'all "delete b" "set a 6 if 1"',
      'all "delete b" "check c if any"',
      'all "set d 1" "held job 1"',
      'all "delete a" "delete b if 3"',
    ].map((command, index) => machine.apply(command, index + 1));
    assert.deepEqual(answers, [
      'ok',
      'token 2',
      'ok',
      'part 2: it was changed in 3',
      'part 2: there is no such key',
      'part 2: held by alice, token 2',
      'ok',
    ]);
    assert.deepEqual(
      machine.changes.map(({ key, value }) => [key, value]),
      [
        ['a', null],
        ['b', null],
      ],
    );
    assertQueryResults(machine, { size: '0' });
    for (const [line, why] of [
      ['all', /all COMMAND/],
      ['all "set a 1" "set a 2"', /^part 2: an earlier part has this key$/],
      ['all "add a 1"', /^part 1: it is no set, delete, check or held$/],
      ['all "check a"', /^part 1: it is no set/],
      ['all "set a"', /^part 1: it must be/],
      ['all "held job x"', /^part 1: a token is the number/],
      ['all "set a 1', /^its quotes are not/],
    ] as const) {
      assert.match(`${machine.validateCommand(line)}`, why);
      assert.match(machine.apply(line, 9), why);
    }
  });

  test('reports the changes that each command has made', () => {
    const machine = new KeyValue();
    const steps: [string, readonly unknown[]][] = [
      ['set a 1', [{ key: 'a', value: '1', version: '1', isNew: true }]],
      ['swap a 2 3', []],
      ['set a 2 if 9', []],
      ['add a x', []],
      ['add a 4', [{ key: 'a', value: '5', version: '5', isNew: false }]],
      ['delete b', []],
      ['delete a', [{ key: 'a', value: null, version: '7' }]],
    ];
    for (const [index, [command, changes]] of steps.entries()) {
      machine.apply(command, index + 1);
      assert.deepEqual(machine.changes, changes, command);
    }
  });

  test('lists entries in key order, with pagination', () => {
    const machine = new KeyValue();
    const keys = ['b', 'a b', 'c', 'ba', '…', 'bb'];
    for (const [index, key] of keys.entries()) {
      machine.apply(`set ${quoteWord(key)} ${index}`, index + 1);
    }
    assertQueryResults(machine, {
      'entry "a b"': '2 1',
      'entry x': null,
      'entries b 1000': 'b 1 0 ba 4 3 bb 6 5',
      'entries b 2': 'b 1 0 ba 4 3 …',
      'entries b 2 ba': 'bb 6 5',
      'entries "" 2': '"a b" 2 1 b 1 0 …',
      'entries "" 2 bb': 'c 3 2 … 5 4',
      'entries x 2': '',
    });
    for (let key = 0; key < 5_000; key += 1) {
      machine.apply(`set k${(key * 7_919) % 5_000} ${'x'.repeat(90)}`, key + 10);
    }
    const page = machine.query('entries k 1000') ?? '';
    assert.ok(page.length < 5_100 && page.startsWith('k0 10 xxx') && page.endsWith(' …'));
    machine.apply(`set k0 ${'x'.repeat(9_000)}`, 6_000);
    assert.match(machine.query('entries k 1000') ?? '', /^k0 6000 x{9000} …$/);
  });

  test('rejects an invalid command or query, and changes nothing', () => {
    const machine = new KeyValue();
    machine.apply('set a b', 1);
    assertRejected(machine, [
      ...['', 'set', 'set a', 'set a b c', 'delete', 'swap a b', 'add a', 'add a x', 'add a 1.5'],
      ...['add a 1e3', 'add a 9007199254740992', 'SET a b', 'get a', 'set "" x', 'set a "b'],
      `set ${'k'.repeat(MAX_KEY_LENGTH + 1)} x`,
      ...['set a b if', 'set a b if x', 'set a b if 0', 'set a b if 1,', 'set a b unless 1'],
      ...['delete a if', 'delete a if 1.', 'delete a if none,1', 'swap a b c if 1'],
    ]);
    for (const query of [
      '',
      'get',
      'get a b',
      'size 1',
      'set a b',
      'keys a b',
      'get "a',
      ...INVALID_ENTRY_QUERIES,
    ]) {
      assert.notEqual(machine.validateQuery(query), null, query);
      assert.equal(machine.query(query), machine.validateQuery(query));
    }
  });

  test('truncates a long list of keys', () => {
    const machine = new KeyValue();
    for (let key = 0; key < 1_000; key += 1) machine.apply(`set ${'k'.repeat(100)}${key} x`, key);
    const listed = machine.query('keys') ?? '';
    assert.ok(listed.length < 5_100 && listed.endsWith(' … of 1000'));
  });
});

suite('Bank', () => {
  test('answers each command and query correctly', () => {
    const machine = new Bank();
    assertAnswers(machine, [
      ['open ann', 'ok'],
      ['open ann', 'there is one of that name already'],
      ['deposit ann 10', '10'],
      ['deposit bob 10', 'there is no such account'],
      ['transfer ann bob 1', 'there is no such account'],
      ['open bob', 'ok'],
      ['transfer ann bob 11', 'it would be overdrawn: it has 10'],
      ['transfer ann bob 4', 'ok'],
      ['transfer ann ann 6', 'ok'],
      ['deposit bob 9007199254740991', 'that is more than there is'],
    ]);
    assertQueryResults(machine, { 'balance ann': '6', 'balance bob': '4', 'balance eve': null });
    assertQueryResults(machine, { total: '10' });
  });

  test('rejects an invalid command, and changes nothing', () => {
    const machine = new Bank();
    machine.apply('open ann');
    const amounts = ['0', '-1', '1.5', 'x', ''].map((amount) => `deposit ann "${amount}"`);
    assertRejected(machine, ['', 'open', 'open ""', `open ${'x'.repeat(61)}`, 'total', ...amounts]);
  });
});

test('a snapshot is unaffected by later commands to its state machine', () => {
  for (const [machine, first, second] of [
    [new KeyValue(), 'set a 1', 'set a 2'],
    [new Bank(), 'open a', 'deposit a 1'],
  ] as const) {
    machine.apply(first, 1);
    const before = JSON.stringify([...machine.snapshot()]);
    const snapshot = machine.snapshot();
    machine.apply(second, 2);
    assert.equal(JSON.stringify([...snapshot]), before);
  }
});

test('a state machine rejects an invalid snapshot entry, and stays unchanged', () => {
  for (const machine of [new KeyValue(), new Bank()]) {
    const { digest } = machine;
    const invalid = [null, {}, 'x', [], ['a'], ['a', null], ['a', '1'], [1, '2', '3'], ['a', -1]];
    const versions = ['', '0', '1.', 'x', '1.2.3', 1].map((version) => ['a', '1', version]);
    for (const piece of [...invalid, ...versions, ['a', '1', '2', '3']]) {
      assert.throws(
        () => machine.restore(piece),
        /^Error: (invalid (store|account) entry|duplicate (key|account))/,
      );
      assert.equal(machine.digest, digest);
    }
  }
  for (const [machine, piece] of [
    [new KeyValue(), ['a', '1', '2.3']],
    [new Bank(), ['a', 1]],
  ] as const) {
    machine.restore(piece);
    assert.throws(() => machine.restore(piece), /duplicate/);
  }
});

test('the digest depends on the state, not on the commands that led to it', () => {
  const machine = new KeyValue();
  const other = new KeyValue();
  const first = ['set a 1', 'set b 2', 'delete a'];
  for (const [index, command] of first.entries()) machine.apply(command, index + 1);
  for (const [index, command] of ['set b 1', 'add b 1'].entries()) other.apply(command, index + 1);
  assert.equal(machine.digest, other.digest);
  const seen = new Set([machine.digest]);
  for (const command of ['set b 3', 'set b ""', 'set b2 ""', 'delete b2', 'delete b']) {
    other.apply(command, 7);
    seen.add(other.digest);
  }
  assert.equal(seen.size, 5); // after b2 is deleted, the state is an earlier one again
  other.apply('set b 2', 9);
  assert.notEqual(other.digest, machine.digest); // the same value, but a different version
});
