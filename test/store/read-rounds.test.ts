/** Tests which round a master's read waits for, and when a master does not poll at all. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MAX_WAITING } from '../../src/helpers/waiting-links.ts';
import { REQUEST_EXPIRY_MS } from '../../src/layers/clients/requests.ts';
import { HOLDER_WINDOW_MS, RENEW_AFTER_MS } from '../../src/master-strategy.ts';
import { SmallMasterStoreReplica } from '../../src/simulator/world/replicas.ts';
import { REPEAT_POLL_AFTER_MS } from '../../src/store/read-rounds.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { readServerOptions } from '../support/server-options.ts';

/** The store A, once it is master. The test plays B, C and the clients. */
class Master extends ReplicaHarness {
  constructor(hasLeaseReads = false) {
    super(SmallMasterStoreReplica, ['A', 'B', 'C'], null, { hasLeaseReads });
    this.replica.start();
    this.wait(0);
    const promise = { lastAcceptedId: null, lastAcceptedValue: null };
    this.replica.receive('B', { ...this.lastSent('prepare'), ...promise, type: 'promise' });
    this.choose();
    assert.ok(this.replica.isMaster);
  }

  /** Makes B accept the latest proposal. */
  choose(): this {
    this.replica.receive('B', { ...this.lastSent('accept'), type: 'accepted' });
    return this;
  }

  /** Receives the reads with these numbers in one turn of the event loop. */
  read(...numbers: number[]): this {
    for (const number of numbers) {
      const requestId = `0123456789abcdef-1-${number}`;
      const query = { type: 'query', requestId, query: 'get color', isLocal: false } as const;
      this.replica.receiveFromClient(`${number}`, query);
    }
    this.wait(0);
    return this;
  }

  /** Receives a report for a poll, by default for the latest. */
  report(from: string, { linksAhead = 0, question = this.polls.at(-1) ?? '' } = {}): this {
    const instanceNumber = this.replica.instanceNumber + linksAhead;
    this.replica.receive(from, { type: 'extent', instanceNumber, question });
    this.wait(0);
    return this;
  }

  /** The id in each `extent_request` so far. */
  get polls(): string[] {
    return this.sent.flatMap((sent) => (sent.type === 'extent_request' ? sent.question : []));
  }

  /** Each reply so far, like `1 found`: the number of its read, and its type. */
  get outcomes(): string[] {
    return this.replies.map(({ type }, index) => `${this.repliedTo[index]} ${type}`);
  }
}

suite('ReadRounds', () => {
  test('answers reads that arrive together with one poll, once a quorum has reported', () => {
    const master = new Master().read(1, 2, 3);
    assert.deepEqual(master.outcomes, []);
    master.report('B');
    assert.deepEqual(master.outcomes, ['1 found', '2 found', '3 found']);
    assert.equal(master.polls.length, 1);
  });

  test('makes reads that arrive during a round wait for the next one', () => {
    const master = new Master().read(1).read(2).read(3);
    const [question = ''] = master.polls;
    master.report('B', { question }).report('C', { question });
    assert.deepEqual(master.outcomes, ['1 found']);
    master.report('C');
    assert.deepEqual(master.outcomes, ['1 found', '2 found', '3 found']);
    assert.equal(master.polls.length, 2);
  });

  test('does not answer while its peers are ahead, although its lease seems valid', () => {
    const master = new Master().read(1);
    master.report('B', { linksAhead: 2 }).report('C', { linksAhead: 2 });
    assert.ok(master.replica.isMaster);
    assert.deepEqual(master.outcomes, []);
  });

  test('does not wait for a vote that only a minority has', () => {
    const master = new Master().read(1).report('B', { linksAhead: 1 }).report('C');
    assert.deepEqual(master.outcomes, ['1 found']);
  });

  test('repeats an overdue poll once, however many reads and retries arrive', () => {
    const master = new Master().read(1).read(1, 2);
    const [question] = master.polls;
    master.wait(REPEAT_POLL_AFTER_MS);
    assert.deepEqual(master.polls, [question]);
    master.read(1, 2, 3).report('B');
    assert.deepEqual(master.polls.slice(0, -1), [question, question]);
    assert.deepEqual(master.outcomes, ['1 found']);
  });

  test('refuses the reads of a round during which its lease has ended', () => {
    const master = new Master().read(1);
    master.wait(HOLDER_WINDOW_MS);
    assert.deepEqual(master.report('B').outcomes, ['1 refused']);
  });

  test('limits the reads of both rounds together, and drops abandoned ones to make room', () => {
    const others = Array.from({ length: MAX_WAITING }, (_, index) => index + 2);
    const master = new Master().read(1).read(...others);
    assert.deepEqual(master.outcomes, [`${MAX_WAITING + 1} refused`]);
    while (master.nowMs <= REQUEST_EXPIRY_MS) {
      master.wait(RENEW_AFTER_MS);
      master.choose();
    }
    assert.deepEqual(master.read(1e6).report('B').outcomes.slice(1), ['1000000 found']);
  });

  test('answers from memory with lease reads', () => {
    const master = new Master(true).read(1);
    assert.deepEqual([master.outcomes, master.polls], [['1 found'], []]);
  });
});

test('--lease-reads is off by default, and requires a master, in every mode', () => {
  for (const mode of [[], ['--store'], ['--members']]) {
    const parse = (...flags: string[]) => readServerOptions(['A', ...mode, ...flags]);
    assert.equal(parse('--master').hasLeaseReads, false);
    assert.equal(parse('--heartbeats', '--lease-reads').hasLeaseReads, true);
    assert.throws(() => parse('--lease-reads'), /--lease-reads requires --master/);
  }
});
