/** Tests the linearizability checker for histories of a single register. */
import assert from 'node:assert/strict';
import { performance } from 'node:perf_hooks';
import { suite, test } from 'node:test';
import { Undecided } from '../../src/learn/checker/linearizability.ts';
import {
  findContradiction,
  type Operation,
  wrongInOperation,
} from '../../src/learn/checker/register-history.ts';
import { Random } from '../../src/learn/simulation/random.ts';
import { askedIn, canBeOrdered, drawTimes } from '../support/hand-made-history.ts';

/** Parses a history such as `c1 1..2 write x; c2 3..4 read x`. `read -` finds no value. */
function historyIn(text: string): Operation[] {
  return askedIn(text).map(({ words, ...asked }) => {
    const [op, value = '-'] = words.split(' ');
    return { ...asked, op: op === 'write' ? op : 'read', value: value === '-' ? null : value };
  });
}

const RIGHT: Readonly<Record<string, string>> = {
  'nothing at all': '',
  'a read before any write': 'c1 1..2 read -; c1 3..4 write x',
  'a read of what was written': 'c1 1..2 write x; c2 3..4 read x',
  'a read of a value that is being written': 'c1 1..9 write x; c2 3..4 read x',
  'a read of what is not yet written': 'c1 1..9 write x; c2 3..4 read -',
  'two writes at once, in either order': 'c1 1..5 write x; c2 1..5 write y; c1 6..7 read x',
  'reads that see a write between two others':
    'c1 1..2 write x; c2 3..8 write y; c1 4..5 read x; c3 6..7 read y',
  'an unknown write that never happened': 'c1 1..? write x; c2 5..6 read -',
  'an unknown write that happens late': 'c1 1..? write x; c2 2..3 write y; c2 8..9 read x',
  'a read without an answer': 'c1 1..2 write x; c2 3..? read -',
  'a write between two others that no read sees':
    'c1 1..2 write x; c2 1..9 write y; c1 3..4 read x',
  'a value that is written twice':
    'c1 1..2 write x; c2 3..4 write y; c3 5..6 read y; c1 7..8 write x; c3 9..10 read x',
  'a value that returns after another one that existed for no time':
    'c1 1..2 write x; c2 3..9 write y; c3 3..9 read y; c1 4..5 write x; c4 6..7 read x',
  'a value that is written twice with unknown outcome, and must have existed twice':
    'c1 1..? write x; c2 1..? write x; c3 2..3 read x; c4 4..5 write y; c3 6..7 read x',
  'a value that can only return for no time, because the other one was written again later':
    'c1 1..? write x; c2 1..4 write y; c3 3..5 read x; c4 7..7 read y; ' +
    'c1 8..? write x; c5 8..13 read x; c2 7..10 write y; c4 14..18 read y',
  'an end at the next call': 'c1 1..2 write x; c2 2..3 read -',
};

