/** Tests the linearizability checker for histories of a key-value store. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../../src/simulator/world/random.ts';
import { KeyValue } from '../../../src/store/machine/key-value.ts';
import { type Checkpoint, UndecidedError } from '../../../src/trace/checker/linearizability.ts';
import { FULL_WORK, SearchBudget } from '../../../src/trace/checker/search-budget.ts';
import {
  findObjectContradiction,
  findStoreContradiction,
  type StoreOperation,
  validateStoreOperation,
} from '../../../src/trace/checker/store-history.ts';
import { quickOrLong } from '../../support/extent.ts';
import {
  drawTimes,
  isLinearizableByBruteForce,
  parseTimedOperations,
} from '../../support/histories.ts';

/** Parses a history such as `c 1..2 add n 3 = 3`: client, times, command, optional answer. */
function parseHistory(text: string): StoreOperation[] {
  return parseTimedOperations(text).map(({ words, ...common }) => {
    const [line = '', answer = null] = words.split(' = ');
    return { ...common, line, answer };
  });
}

const SWAP_MISMATCH = 'it is something else by now';

const LINEARIZABLE: Readonly<Record<string, string>> = {
  'no operations': '',
  'two concurrent adds, in either order':
    'c 1..5 add n 3 = 8; c 1..5 add n 5 = 5; c 6..7 get n = 8',
  'two concurrent swaps that expect the same value, one of which fails':
    `c 1..2 set k a = ok; c 3..6 swap k a b = ${SWAP_MISMATCH}; ` +
    'c 3..6 swap k a c = ok; c 7..8 get k = c',
  'a swap that is possible only because of another one with unknown outcome':
    'c 1..2 set k a = ok; c 3..? swap k a b; c 8..9 swap k b c = ok',
  'a sum that includes only some of the three adds with unknown outcome':
    'c 1..? add n 1; c 1..? add n 2; c 1..? add n 4; c 2..3 add n 8 = 13; c 8..9 get n = 15',
  'a delete that finds nothing, and one that finds a value':
    'c 1..2 delete k = there is no such key; c 3..4 set "k" "a b" = ok; ' +
    'c 5..6 delete k = ok; c 7..8 get k; c 9..10 add k 2 = 2',
  'two successful swaps from one value, if a set restores it between them':
    'c 0..1 set k a = ok; c 2..9 swap k a b = ok; c 2..5 swap k a c = ok; ' +
    'c 2..? set k a; c 6..10 get k = c',
  'independent keys': 'c 1..2 add n 1 = 1; c 1..2 set m x = ok; c 3..4 get n = 1',
};

const NOT_LINEARIZABLE: readonly (readonly [what: string, history: string, explanation: string])[] =
  [
    [
      'an answer that counts a change twice',
      'c 1..2 add n 3 = 3; c 3..4 add n 3 = 9',
      'for key "n", the answer "9" to "add n 3" by c [3..4] is impossible: the state was "3"',
    ],
    [
      'two concurrent swaps from the same value that both succeed',
      'c 1..2 set k a = ok; c 3..6 swap k a b = ok; c 3..7 swap k a c = ok',
      'for key "k", the answer "ok" to "swap k a c" by c [3..7] is impossible: the state was "b"',
    ],
    [
      'a swap that failed although the value matched',
      `c 1..2 set k a = ok; c 3..4 swap k a b = ${SWAP_MISMATCH}`,
      `for key "k", the answer "${SWAP_MISMATCH}" to "swap k a b" by c [3..4] ` +
        'is impossible: the state was "a"',
    ],
    [
      'a change with unknown outcome that must have happened twice',
      'c 1..? add n 1; c 2..3 add n 0 = 1; c 4..5 delete n = ok; c 6..7 add n 5 = 6',
      'for key "n", the answer "6" to "add n 5" by c [6..7] is impossible: the state was nothing',
    ],
    [
      'a change with unknown outcome that took effect before its call',
      'c 1..2 add n 5 = 6; c 3..? add n 1',
      'for key "n", the answer "6" to "add n 5" by c [1..2] is impossible: the state was nothing',
    ],
    [
      'a change that was refused, but took effect',
      'c 1..2 refused set k a; c 3..4 delete k = ok',
      'for key "k", the answer "ok" to "delete k" by c [3..4] is impossible: the state was nothing',
    ],
    [
      'a stale read of a key that is used as a read/write register',
      'c 1..2 set k a = ok; c 3..4 set k b = ok; c 5..6 get k = a',
      'for key "k", client c [3..4] was told that "b" is written. ' +
        'After that, client c [5..6] read the older "a"',
    ],
  ];

