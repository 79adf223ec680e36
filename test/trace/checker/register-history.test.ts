/** Tests the linearizability checker for histories of a single register. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../../src/simulator/world/random.ts';
import { UndecidedError } from '../../../src/trace/checker/linearizability.ts';
import {
  findContradiction,
  findRegisterContradiction,
  type Operation,
  validateRegisterOperation,
} from '../../../src/trace/checker/register-history.ts';
import { SearchBudget } from '../../../src/trace/checker/search-budget.ts';
import { quickOrLong } from '../../support/extent.ts';
import {
  drawTimes,
  isLinearizableByBruteForce,
  parseTimedOperations,
} from '../../support/histories.ts';

/** Parses a history such as `c1 1..2 write x; c2 3..4 read x`. `read -` finds no value. */
function parseHistory(text: string): Operation[] {
  return parseTimedOperations(text).map(({ words, ...common }) => {
    const [op, value = '-'] = words.split(' ');
    return { ...common, op: op === 'write' ? op : 'read', value: value === '-' ? null : value };
  });
}

const LINEARIZABLE: Readonly<Record<string, string>> = {
  'no operations': '',
  'a read before any write': 'c1 1..2 read -; c1 3..4 write x',
  'a read of a completed write': 'c1 1..2 write x; c2 3..4 read x',
  'a read of a value that is being written': 'c1 1..9 write x; c2 3..4 read x',
  'a read that does not see a concurrent write': 'c1 1..9 write x; c2 3..4 read -',
  'two concurrent writes, of which a later read sees one':
    'c1 1..5 write x; c2 1..5 write y; c1 6..7 read x',
  'reads that see the old and then the new value during a write':
    'c1 1..2 write x; c2 3..8 write y; c1 4..5 read x; c3 6..7 read y',
  'an unanswered write that never takes effect': 'c1 1..? write x; c2 5..6 read -',
  'an unanswered write that takes effect after a later write':
    'c1 1..? write x; c2 2..3 write y; c2 8..9 read x',
  'a read without an answer': 'c1 1..2 write x; c2 3..? read -',
  'a concurrent write that no read sees': 'c1 1..2 write x; c2 1..9 write y; c1 3..4 read x',
  'a value that is written twice':
    'c1 1..2 write x; c2 3..4 write y; c3 5..6 read y; c1 7..8 write x; c3 9..10 read x',
  'a value that is written again right after a concurrent write is read':
    'c1 1..2 write x; c2 3..9 write y; c3 3..9 read y; c1 4..5 write x; c4 6..7 read x',
  'two unanswered writes of one value that must both take effect':
    'c1 1..? write x; c2 1..? write x; c3 2..3 read x; c4 4..5 write y; c3 6..7 read x',
  'two unanswered writes of one value, each read and then overwritten':
    'c1 1..? write x; c2 1..4 write y; c3 3..5 read x; c4 7..7 read y; ' +
    'c1 8..? write x; c5 8..13 read x; c2 7..10 write y; c4 14..18 read y',
  'a read that misses a write that returns just as the read is called':
    'c1 1..2 write x; c2 2..3 read -',
};

