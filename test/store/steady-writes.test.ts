/** Simulates what only a busy HTTP master does: thrifty accepts, and batches of long values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { MAX_VALUE_BYTES } from '../../src/fields.ts';
import type { Constructor } from '../../src/replicated-value.ts';
import { run, type Variant } from '../../src/simulator/run.ts';
import type { Action, Schedule } from '../../src/simulator/schedules/actions.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { Random } from '../../src/simulator/world/random.ts';
import type { World } from '../../src/simulator/world/world.ts';
import type { OneLearner } from '../../src/store/one-learner.ts';
import { HeartbeatStoreReplica } from '../../src/store/replicas.ts';
import { ThriftyAccepts } from '../../src/store/thrifty-accepts.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { quickOrLong } from '../support/extent.ts';

const KIND = { leases: true, heartbeats: true, store: true };
const OWN_CLIENT = 'f0';
const START_MS = 2_000;

/** What happens right after the master has answered a write for which it asked these followers. */
type Mishap = (world: World, master: Uid, asked: readonly Uid[], random: Random) => void;

function crash(world: World, uid: Uid, random: Random): void {
  world.machine(uid).crash('now', random.chance(0.5));
  world.later(random.powerOfTen(1, 3.5), () => world.machine(uid).start());
}

const MISHAPS: Readonly<Record<string, Mishap>> = {
  'a follower becomes slow': (world, _master, asked, random) => {
    world.machine(random.pick(asked)).saveMs = random.pick([8, 30, 200]);
  },
  'a follower dies': (world, _master, asked, random) => crash(world, random.pick(asked), random),
  'the master dies right after its answer': (world, master, _asked, random) =>
    crash(world, master, random),
};

/** Returns a schedule in which each of the `clients` sends one write after another. */
function scheduleOf(seed: number, clients: readonly string[], writes: number, length: number) {
  const schedule = generateScheduleFor(KIND, seed, seed % 3 === 0 ? 5 : 3, 40, []);
  const options = { server: 'A', timeoutMs: 8_000, mayMove: true };
  const load = clients.flatMap((client) =>
    Array.from({ length: writes }, (_, n): Action => {
      const value = `${client}-${n}`.padEnd(length, 'x');
      const question = n % 10 === 9 ? { type: 'read', isLocal: false } : { type: 'request', value };
      return { atMs: START_MS, do: 'ask', client, question, options, key: client } as Action;
    }),
  );
  const conditions = { drop: seed % 2 === 0 ? 0.005 : 0 };
  const loss: Action = { atMs: 0, do: 'weather', conditions, forMs: schedule.healMs };
  const actions = [loss, ...schedule.actions, ...load].sort((a, b) => a.atMs - b.atMs);
  return { ...schedule, actions, climate: RELIABLE_NETWORK, saveMs: {} } satisfies Schedule;
}

/** Runs a schedule. The mishap follows one of the accepts that are `isSpecial`. */
function runWith(
  mishap: Mishap,
  schedule: Schedule,
  variant: Variant,
  isSpecial: (event: Extract<TraceEvent, { event: 'send' }>) => boolean,
): void {
  const random = new Random(schedule.seed, 'mishap');
  let countdown = 1 + random.below(3);
  let last: { master: Uid; asked: readonly Uid[] } | null = null;
  let hasHappened = false;
  const { violation } = run(schedule, variant, (event, world) => {
    if (event.event === 'send' && event.message.type === 'accept' && isSpecial(event)) {
      countdown -= 1;
      if (countdown === 0) last = { master: event.server, asked: event.to };
    }
    if (hasHappened || event.event !== 'reply' || event.server !== last?.master) return;
    const { master, asked } = last;
    hasHappened = true;
    world.later(0, () => mishap(world, master, asked, random));
  });
  assert.equal(violation, null, `seed ${schedule.seed}: ${violation?.why}`);
  assert.ok(hasHappened, `seed ${schedule.seed} does not reach the mishap`);
}

const withThriftyAccepts = (Replica: ReplicaClass) =>
  ThriftyAccepts(Replica as Constructor<OneLearner>, OWN_CLIENT);

class LargeBatchReplica extends HeartbeatStoreReplica {
  override start(): void {
    super.start();
    this.environment.messenger.carriesLargeBatches = () => true;
  }
}

for (const [name, mishap] of Object.entries(MISHAPS)) {
  test(`thrifty accepts lose no write, and the store goes on, if ${name}`, () => {
    for (let seed = 1; seed <= quickOrLong(2, 30); seed += 1) {
      const schedule = scheduleOf(seed, [OWN_CLIENT], 60, 1);
      const isThrifty = ({ to }: { to: readonly Uid[] }) => to.length < schedule.uids.length - 1;
      runWith(mishap, schedule, { ...KIND, broken: withThriftyAccepts }, isThrifty);
    }
  });

  test(`large batches lose no write, and the store goes on, if ${name}`, () => {
    for (let seed = 1; seed <= quickOrLong(1, 6); seed += 1) {
      const schedule = scheduleOf(
        seed,
        [...'12345678'].map((n) => `f${n}`),
        8,
        15_000,
      );
      const isLarge = (event: object) => JSON.stringify(event).length > MAX_VALUE_BYTES;
      runWith(mishap, schedule, { ...KIND, broken: () => LargeBatchReplica }, isLarge);
    }
  });
}

test('thrifty accepts keep every invariant under the faults of ordinary seeds', () => {
  for (let seed = 1; seed <= quickOrLong(2, 50); seed += 1) {
    const faulty = generateScheduleFor(KIND, seed, 3, 40);
    const load = scheduleOf(seed, [OWN_CLIENT], 100, 1).actions.filter(
      ({ atMs }) => atMs === START_MS,
    );
    const actions = [...faulty.actions, ...load].sort((a, b) => a.atMs - b.atMs);
    const { violation } = run({ ...faulty, actions }, { ...KIND, broken: withThriftyAccepts });
    assert.equal(violation, null, `seed ${seed}: ${violation?.why}`);
  }
});