suite('A store history', () => {
  for (const [title, text] of Object.entries(LINEARIZABLE)) {
    test(`is linearizable with ${title}`, () => {
      assert.equal(findStoreContradiction(parseHistory(text)), null);
      assert.ok(bruteForceCheck(parseHistory(text)));
    });
  }

  for (const [title, text, explanation] of NOT_LINEARIZABLE) {
    test(`is not linearizable with ${title}`, () => {
      assert.equal(findStoreContradiction(parseHistory(text)), explanation);
      assert.ok(!bruteForceCheck(parseHistory(text)));
    });
  }

  test('is judged linearizable exactly if a brute-force search finds a valid order', () => {
    const random = new Random('small histories of a store');
    const verdicts = { accepted: 0, rejected: 0 };
    for (let n = 0; n < quickOrLong(200, 1_000); n += 1) {
      const correct = generateCorrect(
        random,
        4 + random.below(5),
        1 + random.below(4),
        ['k'],
        0.25,
      );
      const history = random.chance(0.5) ? correct : mutate(random, correct);
      const isLinearizable = bruteForceCheck(history);
      assert.equal(
        findStoreContradiction(history) === null,
        isLinearizable,
        JSON.stringify(history),
      );
      verdicts[isLinearizable ? 'accepted' : 'rejected'] += 1;
    }
    assert.ok(
      Math.min(verdicts.accepted, verdicts.rejected) > quickOrLong(40, 200),
      JSON.stringify(verdicts),
    );
  });

  test('is linearizable if it comes from a correct store with up to 12 clients', () => {
    for (let seed = 1; seed <= quickOrLong(12, 60); seed += 1) {
      const random = new Random('real store', seed);
      const history = generateCorrect(random, 400, 1 + (seed % 12), ['k', 'l', 'm', 'n'], 0.04);
      assert.equal(findStoreContradiction(history), null, `seed ${seed}`);
    }
  });

  test('of one sequential client is not linearizable if one answer is altered', () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const random = new Random('mutated store', seed);
      const history = generateCorrect(random, 60, 1, ['k', 'l'], 0);
      const index = random.below(history.length);
      const mutated = history.map((operation, position) => {
        return position === index ? { ...operation, answer: `${operation.answer}?` } : operation;
      });
      assert.notEqual(findStoreContradiction(mutated), null, `seed ${seed}`);
    }
  });
});

suite('A store operation read from a history file', () => {
  const [valid] = parseHistory('c 1..2 swap k a b = ok');
  const invalid: readonly [unknown, string][] = [
    [null, 'it is not an object'],
    [{ ...valid, client: 1 }, '"client" must be a string'],
    ...['size', 'keys a', 'swap k a', 'add n x', 'set k "a', '', 7].map(
      (line): [unknown, string] => [
        { ...valid, line },
        '"line" must be a get, set, delete, swap or add of one key, or a lock operation',
      ],
    ),
    [{ ...valid, answer: 7 }, '"answer" must be a string or null'],
    [{ ...valid, call: '1' }, '"call" must be a number of milliseconds'],
  ];
  for (const [value, message] of invalid) {
    test(`is rejected with the error '${message}': ${JSON.stringify(value)}`, () => {
      assert.equal(validateStoreOperation(value), message);
    });
  }

  test('is accepted if it is valid', () => {
    assert.equal(validateStoreOperation(valid), null);
    assert.equal(validateStoreOperation(parseHistory('c 1..? get "a key"')[0]), null);
  });
});

