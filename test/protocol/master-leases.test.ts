/** Tests the suspend-aware lease clock, and leases when one server's clock runs too fast. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { SuspendAwareClock } from '../../src/helpers/suspend-aware-clock.ts';
import { BASIC_SERVER_BUGS } from '../../src/simulator/bugs/layers.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { MasterReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';

suite('SuspendAwareClock', () => {
  /** Builds a `SuspendAwareClock` on a monotonic and a wall clock that the test controls. */
  function twoClocks() {
    const times = { nowMs: 1_000, wallMs: 1_700_000_000_000 };
    const clock = new SuspendAwareClock({
      now: () => times.nowMs,
      wallNow: () => times.wallMs,
    });
    const startedMs = clock.now();
    const advance = (byNowMs: number, byWallMs: number) => {
      times.nowMs += byNowMs;
      times.wallMs += byWallMs;
      return Math.round(clock.now() - startedMs);
    };
    return { hands: times, clock, startedMs, passes: advance };
  }

  test('advances if either the monotonic clock or the wall clock does', () => {
    const { passes } = twoClocks();
    assert.equal(passes(100, 100), 100);
    assert.equal(passes(0, 5_000), 5_100, 'the machine has slept');
    assert.equal(passes(50, 0), 5_150, 'the wall clock was held');
    assert.equal(passes(10, 10), 5_160);
  });

  test('never goes backwards, and still counts a suspend after the wall clock is set back', () => {
    const { passes } = twoClocks();
    assert.equal(passes(50, -2_500), 50);
    assert.equal(passes(50, 50), 100);
    assert.ok(Math.abs(passes(0, 8_000) - 8_100) <= 2);
  });

  test('undercounts suspended time by the amount that the wall clock was set back', () => {
    const { passes } = twoClocks();
    assert.equal(passes(0, 8_000 - 2_500), 5_500);
  });

  test('does not mistake the coarse steps of a wall clock for a suspend', () => {
    const { hands, clock, startedMs } = twoClocks();
    for (let tick = 0; tick < 10_000; tick += 1) {
      hands.nowMs += 0.3;
      hands.wallMs = 1_700_000_000_000 + Math.floor(hands.nowMs - 1_000);
      clock.now();
    }
    assert.ok(Math.abs(clock.now() - startedMs - 3_000) <= 2);
  });
});

test('servers with correct clocks protect a lease from a server with a fast clock', () => {
  const uids = ['A', 'B', 'C'];
  const countRunsWithTwoMasters = (replicaClass: ReplicaClass) =>
    Array.from({ length: 10 }, (_, index) => index + 1).filter((seed) => {
      const violations: number[] = [];
      const world = new World({
        uids,
        seed,
        replicaClass,
        clockRates: { A: 1, B: 1, C: 2 },
        trace: () => {},
        wrong: (invariant) => violations.push(invariant),
      });
      for (const uid of ['A', 'B']) world.machine(uid).start();
      world.runUntil(3_000);
      world.machine('C').start();
      world.runUntil(8_000 + 61 * seed);
      const master = uids.find((uid) => world.machine(uid).replica?.isMaster) ?? '';
      const others = uids.filter((uid) => uid !== master);
      world.network.setCuts(
        others.flatMap((uid): [Uid, Uid][] => [
          [uid, master],
          [master, uid],
        ]),
      );
      world.runUntil(world.nowMs + 15_000);
      return violations.includes(8);
    }).length;
  const broken = BASIC_SERVER_BUGS.find(({ name }) => name === 'promises-to-anybody');
  assert.equal(countRunsWithTwoMasters(MasterReplica), 0);
  assert.ok(countRunsWithTwoMasters(broken?.replicaClass ?? MasterReplica) > 0);
});