const NOT_LINEARIZABLE: readonly (readonly [what: string, history: string, explanation: string])[] =
  [
    [
      'a stale read',
      'c1 1..2 write v7; c1 10..11.5 write v9; c2 12..13.5 read v7',
      'client c1 [10..11.5] was told that "v9" is written. ' +
        'After that, client c2 [12..13.5] read the older "v7"',
    ],
    [
      'a lost write',
      'c1 1..2 write x; c2 3..4 read -',
      'client c1 [1..2] was told that "x" is written. ' +
        'After that, client c2 [3..4] read that there is no value',
    ],
    [
      'a read of a value that was never written',
      'c1 1..2 write x; c2 3..4 read y',
      'the read of "y" by c2 [3..4] is impossible: nobody wrote "y"',
    ],
    [
      'a read that returns before the write is called',
      'c2 1..2 read x; c1 3..4 write x',
      'the read of "x" by c2 [1..2] returned before the write of "x" by c1 [3..4] began',
    ],
    [
      'reads that see two concurrent writes in opposite orders',
      'c1 1..9 write x; c2 1..9 write y; c3 2..3 read x; c3 4..5 read y; c4 6..7 read x',
      'client c3 [4..5] read "y". After that, client c4 [6..7] read "x" ' +
        '(the read of "x" by c3 [2..3] had ended, before the read of "y" by c3 [4..5] began)',
    ],
    [
      'a read of the later value, after a stale read that a slow write might explain',
      'c1 1..? write x; c2 2..3 write y; c3 4..5 read x; c3 6..7 read y',
      'client c3 [4..5] read "x". After that, client c3 [6..7] read "y" ' +
        '(the write of "y" by c2 [2..3] had ended, before the read of "x" by c3 [4..5] began)',
    ],
    [
      'an unanswered write that one read sees, and a later read does not',
      'c1 1..? write x; c2 2..3 read x; c2 4..5 read -',
      'client c2 [2..3] read "x". After that, client c2 [4..5] read that there is no value',
    ],
    [
      'reads of y between two reads of x, with one write of each',
      'c1 1..9 write x; c2 1..9 write y; ' +
        'c3 2..3 read x; c4 2..5 read y; c4 6..7 read y; c3 8..9 read x',
      'client c4 [2..5] read "y". After that, client c3 [8..9] read "x" ' +
        '(the read of "x" by c3 [2..3] had ended, before the read of "y" by c4 [6..7] began)',
    ],
    [
      'an unanswered write that would have to take effect twice',
      'c1 1..? write x; c3 2..3 read x; c4 4..5 write y; c3 6..7 read x',
      'client c4 [4..5] was told that "y" is written. ' +
        'After that, client c3 [6..7] read the older "x"',
    ],
    [
      'a refused write that a read sees',
      'c1 1..2 refused write x; c2 3..4 read x',
      'the read of "x" by c2 [3..4] is impossible: every write of "x" was refused',
    ],
  ];

const RANDOM_CASES: readonly [string, number, (random: Random) => Operation[]][] = [
  [
    'different values',
    5_000,
    (random) => generateSmall(random, { maxOperations: 6, unknown: 0.15 }),
  ],
  [
    'two values',
    5_000,
    (random) => generateSmall(random, { maxOperations: 6, values: 2, unknown: 0.15 }),
  ],
  [
    'three values, and outcomes mostly unknown',
    5_000,
    (random) => generateSmall(random, { maxOperations: 8, values: 3, unknown: 0.7 }),
  ],
  ['three values, and mostly correct answers', 2_500, generateAlmostCorrect],
];

suite('A register history', () => {
  for (const [title, text] of Object.entries(LINEARIZABLE)) {
    test(`is linearizable with ${title}`, () => {
      assert.equal(findContradiction(parseHistory(text)), null);
      assert.ok(bruteForceCheck(parseHistory(text)));
    });
  }

  for (const [title, text, explanation] of NOT_LINEARIZABLE) {
    test(`is not linearizable with ${title}`, () => {
      assert.equal(findContradiction(parseHistory(text)), explanation);
      assert.ok(!bruteForceCheck(parseHistory(text)));
    });
  }

  test('gets the same verdict if its operations are shuffled', () => {
    const random = new Random('shuffled histories');
    for (const text of [
      ...Object.values(LINEARIZABLE),
      ...NOT_LINEARIZABLE.map(([, wrong]) => wrong),
    ]) {
      const history = parseHistory(text);
      const shuffled = history.toSorted(() => random.next() - 0.5);
      assert.equal(findContradiction(shuffled) === null, bruteForceCheck(history));
    }
  });
});

