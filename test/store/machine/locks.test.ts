/** Tests the store's locks: commands, expiry, fencing tokens, and linearizability checks. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { KeyValue } from '../../../src/store/machine/key-value.ts';
import { MAX_LOCKS } from '../../../src/store/machine/locks.ts';
import {
  findStoreContradiction,
  type StoreOperation,
} from '../../../src/trace/checker/store-history.ts';
import { quickOrLong } from '../../support/extent.ts';

/** Applies each command in the given instance, and checks the answer. */
function assertAnswers(machine: KeyValue, steps: readonly (readonly [number, string, string])[]) {
  for (const [instanceNumber, command, answer] of steps) {
    assert.equal(machine.apply(command, instanceNumber), answer, command);
  }
}

suite('Locks in KeyValue', () => {
  test('can be acquired, and renewed or released only with the right token', () => {
    const machine = new KeyValue();
    const empty = machine.digest;
    assertAnswers(machine, [
      [3, 'lock job alice 5000', 'token 3'],
      [4, 'lock job bob 5000', 'held by alice, token 3'],
      [5, 'lock other bob 5000', 'token 5'],
      [6, 'lock job alice 7000', 'token 3'],
      [7, 'renew job 3 9000', 'ok'],
      [8, 'renew job 2 9000', 'held by alice, token 3'],
      [9, 'unlock job 5', 'held by alice, token 3'],
      [10, 'unlock job 3', 'ok'],
      [11, 'unlock job 3', 'the lock is not held'],
      [12, 'renew job 3 9000', 'the lock is not held'],
      [13, 'lock job bob 5000', 'token 13'],
    ]);
    assert.equal(machine.query('lock job'), 'held by bob, token 13, for 5000 ms since instance 13');
    assertAnswers(machine, [
      [14, 'unlock job 13', 'ok'],
      [15, 'unlock other 5', 'ok'],
    ]);
    assert.equal(machine.query('lock job'), null);
    assert.equal(machine.digest, empty);
  });

  test('expire only if they were not renewed or acquired again in the meantime', () => {
    const machine = new KeyValue();
    assertAnswers(machine, [
      [1, 'lock job alice 5000', 'token 1'],
      [2, 'renew job 1 5000', 'ok'],
      [3, 'expire job 1', 'renewed or taken meanwhile'],
      [4, 'lock job alice 5000', 'token 1'],
      [5, 'expire job 2', 'renewed or taken meanwhile'],
      [6, 'expire job 4', 'ok'],
      [7, 'expire job 4', 'the lock is not held'],
      [8, 'lock job bob 5000', 'token 8'],
      [9, 'expire job 4', 'renewed or taken meanwhile'],
    ]);
    assert.equal(machine.query('lock job')?.startsWith('held by bob, token 8'), true);
    assert.match(`${machine.validateCommand('expire job 8')}`, /^it is none of these/);
  });

  test('fence writes: if-token succeeds only with the current token', () => {
    const machine = new KeyValue();
    assertAnswers(machine, [
      [1, 'set page x if-token job 1', 'the lock is not held'],
      [2, 'lock job alice 5000', 'token 2'],
      [3, 'set page 1 if-token job 2', 'ok'],
      [4, 'set page 2 if-token job 1', 'held by alice, token 2'],
      [5, 'set page 2 if-token other 2', 'the lock is not held'],
      [6, 'delete page if-token job 1', 'held by alice, token 2'],
      [7, 'expire job 2', 'ok'],
      [8, 'set page 2 if-token job 2', 'the lock is not held'],
      [9, 'lock job bob 5000', 'token 9'],
      [10, 'set page 2 if-token job 2', 'held by bob, token 9'],
      [11, 'delete page if-token job 9', 'ok'],
    ]);
  });

  test('cannot be renewed, released or used in the instance that granted them', () => {
    const machine = new KeyValue();
    assertAnswers(machine, [
      [7, 'lock job alice 5000', 'token 7'],
      [7, 'unlock job 7', 'held by alice, token 7'],
      [7, 'renew job 7 5000', 'held by alice, token 7'],
      [7, 'set page x if-token job 7', 'held by alice, token 7'],
      [7, 'lock job bob 5000', 'held by alice, token 7'],
    ]);
  });

  test('are included in snapshots and in the digest', () => {
    const machine = new KeyValue();
    machine.apply('set color blue', 1);
    const before = machine.digest;
    machine.apply('lock job alice 5000', 2);
    machine.apply('lock other bob 5000', 3);
    assert.notEqual(machine.digest, before);
    const pieces = machine.snapshot();
    const { digest } = machine;
    machine.apply('unlock job 2', 4);
    assert.notEqual(machine.digest, digest);
    const restored = new KeyValue();
    for (const piece of pieces) restored.restore(JSON.parse(JSON.stringify(piece)));
    assert.equal(restored.digest, digest);
    assert.equal(restored.apply('lock job carol 5000', 4), 'held by alice, token 2');
    const lock = { lock: 'x', owner: 'a', token: 1, since: 1, forMs: 100 };
    const invalid = [
      { ...lock, token: 0 },
      { ...lock, owner: '' },
      { ...lock, more: 1 },
      { lock: 'x' },
    ];
    for (const piece of [...invalid, { ...lock, lock: 'job' }]) {
      assert.throws(() => restored.restore(piece), /^Error: (invalid store entry|duplicate lock)/);
    }
    assert.equal(restored.digest, digest);
  });

  test('reject a malformed command with an explanation, and change nothing', () => {
    const machine = new KeyValue();
    const { digest } = machine;
    const invalid: readonly [string, RegExp][] = [
      ['lock job alice 0', /^a lock is held for 100 to 86400000 ms$/],
      ['lock job alice 99', /^a lock is held/],
      ['lock job alice 31536000000', /^a lock is held/],
      ['lock job alice 1e3', /^a lock is held/],
      [`lock ${'x'.repeat(65)} alice 5000`, /1 to 64 printable ASCII characters/],
      ['lock "a b" alice 5000', /1 to 64/],
      ['lock job "" 5000', /1 to 64/],
      ['lock job é 5000', /1 to 64/],
      ['lock job alice', /^it must be: lock NAME OWNER MS$/],
      ['renew job x 5000', /^a token is the number/],
      ['renew job 1 50', /^a lock is held/],
      ['unlock job 0', /^a token is the number/],
      ['unlock job -1', /^a token is the number/],
      ['set page x if-token job', /^it must be/],
      ['set page x if-token job x', /^a token is the number/],
      ['delete page if-token "a b" 1', /1 to 64/],
    ];
    for (const [line, why] of invalid) {
      assert.match(`${machine.validateCommand(line)}`, why, line);
      assert.match(machine.apply(line, 1), why);
    }
    assert.equal(machine.digest, digest);
  });

  test('cannot be acquired beyond the maximum number of locks', () => {
    const machine = new KeyValue();
    for (let index = 1; index <= MAX_LOCKS; index += 1)
      machine.apply(`lock l${index} alice 5000`, index);
    assert.equal(machine.apply('lock more alice 5000', 2_000), '1000 locks are held already');
    assert.equal(machine.apply('lock l1 alice 5000', 2_001), 'token 1');
  });
});

