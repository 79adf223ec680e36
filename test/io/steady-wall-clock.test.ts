/** Tests that the timestamps a server prints follow the wall clock, but never go back. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SteadyWallClock } from '../../src/io/steady-wall-clock.ts';

const HOUR_MS = 3_600_000;

suite('SteadyWallClock', () => {
  /** Builds the clock on a fake monotonic clock and a fake wall clock with 1 ms resolution. */
  function createClock() {
    const time = { monotonicMs: 100, wallMs: 5_000_000 };
    const clock = new SteadyWallClock({
      now: () => time.monotonicMs,
      wallNow: () => Math.floor(time.wallMs),
    });
    const advance = (ms: number) => {
      time.monotonicMs += ms;
      time.wallMs += ms;
      return clock.now();
    };
    return { time, advance };
  }

  test('has a finer resolution than the wall clock, and stays within 1 ms of it', () => {
    const { time, advance } = createClock();
    const timestamps = Array.from({ length: 1_000 }, () => {
      const atMs = advance(0.3);
      assert.ok(Math.abs(atMs - time.wallMs) <= 1);
      return atMs;
    });
    assert.equal(new Set(timestamps).size, timestamps.length);
    assert.deepEqual(
      timestamps,
      timestamps.toSorted((a, b) => a - b),
    );
  });

  test('catches up with the wall clock immediately after a suspend or a jump forward', () => {
    const { time, advance } = createClock();
    advance(1);
    time.wallMs += HOUR_MS;
    assert.ok(Math.abs(advance(1) - time.wallMs) <= 1);
  });

  test('slows down if the wall clock is set back, until the two agree again', () => {
    const { time, advance } = createClock();
    let lastMs = advance(1);
    time.wallMs -= 1_000;
    for (let passedMs = 0; passedMs < 2_100; passedMs += 10) {
      const atMs = advance(10);
      assert.ok(atMs > lastMs);
      lastMs = atMs;
    }
    assert.ok(Math.abs(advance(1) - time.wallMs) <= 1);
  });
});