const WRONG: readonly (readonly [what: string, history: string, explanation: string])[] = [
  [
    'a stale read',
    'c1 1..2 write v7; c1 10..11.5 write v9; c2 12..13.5 read v7',
    'the read of "v7" by c2 [12..13.5] cannot come after the write of "v9" by c1 [10..11.5]: ' +
      'the register held "v7" at the latest with the write of "v7" by c1 [1..2]',
  ],
  [
    'a lost write',
    'c1 1..2 write x; c2 3..4 read -',
    'the read of nothing by c2 [3..4] cannot come after the write of "x" by c1 [1..2]: ' +
      'the register held nothing at first',
  ],
  [
    'a value out of thin air',
    'c1 1..2 write x; c2 3..4 read y',
    'the read of "y" by c2 [3..4] is impossible: nobody wrote "y"',
  ],
  [
    'a value from the future',
    'c2 1..2 read x; c1 3..4 write x',
    'the read of "x" by c2 [1..2] cannot come before the write of "x" by c1 [3..4]',
  ],
  [
    'two reads in opposite order',
    'c1 1..9 write x; c2 1..9 write y; c3 2..3 read x; c3 4..5 read y; c4 6..7 read x',
    'the read of "x" by c4 [6..7] cannot come after the read of "y" by c3 [4..5]: ' +
      'the register held "x" at the latest with the read of "x" by c3 [2..3]',
  ],
  [
    'an unknown write that one read sees, and a later one does not',
    'c1 1..? write x; c2 2..3 read x; c2 4..5 read -',
    'the read of nothing by c2 [4..5] cannot come after the read of "x" by c2 [2..3]: ' +
      'the register held nothing at first',
  ],
  [
    'a read of a value while another value must have existed from before until after',
    'c1 1..9 write x; c2 1..9 write y; ' +
      'c3 2..3 read x; c4 2..5 read y; c4 6..7 read y; c3 8..9 read x',
    'the read of "x" by c3 [8..9] cannot come after the read of "y" by c4 [2..5]: ' +
      'the register held "x" at the latest with the read of "x" by c3 [2..3], ' +
      'and "y" with the read of "y" by c4 [6..7]',
  ],
  [
    'an unknown write that must have happened twice',
    'c1 1..? write x; c3 2..3 read x; c4 4..5 write y; c3 6..7 read x',
    'the read of "x" by c3 [6..7] cannot come after the write of "y" by c4 [4..5]: ' +
      'the register held "x" at the latest with the read of "x" by c3 [2..3]',
  ],
  [
    'a refused write that a read sees',
    'c1 1..2 refused write x; c2 3..4 read x',
    'the read of "x" by c2 [3..4] is impossible: every write of it was refused',
  ],
];

const SMALL: readonly [string, number, (random: Random) => Operation[]][] = [
  ['different values', 5_000, (random) => drawSmall(random, { most: 6, unknown: 0.15 })],
  ['two values', 5_000, (random) => drawSmall(random, { most: 6, values: 2, unknown: 0.15 })],
  [
    'three values, and outcomes mostly unknown',
    5_000,
    (random) => drawSmall(random, { most: 8, values: 3, unknown: 0.7 }),
  ],
  ['three values, of which most answers are right', 2_500, drawAlmostReal],
];

suite('A register history', () => {
  for (const [what, text] of Object.entries(RIGHT)) {
    test(`is linearizable with ${what}`, () => {
      assert.equal(findContradiction(historyIn(text)), null);
      assert.ok(isOfOneRegister(historyIn(text)));
    });
  }

  for (const [what, text, explanation] of WRONG) {
    test(`is not linearizable with ${what}`, () => {
      assert.equal(findContradiction(historyIn(text)), explanation);
      assert.ok(!isOfOneRegister(historyIn(text)));
    });
  }

  test('gets the same verdict if its operations are shuffled', () => {
    const random = new Random('shuffled histories');
    for (const text of [...Object.values(RIGHT), ...WRONG.map(([, wrong]) => wrong)]) {
      const history = historyIn(text);
      const shuffled = history.toSorted(() => random.next() - 0.5);
      assert.equal(findContradiction(shuffled) === null, isOfOneRegister(history));
    }
  });
});