type Span = readonly [call: number, end: number | null];

/** Builds an operation of a history. A nonzero `instance` is the one reported in its answer. */
function makeOperation(line: string, answer: string | null, [call, end]: Span, instance = 0) {
  const outcome = end === null ? 'unknown' : 'ok';
  const operation: StoreOperation = { client: 'c', line, answer, call, return: end, outcome };
  return instance === 0 ? operation : { ...operation, instanceNumber: instance };
}

const ACQUIRED = makeOperation('lock job a 500', 'token 3', [1, 2], 3);
const EXPIRED = makeOperation('expire job 3', null, [3, null]);
const HELD = 'held by a, token 3';

const LINEARIZABLE: readonly (readonly StoreOperation[])[] = [
  [ACQUIRED, EXPIRED, makeOperation('lock job b 500', 'token 6', [4, 5], 6)],
  [ACQUIRED, makeOperation('lock job b 500', HELD, [4, 5], 6), EXPIRED],
  [
    ACQUIRED,
    makeOperation('unlock job 3', 'ok', [3, 4]),
    makeOperation('lock job b 500', 'token 6', [5, 6], 6),
  ],
  [
    ACQUIRED,
    makeOperation('unlock job 3', null, [3, null]),
    makeOperation('lock job b 500', 'token 6', [5, 6], 6),
  ],
  [
    ACQUIRED,
    makeOperation('renew job 3 9', 'ok', [3, 4], 5),
    makeOperation('set k v if-token job 3', 'ok', [5, 6]),
  ],
  [
    makeOperation('lock job a 500', null, [1, null]),
    makeOperation('lock job b 500', HELD, [4, 5], 6),
  ],
  [
    makeOperation('lock job b 500', 'token 6', [4, 5], 6),
    makeOperation('set k v if-token job 3', 'held by b, token 6', [6, 7]),
  ],
  [ACQUIRED, EXPIRED, makeOperation('lock job', null, [5, 6])],
  [ACQUIRED, makeOperation('lock other b 500', 'token 4', [3, 4], 4)],
];

