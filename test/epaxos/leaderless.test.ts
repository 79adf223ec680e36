/** Tests EPaxos: execution order, conflict tracking, status and command-line options. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ConflictIndex } from '../../src/epaxos/interference.ts';
import { ExecutedSet, ExecutionOrder } from '../../src/epaxos/order.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { formatStatusReport } from '../../src/programs/client/format.ts';
import { run } from '../../src/simulator/run.ts';
import { generateLeaderlessSchedule } from '../../src/simulator/schedules/leaderless-schedule.ts';
import type { StatusReply } from '../../src/store/messages/messages.ts';
import { decodeDatagram, encodeDatagram } from '../../src/trace/all-datagrams.ts';
import { Invariants } from '../../src/trace/checker/invariants/checker.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { longTest } from '../support/extent.ts';
import { skipOnWindows } from '../support/platform.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { readServerOptions } from '../support/server-options.ts';

const SECONDS = 20;
const REQUEST_ID = '0123456789abcdef-1-1';

longTest('the checker reports no EPaxos violation if one server is missing from the trace', () => {
  const events: TraceEvent[] = [];
  const schedule = generateLeaderlessSchedule(1, 3, SECONDS);
  run(schedule, { leases: false, leaderless: true }, (event) => events.push(event));
  const { uids } = schedule;
  const invariants = new Invariants(uids, ['A', 'B']);
  for (const event of events) {
    if (event.server !== 'C') assert.equal(invariants.observe(event), null);
  }
  assert.notDeepEqual(events, []);
});

suite('The EPaxos execution order', () => {
  const dependsOn = (...numbers: number[]) => ({ after: numbers, isMoment: false });

  test('holds a command until its dependencies are chosen', () => {
    const order = new ExecutionOrder(() => false);
    assert.deepEqual(order.add(4, dependsOn(2)), []);
    assert.deepEqual(order.add(7, dependsOn(4)), []);
    assert.deepEqual(order.add(2, dependsOn()), [[2], [4], [7]]);
  });

  test('executes a dependency cycle by instance number, with barriers last', () => {
    const links = [
      [1, { after: [3], isMoment: true }],
      [2, dependsOn(1)],
      [3, dependsOn(2)],
    ] as const;
    for (const first of [0, 1, 2]) {
      const order = new ExecutionOrder(() => false);
      const rotated = [...links.slice(first), ...links.slice(0, first)];
      const components = rotated.map(([number, node]) => order.add(number, node));
      assert.deepEqual(components, [[], [], [[2, 3, 1]]]);
    }
  });

  for (const [description, dependencyOf] of [
    ['all commands depend on the first one', () => 1],
    ['each command depends on the previous one', (number: number) => number - 1],
  ] as const) {
    const options = skipOnWindows('Windows counts CPU time in steps of about 16 ms');
    longTest(`is computed in linear time if ${description}`, options, () => {
      const measureCpuTime = (commands: number) => {
        const order = new ExecutionOrder(() => false);
        const startUsage = process.cpuUsage(); // CPU time, so that other processes do not matter
        for (let number = 2; number <= commands; number += 1) {
          assert.deepEqual(order.add(number, dependsOn(dependencyOf(number))), []);
        }
        assert.equal(order.add(1, dependsOn()).length, commands);
        const { user, system } = process.cpuUsage(startUsage);
        return user + system;
      };
      // The short run is repeated, so that both measurements are long and include garbage
      // collection.
      const bestCpuTime = (commands: number, runs: number) => {
        const total = () =>
          Array.from({ length: runs }, () => measureCpuTime(commands)).reduce((a, b) => a + b);
        return Math.min(...Array.from({ length: 3 }, total));
      };
      assert.ok(bestCpuTime(16_000, 1) < 12 * bestCpuTime(500, 32)); // quadratic time would give 32
    });
  }

  test('does not wait for a dependency that was executed before a restart', () => {
    const order = new ExecutionOrder((number) => number === 1);
    assert.deepEqual(order.add(2, dependsOn(1)), [[2]]);
  });

  test('stores the executed set as a high-water mark per server, plus numbers above it', () => {
    const executed = new ExecutedSet(3);
    for (const number of [1, 4, 10, 3]) executed.add(number);
    assert.deepEqual(executed.serialized, [[4, -1, 3], [10]]);
    assert.deepEqual(
      [1, 2, 7, 10].map((number) => executed.has(number)),
      [true, false, false, true],
    );
    executed.merge([[7, 2, 0], []]);
    assert.deepEqual(executed.serialized, [[10, 2, 3], []]);
  });
});

suite('The EPaxos conflict index', () => {
  const set = (key: string, id = 'A-00000000-1') => ({ update: `set ${key} 1`, id });
  const barrier = { read: null, id: 'A-00000000-2' };

  test('returns a key’s unexecuted commands and its last executed one as dependencies', () => {
    const index = new ConflictIndex();
    assert.equal(index.recordExecution(1, set('a')), 1);
    assert.equal(index.recordExecution(2, set('a')), 2);
    assert.equal(index.recordExecution(3, set('b')), 1);
    index.addUnexecuted(4, set('a'));
    assert.deepEqual(index.dependenciesFor(['key a']), [2, 4]);
    index.removeUnexecuted(4);
    assert.deepEqual(index.dependenciesFor(['key a', 'key b', 'key c']), [2, 3]);
  });

  test('makes a barrier a dependency of all later commands, and keeps key versions', () => {
    const index = new ConflictIndex();
    index.recordExecution(1, set('a'));
    index.addUnexecuted(2, barrier);
    assert.deepEqual(index.dependenciesFor(['key b']), [2]);
    index.removeUnexecuted(2);
    index.recordExecution(2, barrier);
    assert.deepEqual(index.dependenciesFor(['key a', 'key b']), [2, 2]);
    assert.equal(index.recordExecution(3, set('b')), 2);
  });
});

test('an EPaxos server reports its status even before its first snapshot', () => {
  const server = new ReplicaHarness(LeaderlessReplica, ['A']);
  server.replica.start();
  server.replica.submit('set color blue');
  server.wait(5);
  server.replica.receiveFromClient('a client', { type: 'status', requestId: REQUEST_ID });
  const [reply] = server.replies;
  assert.ok(reply);
  const decoded = decodeDatagram(encodeDatagram(0, reply), ['A']);
  assert.ok('message' in decoded, 'rejected' in decoded ? decoded.rejected : '');
  const statusText = formatStatusReport('A', decoded.message as StatusReply);
  assert.match(statusText, /instance {2}1 is the latest\n {2}state {5}1 key, digest/);
  assert.doesNotMatch(statusText, /nothing yet|log/);
});

test('--leaderless cannot be combined with --master, --store, --members and the like', () => {
  const flags = ['--master', '--store', '--members', '--rejoin', '--keep-links=5', '--prefer=B'];
  for (const flag of flags) {
    const [name = ''] = flag.split('=');
    const expectedError = new RegExp(`^--leaderless cannot be used with ${name}: a leaderless `);
    const read = () => readServerOptions(['A', '--leaderless', ...flag.split('=')]);
    assert.throws(read, { message: expectedError });
  }
  assert.equal(readServerOptions(['A', '--leaderless', '--http', '8001']).hasJournal, true);
});