suite('The linearizability checker for registers', () => {
  for (const [title, fullCount, draw] of RANDOM_CASES) {
    const count = quickOrLong(fullCount / 10, fullCount);
    test(`agrees with brute force on random histories with ${title}`, () => {
      const random = new Random('small histories', title);
      const verdicts = { accepted: 0, rejected: 0 };
      for (let n = 0; n < count; n += 1) {
        const history = draw(random);
        const isLinearizable = bruteForceCheck(history);
        assert.equal(findContradiction(history) === null, isLinearizable, JSON.stringify(history));
        verdicts[isLinearizable ? 'accepted' : 'rejected'] += 1;
      }
      assert.ok(
        Math.min(verdicts.accepted, verdicts.rejected) > quickOrLong(0, count / 20),
        JSON.stringify(verdicts),
      );
    });
  }

  test('accepts histories of a correct register with up to 40 clients', () => {
    for (let seed = 1; seed <= 100; seed += 1) {
      const history = generateCorrect(new Random('real', seed), 300, 1 + (seed % 40));
      assert.equal(findContradiction(history), null, `seed ${seed}`);
    }
  });

  test('rejects a history if one read sees an overwritten value, or one from the future', () => {
    for (let seed = 1; seed <= quickOrLong(6, 60); seed += 1) {
      const random = new Random('mutated', seed);
      const history = generateCorrect(random, 300, 1 + (seed % 40));
      const { read, value } = random.pick(findImpossibleReads(history));
      const mutated = history.map((operation) =>
        operation === read ? { ...operation, value } : operation,
      );
      assert.notEqual(findContradiction(mutated), null, `seed ${seed}`);
    }
  });

  test('is fast with many concurrent operations, and with repeated values', () => {
    const random = new Random('quick');
    const manyClients = generateCorrect(random, 5_000, 50);
    const repeatedValues = generateCorrect(random, 200, 6).map((operation) => ({
      ...operation,
      value: operation.value?.slice(0, -1) ?? null,
    }));
    // Without the shortcuts, this search would not end.
    assert.equal(findContradiction(manyClients), null);
    assert.equal(findContradiction(repeatedValues), null);
  });

  for (const [written, readers] of [
    [11, 11],
    [1_500, 15],
    [1_500, 1_500],
  ] as const) {
    test(`is fast with ${written} pairs of unanswered equal writes and ${readers} reads`, () => {
      const writes = times(written, (n) => `w 0..? write v${n}; w 0..? write v${n}`);
      const sequential = times(readers, (n) => `r ${10 + n}..${10.5 + n} read v${n}`);
      const concurrent = times(readers, (n) => `r 10..${10 + n} read v${n}`);
      const tooOften = times(3, (n) => {
        const at = 10_000 + 2 * n;
        const then = at + 1;
        return `r ${at}..${then} read v0; r ${then}.5..${then}.6 read v1`;
      });
      // Without the shortcuts, this search would not end.
      for (const reads of [sequential, concurrent]) {
        assert.equal(findContradiction(parseHistory([...writes, ...reads].join('; '))), null);
        const wrong = parseHistory([...writes, ...reads, ...tooOften].join('; '));
        assert.notEqual(findContradiction(wrong), null);
      }
    });
  }

  test('reaches a verdict if the search space is small enough', () => {
    assert.equal(findContradiction(buildHardHistory(6, 5)), null);
    assert.match(findContradiction(buildHardHistory(4, 4)) ?? '', /After that, .* read "[ab]\d"/);
  });

  test('throws UndecidedError if the search space is too large', () => {
    assert.throws(() => findContradiction(buildHardHistory(8, 4)), UndecidedError);
  });

  test('throws UndecidedError if its budget is too small', () => {
    const budget = new SearchBudget(100);
    assert.throws(
      () => findRegisterContradiction(budget, buildHardHistory(4, 4), 'file'),
      UndecidedError,
    );
  });
});

suite('A register operation read from a history file', () => {
  const valid = { client: 'c1', op: 'read', value: null, call: 1, return: 2, outcome: 'ok' };
  const invalid: readonly [unknown, string][] = [
    [null, 'it is not an object'],
    [{ ...valid, client: 1 }, '"client" must be a string'],
    [{ ...valid, op: 'cas' }, '"op" must be "write" or "read"'],
    [{ ...valid, value: 7 }, '"value" must be a string'],
    [{ ...valid, op: 'write' }, '"value" must be a string'],
    [{ ...valid, call: '1' }, '"call" must be a number of milliseconds'],
    [{ ...valid, outcome: 'fine' }, '"outcome" must be "ok", "unknown" or "refused"'],
    [{ ...valid, return: null }, '"outcome" is "ok", but "return" is null'],
    [{ ...valid, return: '2' }, '"return" must be a number of milliseconds, or null'],
    [{ ...valid, return: 0 }, 'the "return" time 0 is earlier than the "call" time 1'],
  ];
  for (const [value, message] of invalid) {
    test(`is rejected with the error '${message}': ${JSON.stringify(value)}`, () => {
      assert.equal(validateRegisterOperation(value), message);
    });
  }

  test('is accepted if it is valid', () => {
    assert.equal(validateRegisterOperation(valid), null);
    assert.equal(validateRegisterOperation({ ...valid, outcome: 'unknown', return: null }), null);
  });
});