suite('The linearizability checker for registers', () => {
  for (const [what, count, draw] of SMALL) {
    test(`agrees with a brute-force search: ${what}`, () => {
      const random = new Random('small histories', what);
      const seen = { right: 0, wrong: 0 };
      for (let n = 0; n < count; n += 1) {
        const history = draw(random);
        const isRight = isOfOneRegister(history);
        assert.equal(findContradiction(history) === null, isRight, JSON.stringify(history));
        seen[isRight ? 'right' : 'wrong'] += 1;
      }
      assert.ok(Math.min(seen.right, seen.wrong) > count / 20, JSON.stringify(seen));
    });
  }

  test('accepts histories of a correct register with up to 40 clients', () => {
    for (let seed = 1; seed <= 100; seed += 1) {
      const history = drawReal(new Random('real', seed), 300, 1 + (seed % 40));
      assert.equal(findContradiction(history), null, `seed ${seed}`);
    }
  });

  test('rejects a history if one read sees an overwritten value, or one from the future', () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const random = new Random('mutated', seed);
      const history = drawReal(random, 300, 1 + (seed % 40));
      const { read, value } = random.pick(impossibleIn(history));
      const mutated = history.map((one) => (one === read ? { ...one, value } : one));
      assert.notEqual(findContradiction(mutated), null, `seed ${seed}`);
    }
  });

  test('is fast with many concurrent operations, and with repeated values', () => {
    const random = new Random('quick');
    const many = drawReal(random, 5_000, 50);
    const again = drawReal(random, 200, 6).map((operation) => ({
      ...operation,
      value: operation.value?.slice(0, -1) ?? null,
    }));
    quickly(() => {
      assert.equal(findContradiction(many), null);
      assert.equal(findContradiction(again), null);
    });
  });

  for (const [written, readers] of [
    [11, 11],
    [1_500, 15],
    [1_500, 1_500],
  ] as const) {
    test(`is fast if ${readers} of ${written} values with two unknown writes are read`, () => {
      const writes = times(written, (n) => `w 0..? write v${n}; w 0..? write v${n}`);
      const one = times(readers, (n) => `r ${10 + n}..${10.5 + n} read v${n}`);
      const atOnce = times(readers, (n) => `r 10..${10 + n} read v${n}`);
      const tooOften = times(3, (n) => {
        const [at, then] = [10_000 + 2 * n, 10_001 + 2 * n];
        return `r ${at}..${then} read v0; r ${then}.5..${then}.6 read v1`;
      });
      quickly(() => {
        for (const reads of [one, atOnce]) {
          assert.equal(findContradiction(historyIn([...writes, ...reads].join('; '))), null);
          const wrong = historyIn([...writes, ...reads, ...tooOften].join('; '));
          assert.notEqual(findContradiction(wrong), null);
        }
      });
    });
  }

  test('reaches a verdict if the search space is small enough', () => {
    assert.equal(findContradiction(scarce(6, 5)), null);
    assert.match(findContradiction(scarce(4, 4)) ?? '', /^the read of "[ab]\d" by r /);
  });

  test('throws Undecided promptly if the search space is too large', () => {
    quickly(() => assert.throws(() => findContradiction(scarce(8, 4)), Undecided));
  });
});

suite('An operation read from a file', () => {
  const sound = { client: 'c1', op: 'read', value: null, call: 1, return: 2, outcome: 'ok' };
  const wrong: readonly [unknown, string][] = [
    [null, 'it is not an object'],
    [{ ...sound, client: 1 }, '"client" must be a string'],
    [{ ...sound, op: 'cas' }, '"op" must be "write" or "read"'],
    [{ ...sound, value: 7 }, '"value" must be a string'],
    [{ ...sound, op: 'write' }, '"value" must be a string'],
    [{ ...sound, call: '1' }, '"call" must be a number of milliseconds'],
    [{ ...sound, outcome: 'fine' }, '"outcome" must be "ok", "unknown" or "refused"'],
    [{ ...sound, return: null }, '"outcome" is "ok", but "return" is null'],
    [{ ...sound, return: '2' }, '"return" must be a number of milliseconds, or null'],
    [{ ...sound, return: 0 }, '"return" is earlier than "call"'],
  ];
  for (const [value, sentence] of wrong) {
    test(`is refused: ${sentence} (${JSON.stringify(value)})`, () => {
      assert.equal(wrongInOperation(value), sentence);
    });
  }

  test('is accepted if it is valid', () => {
    assert.equal(wrongInOperation(sound), null);
    assert.equal(wrongInOperation({ ...sound, outcome: 'unknown', return: null }), null);
  });
});

function isOfOneRegister(history: readonly Operation[]): boolean {
  return canBeOrdered(history, (held, { op, value, outcome }) => {
    if (op === 'write') return value;
    return outcome === 'unknown' || value === held ? held : undefined;
  });
}

