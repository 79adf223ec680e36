/** Tests that a fire-and-forget value sent to a follower is forwarded, and chosen once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUpdate, type RequestStatus } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Environment } from '../../../src/environment.ts';
import { DEFAULT_WINDOW_MS, HOLDER_SHARE } from '../../../src/heartbeat-strategy.ts';
import { MAX_WAITING } from '../../../src/helpers/waiting-links.ts';
import { ClientAnswers } from '../../../src/layers/clients/answers.ts';
import { MAX_VALUE_AGE_MS } from '../../../src/layers/clients/arrival-order.ts';
import {
  FORWARD_RETRY_MS,
  Forwarder,
  MAX_FORWARD_ATTEMPTS,
} from '../../../src/layers/clients/forwarding.ts';
import { LEASE_WINDOW_MS, MasterLeases } from '../../../src/master-strategy.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import { createClientSession } from '../../../src/simulator/clients/clients.ts';
import type { Machine, ReplicaClass } from '../../../src/simulator/world/machine.ts';
import {
  HeartbeatReplica,
  MasterReplica,
  PlainReplica,
} from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { MasterStoreReplica } from '../../../src/store/replicas.ts';
import { CatchUp } from '../../../src/sync-strategy.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';
import { NoShouting } from '../../examples/no-shouting.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const UIDS = ['A', 'B', 'C'];
/** Long enough for a dead master's lease to end, and for an election. */
const FAILOVER_MS = 25_000;
const LeaseLayers = MasterLeases(UpdateQueue(BackoffResolution(CatchUp(ReplicatedValue))));

/** Starts the servers, and runs them until one is master. */
function startCluster(replicaClass: ReplicaClass = MasterReplica, seed = 1, uids = UIDS) {
  const events: TraceEvent[] = [];
  const trace = (event: TraceEvent) => events.push(event);
  const onViolation = (_: number, why: string) => assert.fail(why);
  const world = new World({ uids, seed, replicaClass, trace, wrong: onViolation });
  for (const uid of uids) world.machine(uid).start();
  const wait = (ms: number) => world.runUntil(world.nowMs + ms);
  wait(1_000);
  const machines = [...world.machines.values()];
  const master = machines.find(({ replica }) => replica?.isMaster) as Machine;
  const follower = machines.find((machine) => machine !== master) as Machine;
  return {
    world,
    wait,
    master,
    follower,
    fire: (value: string) => follower.runTurn(() => follower.replica?.submit(value)),
    /** Writes through a client that starts at the follower, and may fail over. */
    write: (value: string) => {
      const options = { server: follower.uid, timeoutMs: 35_000, mayMove: true, reached: 1 };
      createClientSession(world, 'c1').inquire({ type: 'request', value }, options, () => {});
    },
    /** Cuts the follower's connections to the other servers, in that direction only. */
    muteFollower: () => world.network.setCuts(uids.map((uid) => [follower.uid, uid])),
    forwards: () =>
      events.filter((event) => event.event === 'send' && event.message.type === 'forward'),
    outcomes: () =>
      events.filter((event) => event.event === 'forward').filter(({ to }) => to === null),
    /** The values in the chain, in order. */
    chosen: () => {
      const chosen = events.filter((event) => event.event === 'chosen');
      const links = new Map(chosen.map(({ instanceNumber, value }) => [instanceNumber, value]));
      return [...links.values()].filter(isUpdate).map(({ update }) => update);
    },
  };
}

test('values forwarded to the master are chosen in order, even equal ones, once each', () => {
  const { fire, wait, chosen, follower } = startCluster();
  for (const value of ['x', 'y', 'x', 'x']) fire(value);
  wait(1_000);
  assert.deepEqual(chosen(), ['x', 'y', 'x', 'x']);
  assert.equal(follower.replica?.waitingCount, 0);
});

test('a late duplicate of a `forward` message has no effect, even after a full restart', () => {
  const { world, fire, wait, chosen, forwards, follower } = startCluster();
  fire('x');
  wait(1_000);
  const [sent] = forwards();
  assert.ok(sent?.event === 'send');
  for (const machine of world.machines.values()) {
    machine.crash('now', true);
    machine.start();
  }
  wait(FAILOVER_MS);
  for (const machine of world.machines.values()) {
    machine.runTurn(() => machine.replica?.receive(follower.uid, sent.message));
  }
  fire('y');
  wait(1_000);
  assert.deepEqual(chosen(), ['x', 'y']);
});

test('a value that is forwarded to a dead master is chosen under the next master', () => {
  const { fire, wait, chosen, master } = startCluster();
  master.crash('now', false);
  fire('x');
  wait(FAILOVER_MS);
  assert.deepEqual(chosen(), ['x']);
});