const NOT_LINEARIZABLE: readonly (readonly StoreOperation[])[] = [
  // The lock is treated as free, although it has not expired.
  [ACQUIRED, makeOperation('lock job b 500', 'token 6', [4, 5], 6)],
  [ACQUIRED, makeOperation('lock job', null, [4, 5])],
  [ACQUIRED, makeOperation('renew job 3 9', 'the lock is not held', [4, 5])],
  // The expiry refers to the lock before its renewal, so it must have no effect.
  [
    ACQUIRED,
    makeOperation('renew job 3 9', 'ok', [3, 4], 5),
    { ...EXPIRED, call: 5 },
    makeOperation('lock job', null, [6, 7]),
  ],
  // The lock expired only after it was granted again.
  [ACQUIRED, makeOperation('lock job b 500', 'token 6', [4, 5], 6), { ...EXPIRED, call: 6 }],
  // The token is lower than the previous one, or differs from its instance number.
  [ACQUIRED, EXPIRED, makeOperation('lock job b 500', 'token 2', [4, 5], 2)],
  [ACQUIRED, EXPIRED, makeOperation('lock job b 500', 'token 5', [4, 5], 6)],
  // A stale token still works.
  [
    ACQUIRED,
    EXPIRED,
    makeOperation('lock job b 500', 'token 6', [4, 5], 6),
    makeOperation('set k v if-token job 3', 'ok', [6, 7]),
  ],
  [
    ACQUIRED,
    EXPIRED,
    makeOperation('lock job b 500', 'token 6', [4, 5], 6),
    makeOperation('unlock job 3', 'ok', [6, 7]),
  ],
  [
    ACQUIRED,
    makeOperation('unlock job 3', 'ok', [3, 4]),
    makeOperation('unlock job 3', 'ok', [5, 6]),
  ],
];

test('the history checker accepts linearizable lock histories and rejects others', () => {
  for (const history of LINEARIZABLE) assert.equal(findStoreContradiction(history), null);
  for (const history of NOT_LINEARIZABLE) {
    assert.match(
      `${findStoreContradiction(history)}`,
      /^for lock "job", .* is impossible: the state was/,
    );
  }
});

test('the history checker rejects a simulated run if one fencing token is altered', () => {
  let mutants = 0;
  for (let seed = 1; seed <= 30 && mutants < quickOrLong(1, 10); seed += 1) {
    const { violation, storeHistory } = run(generateSchedule(seed, 3, 60, null), {
      leases: seed % 2 === 0,
      store: true,
    });
    assert.equal(violation, null, `seed ${seed}`);
    for (const [index, operation] of storeHistory.entries()) {
      if (operation.outcome !== 'ok' || !operation.line.startsWith('lock ')) continue;
      const token = /^token (\d+)$/.exec(operation.answer ?? '')?.[1];
      // If the client may have had the lock already, with a token that it never got, any is right.
      const mayHaveHadLock = storeHistory.some(
        ({ client, line, outcome }) =>
          client === operation.client && line.startsWith('lock ') && outcome === 'unknown',
      );
      if (token === undefined || mayHaveHadLock) continue;
      const alteredAnswer = operation.answer?.replace(token, `${Number(token) + 1}`) ?? null;
      assert.notEqual(
        findStoreContradiction(storeHistory.with(index, { ...operation, answer: alteredAnswer })),
        null,
        `seed ${seed}: "${alteredAnswer}" passes as the answer to "${operation.line}"`,
      );
      mutants += 1;
    }
  }
  assert.ok(mutants >= quickOrLong(1, 10), `${mutants}`);
});
