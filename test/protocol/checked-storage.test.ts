/** Tests that a replica with its own I/O saves only what it can load again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientLink } from '../../src/chain.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

/** Starts a replica with a layer that keeps `data`. */
function startKeeping(data: unknown) {
  class Keeping extends ReplicatedValue {
    data = data;

    protected override get kept(): unknown {
      return this.data;
    }

    override save(): void {
      super.save();
    }
  }
  const server = new ReplicaHarness(Keeping, ['A']);
  server.replica.start();
  return { server, replica: server.replica as Keeping };
}

test('save fails, and names the field, if JSON would change a part of `kept`', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const [data, problem] of [
    [{ seen: new Map() }, /kept\.seen is an instance of Map/],
    [Object.freeze({ rows: [{ at: new Date(0) }] }), /kept\.rows\.0\.at is an instance of Date/],
    [{ best: Infinity }, /kept\.best is Infinity/],
    [[undefined], /kept\.0 is undefined/],
    [{ toJSON: () => 1 }, /kept\.toJSON is a function/],
    [cycle, /kept has a cycle/],
  ] as const) {
    const { server, replica } = startKeeping(data);
    assert.throws(() => replica.save(), problem);
    assert.equal(server.saved, null);
  }
});

for (const [kind, save] of Object.entries({
  'saves something else': () => {},
  'saves too late': function (this: object) {
    queueMicrotask(() => Reflect.get(ReplicatedValue.prototype, 'save').call(this));
  },
})) {
  test(`a replica sends no vote if a layer has a method \`save\` that ${kind}`, () => {
    const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
    server.replica.start();
    Object.assign(server.replica, { save });
    const prepare = { instanceNumber: 1, proposalId: { number: 2, uid: 'B' } };
    const before = server.sent.length;
    assert.throws(
      () => server.replica.receive('B', { type: 'prepare', ...prepare }),
      /a layer has a method `save`/,
    );
    assert.equal(server.sent.length, before);
  });
}

test('save freezes `kept`, so that no mutation can go unsaved', () => {
  const seen = ['a'];
  startKeeping({ seen, unset: undefined }).replica.save();
  assert.throws(() => seen.push('b'), TypeError);
});

test('save does not read the parts of `kept` that it has saved before', () => {
  let reads = 0;
  const old = Object.defineProperty({}, 'n', { enumerable: true, get: () => (reads += 1) });
  const { replica } = startKeeping({ log: ['first', old] });
  replica.save();
  replica.data = { log: [old, 'new'] };
  replica.save();
  assert.equal(reads, 1);
});

test('save limits the depth of `kept`, also if it grows by one level at a time', () => {
  const { replica } = startKeeping(null);
  assert.throws(() => {
    for (let depth = 1; depth <= 101; depth += 1) {
      replica.data = [replica.data];
      replica.save();
    }
  }, /more than 100 levels/);
});

test('a replica saves no invalid link, although its environment checks nothing', () => {
  class Stamping extends PlainReplica {
    protected override enqueue(link: ClientLink): void {
      super.enqueue(Object.assign({ stamp: 1 }, link));
    }
  }
  const server = new ReplicaHarness(Stamping, ['A']);
  server.replica.start();
  assert.throws(() => server.replica.submit('hello'), /unknown field "stamp" in acceptedValue/);
  new ReplicaHarness(PlainReplica, ['A'], server.saved).replica.start();
});

test('a replica refuses names that it could not load, and a name that is listed twice', () => {
  assert.throws(() => new ReplicaHarness(PlainReplica, ['N0']), /invalid server name "N0"/);
  assert.throws(() => new ReplicaHarness(PlainReplica, ['A', 'b']), /invalid server name "b"/);
  assert.throws(() => new ReplicaHarness(PlainReplica, ['A', 'B', 'A']), /A is listed twice/);
  const { environment } = new ReplicaHarness(PlainReplica, ['A']);
  assert.throws(() => new PlainReplica('B', ['A'], environment).start(), /not in its own list/);
});

test('submit refuses a value that could not be loaded, and the replica goes on', () => {
  const { replica, decisions } = new ReplicaHarness(PlainReplica, ['A']);
  replica.start();
  for (const value of ['hello', 'x'.repeat(40_000), '\ud800']) replica.submit(value);
  assert.equal(replica.chain.currentValue, 'hello');
  assert.equal(decisions.filter((event) => 'what' in event && event.what === 'refused').length, 2);
});

const PREPARE = {
  type: 'prepare',
  instanceNumber: 1,
  proposalId: { number: 2, uid: 'B' },
} as const;

test('a replica promises nothing if storage.save is async', () => {
  const { replica, environment, sent } = new ReplicaHarness(ReplicatedValue, ['A', 'B']);
  environment.storage.save = async () => {};
  replica.start();
  assert.throws(() => replica.receive('B', PREPARE), /storage\.save has returned a promise/);
  assert.deepEqual(sent, []);
});

test('a replica whose save has failed does not answer a retransmission from its memory', () => {
  const server = new ReplicaHarness(ReplicatedValue, ['A', 'B']);
  server.replica.start();
  server.isDiskFull = true;
  assert.throws(() => server.replica.receive('B', PREPARE), /no space left/);
  assert.throws(() => server.replica.receive('B', PREPARE), /no space left/);
  assert.deepEqual(server.sent, []);
});

test('a replica counts no vote of a sender that is not in its cluster', () => {
  const { replica } = new ReplicaHarness(ReplicatedValue, ['A', 'B', 'C']);
  replica.start();
  const proposalValue = { update: 'hello', id: 'B-00000000-1' };
  for (const from of ['B', '127.0.0.1:4002']) {
    replica.receive(from, { ...PREPARE, type: 'accepted', proposalValue });
  }
  assert.equal(replica.instanceNumber, 1);
});
