/**
 * Tests each invariant of the checker with hand-built runs that satisfy it and runs that violate
 * it.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../../src/chain.ts';
import { UNTOUCHED } from '../../../src/composable-paxos.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { chainOf } from '../../../src/store/messages/links.ts';
import { INVARIANTS } from '../../../src/trace/checker/invariants/all.ts';
import { Invariants, type Violation } from '../../../src/trace/checker/invariants/checker.ts';
import type { EnvironmentEvent, EventOf, TraceEvent } from '../../../src/trace/events.ts';
import { ResumeTracker } from '../../../src/trace/fold.ts';
import { RecentMap } from '../../../src/trace/recent.ts';
import { longTest } from '../../support/extent.ts';
import {
  id,
  LEASE_LAYERS,
  lease,
  TraceBuilder,
  UIDS,
  update,
} from '../../support/trace-builder.ts';

const X = update('x', 'A', 1);
const Y = update('y', 'B', 1);
const Z = update('z', 'A', 2);
const MORE = update('more', 'A', 3);

function collectViolations(
  events: readonly TraceEvent[],
  invariants = new Invariants(UIDS),
): Violation[] {
  return events.flatMap((event) => invariants.observe(event) ?? []);
}

/** Defines a test that this run satisfies all invariants. */
function testNoViolation(title: string, run: () => TraceBuilder): void {
  test(title, () => assert.deepEqual(collectViolations(run().events), []));
}

/** Defines a test that this run violates only `invariant`, and only at its last event. */
function testViolation(
  invariant: number,
  title: string,
  expectedMessage: RegExp,
  buildRun: () => TraceBuilder,
): void {
  const { name, sentence } = INVARIANTS[invariant - 1] as (typeof INVARIANTS)[number];
  test(`invariant ${invariant} (${name}) is violated by ${title}`, () => {
    const run = buildRun();
    const violations = collectViolations(run.events, new Invariants(run.uids));
    assert.deepEqual(
      violations.map((violation) => [violation.invariant, violation.sentence, violation.event]),
      [[invariant, sentence, run.last]],
      violations.map((violation) => violation.why).join('; '),
    );
    assert.match(violations[0]?.why ?? '', expectedMessage);
  });
}

function started(layers: readonly string[] = []): TraceBuilder {
  return new TraceBuilder().startAll(layers);
}

/** Returns a run in which A has started a round to propose x. */
function preparingX(): TraceBuilder {
  return started().request('A', X).prepare('A', id(2, 'A'));
}

/** A and B have accepted x, and no server knows yet that it is chosen. */
function acceptedX(): TraceBuilder {
  return started()
    .request('A', X)
    .request('B', Y)
    .accept('A', id(2, 'A'), X)
    .accept('B', id(2, 'A'), X);
}

/** x was chosen in instance 1, and these servers have learned it. */
function runWithXChosen(learners = UIDS): TraceBuilder {
  return started().request('A', X).round(id(2, 'A'), X, learners);
}

/** C has missed two links. */
function runWithCBehind(): TraceBuilder {
  return runWithXChosen(['A', 'B']).request('A', Z).round(id(2, 'A'), Z, ['A', 'B']);
}

/** A run with leases in which A holds the first one, for 9,000 ms. */
function runWithMasterA(run = started(LEASE_LAYERS)): TraceBuilder {
  return run.request('A', lease('A')).round(id(2, 'A'), lease('A')).recordLease('A', 'ours', 9_000);
}