function bruteForceCheck(history: readonly Operation[]): boolean {
  return isLinearizableByBruteForce(history, (current, { op, value, outcome }) => {
    if (op === 'write') return value;
    return outcome === 'unknown' || value === current ? current : undefined;
  });
}

/** The parameters of a small random history. */
interface SmallHistoryOptions {
  readonly maxOperations: number;
  /** The number of different values. Without it, each write has its own value. */
  readonly values?: number;
  /** The probability that an outcome is unknown. */
  readonly unknown: number;
}

/** Generates a few random operations, which may or may not be linearizable. */
function generateSmall(
  random: Random,
  { maxOperations, values, unknown }: SmallHistoryOptions,
): Operation[] {
  let written = 0;
  const drawn = times(2 + random.below(maxOperations - 1), (index) => {
    const isWrite = random.chance(0.5);
    const call = random.below(8);
    const end = random.chance(isWrite ? unknown : 0.15) ? '?' : call + random.below(6);
    const common = `c${index} ${call}..${end} ${isWrite ? 'write' : 'read'}`;
    if (isWrite) written += 1;
    if (isWrite) return `${common} v${values === undefined ? written : random.below(values)}`;
    const n = random.below(values === undefined ? 4 : values + 1);
    return `${common} ${values === undefined && n === 0 ? '-' : `v${n}`}`;
  });
  return parseHistory(drawn.join('; '));
}

/** Generates a correct history with three values, and alters one read in up to half the cases. */
function generateAlmostCorrect(random: Random): Operation[] {
  const isCorrupted = random.chance(0.5);
  const history = generateCorrect(random, 12 + random.below(6), 2 + random.below(6), 0.25);
  const corruptedIndex = isCorrupted ? random.below(history.length) : null;
  return history.map((operation, index) => {
    const { op, value } = operation;
    if (value === null) return operation;
    const n =
      index === corruptedIndex && op === 'read' ? random.below(3) : Number(value.slice(1)) % 3;
    return { ...operation, value: `v${n}` };
  });
}

/**
 * Builds a history that forces a search. Both values of each pair are read concurrently, and then
 * both again, so one of the two must be written twice. This is repeated three times, which is
 * impossible with only four unknown writes of each value, but no shortcut shows which of the two to
 * use.
 */
function buildHardHistory(pairs: number, firstWrites: number): Operation[] {
  const writes = times(pairs, (n) => [
    ...times(firstWrites, () => `w 0..? write a${n}`),
    ...times(4, () => `w 0..? write b${n}`),
  ]);
  const reads = times(6 * pairs, (half) => {
    const n = Math.floor(half / 2) % pairs;
    const call = 1 + 2 * half;
    return ['a', 'b'].map((name) => `r ${call}..${call + 1} read ${name}${n}`);
  });
  return parseHistory([...writes, ...reads].flat().join('; '));
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Generates the history of a correct register. All written values are distinct. */
function generateCorrect(
  random: Random,
  count: number,
  clients: number,
  unknown = 0.1,
): Operation[] {
  let current: string | null = null;
  return drawTimes(random, count, clients, unknown).map((common, at): Operation => {
    const isKnown = common.outcome === 'ok';
    if (!random.chance(0.4)) return { ...common, op: 'read', value: isKnown ? current : null };
    if (isKnown || random.chance(0.5)) current = `v${at}`;
    return { ...common, op: 'write', value: `v${at}` };
  });
}

/**
 * Returns pairs of a read and a value that it cannot have seen: one that was overwritten before the
 * read began, or whose write began after the read returned.
 */
function findImpossibleReads(history: readonly Operation[]) {
  const writes = history.filter(({ op }) => op === 'write');
  return history.flatMap((read) => {
    const { op, outcome, call } = read;
    if (op !== 'read' || outcome !== 'ok' || read.return === null) return [];
    const future = writes.filter((write) => write.call > (read.return ?? Infinity));
    const before = writes.filter(
      (operation) => operation.return !== null && operation.return < call,
    );
    const overwritten = before.filter((operation) =>
      before.some((other) => other.call > (operation.return ?? 0)),
    );
    return [...future, ...overwritten].map(({ value }) => ({ read, value }));
  });
}
