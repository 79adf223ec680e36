/** Tests `Turns`, which numbers each handled event and stops the server on an exception. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { performance } from 'node:perf_hooks';
import { suite, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Turns } from '../../src/io/turns.ts';
import type { TraceEvent } from '../../src/trace/events.ts';

suite('Turns (the event handlers of a server, run one at a time)', () => {
  test('stamp each event with the turn number, the server and the time', () => {
    const { turns, events } = createRecordedTurns();
    const before = Date.now();
    turns.run(() => {
      turns.trace({ event: 'stop' });
      turns.trace({ event: 'stop' });
    });
    turns.run(() => turns.trace({ event: 'stop' }));
    assert.deepEqual(
      events.map(({ server, turn }) => [server, turn]),
      [
        ['A', 1],
        ['A', 1],
        ['A', 2],
      ],
    );
    for (const { at } of events) {
      assert.ok(at > before - 5_000 && at < Date.now() + 5_000, 'milliseconds since 1970');
      assert.equal(at, Math.round(at * 1_000) / 1_000, 'it has whole microseconds');
    }
  });

  test('stamp events with the wall-clock time even after the machine was suspended', (t) => {
    const { turns, events } = createRecordedTurns();
    turns.run(() => turns.trace({ event: 'stop' }));
    const wallNow = Date.now;
    const sleptMs = 3_600_000;
    t.mock.method(Date, 'now', () => wallNow() + sleptMs);
    turns.run(() => turns.trace({ event: 'stop' }));
    const [before, after] = events.map(({ at }) => at);
    assert.ok((after ?? 0) - (before ?? 0) > sleptMs - 2, `${after} after ${before}`);
  });

  test('stop at the first exception, even in a timer, and report it once', async () => {
    const { turns, events, failure } = createRecordedTurns();
    const calls: string[] = [];
    turns.after(1, () => {
      turns.after(0, () => calls.push('scheduled before the exception'));
      throw new Error('a bug');
    });
    assert.equal((await failure).message, 'a bug');
    await setImmediate();
    turns.run(() => calls.push('run after the exception'));
    turns.trace({ event: 'stop' });
    turns.fail(new Error('another one'));
    assert.deepEqual(calls, []);
    assert.deepEqual(
      events.map((event) => event.event === 'fail' && event.why),
      ['a bug'],
    );
  });

  test('stop if writing the trace fails', async () => {
    const errors: unknown[] = [];
    const show = () => {
      throw new Error('the disk is full');
    };
    const sink = { show, endTurn: () => {} };
    const turns = new Turns('A', [sink], (error) => errors.push(error));
    turns.run(() => turns.trace({ event: 'stop' }));
    assert.deepEqual(errors.map(String), ['Error: the disk is full']);
  });

  test('wait for no timer if scheduled with zero delay, and can be cancelled', async (t) => {
    const timers = t.mock.method(globalThis, 'setTimeout');
    const { turns } = createRecordedTurns();
    const calls: string[] = [];
    turns.after(0, () => calls.push('never')).cancel();
    turns.after(0, () => calls.push('soon'));
    assert.deepEqual([calls, timers.mock.callCount()], [[], 0]);
    await setImmediate();
    assert.deepEqual(calls, ['soon']);
  });

  test('never run before their delay has passed', async () => {
    const { turns } = createRecordedTurns();
    const delays = Array.from({ length: 50 }, (_, index) => 1 + index / 7);
    const wakeUps = delays.map((delayMs) => {
      const startedMs = performance.now();
      return new Promise<number>((resolve) => {
        turns.after(delayMs, () => resolve(performance.now() - startedMs - delayMs));
      });
    });
    for (const lateMs of await Promise.all(wakeUps)) assert.ok(lateMs >= 0);
  });

  test('wait for their full delay even if setTimeout fires early', async (t) => {
    const real = globalThis.setTimeout;
    const early = (callback: () => void, delayMs: number) => real(callback, delayMs / 2);
    t.mock.method(globalThis, 'setTimeout', early as typeof setTimeout);
    const { turns } = createRecordedTurns();
    const startedMs = performance.now();
    const lateMs = await new Promise<number>((resolve) => {
      turns.after(60, () => resolve(performance.now() - startedMs - 60));
    });
    assert.ok(lateMs >= 0, `${lateMs}`);
  });

  test('do not run if they are cancelled', async () => {
    const { turns } = createRecordedTurns();
    const calls: string[] = [];
    const cancelled = turns.after(1, () => calls.push('never'));
    cancelled.cancel();
    cancelled.cancel();
    await new Promise<void>((done) => {
      turns.after(5, done);
    });
    assert.deepEqual(calls, []);
  });
});

function createRecordedTurns() {
  const events: TraceEvent[] = [];
  const sink = { show: (event: TraceEvent) => events.push(event), endTurn: () => {} };
  const failures = new EventEmitter();
  const failure = once(failures, 'failure').then(([error]): Error => error);
  const turns = new Turns('A', [sink], (error) => failures.emit('failure', error));
  return { turns, events, failure };
}
