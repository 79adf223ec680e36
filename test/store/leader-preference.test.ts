/** Tests that a preferred master leads whenever it can, and blocks no other server otherwise. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { createClientSession } from '../../src/simulator/clients/clients.ts';
import { Random } from '../../src/simulator/world/random.ts';
import { MasterReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import { withPreferredMaster } from '../../src/store/leader-preference.ts';
import { Invariants } from '../../src/trace/checker/invariants/checker.ts';
import { longTest, quickSample } from '../support/extent.ts';
import { assertPreferenceIsSafe, PREFERRED } from '../support/preferred-master.ts';

const UIDS = ['A', 'B', 'C'];
const MINUTE_MS = 60_000;
const MAX_IN_FLIGHT_MS = 50;

/** Starts three servers that prefer B, and records the sequence of masters. */
function startWorld(seed: number, onHandover = () => {}) {
  const masters: Uid[] = [];
  /** The servers that ran for master, in order. */
  const candidates: Uid[] = [];
  const invariants = new Invariants(UIDS);
  const world: World = new World({
    uids: UIDS,
    replicaClass: withPreferredMaster(MasterReplica, PREFERRED),
    seed,
    trace: (event) => {
      assert.equal(invariants.observe(event), null);
      if (event.event === 'timer' && event.why?.includes('--prefer')) onHandover();
      if (event.event !== 'lease') return;
      if (event.what === 'wanted') candidates.push(event.server);
      if (event.what !== 'ours') return;
      if (masters.at(-1) !== event.server) masters.push(event.server);
    },
    wrong: (_invariant, why) => assert.fail(why),
  });
  for (const uid of UIDS) world.machine(uid).start();
  return { world, masters, candidates };
}

const SEEDS = [1, 2, 3];

suite('The preferred master', () => {
  test('becomes master within 30 s, and stays master', () => {
    let runsWithOtherFirstMaster = 0;
    for (const seed of quickSample(SEEDS, 4)) {
      const { world, masters } = startWorld(seed);
      world.runUntil(MINUTE_MS / 2);
      assert.equal(masters.at(-1), PREFERRED);
      if (masters[0] !== PREFERRED) runsWithOtherFirstMaster += 1;
      const changes = masters.length;
      world.runUntil(5 * MINUTE_MS);
      assert.equal(masters.length, changes);
    }
    assert.ok(runsWithOtherFirstMaster > 0, 'another server has handed the lease over');
  });

  test('is replaced when it is down, and becomes master again when it is back', () => {
    for (const seed of quickSample(SEEDS, 4)) {
      const { world, masters } = startWorld(seed);
      world.runUntil(MINUTE_MS / 2);
      world.machine(PREFERRED).crash('now', false);
      world.runUntil(MINUTE_MS);
      assert.notEqual(masters.at(-1), PREFERRED);
      const changes = masters.length;
      world.runUntil(3 * MINUTE_MS);
      assert.equal(masters.length, changes, 'no server hands its lease to one that is down');
      world.machine(PREFERRED).start();
      world.runUntil(4 * MINUTE_MS);
      assert.equal(masters.at(-1), PREFERRED);
    }
  });

  test('is not handed the lease while it is down, even if it has only just crashed', () => {
    let handovers = 0;
    for (const seed of quickSample(SEEDS, 4)) {
      const random = new Random(seed, 'lives of the preferred');
      const { world } = startWorld(seed, () => {
        handovers += 1;
        // Its last message may still be in flight for a few milliseconds.
        assert.ok(world.nowMs - crashedAtMs <= MAX_IN_FLIGHT_MS);
      });
      let crashedAtMs = Number.POSITIVE_INFINITY;
      for (let run = 0; run < 30; run += 1) {
        crashedAtMs = Number.POSITIVE_INFINITY;
        if (run > 0) world.machine(PREFERRED).start();
        world.runUntil(world.nowMs + random.between(0, MINUTE_MS / 2));
        world.machine(PREFERRED).crash('now', false);
        crashedAtMs = world.nowMs;
        world.runUntil(world.nowMs + random.between(0, MINUTE_MS / 2));
      }
    }
    assert.ok(handovers > 20, `${handovers}`);
  });

  test('releases its lease when it stops, and does not stand for election again', () => {
    for (const seed of quickSample(SEEDS, 4)) {
      const { world, masters, candidates } = startWorld(seed);
      world.runUntil(MINUTE_MS / 2);
      assert.equal(masters.at(-1), PREFERRED);
      world.machine(PREFERRED).shutDown();
      const before = candidates.length;
      world.runUntil(MINUTE_MS / 2 + 1_000);
      assert.deepEqual(
        candidates.slice(before).filter((uid) => uid === PREFERRED),
        [],
      );
      assert.notEqual(masters.at(-1), PREFERRED);
    }
  });

  test('takes the lease back after a transfer, whose refusal names --prefer', () => {
    const refusals: string[] = [];
    for (const seed of quickSample(SEEDS, 4)) {
      const { world, masters } = startWorld(seed);
      world.runUntil(MINUTE_MS);
      createClientSession(world, 'c1').inquire(
        { type: 'transfer', to: 'C' },
        { server: PREFERRED, timeoutMs: MINUTE_MS, mayMove: true },
        (result) => {
          if (result.outcome !== 'answered') refusals.push(result.lastWord);
        },
      );
      world.runUntil(2 * MINUTE_MS);
      assert.deepEqual(masters.slice(-2), ['C', PREFERRED]);
    }
    assert.notEqual(refusals.length, 0);
    for (const why of refusals) assert.match(why, /--prefer/);
  });

  longTest('is offered the lease less and less often if it can send but not receive', () => {
    const { world, masters } = startWorld(1);
    world.network.setCuts(UIDS.map((uid): [Uid, Uid] => [uid, PREFERRED]));
    world.runUntil(60 * MINUTE_MS);
    assert.ok(!masters.includes(PREFERRED));
    assert.ok(masters.length < 25, `${masters.length} changes in an hour`);
  });
});

for (const isStore of [false, true]) {
  const kind = isStore ? 'store' : 'single-value';
  test(`causes no invariant violation in a simulated ${kind} cluster`, () => {
    assertPreferenceIsSafe(isStore, 1);
  });
}