test('The invariants are numbered 1 to 14, in order', () => {
  const numbers = INVARIANTS.map(({ number }) => number);
  assert.deepEqual(numbers, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
});

suite('The checker finds no violation in a correct run', () => {
  testNoViolation('whose earlier history was not traced', () => {
    const run = new TraceBuilder();
    const before = { currentValue: 'old', latestUpdateIds: { B: 'B-00000000-9' } };
    const accepted = { promisedId: id(2, 'A'), acceptedId: id(2, 'A'), acceptedValue: X };
    for (const uid of UIDS) run.start(uid, [], { ...before, instanceNumber: 7, ...accepted });
    return run.learn('A', id(2, 'A'), X).catchUp('C', 'A');
  });

  test('in which only some of the servers were traced', () => {
    const run = started().request('B', Y).promise('C', id(2, 'B'));
    run.accept('A', id(2, 'B'), Y).accept('C', id(2, 'B'), Y);
    run.learn('A', id(2, 'B'), Y).learn('C', id(2, 'B'), Y);
    run.catchUp('B', 'C').recordUpdate('B', 'chosen', Y, -1);
    const tracedEvents = run.events.filter(({ server }) => server === 'B');
    assert.deepEqual(collectViolations(tracedEvents, new Invariants(UIDS, ['B'])), []);
  });

  testNoViolation(
    'with a lease that is renewed, handed back, and then goes to another server',
    () => {
      const run = runWithMasterA().request('A', X).wait(4_000).round(id(1, 'A'), X);
      const renewed = lease('A', 2);
      run
        .request('A', renewed)
        .round(id(1, 'A'), renewed)
        .recordLease('A', 'ours', 8_990)
        .wait(7_000);
      // Servers that know that the lease is free need not wait until A knows it, too.
      const handBack = lease('A', 3, null);
      run.request('A', handBack).lead('A', id(1, 'A')).sendAccept('A', id(1, 'A'), handBack);
      for (const uid of UIDS) run.accept(uid, id(1, 'A'), handBack);
      run.learn('B', id(1, 'A'), handBack).learn('C', id(1, 'A'), handBack);
      run.request('B', lease('B')).round(id(2, 'B'), lease('B'), ['B', 'C']);
      return run.recordLease('B', 'ours', 9_000).recordLease('C', 'theirs', 0);
    },
  );
});

suite('Checking accepted and chosen values:', () => {
  testViolation(1, 'a quorum that accepts a second value', /quorum accepted "x".*"y"/, () =>
    acceptedX().accept('C', id(3, 'B'), Y).vote('B', id(3, 'B'), Y),
  );
  testViolation(1, 'a restored vote that completes a quorum for a second value', /quorum/, () => {
    const saved = { promisedId: id(3, 'B'), acceptedId: id(3, 'B'), acceptedValue: Y };
    return acceptedX().accept('C', id(3, 'B'), Y).crash('B').start('B', [], saved);
  });

  testViolation(2, 'counting one acceptor twice for a quorum', /no quorum/, () => {
    const run = started().request('A', X).accept('A', id(2, 'A'), X).accept('A', id(2, 'A'), X);
    return run.recordChosen('B', id(2, 'A'), X);
  });
  testViolation(2, 'a different value with the id of the chosen link', /"x".* was chosen/, () =>
    acceptedX().recordChosen('C', id(2, 'A'), update('y', 'A', 1)),
  );
  testViolation(
    2,
    'a catch-up past an instance in which nothing is chosen',
    /nothing is chosen yet in instance 4/,
    () => {
      const unreached = { instanceNumber: 5, ...EMPTY_CHAIN };
      const message = { type: 'catchup', ...unreached } as const;
      const run = started().record('C', { event: 'receive', from: 'A', seq: 1, message });
      return run.recordAdvance('C', null, unreached);
    },
  );
  testViolation(
    2,
    'a saved state past an instance in which nothing is chosen',
    /nothing is chosen yet in instance 4/,
    () => runWithXChosen().crash('C').start('C', [], { instanceNumber: 5 }),
  );

  testViolation(3, 'choosing a value that was refused', /"x".* was chosen, but no client/, () => {
    const message = { type: 'propose', value: 'x' } as const;
    const run = started().record('A', { event: 'receive', from: null, seq: 0, message });
    run.recordUpdate('A', 'refused', X, 0).accept('A', id(2, 'A'), X);
    return run.vote('B', id(2, 'A'), X);
  });
  testViolation(3, 'a lease that no server requested', /lease.* was chosen, but no client/, () =>
    started(LEASE_LAYERS).accept('A', id(2, 'A'), lease('A')).vote('B', id(2, 'A'), lease('A')),
  );

  test('a quorum chooses a value even if its proposal id was used for another one', () => {
    const run = preparingX().promise('B', id(2, 'A')).sendAccept('A', id(2, 'A'), X);
    run.vote('B', id(2, 'A'), Z).vote('C', id(2, 'A'), Z).recordChosen('B', id(2, 'A'), Z);
    const violations = collectViolations(run.events, new Invariants(run.uids));
    const numbers = violations.map(({ invariant }) => invariant);
    assert.ok(numbers.includes(4) && !numbers.includes(2), `${numbers} are violated`);
  });
  testViolation(4, 'two values under one proposal id', /2\.A is used both for "x".*"z"/, () =>
    preparingX().promise('B', id(2, 'A')).sendAccept('A', id(2, 'A'), X).vote('B', id(2, 'A'), Z),
  );
  testViolation(
    4,
    'a restored state with a second value under one proposal id',
    /2\.A is used both for "x".*"z"/,
    () => {
      const run = preparingX().promise('B', id(2, 'A')).sendAccept('A', id(2, 'A'), X).crash('B');
      return run.start('B', [], { acceptedId: id(2, 'A'), acceptedValue: Z });
    },
  );
  testViolation(
    4,
    'reusing a proposal id after a restart',
    /begun a round with 2\.A before/,
    () => {
      const run = started().prepare('A', id(2, 'A')).crash('A').start('A');
      const promise = { to: 'A', instanceNumber: 1, proposalId: id(2, 'A') };
      return run.record('A', { event: 'promise', ...promise });
    },
  );
});

suite('Checking promises and saves:', () => {
  const promised = () => started().promise('A', id(3, 'B'));
  testViolation(5, 'saving a lower promised id than before', /promise 3\.B.*remembers 2\.C/, () =>
    promised().save('A', { promisedId: id(2, 'C') }),
  );
  testViolation(5, 'a promise forgotten in a crash', /promise 3\.B.*remembers no promise/, () =>
    promised().crash('A').start('A', [], { promisedId: null }),
  );
  testViolation(5, 'an accepted value forgotten in a crash', /from 3\.B to nothing/, () => {
    const run = started().request('B', Y).accept('A', id(3, 'B'), Y).crash('A');
    return run.start('A', [], { acceptedId: null, acceptedValue: null });
  });
  testViolation(5, 'an accepted id above the promised id', /3\.B.* promised id 2\.A/, () =>
    started()
      .promise('A', id(2, 'A'))
      .save('A', { acceptedId: id(3, 'B'), acceptedValue: Y }),
  );
  testViolation(5, 'a promise below an earlier one', /the higher id 3\.B/, () => {
    const promise = { to: 'C', instanceNumber: 1, proposalId: id(2, 'C') };
    return promised().record('A', { event: 'promise', ...promise });
  });

  const lost = stateAfterDiskLoss('B', UIDS);
  testViolation(5, 'a vote by a server that has lost its disk', /before regaining its vote/, () => {
    const run = runWithXChosen()
      .crash('B')
      .start('B', [], lost)
      .save('B', { promisedId: id(2, 'A') });
    const promise = { to: 'A', instanceNumber: 1, proposalId: id(2, 'A') };
    return run.record('B', { event: 'promise', ...promise });
  });
  testViolation(5, 'an accept after a lost disk', /before regaining its vote/, () =>
    started().request('A', X).crash('B').start('B', [], lost).vote('B', id(2, 'A'), X),
  );
  const lostAfterVote = () =>
    runWithXChosen().promise('B', id(2, 'A')).crash('B').start('B', [], lost);
  testViolation(5, 'rejoining in an instance already voted in', /already voted in instance 2/, () =>
    lostAfterVote().save('B', { votesFrom: 2 }),
  );
  testNoViolation('a server that lost its disk may learn now, and vote in later instances', () =>
    lostAfterVote().save('B', { votesFrom: 3 }).recordChosen('B', id(2, 'A'), X),
  );

  testViolation(6, 'a promise sent before it is saved', /promised nothing/, () =>
    started().sendPromise('B', id(2, 'A')),
  );
  testViolation(6, 'an "accepted" sent before it is saved', /accepted nothing/, () =>
    started().request('A', X).promise('B', id(2, 'A')).sendAccepted('B', id(2, 'A'), X),
  );
  testViolation(6, 'a promise that names a value before it is saved', /accepted nothing/, () => {
    const run = started().request('A', X).promise('B', id(3, 'C'));
    const lastAccepted = { lastAcceptedId: id(2, 'A'), lastAcceptedValue: X };
    const promise = { instanceNumber: 1, proposalId: id(3, 'C'), ...lastAccepted };
    const message = { type: 'promise', ...promise } as const;
    return run.record('B', { event: 'send', to: ['C'], seq: 99, message });
  });
  testViolation(6, 'a prepare for an instance not yet saved', /still at instance 1/, () => {
    const message = { type: 'prepare', instanceNumber: 2, proposalId: id(2, 'A') } as const;
    return started().record('A', { event: 'send', to: ['B'], seq: 99, message });
  });
});

suite('Checking instance numbers and chain states:', () => {
  const first = { instanceNumber: 1, ...EMPTY_CHAIN };
  testViolation(7, 'a restart in an earlier instance', /back from instance 2 to 1/, () =>
    runWithXChosen().crash('B').start('B', [], first),
  );
  testViolation(7, 'a save that returns to an earlier instance', /at instance 2.* says 1/, () =>
    runWithXChosen().save('B', first),
  );
  testViolation(7, 'a save that skips a link', /at instance 1.* says 3/, () => {
    const run = runWithCBehind();
    return run.save('C', { ...run.state('A'), uid: 'C' });
  });
  testNoViolation('a server may handle a catch-up after a later one has arrived', () => {
    const run = runWithXChosen(['A', 'B']).deliverCatchUp('C', 'A');
    const earlier = run.state('A');
    run.request('A', Z).round(id(2, 'A'), Z, ['A', 'B']).deliverCatchUp('C', 'A');
    return run.recordAdvance('C', null, earlier);
  });
  testViolation(7, 'skipping to an instance that no catch-up names', /without a catch-up/, () => {
    const run = runWithXChosen(['A', 'B']).deliverCatchUp('C', 'A');
    run.request('A', Z).round(id(2, 'A'), Z, ['A', 'B']);
    return run.recordAdvance('C', null, run.state('A'));
  });
  testViolation(7, 'skipping ahead without a catch-up message', /without a catch-up/, () => {
    const run = runWithXChosen(['A', 'B']);
    return run.recordAdvance('C', null, run.state('A'));
  });
  testViolation(
    7,
    'advancing two instances after applying only one link',
    /skips from instance 1 to 3/,
    () => {
      const run = runWithCBehind().deliverCatchUp('C', 'A');
      return run.recordAdvance('C', Z, run.state('A'));
    },
  );
  testViolation(
    7,
    'an advance that keeps the same instance number',
    /enters instance 2 again/,
    () => runWithXChosen().recordAdvance('A', X),
  );

  function checkAtEnd(run: TraceBuilder, healed = true): Violation | null {
    const invariants = new Invariants(UIDS);
    assert.deepEqual(collectViolations(run.events, invariants), []);
    return invariants.checkAtEnd(healed);
  }

  test('invariant 10 (Healing) is violated by a running server that is behind at the end', () => {
    const violation = checkAtEnd(runWithXChosen(['A', 'B']));
    assert.deepEqual([violation?.invariant, violation?.event], [10, null]);
    assert.match(violation?.why ?? '', /A is at instance 2, and C at instance 1/);
    assert.equal(checkAtEnd(runWithXChosen(['A', 'B']).crash('C')), null);
    assert.equal(
      checkAtEnd(runWithXChosen(['A', 'B']), false),
      null,
      'convergence is not required while faults continue',
    );
  });

  test('invariant 10 (Healing) is violated by different chains at the same instance', () => {
    const run = runWithXChosen().recordAdvance('C', X, {
      ...first,
      instanceNumber: 2,
      currentValue: 'y',
    });
    const invariants = new Invariants(UIDS);
    assert.equal(collectViolations(run.events, invariants).length, 1); // when it happened
    assert.match(invariants.checkAtEnd(true)?.why ?? '', /A and C have different chains/);
  });

  testViolation(
    11,
    'a saved chain that does not match the chosen links',
    /differs from the chosen links/,
    () => {
      const run = acceptedX().learn('B', id(2, 'A'), X);
      run.recordAdvance('A', X, run.state('B'));
      return run.save('A', { ...first, instanceNumber: 2, ...UNTOUCHED });
    },
  );
  testViolation(11, 'a chain in memory that does not match the chosen links', /differs/, () => {
    const chain = { ...EMPTY_CHAIN, currentValue: 'x', latestUpdateIds: { A: 'A-00000001-7' } };
    const run = acceptedX().learn('A', id(2, 'A'), X);
    return run.recordAdvance('B', X, { instanceNumber: 2, ...chain });
  });
  testViolation(11, 'a bit that has flipped on the disk while the server was down', /differs/, () =>
    runWithXChosen().crash('B').start('B', [], { currentValue: 'y' }),
  );
  testViolation(
    11,
    'a catch-up with a mismatched digest',
    /reports digest .* for a chain whose/,
    () => {
      const run = runWithXChosen(['A', 'B']).deliverCatchUp('C', 'A');
      const wrong = { ...run.state('A'), currentValue: 'y' };
      const { digest } = run.recordAdvance('C', null, wrong).events.pop() as EventOf<'advance'>;
      const chain = chainOf(run.state('A'));
      return run.record('C', { event: 'advance', instanceNumber: 2, link: null, chain, digest });
    },
  );

  test('invariant 11 (One state) is violated by divergence even if one server is untraced', () => {
    const run = runWithXChosen(['A', 'C']).deliverCatchUp('B', 'C');
    run.recordAdvance('B', null, { ...run.state('C'), currentValue: 'y' });
    const tracedEvents = run.events.filter(({ server }) => server !== 'C');
    const violations = collectViolations(tracedEvents, new Invariants(UIDS, ['A', 'B']));
    assert.deepEqual(
      violations.map(({ invariant, event }) => [invariant, event]),
      [[11, run.last]],
    );
  });
});

suite('Checking masters:', () => {
  /** The lease has gone from A to B, and only B and C know it. */
  const leaseMovedToB = () =>
    runWithMasterA().request('B', lease('B')).round(id(2, 'B'), lease('B'), ['B', 'C']);
  testViolation(8, 'two servers that both act as master', /A and B both act as master/, () =>
    leaseMovedToB().recordLease('B', 'ours', 9_000),
  );
  const ends: Readonly<Record<string, (run: TraceBuilder) => TraceBuilder>> = {
    'reports the end of the lease': (run) => run.recordLease('A', 'over', 0),
    crashes: (run) => run.crash('A'),
    stops: (run) => run.record('A', { event: 'stop' }),
    fails: (run) => run.record('A', { event: 'fail', why: 'the disk is full' }),
    restarts: (run) => run.start('A', LEASE_LAYERS),
    'lets it expire': (run) => run.wait(9_000),
  };
  for (const [end, buildRun] of Object.entries(ends)) {
    testNoViolation(`a lease ends if its holder ${end}`, () =>
      buildRun(leaseMovedToB()).recordLease('B', 'ours', 9_000),
    );
  }

  testViolation(
    8,
    'an update proposed after the lease expired',
    /A proposes "x".* not master/,
    () =>
      runWithMasterA()
        .request('A', X)
        .wait(9_500)
        .lead('A', id(1, 'A'))
        .sendAccept('A', id(1, 'A'), X),
  );
  const proposesX = () =>
    runWithMasterA().request('A', X).lead('A', id(1, 'A')).sendAccept('A', id(1, 'A'), X);
  testNoViolation('a former master may resend its proposal', () =>
    proposesX().wait(9_500).recordLease('A', 'over', 0).sendAccept('A', id(1, 'A'), X),
  );
  testNoViolation('the update of a master may be completed by another server', () => {
    const run = proposesX().accept('C', id(1, 'A'), X).prepare('B', id(2, 'B'));
    return run.promise('C', id(2, 'B')).lead('B', id(2, 'B'), X).sendAccept('B', id(2, 'B'), X);
  });

  /** A runs with leases and holds the first one. B and C run without. */
  const mixed = () =>
    runWithMasterA(new TraceBuilder().start('A', LEASE_LAYERS).start('B').start('C'));
  testViolation(
    8,
    'an update from a server that runs without leases while another is master',
    /B, which runs without/,
    () => {
      const run = mixed().request('B', Y).prepare('B', id(2, 'B')).promise('C', id(2, 'B'));
      return run.lead('B', id(2, 'B')).sendAccept('B', id(2, 'B'), Y);
    },
  );

  test('a mix of servers with and without leases causes one warning', () => {
    const invariants = new Invariants(UIDS);
    assert.deepEqual(collectViolations(mixed().events, invariants), []);
    assert.equal(invariants.warnings.length, 1);
    assert.match(invariants.warnings[0] ?? '', /^server A runs with .* and server B without: /);
  });

  test('a restart that turns leases on or off is no violation, even without stop events', () => {
    const after = [[], LEASE_LAYERS];
    for (const [before = [], now = []] of [after, after.toReversed()]) {
      const run = started(before)
        .request('A', lease('A'))
        .round(id(2, 'A'), lease('A'))
        .startAll(now);
      const link = now.length > 0 ? lease('B') : Y;
      const invariants = new Invariants(UIDS);
      run.request('B', link).round(id(2, 'B'), link);
      assert.deepEqual(collectViolations(run.events, invariants), []);
      assert.deepEqual(invariants.warnings, []);
    }
  });
});

suite('Checking answers to clients:', () => {
  testViolation(14, 'an update that is answered as chosen twice', /more often than/, () =>
    runWithXChosen()
      .request('A', X)
      .recordUpdate('A', 'chosen', X, -1)
      .recordUpdate('A', 'chosen', X, -1),
  );
  testViolation(14, 'an update that is answered under the wrong id', /not in the chain/, () =>
    runWithXChosen().recordUpdate('A', 'chosen', update('x', 'A', 2), -1),
  );
  testViolation(9, 'a value that is requested once but chosen twice', /more often/, () => {
    const again = update('x', 'A', 2);
    return runWithXChosen().accept('A', id(2, 'A'), again).vote('B', id(2, 'A'), again);
  });
  testViolation(
    9,
    'a request answered with the wrong instance',
    /took effect in instance 1/,
    () => {
      const requestId = '0123456789abcdef-1-1';
      const link = { update: 'x', id: 'A-00000001-1', request: requestId };
      const run = started().request('A', link).round(id(2, 'A'), link);
      for (const instanceNumber of [1, 2]) {
        const message = { type: 'chosen', requestId, instanceNumber } as const;
        run.record('B', { event: 'reply', to: 'a client', seq: 1, message });
      }
      return run;
    },
  );
  testViolation(
    9,
    'a read that is answered with an older value',
    /answered a read .* with null, but the .* "x"/,
    () => {
      const run = runWithXChosen();
      for (const value of ['x', null]) {
        const fields = { requestId: '0123456789abcdef-1-1', instanceNumber: 2, isCurrent: false };
        const message = { type: 'value', value, ...fields } as const;
        run.record('A', { event: 'reply', to: 'a client', seq: 1, message });
      }
      return run;
    },
  );
  testViolation(
    14,
    'a value that is removed from the queue without an answer',
    /0 waiting values, but 1 are unanswered/,
    () => runWithXChosen().request('A', Z).recordUpdate('A', 'chosen', X, -2),
  );
});

suite('Checking proposals:', () => {
  testViolation(12, 'counting a duplicate promise twice', /promises from only 2 of 5/, () => {
    const run = new TraceBuilder(['A', 'B', 'C', 'D', 'E']).startAll().request('A', X);
    run.prepare('A', id(2, 'A')).promise('B', id(2, 'A')).promise('B', id(2, 'A'));
    return run.sendAccept('A', id(2, 'A'), X);
  });
  testViolation(12, 'counting a promise for another round', /promises from only 1 of 3/, () =>
    preparingX().prepare('A', id(3, 'A')).promise('B', id(2, 'A')).sendAccept('A', id(3, 'A'), X),
  );
  testViolation(
    12,
    'proposing under the id of another round',
    /under 3\.A, which is not its current round/,
    () => preparingX().promise('B', id(2, 'A')).sendAccept('A', id(3, 'A'), X),
  );
  testViolation(12, 'continuing a round after a crash', /not its current round/, () =>
    preparingX().promise('B', id(2, 'A')).crash('A').start('A').sendAccept('A', id(2, 'A'), X),
  );

  /** B has accepted x under 2.A, C has accepted z under 3.C, and both have promised 4.A. */
  const twoAccepted = (uids = UIDS) => {
    const run = new TraceBuilder(uids).startAll().request('A', X).request('C', Z);
    run.accept('B', id(2, 'A'), X).accept('C', id(3, 'C'), Z);
    return run.prepare('A', id(4, 'A')).promise('B', id(4, 'A')).promise('C', id(4, 'A'));
  };
  testViolation(
    12,
    'proposing the first reported value instead of the one with the highest id',
    /bound to "z".* under 3\.C/,
    () => twoAccepted(['A', 'B', 'C', 'D', 'E']).sendAccept('A', id(4, 'A'), X),
  );
  testNoViolation('a proposer may ignore a promise that its quorum does not need', () =>
    twoAccepted().sendAccept('A', id(4, 'A'), X),
  );
  testViolation(12, 'proposing a value that no quorum of the promises allows', /bound to "z"/, () =>
    twoAccepted().request('A', MORE).sendAccept('A', id(4, 'A'), MORE),
  );
  testViolation(12, 'counting the promise of a server without a vote', /only 1 of 3/, () => {
    const run = new TraceBuilder(['A', 'B', 'C', 'D']);
    for (const uid of run.uids) run.start(uid, ['Members'], { members: UIDS });
    const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
    const promise = { instanceNumber: 1, proposalId: id(2, 'A'), ...nothingAccepted };
    const message = { type: 'promise', ...promise } as const;
    run.request('A', X).prepare('A', id(2, 'A'));
    run.record('A', { event: 'receive', from: 'D', seq: 99, message });
    return run.sendAccept('A', id(2, 'A'), X);
  });
  testNoViolation('a master may skip phase 1 if it ignored a promise to get its lease', () => {
    const run = started(LEASE_LAYERS).request('B', lease('B')).accept('B', id(2, 'B'), lease('B'));
    run.request('A', lease('A')).round(id(3, 'A'), lease('A'));
    return run.recordLease('A', 'ours', 9_000).lead('A', id(1, 'A'));
  });
  testViolation(12, 'counting a repeated promise twice', /bound to "z"/, () => {
    const run = twoAccepted(['A', 'B', 'C', 'D', 'E']).promise('B', id(4, 'A'));
    return run.sendAccept('A', id(4, 'A'), X);
  });
  testNoViolation('the value with the highest id may be proposed repeatedly', () =>
    twoAccepted().sendAccept('A', id(4, 'A'), Z).sendAccept('A', id(4, 'A'), Z),
  );
  testViolation(12, "ignoring the proposer's own accepted value", /bound to "y"/, () => {
    const run = started().request('B', Y).request('A', X).accept('A', id(2, 'B'), Y);
    return run.prepare('A', id(3, 'A')).promise('C', id(3, 'A')).sendAccept('A', id(3, 'A'), X);
  });
  testViolation(12, 'skipping the prepare phase in a one-server cluster', /current round/, () => {
    const run = new TraceBuilder(['A']).startAll().request('A', X).round(id(2, 'A'), X);
    return run.request('A', Z).vote('A', id(2, 'A'), Z);
  });

  for (const [title, expectedMessage, buildRun] of [
    [
      'while another server is master',
      /A holds the lease/,
      () => runWithMasterA().lead('B', id(1, 'B')),
    ],
    [
      'while nobody is master',
      /nobody holds the lease/,
      () => runWithXChosen().lead('B', id(1, 'B')),
    ],
    [
      'with a lease from before a restart',
      /has not requested since its last start/,
      () => runWithMasterA().crash('A').start('A', LEASE_LAYERS).lead('A', id(1, 'A')),
    ],
    [
      'after promising a higher id',
      /has promised 2\.B in this instance/,
      () => runWithMasterA().promise('A', id(2, 'B')).lead('A', id(1, 'A')),
    ],
  ] as const) {
    testViolation(
      12,
      `using the master’s reserved proposal number ${title}`,
      expectedMessage,
      buildRun,
    );
  }
});

suite('A trace that begins in the middle of a run', () => {
  /** Returns the violations that are found if all traces start at this event index. */
  function violationsWhenResumed(run: TraceBuilder, fromEvent: number): Violation[] {
    const at = run.events[fromEvent - 1]?.at ?? 0;
    const beginnings = UIDS.map((server): TraceEvent => {
      const past = run.events.slice(0, fromEvent).filter((event) => event.server === server);
      const beginning = new ResumeTracker();
      for (const event of past) beginning.observe(event);
      return { at, turn: 0, server, ...(beginning.resumeEvent() as EnvironmentEvent) };
    });
    return collectViolations([...beginnings, ...run.events.slice(fromEvent)]);
  }

  const longRun = () => {
    const run = runWithMasterA()
      .request('A', X)
      .round(id(1, 'A'), X)
      .recordUpdate('A', 'chosen', X, -1);
    run.request('B', lease('B')).wait(20_000).round(id(2, 'B'), lease('B'));
    run.recordLease('B', 'ours', 9_000);
    return run.request('B', Y).round(id(1, 'B'), Y).recordUpdate('B', 'chosen', Y, -1);
  };

  test('causes no false violation, wherever it begins', () => {
    const { events } = longRun();
    for (let from = UIDS.length; from < events.length; from += 1) {
      assert.deepEqual(violationsWhenResumed(longRun(), from), [], `from ${from}`);
    }
  });

  test('is still checked for violations from its first event on', () => {
    const run = longRun();
    const from = run.events.length;
    run.request('B', X).round(id(1, 'B'), update('w', 'B', 7));
    run.prepare('C', id(2, 'C')).sendAccept('C', id(2, 'C'), Z);
    assert.deepEqual(
      violationsWhenResumed(run, from).map(({ invariant }) => invariant),
      [12],
    );
  });

  testViolation(14, 'a wrong answer after a resume event', /its link is not in the chain/, () => {
    const run = runWithXChosen();
    const beginning = new ResumeTracker();
    for (const event of run.events) if (event.server === 'A') beginning.observe(event);
    run.record('A', beginning.resumeEvent() as EnvironmentEvent);
    return run.request('A', Z).recordUpdate('A', 'chosen', Z, -1);
  });
});

suite('The memory limits of the checker', () => {
  longTest('cause no false violation when a server restarts after a long downtime', () => {
    const run = started().crash('C');
    const invariants = new Invariants(UIDS);
    const check = () => {
      for (const event of run.events.splice(0)) assert.equal(invariants.observe(event), null);
    };
    for (let n = 1; n <= 5_200; n += 1) {
      const link = update(`${n}`, 'A', n);
      run
        .request('A', link)
        .round(id(2, 'A'), link, ['A', 'B'])
        .recordUpdate('A', 'chosen', link, -1);
      check();
    }
    const linkOfC = update('mine', 'C', 1);
    run.start('C').catchUp('C', 'A').request('C', linkOfC).round(id(2, 'C'), linkOfC);
    check();
    assert.equal(invariants.checkAtEnd(true), null);
  });

  test('are enforced by RecentMap, which evicts its oldest entry and sets hasEvicted', () => {
    const map = new RecentMap<string, number>(2);
    map.set('a', 1);
    map.set('b', 2);
    map.set('a', 3);
    assert.equal(map.hasEvicted, false);
    map.set('c', 4);
    assert.deepEqual(
      ['a', 'b', 'c'].map((key) => map.get(key)),
      [undefined, 2, 4],
    );
    assert.equal(map.hasEvicted, true);
    map.delete('b');
    assert.equal(map.has('b'), false);
  });
});

test('The checker throws on an event of a server outside the cluster', () => {
  assert.throws(
    () => collectViolations(started().events, new Invariants(['A'])),
    /server B, which is not in the cluster/,
  );
});

suite('Checking batches:', () => {
  const batchLink = { batch: [X, Z], id: 'A-00000001-9' } as Link;
  const requested = () => started().request('A', X).request('A', Z);
  const chosen = () => requested().round(id(2, 'A'), batchLink);
  /** Extends the run so that A and B, a quorum, have accepted `link`. */
  const accepted = (run: TraceBuilder, link: Link) =>
    run.accept('A', id(2, 'A'), link).vote('B', id(2, 'A'), link);

  testNoViolation('a batch of requested commands may be chosen and answered', () =>
    chosen().recordUpdate('A', 'chosen', X, -1).recordUpdate('A', 'chosen', Z, -1),
  );
  testViolation(3, 'a command that no client asked for', /"z".* was chosen, but no client/, () =>
    accepted(started().request('A', X), batchLink),
  );

  for (const batch of [[X, Z, MORE], [X]] as Link[][]) {
    const other = { ...batchLink, batch } as Link;
    const title = `a different batch of size ${batch.length} under the same proposal id`;
    testViolation(4, title, /2\.A is used both for a batch of 2.* and for a batch of/, () => {
      const run = requested().prepare('A', id(2, 'A')).promise('B', id(2, 'A'));
      return run.sendAccept('A', id(2, 'A'), batchLink).sendAccept('A', id(2, 'A'), other);
    });
    testViolation(2, title, /a batch of 2: "x" .*was chosen/, () =>
      requested().round(id(2, 'A'), batchLink, ['A', 'B']).recordChosen('C', id(2, 'A'), other),
    );
  }

  testViolation(14, 'a command that was in an earlier batch', /"z" is chosen a second time/, () => {
    const again = { batch: [MORE, Z], id: 'A-00000001-8' } as Link;
    return accepted(chosen().request('A', MORE), again);
  });
  const requestId = '0123456789abcdef-1-1';
  testViolation(
    9,
    'a request answered with the wrong instance',
    /took effect in instance 1/,
    () => {
      const link = { ...batchLink, batch: [{ ...X, request: requestId }, Z] } as Link;
      const run = requested().round(id(2, 'A'), link);
      for (const instanceNumber of [1, 2]) {
        const message = { type: 'answered', requestId, instanceNumber, answer: 'ok' } as const;
        run.record('B', { event: 'reply', to: 'a client', seq: 1, message });
      }
      return run;
    },
  );
  testViolation(9, 'a request that a store applies twice', /effect for a second time/, () => {
    const applied = { event: 'apply', answers: ['ok'], requests: [requestId] } as const;
    const first = { ...applied, instanceNumber: 1, digest: '01234567' };
    const run = chosen().record('A', first).record('B', first);
    return run.record('A', { ...applied, instanceNumber: 2, digest: '01234568' });
  });

  testViolation(
    11,
    'two servers that report the answers of a batch in different orders',
    /this server reports .*, but another server reported/,
    () => {
      const requests = [null, null];
      const applied = { event: 'apply', instanceNumber: 1, requests, digest: '01234567' } as const;
      const right = { ...applied, answers: ['ok', '1'] };
      const wrong = { ...applied, answers: ['1', 'ok'] };
      return chosen().record('A', right).record('B', right).record('C', wrong);
    },
  );
});