/** Checks linearizability by brute force, trying every order on a real `KeyValue`. */
function bruteForceCheck(history: readonly StoreOperation[]): boolean {
  return isLinearizableByBruteForce(history, (state, { line, answer, outcome }) => {
    const store = new KeyValue();
    for (const piece of JSON.parse(state ?? '[]')) store.restore(piece);
    const expected = execute(store, line, 1);
    if (outcome === 'ok' && expected !== answer) return undefined;
    return JSON.stringify([...store.snapshot()]);
  });
}

function execute(store: KeyValue, line: string, instanceNumber: number): string | null {
  return line.startsWith('get') ? store.query(line) : store.apply(line, instanceNumber);
}

/** Generates the history of a correct store. */
function generateCorrect(
  random: Random,
  count: number,
  clients: number,
  keys: readonly string[],
  unknown: number,
): StoreOperation[] {
  const store = new KeyValue();
  return drawTimes(random, count, clients, unknown).map((common, position) => {
    const line = generateCommand(random, random.pick(keys));
    const isKnown = common.outcome === 'ok';
    const answer = isKnown || random.chance(0.5) ? execute(store, line, position + 1) : null;
    return { ...common, line, answer: isKnown ? answer : null };
  });
}

function generateCommand(random: Random, key: string): string {
  const first = random.below(4);
  const second = random.below(4);
  switch (random.below(6)) {
    case 0:
      return `set ${key} ${first}`;
    case 1:
      return `delete ${key}`;
    case 2:
    case 3:
      return `swap ${key} ${first} ${second}`;
    case 4:
      return `add ${key} ${first}`;
    default:
      return `get ${key}`;
  }
}

/** Copies one operation's answer to another, or swaps the times of two operations. */
function mutate(random: Random, history: readonly StoreOperation[]): StoreOperation[] {
  const mutated = [...history];
  const first = random.below(history.length);
  const second = random.below(history.length);
  const a = mutated[first];
  const b = mutated[second];
  if (a === undefined || b === undefined) return mutated;
  if (random.chance(0.5)) mutated[first] = { ...a, answer: b.answer };
  else {
    const { call, outcome } = a;
    mutated[first] = { ...a, call: b.call, return: b.return, outcome: b.outcome };
    mutated[second] = { ...b, call, return: a.return, outcome };
  }
  return mutated;
}

test('a verdict identifies a client as the story or the output of the servers does', () => {
  const lostSum = parseHistory('c 1..2 add n 1 = 1; c 6043..6050 add n 1 = 1');
  assert.match(findStoreContradiction(lostSum, 'story') ?? '', / by c is impossible/);
  const lostWrite = parseHistory('c 1..2 set k a = ok; c 6043..6050 get k = b');
  assert.match(
    findStoreContradiction(lostWrite, 'servers') ?? '',
    / by a client \[00:06\.043\.\.00:06\.050\] is impossible/,
  );
});

suite('findStoreContradiction, when its budget runs out,', () => {
  const repeat = (make: (n: number) => string) => Array.from({ length: 8 }, (_, n) => make(n + 1));
  const hardKey = [...repeat((n) => `c 1..? add n ${n}`), 'c 2..3 get n = 36'];
  const hardLock = [
    ...repeat((n) => `c 1..? lock a o${n} 1000; c 1..? unlock a ${n}`),
    'c 2..3 unlock a 1 = the lock is not held; c 4..5 lock a = held by nobody, token 9',
  ];
  const { spend } = SearchBudget.prototype;
  /** Checks a history in which each key or lock can afford 100 units of work. */
  const check = (...operations: string[]) => {
    SearchBudget.prototype.spend = function (work) {
      spend.call(this, (work * FULL_WORK) / 100);
    };
    try {
      return findStoreContradiction(parseHistory(operations.join('; ')));
    } finally {
      SearchBudget.prototype.spend = spend;
    }
  };

  test('names the undecided keys and locks', () => {
    assert.throws(() => check(...hardKey, ...hardLock), /history of key "n" and lock "a" is/);
  });

  test('still reports the contradiction of another key or lock', () => {
    assert.match(`${check(...hardKey, 'c 4..5 get k = x')}`, /^for key "k"/);
    assert.match(`${check(...hardKey, ...hardLock, 'c 6..7 unlock b 1 = ok')}`, /^for lock "b"/);
  });
});

