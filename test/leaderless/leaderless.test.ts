/** Tests EPaxos: execution order, conflict tracking, status and command-line options. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { decodeDatagram, encodeDatagram } from '../../src/beyond/datagrams.ts';
import { Places } from '../../src/beyond/leaderless/interference.ts';
import { Done, Order } from '../../src/beyond/leaderless/order.ts';
import { LeaderlessReplica } from '../../src/beyond/leaderless/replicas.ts';
import { readServerOptions } from '../../src/beyond/shell/server-options.ts';
import type { StatusReply } from '../../src/beyond/store/messages.ts';
import { Invariants } from '../../src/learn/checker/invariants/checker.ts';
import { drawLeaderlessSchedule } from '../../src/learn/simulation/leaderless-schedule.ts';
import { run } from '../../src/learn/simulation/run.ts';
import { sayStatus } from '../../src/programs/client/words.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { skipOnWindows } from '../support/platform.ts';
import { OneReplica } from '../support/replica-harness.ts';

const SECONDS = 20;
const REQUEST_ID = '0123456789abcdef-1-1';

test('the checker reports no EPaxos violation if one server is missing from the trace', () => {
  const events: TraceEvent[] = [];
  const schedule = drawLeaderlessSchedule(1, 3, SECONDS);
  run(schedule, { leases: false, leaderless: true }, (event) => events.push(event));
  const { uids } = schedule;
  const some = new Invariants(uids, ['A', 'B']);
  for (const event of events) if (event.server !== 'C') assert.equal(some.observe(event), null);
  assert.notDeepEqual(events, []);
});

suite('The EPaxos execution order', () => {
  const after = (...numbers: number[]) => ({ after: numbers, isMoment: false });

  test('holds a command until its dependencies are chosen', () => {
    const order = new Order(() => false);
    assert.deepEqual(order.add(4, after(2)), []);
    assert.deepEqual(order.add(7, after(4)), []);
    assert.deepEqual(order.add(2, after()), [[2], [4], [7]]);
  });

  test('executes a dependency cycle by instance number, with barriers last', () => {
    const links = [
      [1, { after: [3], isMoment: true }],
      [2, after(1)],
      [3, after(2)],
    ] as const;
    for (const first of [0, 1, 2]) {
      const order = new Order(() => false);
      const inTurn = [...links.slice(first), ...links.slice(0, first)];
      const circles = inTurn.map(([number, placed]) => order.add(number, placed));
      assert.deepEqual(circles, [[], [], [[2, 3, 1]]]);
    }
  });

  for (const [what, afterOf] of [
    ['for one dependency', () => 1],
    ['in a chain', (number: number) => number - 1],
  ] as const) {
    const options = skipOnWindows('Windows counts CPU time in steps of about 16 ms');
    test(`takes linear time if commands wait ${what}`, options, () => {
      const worked = (commands: number) => {
        const order = new Order(() => false);
        const began = process.cpuUsage(); // CPU time, so that other processes do not matter
        for (let number = 2; number <= commands; number += 1) {
          assert.deepEqual(order.add(number, after(afterOf(number))), []);
        }
        assert.equal(order.add(1, after()).length, commands);
        const { user, system } = process.cpuUsage(began);
        return user + system;
      };
      // The short run is repeated, so that both measurements are long and include garbage
      // collection.
      const leastOf = (commands: number, runs: number) => {
        const total = () =>
          Array.from({ length: runs }, () => worked(commands)).reduce((a, b) => a + b);
        return Math.min(...Array.from({ length: 3 }, total));
      };
      assert.ok(leastOf(16_000, 1) < 12 * leastOf(500, 32)); // quadratic time would give 32
    });
  }

  test('does not wait for a dependency that was executed before a restart', () => {
    const order = new Order((number) => number === 1);
    assert.deepEqual(order.add(2, after(1)), [[2]]);
  });

  test('stores executed instances as a prefix per server plus exceptions', () => {
    const done = new Done(3);
    for (const number of [1, 4, 10, 3]) done.add(number);
    assert.deepEqual(done.piece, [[4, -1, 3], [10]]);
    assert.deepEqual(
      [1, 2, 7, 10].map((number) => done.has(number)),
      [true, false, false, true],
    );
    done.include([[7, 2, 0], []]);
    assert.deepEqual(done.piece, [[10, 2, 3], []]);
  });
});

suite('The EPaxos conflict index', () => {
  const set = (key: string, id = 'A-00000000-1') => ({ update: `set ${key} 1`, id });
  const moment = { read: null, id: 'A-00000000-2' };

  test('makes a command depend on the open and the last executed ones on its key', () => {
    const places = new Places();
    assert.equal(places.carryOut(1, set('a')), 1);
    assert.equal(places.carryOut(2, set('a')), 2);
    assert.equal(places.carryOut(3, set('b')), 1);
    places.open(4, set('a'));
    assert.deepEqual(places.before(['key a']), [2, 4]);
    places.close(4);
    assert.deepEqual(places.before(['key a', 'key b', 'key c']), [2, 3]);
  });

  test('makes later commands depend on a barrier, and keeps versions increasing', () => {
    const places = new Places();
    places.carryOut(1, set('a'));
    places.open(2, moment);
    assert.deepEqual(places.before(['key b']), [2]);
    places.close(2);
    places.carryOut(2, moment);
    assert.deepEqual(places.before(['key a', 'key b']), [2, 2]);
    assert.equal(places.carryOut(3, set('b')), 2);
  });
});

test('an EPaxos server reports its status even before its first snapshot', () => {
  const server = new OneReplica(LeaderlessReplica, ['A']);
  server.replica.start();
  server.replica.submit('set color blue');
  server.wait(5);
  server.replica.receiveFromClient('a client', { type: 'status', requestId: REQUEST_ID });
  const [reply] = server.replies;
  assert.ok(reply);
  const decoded = decodeDatagram(encodeDatagram(0, reply), ['A']);
  assert.ok('message' in decoded, 'rejected' in decoded ? decoded.rejected : '');
  const said = sayStatus('A', decoded.message as StatusReply);
  assert.match(said, /instance {2}1 is the latest\n {2}state {5}1 key, digest/);
  assert.doesNotMatch(said, /nothing yet|log/);
});

test('--leaderless rejects options that need a leader or another kind of state', () => {
  const flags = ['--master', '--store', '--members', '--rejoin', '--keep-links=5', '--prefer=B'];
  for (const flag of flags) {
    const [name = ''] = flag.split('=');
    const refused = new RegExp(`^--leaderless cannot be used with ${name}: a leaderless `);
    const read = () => readServerOptions(['A', '--leaderless', ...flag.split('=')]);
    assert.throws(read, { message: refused });
  }
  assert.equal(readServerOptions(['A', '--leaderless', '--http', '8001']).hasJournal, true);
});
