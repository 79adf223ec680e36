/** The terminal of a server without a quorum names the missing servers once, then stays quiet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RETRANSMIT_INTERVAL_MS } from '../../src/resolution-strategy.ts';
import { replicaClassForKind } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { Kind } from '../../src/store/modes.ts';
import { describeKind } from '../../src/store/modes.ts';
import { NO_COLOURS } from '../../src/trace/line.ts';
import { RetransmissionFilter } from '../../src/trace/retransmissions.ts';
import { evaluateConstant } from '../support/sources.ts';

/** By this time, a retransmission has made the terminal report the missing quorum. */
const NOTICED_AFTER_MS =
  evaluateConstant('src/trace/retransmissions.ts', 'NO_QUORUM_AFTER_MS') +
  2 * RETRANSMIT_INTERVAL_MS;

/** Starts the servers `running` of `names`, each with a terminal, and fires a value at A. */
function simulateCluster(kind: Kind, names: string, running: string, verbose = false) {
  const uids = [...names];
  let lines: string[] = [];
  const options = { uids, verbose, paint: NO_COLOURS, write: (line: string) => lines.push(line) };
  const terminals = new Map(uids.map((uid) => [uid, new RetransmissionFilter(options)]));
  const world = new World({
    uids,
    seed: 1,
    replicaClass: replicaClassForKind(kind),
    hasJournals: kind.leaderless === true,
    trace: (event) => {
      // A real server does not learn that nothing listens at a port.
      if (event.event !== 'lost') terminals.get(event.server)?.show(event);
    },
    turnEnded: (uid) => terminals.get(uid)?.endTurn(),
    wrong: (_, why) => assert.fail(why),
  });
  for (const uid of running) world.machine(uid).start();
  world.submit('A', 'set key value');
  /** Lets time pass, and returns what all terminals print meanwhile. */
  const wait = (ms: number) => {
    lines = [];
    world.runUntil(world.nowMs + ms);
    return lines.join('\n');
  };
  return { world, wait };
}

for (const kind of [{}, { leases: true }, { leaderless: true }]) {
  test(`a server without a quorum logs its unresponsive peers once (${describeKind(kind)})`, () => {
    const { world, wait } = simulateCluster(kind, 'ABC', 'A');
    assert.equal(wait(5_000).match(/quorum .*no answer from B and C/g)?.length, 1);
    assert.equal(wait(18_000), ''); // with leases, it drops the value after 30 seconds
    world.machine('B').start();
    const after = wait(5_000);
    assert.equal(after.match(/quorum +restored/g)?.length, 1);
    assert.match(after, /★ .*"set key/);
  });
}

test('with three of five servers down, the other two log the outage and then stop logging', () => {
  const { wait } = simulateCluster({}, 'ABCDE', 'AB');
  assert.match(wait(NOTICED_AFTER_MS), /no answer from C, D and E/);
  wait(20_000); // B takes over, and finds that it has no quorum either
  assert.equal(wait(30_000), '');
});

test('a server that loses its quorum a second time logs the loss again', () => {
  const { world, wait } = simulateCluster({}, 'ABC', 'A');
  wait(NOTICED_AFTER_MS);
  world.machine('B').start();
  wait(NOTICED_AFTER_MS);
  world.machine('B').crash('now', false);
  world.submit('A', 'second');
  assert.match(wait(NOTICED_AFTER_MS), /no answer from B and C/);
});

test('a verbose terminal shows every retransmission', () => {
  const { wait } = simulateCluster({}, 'ABC', 'A', true);
  wait(5.5 * RETRANSMIT_INTERVAL_MS);
  assert.equal(wait(10 * RETRANSMIT_INTERVAL_MS).match(/→BC prepare/g)?.length, 10);
});

test('a server without a quorum shows the whole round of the peer that completes one', () => {
  const { world, wait } = simulateCluster({}, 'ABC', 'A');
  wait(3.1 * RETRANSMIT_INTERVAL_MS);
  world.machine('B').start();
  wait(100); // A hears B's sync request, and will not repeat its own prepare for a while
  world.submit('B', 'second');
  const lines = wait(100);
  assert.match(lines, /A ←B +prepare +2\.B/);
  assert.match(lines, /A →B +promise +2\.B/);
});
