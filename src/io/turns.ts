/**
 * Runs and traces a server's event handlers. Each datagram, timer or external call is handled in
 * one turn, and each trace event carries the number of its turn. If a turn throws, no further turn
 * runs (fail-stop).
 */
import { performance } from 'node:perf_hooks';
import type { Uid } from '../composable-paxos.ts';
import type { Timer } from '../environment.ts';
import type { ReplicaEvent } from '../events/replica-events.ts';
import type { EnvironmentEvent, TraceEvent } from '../trace/environment-events.ts';
import { Alarm } from './alarm.ts';
import { describeError } from './cli/failure.ts';
import { SteadyWallClock } from './steady-wall-clock.ts';
import { Throttle } from './throttle.ts';

/** A consumer of trace events, such as the terminal or a trace file. */
export interface Sink {
  /** Prints or records one event. */
  show(event: TraceEvent): void;
  /** Called at the end of each turn. */
  endTurn(): void;
}

/**
 * A rejected or lost datagram. Any host can cause a flood of these events, so their tracing is
 * rate-limited.
 */
type DatagramProblem = Extract<EnvironmentEvent, { event: 'reject' | 'lost' }>;
const MAX_REPORTS_PER_SECOND = 10;

export class Turns {
  readonly #server: Uid;
  readonly #sinks: readonly Sink[];
  readonly #onFailure: (error: unknown) => void;
  /** One rate limiter for each event type. */
  readonly #throttles = new Map<string, Throttle<DatagramProblem>>();
  readonly #clock = new SteadyWallClock(
    { now: () => performance.now(), wallNow: () => Date.now() },
    performance.timeOrigin,
  );
  readonly #pendingAlarms = new Set<Alarm>();
  #turnNumber = 0;
  #hasEnded = false;

  /** `onFailure` is called at most once, and after that no turn runs. */
  constructor(server: Uid, sinks: readonly Sink[], onFailure: (error: unknown) => void) {
    this.#server = server;
    this.#sinks = sinks;
    this.#onFailure = onFailure;
  }

  /** Runs `handler` as one turn. If it throws, the server ends. */
  run(handler: () => void): void {
    if (this.#hasEnded) return;
    this.#turnNumber += 1;
    try {
      handler();
      this.#endTurn();
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Runs `handler` as a turn after at least `delayMs` milliseconds. With a delay of 0, it runs
   * after the datagrams that have already arrived are handled.
   */
  after(delayMs: number, handler: () => void): Timer {
    if (delayMs === 0) {
      const immediate = setImmediate(() => this.run(handler));
      return { cancel: () => clearImmediate(immediate) };
    }
    return this.#startAlarm(delayMs, handler);
  }

  /** Whether anything consumes trace events. If not, callers need not compute them. */
  get hasSinks(): boolean {
    return this.#sinks.length > 0;
  }

  trace(event: ReplicaEvent | EnvironmentEvent): void {
    if (this.#hasEnded || !this.hasSinks) return;
    const at = Math.round(this.#clock.now() * 1_000) / 1_000;
    const stamp = { at, server: this.#server, turn: this.#turnNumber };
    for (const sink of this.#sinks) sink.show({ ...stamp, ...event });
  }

  /** Traces a rejected or lost datagram, subject to a rate limit. */
  traceThrottled(problem: DatagramProblem): void {
    const { event } = problem;
    const after = (delayMs: number, handler: () => void) =>
      this.#startAlarm(delayMs, handler).unref();
    const trace = (report: DatagramProblem) => this.trace(report);
    const throttle =
      this.#throttles.get(event) ?? new Throttle(MAX_REPORTS_PER_SECOND, after, trace);
    this.#throttles.set(event, throttle);
    throttle.report(problem);
  }

  /** Ends the server after an unexpected error. */
  fail(error: unknown): void {
    if (this.#hasEnded) return;
    try {
      this.trace({ event: 'fail', why: describeError(error) });
      this.#endTurn();
    } catch {
      // The trace itself may have failed. The error appears on stderr in any case.
    }
    this.end();
    this.#onFailure(error);
  }

  /**
   * Stops running turns and tracing events, permanently. Cancels all timers, because a replica that
   * has failed cannot cancel its own.
   */
  end(): void {
    this.#hasEnded = true;
    for (const alarm of this.#pendingAlarms) alarm.cancel();
  }

  #startAlarm(delayMs: number, handler: () => void): Alarm {
    const alarm = new Alarm(delayMs, () => this.run(handler), this.#pendingAlarms);
    if (this.#hasEnded) alarm.cancel();
    return alarm;
  }

  #endTurn(): void {
    for (const sink of this.#sinks) sink.endTurn();
  }
}
