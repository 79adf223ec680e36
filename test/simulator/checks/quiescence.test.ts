/** The simulator notices a cluster of any kind that does not go quiet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Environment } from '../../../src/environment.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import { findBug } from '../../../src/simulator/bugs/all.ts';
import { run, type Variant } from '../../../src/simulator/run.ts';
import { generateScheduleFor } from '../../../src/simulator/schedules/generate-schedule.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { describeKind } from '../../../src/store/modes.ts';

const NOT_QUIET = /still runs rounds or writes to disk/;

/** Returns the same replica, but it also saves its state every 16 seconds. */
function withPeriodicSaves(Base: ReplicaClass): ReplicaClass {
  return class Restless extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      super(uid, uids, environment);
      this.#saveLater();
    }

    #saveLater(): void {
      this.environment.clock.after(16_000, () => {
        this.save();
        this.#saveLater();
      });
    }
  };
}

const VARIANTS: readonly Variant[] = [
  { leases: false },
  { leases: true },
  { leases: false, store: true },
  { leases: false, members: true },
  { leases: false, leaderless: true },
];

for (const variant of VARIANTS) {
  test(`the simulator detects disk writes in an idle cluster: ${describeKind(variant)}`, () => {
    const schedule = { ...generateScheduleFor(variant, 1, 3, 20, []), actions: [] };
    const { violation } = run(schedule, { ...variant, broken: withPeriodicSaves });
    assert.match(violation?.why ?? '', NOT_QUIET);
  });
}

test('the simulator detects a bug that starts endless rounds after a proposer is cut off', () => {
  const generated = generateSchedule(1, 3, 60, []);
  const actions = [
    { atMs: 1_000, do: 'spoil', uid: 'A', asItLeads: true, how: 'cut off' },
    { atMs: 2_000, do: 'submit', to: 'A', value: 'v' },
  ] as const;
  const schedule = { ...generated, actions };
  const broken = findBug('empty-rounds');
  assert.ok(broken);
  assert.match(run(schedule, broken).violation?.why ?? '', NOT_QUIET);
  assert.equal(run(schedule, { leases: false }).violation, null);
});

test('the simulator waits for the renewal with which a trailing follower catches up', () => {
  // In this run, B is cut off for good, and the last polls of A and C all pick B.
  const variant = { leases: true };
  assert.equal(run(generateScheduleFor(variant, 912_017, 3, 60, null), variant).violation, null);
});

test('the simulator detects followers that learn no decision by themselves', () => {
  const broken = (Base: ReplicaClass): ReplicaClass =>
    class Deaf extends Base {
      override receive(from: Uid, message: PeerMessage): void {
        const isFollower = !this.isMaster && this.master !== null;
        if (message.type !== 'accepted' || !isFollower) super.receive(from, message);
      }
    };
  const variant = { leases: true, broken };
  const isDetected = (seed: number) =>
    run(generateScheduleFor(variant, seed, 3, 60, null), variant).violation?.why.includes(
      'not converged',
    );
  assert.ok(Array.from({ length: 40 }, (_, index) => index + 1).some(isDetected));
});