test('a follower that missed that its forwarded value was chosen learns so when it retries', () => {
  const { world, fire, wait, chosen, follower } = startCluster();
  world.network.setCuts(UIDS.map((uid) => [uid, follower.uid]));
  fire('x');
  fire('y');
  wait(100);
  world.network.setCuts([]);
  wait(FORWARD_RETRY_MS);
  assert.deepEqual(chosen(), ['x', 'y']);
});

test('a server that is not master does not pass a forwarded value on', () => {
  const { wait, chosen, forwards, follower, master } = startCluster();
  const requestId = '0123456789abcdef-1-1';
  const message = { type: 'forward', instanceNumber: 2, requestId, value: 'x' } as const;
  follower.runTurn(() => follower.replica?.receive(master.uid, message));
  wait(FAILOVER_MS);
  assert.deepEqual([chosen(), forwards()], [[], []]);
});

test("a follower logs the master's refusal of a value, and forwards the next one at once", () => {
  const { fire, wait, chosen, outcomes } = startCluster(NoShouting(MasterReplica));
  fire('HELLO');
  fire('hello');
  wait(100);
  assert.deepEqual(chosen(), ['hello']);
  const refused = outcomes().find(({ what }) => what === 'refused');
  assert.deepEqual([refused?.value, refused?.why], ['HELLO', 'no need to shout']);
});

test('a forwarded value is chosen although the lease lapses while the master takes it', () => {
  let lapses = 0;
  // Within a turn, a simulated clock advances only during a save. A real one advances anywhere.
  class LapsingOnce extends LeaseLayers {
    #lapsedAtMs: number | null = null;

    override submit(value: string): void {
      this.#lapsedAtMs ??= this.environment.clock.now();
      if (!this.isMaster) lapses += 1;
      super.submit(value);
    }

    override get isMaster(): boolean {
      return super.isMaster && this.environment.clock.now() !== this.#lapsedAtMs;
    }
  }
  const { fire, wait, chosen } = startCluster(ClientAnswers(LapsingOnce));
  fire('x');
  wait(2 * FORWARD_RETRY_MS);
  assert.deepEqual([lapses, chosen()], [1, ['x']]);
});

test('a forwarded value is chosen once if a layer delays it, and refuses others meanwhile', () => {
  class Delaying extends LeaseLayers {
    #isDelaying = false;

    override submit(value: string): void {
      this.#isDelaying = true;
      this.environment.clock.after(10, () => {
        this.#isDelaying = false;
        super.submit(value);
      });
    }

    protected override reasonToRefuse() {
      return this.#isDelaying ? { why: 'busy', master: null } : super.reasonToRefuse();
    }
  }
  const { fire, wait, chosen } = startCluster(ClientAnswers(Delaying));
  fire('x');
  wait(2 * FORWARD_RETRY_MS);
  assert.deepEqual(chosen(), ['x']);
});

test('a new master keeps the values that it held if one slow save outlasts its lease', () => {
  class SlowOnce extends HeartbeatReplica {
    protected override submitHeld(value: string): void {
      master.saveMs = value === 'x' ? HOLDER_SHARE * DEFAULT_WINDOW_MS : 0;
      super.submitHeld(value);
      master.saveMs = 0;
    }
  }
  const { master, wait, chosen } = startCluster(SlowOnce, 1, ['A']);
  master.crash('now', true);
  master.start();
  for (const value of ['x', 'y', 'z']) master.runTurn(() => master.replica?.submit(value));
  wait(FAILOVER_MS);
  assert.deepEqual(chosen(), ['x', 'y', 'z']);
});

test('a server stops forwarding to a master that ignores `forward`, and reports it', () => {
  class OlderReplica extends MasterReplica {
    override receive(from: Uid, message: PeerMessage): void {
      if (message.type !== 'forward') super.receive(from, message);
    }
  }
  const { fire, wait, forwards, outcomes, master } = startCluster(OlderReplica);
  fire('x');
  fire('y');
  wait(2 * MAX_FORWARD_ATTEMPTS * FORWARD_RETRY_MS);
  assert.equal(forwards().length, MAX_FORWARD_ATTEMPTS);
  const [, first, second] = outcomes();
  assert.deepEqual([first?.what, second?.what], ['abandoned', 'lost']);
  assert.match(first?.why ?? '', new RegExp(`^master ${master.uid} has not confirmed it`));
});

test('without a master, a server queues values up to a limit, and drops them on shutdown', () => {
  const { replica, decisions, timers } = new ReplicaHarness(MasterReplica, UIDS);
  replica.start();
  for (let n = 0; n <= MAX_WAITING; n += 1) replica.submit('x');
  assert.equal(replica.waitingCount, MAX_WAITING);
  const last = decisions.at(-1);
  assert.ok(last?.event === 'update' && last.what === 'refused');
  replica.stop();
  const lost = decisions.filter((event) => event.event === 'forward' && event.what === 'lost');
  assert.deepEqual([lost.length, timers.size], [MAX_WAITING, 0]);
});

