/**
 * Pauses the master between any two readings of its clocks, until its lease is over. A real process
 * can stall anywhere, so two checks of the lease in one handler may disagree.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUpdate, unbatchLink } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { DEFAULT_WINDOW_MS, HOLDER_SHARE } from '../../src/heartbeat-strategy.ts';
import { FORWARD_RETRY_MS } from '../../src/layers/clients/forwarding.ts';
import type { Outcome, SessionRequest } from '../../src/layers/clients/session.ts';
import { LEASE_WINDOW_MS } from '../../src/master-strategy.ts';
import { createClientSession } from '../../src/simulator/clients/clients.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { HeartbeatReplica, MasterReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import { HeartbeatStoreReplica, MasterStoreReplica } from '../../src/store/replicas.ts';
import { type TraceEvent, validateTraceEvent } from '../../src/trace/events.ts';
import { quickOrLong } from '../support/extent.ts';

const UIDS = ['A', 'B', 'C'];
const TIMEOUT_MS = 10 * LEASE_WINDOW_MS;
/** Longer than any of the operations takes without a pause. */
const OPERATION_MS = 10;

/** Three servers. Every run is the same until the pause. */
class Run {
  readonly events: TraceEvent[] = [];
  readonly world: World;
  #clientCount = 0;

  constructor(replicaClass: ReplicaClass) {
    const trace = (event: TraceEvent) => void this.events.push(event);
    const wrong = (_: number, why: string) => assert.fail(why);
    this.world = new World({ uids: UIDS, seed: 1, replicaClass, trace, wrong });
    this.world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 1, maxDelayMs: 1 };
    for (const machine of this.world.machines.values()) machine.start();
  }

  get master() {
    return UIDS.find((uid) => this.world.machine(uid).replica?.isMaster);
  }

  /** Runs until `find` has a result. */
  until<T>(find: () => T | undefined): T {
    const untilMs = this.world.nowMs + TIMEOUT_MS;
    while (find() === undefined && this.world.step(untilMs));
    return find() ?? assert.fail('timed out');
  }

  /** Sends a request. Returns a function that runs until it is answered, and returns the reply. */
  ask(server: Uid, request: SessionRequest) {
    let result: Outcome | undefined;
    this.#clientCount += 1;
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true, reached: 1 };
    createClientSession(this.world, `c${this.#clientCount}`).inquire(
      request,
      options,
      (outcome) => {
        result = outcome;
      },
    );
    return () => {
      const outcome = this.until(() => result);
      return outcome.outcome === 'answered' ? outcome.reply : assert.fail(outcome.lastWord);
    };
  }

  /** Calls `onReading` before each reading of a clock in the server's own turns. */
  watchClocks(uid: Uid, onReading: () => void) {
    const machine = this.world.machine(uid);
    const { clock } = machine.replica?.['environment'] ?? assert.fail();
    const runTurn = machine.runTurn.bind(machine);
    let isInTurn = false;
    machine.runTurn = (action, onCompleted) =>
      runTurn(() => {
        isInTurn = true;
        action();
        isInTurn = false;
      }, onCompleted);
    for (const name of ['now', 'wallNow'] as const) {
      const read = clock[name];
      clock[name] = () => {
        if (isInTurn) onReading();
        return read();
      };
    }
  }

  /** The values in the chain, oldest first. */
  get values() {
    const links = new Map(
      this.events.flatMap((event) =>
        event.event === 'chosen' ? [[event.instanceNumber, event.value] as const] : [],
      ),
    );
    return [...links.values()]
      .flatMap(unbatchLink)
      .filter(isUpdate)
      .map(({ update }) => update);
  }
}

/** What happens in a run without clients. */
interface Timeline {
  readonly master: Uid;
  readonly follower: Uid;
  readonly electedAtMs: number;
  readonly renewedAtMs: number;
}

function timelineOf(replicaClass: ReplicaClass): Timeline {
  const run = new Run(replicaClass);
  const master = run.until(() => run.master);
  const electedAtMs = run.world.nowMs;
  run.events.length = 0;
  const { at } = run.until(() =>
    run.events.find((event) => event.event === 'lease' && event.lastsMs > 0),
  );
  return { master, follower: master === 'A' ? 'B' : 'A', electedAtMs, renewedAtMs: at };
}

const VALUE = 'set mine 1';
const READ = { type: 'read', isLocal: false } as const;

