/** Helpers that run simulator seeds for any kind of cluster. */
import assert from 'node:assert/strict';
import type { Uid } from '../../src/composable-paxos.ts';
import { type Outcome, run, type Variant } from '../../src/simulator/run.ts';
import type { Fault } from '../../src/simulator/schedules/fault-names.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import { decodeDatagram, encodeDatagram } from '../../src/trace/all-datagrams.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { ANY_UID } from '../../src/validation/shapes.ts';
import { seeds } from './seeds.ts';

interface SeedOptions {
  /** The number of seeds to run, starting at 1. `NEW_SEEDS=1` adds others: see `seeds.ts`. */
  readonly seeds: number;
  readonly seconds?: number;
  /** The faults to inject. With null, each seed draws its own mix. */
  readonly faults?: readonly Fault[] | null;
}

/** The number of servers: fixed, or a function of the seed. */
type ServerCount = number | ((seed: number) => number);

/** Runs the seeds and asserts no violation. `begin` returns the event listener for each run. */
export function runSeeds(
  variant: Variant,
  servers: ServerCount,
  { seeds: seedCount, seconds = 60, faults = null }: SeedOptions,
  begin: (seed: number, uids: readonly Uid[]) => (event: TraceEvent) => void = () => () => {},
): readonly Outcome[] {
  return seeds(seedCount, 1).map((seed) => {
    const count = typeof servers === 'number' ? servers : servers(seed);
    const schedule = generateScheduleFor(variant, seed, count, seconds, faults);
    const outcome = run(schedule, variant, begin(seed, schedule.uids));
    assert.equal(outcome.violation, null, `seed ${seed}, ${faults}`);
    return outcome;
  });
}

/** Asserts that each sent message survives encoding and validation. Returns the types seen. */
export function assertMessagesRoundTrip(events: readonly TraceEvent[]): Set<string> {
  const types = new Set<string>();
  for (const event of events) {
    if (event.event !== 'send' && event.event !== 'reply') continue;
    const { seq, message } = event;
    const bytes = encodeDatagram(seq, message, event.event === 'send' ? 'a cluster' : null);
    assert.deepEqual(decodeDatagram(bytes, ANY_UID, 'a cluster'), { seq, message });
    types.add(message.type);
  }
  return types;
}

interface Counter {
  readonly counts: ReadonlyMap<string, number>;
  observe(event: TraceEvent): void;
}

/** Returns the situations that these runs reach. `end` passes each outcome to its counter. */
export function collectSituations<TCounter extends Counter>(
  variant: Variant,
  servers: ServerCount,
  seeds: SeedOptions,
  createCounter: (uids: readonly Uid[]) => TCounter,
  end: (counter: TCounter, outcome: Outcome) => void = () => {},
): ReadonlySet<string> {
  const counters: TCounter[] = [];
  const outcomes = runSeeds(variant, servers, seeds, (_, uids) => {
    const counter = createCounter(uids);
    counters.push(counter);
    return (event) => counter.observe(event);
  });
  for (const [index, outcome] of outcomes.entries()) end(counters[index] as TCounter, outcome);
  return new Set(counters.flatMap(({ counts }) => [...counts.keys()]));
}

/** Asserts that all wanted situations were reached. */
export function assertReached(expected: readonly string[], reached: ReadonlySet<string>): void {
  const missed = expected.filter((situation) => !reached.has(situation));
  assert.deepEqual(missed, []);
}
