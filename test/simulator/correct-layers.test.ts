/** Tests that the simulator passes layers that copy links, or drop or delay received messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Accept, PeerMessage } from '../../src/messages.ts';
import { run, type Variant } from '../../src/simulator/run.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { replicaClassForKind } from '../../src/simulator/world/replicas.ts';
import { describeKind } from '../../src/store/modes.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { withCopyingLayers } from '../support/copying-layer.ts';

/** Runs a seed, and asserts no violation. Returns the events, without the names of the layers. */
function eventsOf(variant: Variant, seed: number): string[] {
  const events: string[] = [];
  const record = (event: TraceEvent) => events.push(JSON.stringify({ ...event, layers: null }));
  const { violation } = run(generateScheduleFor(variant, seed, 3, 20), variant, record);
  assert.equal(violation, null);
  return events;
}

// No journals: a journal writes a copy again, so it is rewritten at other times.
const KINDS: readonly Variant[] = [
  { leases: false },
  { leases: true },
  { leases: true, heartbeats: true },
  { leases: false, store: true, journal: false },
  { leases: true, store: true, journal: false },
  { leases: false, leaderless: true, thrifty: true, journal: false },
];

for (const kind of KINDS) {
  test(`a layer that passes a copy at every hook changes no event: ${describeKind(kind)}`, () => {
    const Replica = class extends replicaClassForKind(kind) {};
    const variant = { ...kind, broken: () => Replica };
    const expected = eventsOf(variant, 2);
    const events = withCopyingLayers(Replica, () => eventsOf(variant, 2));
    const index = expected.findIndex((event, index) => event !== events[index]);
    assert.equal(events[index], expected[index]);
  });
}

// The events differ here, because a server saves at once if the chain has a copy of the members.
test('a layer that passes a copy at every hook breaks no invariant while members change', () => {
  const kind = { leases: false, store: true, members: true };
  const Replica = class extends replicaClassForKind(kind) {};
  withCopyingLayers(Replica, () => eventsOf({ ...kind, broken: () => Replica }, 1));
});

const Dropping = (Base: ReplicaClass) =>
  class extends Base {
    override receive(from: Uid, message: PeerMessage) {
      if (from === this.uid || this.environment.random() >= 0.1) super.receive(from, message);
    }
  };

const Delaying = (Base: ReplicaClass) =>
  class extends Base {
    override receive(from: Uid, message: PeerMessage) {
      if (from === this.uid || this.uid !== 'C') return super.receive(from, message);
      this.environment.clock.after(50, () => super.receive(from, message));
    }
  };

// A layer that never stops dropping can fail invariant 10 with other seeds, because faults go on.
for (const [what, broken] of Object.entries({ drops: Dropping, delays: Delaying })) {
  test(`a layer that ${what} messages in receive breaks no invariant`, () => {
    for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]) {
      const schedule = generateScheduleFor({}, seed, 3, 60);
      assert.equal(run(schedule, { leases: false, broken }).violation, null, `seed ${seed}`);
    }
  });
}

test('a vote that a layer delays in receiveAccept does harm', () => {
  const broken = (Base: ReplicaClass) =>
    class extends Base {
      protected override receiveAccept(from: Uid, message: Accept) {
        if (from === this.uid) return super.receiveAccept(from, message);
        this.environment.clock.after(50, () => super.receiveAccept(from, message));
      }
    };
  const variant = { leases: false, broken, checksOnlyHarm: true };
  const isHarmed = (seed: number) =>
    run(generateScheduleFor({}, seed, 3, 60), variant).violation?.isHarm === true;
  assert.ok([1, 2, 3, 4, 5, 6, 7, 8, 9, 10].some(isHarmed));
});