test('findStoreContradiction finds a stale read after 12 unanswered additions of a story', () => {
  const additions = Array.from({ length: 12 }, (_, n) => `c 1..? add n ${n + 1}`);
  const history = parseHistory([...additions, 'c 2..3 get n = 78; c 4..5 get n = 66'].join('; '));
  assert.match(`${findStoreContradiction(history, 'story')}`, /the answer "66" .* is impossible/);
});

test('findObjectContradiction counts the comparisons of orders that lead to the same state', () => {
  // Both histories have the same number of configurations, but only equal sums are compared.
  const check = (amountOf: (n: number) => number) => {
    const amounts = Array.from({ length: 10 }, (_, n) => amountOf(n));
    const additions = amounts.map((amount, n) => `c 1..? add n${' '.repeat(n)} ${amount}`);
    const history = parseHistory([...additions, 'c 2..3 get n = 9999'].join('; '));
    return findObjectContradiction('key "n"', history, 'file', new SearchBudget(300_000));
  };
  assert.match(`${check((n) => 2 ** n)}`, /is impossible/);
  assert.throws(() => check(() => 1), UndecidedError);
});

test('findObjectContradiction keeps a checkpoint only if it has tried every order', () => {
  const history = parseHistory('c 1..? add n 1; c 2..3 set n 10 = ok');
  const countCheckpoints = (work: number) => {
    const checkpoints: Checkpoint[] = [];
    const budget = new SearchBudget(work);
    assert.equal(findObjectContradiction('key "n"', history, 'file', budget, checkpoints), null);
    return checkpoints.length;
  };
  assert.deepEqual([FULL_WORK, 0].map(countCheckpoints), [1, 0]);
});

test('findObjectContradiction works in linear time on a counter with unanswered additions', () => {
  for (const amounts of [[1], [1, -1, 7]]) {
    const history: StoreOperation[] = [];
    for (let n = 1; n <= 2_000; n += 1) {
      const [client, call] = [`c${n}`, 10 * n];
      const line = `add n ${amounts[n % amounts.length]}`;
      history.push(
        { client, call, return: null, outcome: 'unknown', line, answer: null },
        { client, call, return: call + 15, outcome: 'ok', line: 'add n 1', answer: `${n}` },
      );
    }
    // The budget gets nothing back, and an incomplete search could not prove the contradiction.
    const check = () => findObjectContradiction('n', history, 'file', new SearchBudget(2e7, 0));
    assert.equal(check(), null);
    history.push(...parseHistory('c 30000..30001 get n = text'));
    assert.match(check() ?? '', /the answer "text" to "get n" .* is impossible/);
  }
});

test('findStoreContradiction agrees with brute force on additions of both signs', () => {
  const random = new Random(1, 'additions');
  for (let run = 0; run < 2_000; run += 1) {
    const number = () => random.below(5) - 2;
    const unknown = () =>
      random.pick([`add n ${number()}`, `add n ${number()}`, `swap n ${number()} 2`, 'delete n']);
    const answered = () =>
      random.pick([
        `add n 1 = ${number()}`,
        `get n = ${number()}`,
        'set n 1 = ok',
        'delete n = ok',
        `swap n ${number()} 0 = ${random.pick(['ok', SWAP_MISMATCH])}`,
      ]);
    const text = Array.from({ length: 6 }, (_, index) => {
      const call = random.below(6);
      return index < 4 ? `c ${call}..? ${unknown()}` : `c ${call}..${call + 2} ${answered()}`;
    }).join('; ');
    const history = parseHistory(text);
    assert.equal(findStoreContradiction(history) === null, bruteForceCheck(history), text);
  }
});