/** Returns the same replica in a changed environment. */
function withEnvironment(Base: ReplicaClass, change: (original: Environment) => Environment) {
  return class extends Base {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      super(uid, uids, change(environment));
    }
  };
}

test('a follower drops a queued value and logs the loss after 30 seconds without a master', () => {
  const { world, fire, wait, chosen, outcomes, follower } = startCluster();
  world.network.setCuts(
    UIDS.flatMap(
      (uid) =>
        [
          [uid, follower.uid],
          [follower.uid, uid],
        ] as const,
    ),
  );
  wait(FAILOVER_MS);
  fire('stale');
  wait(MAX_FORWARD_ATTEMPTS * FORWARD_RETRY_MS + 1);
  assert.equal(outcomes().at(-1)?.what, 'lost');
  world.network.setCuts([]);
  wait(FAILOVER_MS);
  assert.deepEqual(chosen(), []);
});

test('a follower that shuts down gracefully waits until its forwarded values are chosen', () => {
  const { fire, wait, chosen, follower } = startCluster();
  for (const value of ['x', 'y', 'z']) fire(value);
  follower.shutDown();
  fire('too late');
  wait(100);
  assert.deepEqual([chosen(), follower.replica], [['x', 'y', 'z'], null]);
});

test('a follower that becomes master proposes its queued values itself, in order', () => {
  const { world, wait, chosen, outcomes, master } = startCluster();
  master.crash('now', false);
  const others = [...world.machines.values()].filter((machine) => machine !== master);
  for (const machine of others) {
    for (const n of [1, 2, 3]) machine.runTurn(() => machine.replica?.submit(`${machine.uid}${n}`));
  }
  wait(FAILOVER_MS);
  for (const { uid, replica } of others) {
    const ownValues = chosen().filter((value) => value.startsWith(uid));
    assert.deepEqual(ownValues, [`${uid}1`, `${uid}2`, `${uid}3`]);
    const forwarded = outcomes().filter(({ server, what }) => server === uid && what === 'chosen');
    assert.equal(forwarded.length, replica?.isMaster ? 1 : 3);
  }
});

test('a value that is too long for the master is refused, and does not delay the next one', () => {
  const { fire, wait, chosen } = startCluster(
    withEnvironment(MasterReplica, (original) => {
      const canCarry = (link: object) => JSON.stringify(link).length < 500;
      return { ...original, messenger: { ...original.messenger, canCarry } };
    }),
  );
  fire('x'.repeat(500));
  fire('short');
  wait(100);
  assert.deepEqual(chosen(), ['short']);
});

test('a nearly full store accepts values queued during a failover, until it is full', () => {
  const small = withEnvironment(MasterStoreReplica, (original) => ({
    ...original,
    memoryBytes: 800_000,
  }));
  const { world, wait, outcomes, master } = startCluster(small);
  for (let n = 0; n < 9; n += 1) world.submit(master.uid, `set k${n} ${'x'.repeat(10_000)}`);
  wait(1_000);
  master.crash('now', false);
  const others = UIDS.filter((uid) => uid !== master.uid);
  for (const uid of others) {
    for (const n of [1, 2, 3, 4, 5, 6, 7, 8])
      world.submit(uid, `set ${uid}${n} ${'y'.repeat(4_000)}`);
  }
  wait(FAILOVER_MS);
  assert.deepEqual(
    others.map((uid) => world.machine(uid).replica?.waitingCount),
    [0, 0],
  );
  assert.ok(outcomes().some(({ what }) => what === 'chosen'));
  assert.ok(outcomes().some(({ what, why }) => what === 'refused' && why.includes('full')));
});

test('the forwarding queue is limited in bytes, and has room again once values are chosen', () => {
  const small = withEnvironment(MasterReplica, (original) => ({ ...original, memoryBytes: 8_000 }));
  const { fire, wait, chosen } = startCluster(small);
  for (const round of ['a', 'b']) {
    for (const n of [1, 2, 3]) fire(`${round}${n}`.padEnd(300));
    wait(100);
  }
  assert.deepEqual(
    chosen().map((value) => value.trim()),
    ['a1', 'a2', 'b1', 'b2'],
  );
});

test('a duplicated refusal from the master does not drop the next forwarded value', () => {
  const { world, fire, wait, chosen } = startCluster(NoShouting(MasterReplica));
  world.network.conditions = { ...world.network.conditions, duplicate: 1 };
  for (const value of ['HELLO', 'x', 'y']) fire(value);
  wait(100);
  assert.deepEqual(chosen(), ['x', 'y']);
});