/** Each begins an operation. It may return a function that waits for the answer. */
const OPERATIONS: Record<string, (run: Run, timeline: Timeline) => unknown> = {
  'a write'(run, { master, electedAtMs }) {
    run.world.runUntil(electedAtMs + OPERATION_MS);
    return run.ask(master, { type: 'request', value: VALUE });
  },
  'a value with --no-wait'({ world }, { master, electedAtMs }) {
    world.runUntil(electedAtMs + OPERATION_MS);
    world.submit(master, VALUE);
  },
  'a value that it held before its election'({ world }, { master, electedAtMs }) {
    world.submit(master, VALUE);
    world.runUntil(electedAtMs - 0.5);
  },
  'a forwarded value'({ world }, { follower, electedAtMs }) {
    world.runUntil(electedAtMs + OPERATION_MS);
    world.submit(follower, VALUE);
  },
  'a read'(run, { master, electedAtMs }) {
    run.world.runUntil(electedAtMs + OPERATION_MS);
    return run.ask(master, READ);
  },
  'a renewal'({ world }, { renewedAtMs }) {
    world.runUntil(renewedAtMs - OPERATION_MS / 2);
  },
};

/** Lets a successor confirm a write. Then reads at the old master, which has not heard of it. */
function checkReadAfterSuccession(run: Run, { master, follower }: Timeline, wakesAtMs: number) {
  const { world } = run;
  world.intercept = ({ from, to }) => from !== null && to === master && world.nowMs <= wakesAtMs;
  world.runUntil(wakesAtMs - 2 * OPERATION_MS);
  const write = run.ask(follower, { type: 'request', value: 'set newer 1' })();
  assert.ok(world.nowMs < wakesAtMs, 'the pause was too short for an election');
  const read = run.ask(master, READ)();
  assert.ok('instanceNumber' in write && 'instanceNumber' in read);
  assert.ok(read.instanceNumber > write.instanceNumber, 'the read is stale');
}

/** Checks that `VALUE` is chosen once, if a client has sent it. */
function checkValue({ events, values }: Run, { master }: Timeline, hasSuccessor: boolean) {
  const arrival = events.find(
    (event) =>
      event.event === 'receive' && 'value' in event.message && event.message.value === VALUE,
  );
  if (arrival?.event !== 'receive') return;
  // A deposed master drops its queue, and only a client that waits, or a follower, tries again.
  const wasDropped = events.some((event) => event.event === 'update' && event.what === 'lost');
  const isRetried = arrival.message.type === 'request' || arrival.server !== master;
  if (hasSuccessor && wasDropped && !isRetried) return;
  assert.equal(
    values.filter((value) => value === VALUE).length,
    1,
    'the value must be chosen once',
  );
}

const MODES = [
  [MasterReplica, LEASE_WINDOW_MS],
  [HeartbeatReplica, DEFAULT_WINDOW_MS],
  [MasterStoreReplica, LEASE_WINDOW_MS],
  [HeartbeatStoreReplica, DEFAULT_WINDOW_MS],
] as const;

for (const [replicaClass, windowMs] of MODES.slice(0, quickOrLong(2, MODES.length))) {
  for (const [name, begin] of Object.entries(OPERATIONS)) {
    /** Returns false if the operation has fewer readings. */
    const pauseBefore = (reading: number, timeline: Timeline, hasSuccessor: boolean) => {
      const run = new Run(replicaClass);
      const { world } = run;
      const awaitAnswer = begin(run, timeline);
      const pauseMs = (hasSuccessor ? 2.5 : HOLDER_SHARE) * windowMs;
      let readings = 0;
      let wakesAtMs = 0;
      run.watchClocks(timeline.master, () => {
        readings += 1;
        if (readings !== reading) return;
        wakesAtMs = world.nowMs + pauseMs;
        world.machine(timeline.master).pauseWithinTurn(pauseMs);
      });
      world.runUntil(world.nowMs + OPERATION_MS);
      if (readings < reading) return false;

      if (hasSuccessor) checkReadAfterSuccession(run, timeline, wakesAtMs);
      if (typeof awaitAnswer === 'function') awaitAnswer();
      world.runUntil(wakesAtMs + FORWARD_RETRY_MS + OPERATION_MS);
      assert.notEqual(run.master, undefined, 'the cluster has no master');
      checkValue(run, timeline, hasSuccessor);
      for (const event of run.events) {
        if (event.event === 'lease') assert.equal(validateTraceEvent(event), null);
        if (event.event === 'send') assert.notEqual(event.message.type, 'forward_refused');
      }
      return true;
    };

    test(`${replicaClass.name} serves its clients if its lease ends during ${name}`, () => {
      const timeline = timelineOf(replicaClass);
      for (const hasSuccessor of [false, true]) {
        let reading = 1;
        try {
          while (pauseBefore(reading, timeline, hasSuccessor)) reading += 1;
        } catch (cause) {
          throw new Error(
            `a ${hasSuccessor ? 'long' : 'short'} pause before reading ${reading}: ${cause}`,
            { cause },
          );
        }
        assert.ok(reading > 2, 'the master has not read its clocks');
      }
    });
  }
}