/** The parameters of a small random history. */
interface Small {
  readonly most: number;
  /** The number of different values. Without it, each write has its own value. */
  readonly values?: number;
  /** The probability that an outcome is unknown. */
  readonly unknown: number;
}

/** Generates a few random operations, which may or may not be linearizable. */
function drawSmall(random: Random, { most, values, unknown }: Small): Operation[] {
  let written = 0;
  const drawn = times(2 + random.below(most - 1), (index) => {
    const isWrite = random.chance(0.5);
    const call = random.below(8);
    const end = random.chance(isWrite ? unknown : 0.15) ? '?' : call + random.below(6);
    const asked = `c${index} ${call}..${end} ${isWrite ? 'write' : 'read'}`;
    if (isWrite) written += 1;
    if (isWrite) return `${asked} v${values === undefined ? written : random.below(values)}`;
    const n = random.below(values === undefined ? 4 : values + 1);
    return `${asked} ${values === undefined && n === 0 ? '-' : `v${n}`}`;
  });
  return historyIn(drawn.join('; '));
}

/** Generates a correct history with three values, and alters one read in up to half the cases. */
function drawAlmostReal(random: Random): Operation[] {
  const isSpoilt = random.chance(0.5);
  const history = drawReal(random, 12 + random.below(6), 2 + random.below(6), 0.25);
  const spoilt = isSpoilt ? random.below(history.length) : null;
  return history.map((operation, index) => {
    const { op, value } = operation;
    if (value === null) return operation;
    const n = index === spoilt && op === 'read' ? random.below(3) : Number(value.slice(1)) % 3;
    return { ...operation, value: `v${n}` };
  });
}

/**
 * Builds a history that forces a search. Both values of each pair are read concurrently, and then
 * both again, so one of the two must be written twice. This is repeated three times, which is
 * impossible with only four unknown writes of each value, but no shortcut shows which of the two to
 * use.
 */
function scarce(pairs: number, firstWrites: number): Operation[] {
  const writes = times(pairs, (n) => [
    ...times(firstWrites, () => `w 0..? write a${n}`),
    ...times(4, () => `w 0..? write b${n}`),
  ]);
  const reads = times(6 * pairs, (half) => {
    const [n, call] = [Math.floor(half / 2) % pairs, 1 + 2 * half];
    return ['a', 'b'].map((name) => `r ${call}..${call + 1} read ${name}${n}`);
  });
  return historyIn([...writes, ...reads].flat().join('; '));
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function quickly(act: () => void): void {
  const startedMs = performance.now();
  act();
  assert.ok(performance.now() - startedMs < 60_000); // without the shortcuts it would take years
}

/** Generates the history of a correct register. All written values are distinct. */
function drawReal(random: Random, count: number, clients: number, unknown = 0.1): Operation[] {
  let held: string | null = null;
  return drawTimes(random, count, clients, unknown).map((asked, at): Operation => {
    const isKnown = asked.outcome === 'ok';
    if (!random.chance(0.4)) return { ...asked, op: 'read', value: isKnown ? held : null };
    if (isKnown || random.chance(0.5)) held = `v${at}`;
    return { ...asked, op: 'write', value: `v${at}` };
  });
}

/**
 * Returns pairs of a read and a value that it cannot have seen: one that was overwritten before the
 * read began, or whose write began after the read returned.
 */
function impossibleIn(history: readonly Operation[]) {
  const writes = history.filter(({ op }) => op === 'write');
  return history.flatMap((read) => {
    const { op, outcome, call, return: end } = read;
    if (op !== 'read' || outcome !== 'ok' || end === null) return [];
    const early = writes.filter((one) => one.call > end);
    const before = writes.filter((one) => one.return !== null && one.return < call);
    const late = before.filter((one) => before.some((other) => other.call > (one.return ?? 0)));
    return [...early, ...late].map(({ value }) => ({ read, value }));
  });
}