test('a cluster regains a master if a forwarding follower and the master stop together', () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const { world, fire, wait, master, follower } = startCluster(MasterReplica, seed, [...'ABCDE']);
    for (const value of ['x', 'y', 'z']) fire(value);
    follower.shutDown();
    master.shutDown();
    wait(4_000);
    assert.ok(
      [...world.machines.values()].some(({ replica }) => replica?.isMaster),
      `${seed}`,
    );
  }
});

test('a follower without a master expires a queued value even if the one before is chosen', () => {
  const outcomes: string[] = [];
  const harness = new ReplicaHarness(MasterReplica, UIDS);
  let master: Uid | null = 'B';
  let standing: RequestStatus = 'new';
  const forwarder = new Forwarder({
    environment: {
      ...harness.environment,
      trace: (event) => void outcomes.push('what' in event ? event.what : ''),
    },
    reached: () => 1,
    master: () => master,
    isMaster: () => false,
    newLinkId: () => 'A-00000000-1',
    requestStatus: () => standing,
    send: () => {},
    submit: () => {},
  });
  for (const value of ['first', 'stale']) forwarder.add(value);
  master = null;
  standing = 1;
  forwarder.onChainAdvanced();
  harness.wait((MAX_FORWARD_ATTEMPTS + 1) * FORWARD_RETRY_MS);
  assert.deepEqual(outcomes, ['sent', 'held', 'chosen', 'lost']);
});

test('a request waits for the values that reached the follower before it', () => {
  const { world, fire, write, muteFollower, wait, chosen } = startCluster();
  muteFollower();
  for (const value of ['x', 'y']) fire(value);
  write('final');
  wait(3_000);
  world.network.setCuts([]);
  wait(3_000);
  assert.deepEqual(chosen(), ['x', 'y', 'final']);
});

test('a request waits for earlier values during a change of master', () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const { fire, write, wait, chosen, master } = startCluster(MasterReplica, seed);
    master.crash('now', false);
    for (const value of ['x', 'y']) fire(value);
    write('final');
    wait(FAILOVER_MS);
    assert.deepEqual(chosen(), ['x', 'y', 'final']);
  }
});

for (const Replica of [MasterReplica, PlainReplica]) {
  test(`${Replica.name} drops values that a later request has overtaken at another server`, () => {
    const { world, fire, write, muteFollower, wait, chosen } = startCluster(Replica);
    muteFollower();
    for (const value of ['x', 'y']) fire(value);
    write('final');
    wait(20_000);
    world.network.setCuts([]);
    wait(FAILOVER_MS);
    assert.deepEqual(chosen(), ['final']);
  });
}

for (const [Replica, outcome, expected] of [
  [MasterReplica, 'drops each waiting value by its own age', ['young']],
  [PlainReplica, 'keeps a waiting value of any age', ['old', 'old too', 'young']],
] as const) {
  test(`${Replica.name} ${outcome}`, () => {
    const { world, fire, muteFollower, wait, chosen } = startCluster(Replica);
    muteFollower();
    for (const value of ['old', 'old too']) fire(value);
    wait(MAX_VALUE_AGE_MS - 5_000);
    fire('young');
    wait(6_000);
    world.network.setCuts([]);
    wait(FAILOVER_MS);
    assert.deepEqual(chosen(), expected);
  });
}

test('`submit` of an inner layer sees a forwarded value once, and may change or refuse it', () => {
  const seen: string[] = [];
  class Checked extends LeaseLayers {
    override submit(value: string): void {
      seen.push(value);
      if (value === 'bad') this.turnAway(value, 'it is bad');
      else super.submit(`${value}!`);
    }
  }
  const { world, fire, wait, chosen, outcomes } = startCluster(ClientAnswers(Checked));
  world.network.conditions = { ...world.network.conditions, duplicate: 1 };
  for (const value of ['bad', 'good']) fire(value);
  wait(100);
  assert.deepEqual([seen, chosen()], [['bad', 'good'], ['good!']]);
  assert.equal(outcomes().find(({ what }) => what === 'refused')?.why, 'it is bad');
});

test('a held value keeps its place and its text if the lease ends while it is queued', () => {
  let pauses = 0;
  class Marking extends LeaseLayers {
    override submit(value: string): void {
      if (pauses++ === 0) master.pauseWithinTurn(LEASE_WINDOW_MS);
      super.submit(`${value}!`);
    }
  }
  const { master, wait, chosen } = startCluster(ClientAnswers(Marking), 1, ['A']);
  master.kill();
  master.start();
  for (const value of ['x', 'y']) master.runTurn(() => master.replica?.submit(value));
  wait(FAILOVER_MS);
  assert.deepEqual(chosen(), ['x!', 'y!']);
});
