import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { NodeStatus } from '../../../src/library/layers/api.ts';
import {
  ListenerQueue,
  MAX_REST_MS,
  SLICE_MS,
} from '../../../src/library/layers/listener-queue.ts';
import {
  keepChanges,
  keepLatest,
  MAX_STATUS_BACKLOG,
  Subscribers,
} from '../../../src/library/layers/subscribers.ts';

/** Returns subscribers to numbers and to statuses. Their clock stands still, except in `fire`. */
function prepare() {
  const timers = new Map<() => void, number>();
  const errors: unknown[] = [];
  const clock = {
    nowMs: 0,
    now: () => clock.nowMs,
    after: (delayMs: number, callback: () => void) => {
      timers.set(callback, delayMs);
      return { cancel: () => void timers.delete(callback) };
    },
  };
  const queue = new ListenerQueue(clock);
  const subscribers = new Subscribers<[number]>(queue, keepLatest, (error) => errors.push(error));
  const statuses = new Subscribers(queue, keepChanges, assert.ifError);
  /** Fires the pending timers, and returns their delays. */
  const fire = () =>
    [...timers].map(([callback, delayMs]) => {
      timers.delete(callback);
      clock.nowMs += delayMs;
      callback();
      return delayMs;
    });
  return { subscribers, statuses, clock, fire, errors, told: [] as number[] };
}

function statusWith(master: string | null): NodeStatus {
  return {
    master,
    masterSince: null,
    isMaster: master === 'A',
    hasQuorum: master !== null,
    isVoting: true,
  };
}

test('Subscribers tells only the latest value, in a later turn, until it is unsubscribed', () => {
  const { subscribers, fire, told } = prepare();
  subscribers.publish([1]);
  const unsubscribe = subscribers.add(([n]) => told.push(n));
  assert.equal(told.length, 0);
  fire();
  const third: [number] = [3];
  for (const value of [[2] as [number], third]) subscribers.publish(value);
  fire();
  subscribers.publish(third);
  fire();
  subscribers.publish([4]);
  unsubscribe();
  fire();
  assert.deepEqual(told, [1, 3]);
  assert.ok(subscribers.isEmpty);
});

test('Subscribers waits for an async listener, and does not let it delay another', async () => {
  const { subscribers, fire, told } = prepare();
  const fast: number[] = [];
  let finish = () => {};
  subscribers.add(([n]) => {
    told.push(n);
    return new Promise<void>((resolve) => {
      finish = resolve;
    });
  });
  subscribers.add(([n]) => fast.push(n));
  for (const n of [1, 2, 3]) {
    subscribers.publish([n]);
    fire();
  }
  finish();
  await setImmediate();
  fire();
  assert.deepEqual({ told, fast }, { told: [1, 3], fast: [1, 2, 3] });
});

test('Subscribers reports the first error of each listener, and keeps calling it', async () => {
  const { subscribers, fire, errors, told } = prepare();
  const fail = ([n]: [number]) => {
    told.push(n);
    throw n;
  };
  subscribers.add(fail);
  subscribers.add(async (value) => fail(value));
  for (const n of [1, 2]) {
    subscribers.publish([n]);
    fire();
    await setImmediate();
  }
  assert.deepEqual({ told, errors }, { told: [1, 1, 2, 2], errors: [1, 1] });
});

test('ListenerQueue rests for as long as a listener has blocked, up to a limit', () => {
  const { subscribers, clock, fire } = prepare();
  subscribers.add(([ms]) => (clock.nowMs += ms));
  const delays = [MAX_REST_MS - 1, 40 * MAX_REST_MS, 0].flatMap((ms) => {
    subscribers.publish([ms]);
    return fire();
  });
  assert.deepEqual(delays, [0, MAX_REST_MS - 1, MAX_REST_MS]);
});

test('ListenerQueue calls short listeners of both kinds in turn, in slices of one timer', () => {
  const { subscribers, statuses, clock, fire, told } = prepare();
  subscribers.publish([0]);
  statuses.publish(statusWith('A'));
  for (const [index, list] of [subscribers, statuses, subscribers, statuses].entries()) {
    list.add(() => {
      told.push(index);
      clock.nowMs += SLICE_MS / 2;
    });
  }
  assert.deepEqual([fire(), told], [[0], [0, 1]]);
  subscribers.publish([1]);
  assert.deepEqual([fire(), told], [[SLICE_MS], [0, 1, 2, 3]]);
});

test('ListenerQueue leaves no timer after the last call, or after an unsubscription', () => {
  const { subscribers, clock, fire } = prepare();
  const unsubscribe = subscribers.add(() => (clock.nowMs += MAX_REST_MS));
  subscribers.publish([1]);
  assert.deepEqual([fire(), fire()], [[0], []]);
  subscribers.publish([2]);
  unsubscribe();
  assert.deepEqual(fire(), []);
});

test('a status listener hears of a lease that was lost and won back, until it unsubscribes', () => {
  const { statuses, fire } = prepare();
  const masters: unknown[] = [];
  const unsubscribe = statuses.add(({ master }) => masters.push(master) === 3 && unsubscribe());
  for (const master of ['A', null, 'A', null]) statuses.publish(statusWith(master));
  fire();
  assert.deepEqual(masters, ['A', null, 'A']);
});

test('keepChanges bounds a backlog, keeps its first and last status, and repeats none', () => {
  for (const cycle of [
    ['A', null],
    ['A', 'B', null],
    ['A', null, 'B', 'C', 'B'],
  ]) {
    let backlog = [statusWith('D')];
    for (const master of Array(2 * MAX_STATUS_BACKLOG)
      .fill(cycle)
      .flat()) {
      backlog = keepChanges(backlog, statusWith(master));
      const masters = backlog.map((status) => status.master);
      assert.ok(masters.length <= MAX_STATUS_BACKLOG + cycle.length);
      assert.deepEqual([masters[0], masters.at(-1)], ['D', master]);
      assert.ok(
        masters.every((one, index) => one !== masters[index + 1]),
        masters.join(),
      );
    }
  }
});
