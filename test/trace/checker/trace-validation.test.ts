/**
 * Treats traces as untrusted input: validation rejects malformed events, and the invariants detect
 * falsified ones.
 */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN } from '../../../src/chain.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { digestOf } from '../../../src/store/messages/links.ts';
import { Invariants } from '../../../src/trace/checker/invariants/checker.ts';
import { type EventOf, type TraceEvent, validateTraceEvent } from '../../../src/trace/events.ts';
import { EventReader } from '../../../src/trace/format.ts';
import { readSourceFile } from '../../support/sources.ts';
import { UIDS } from '../../support/trace-builder.ts';

type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** Returns the events of a deterministic run that contains every kind of event. */
function simulateEvents(leases: boolean, seed = 5): readonly TraceEvent[] {
  const events: TraceEvent[] = [];
  const { violation } = run(generateSchedule(seed, UIDS.length, 30, null), { leases }, (event) =>
    events.push(event),
  );
  assert.equal(violation, null);
  return JSON.parse(JSON.stringify(events));
}

const EVENTS = [...simulateEvents(true), ...simulateEvents(false)];

/** A line for each kind and form of event, from the last release in which the events changed. */
const RELEASED_TRACE = 'test/stored-data/1.15/every-event.ndjson';
const RELEASED_EVENTS: readonly TraceEvent[] = readSourceFile(RELEASED_TRACE)
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));

/** One event of each kind and shape. */
function examples(): TraceEvent[] {
  const shapes = new Map<string, TraceEvent>();
  for (const event of EVENTS) {
    const message = 'message' in event ? event.message.type : '';
    const nulls = Object.entries(event).flatMap(([name, value]) => (value === null ? [name] : []));
    shapes.set(`${event.event} ${message} ${nulls.join()}`, event);
  }
  return [...shapes.values()];
}

/** Returns values that are invalid replacements for `value`, mostly because of their type. */
function invalidValuesFor(value: Json): Json[] {
  const candidates: Json[] = [true, -1, 0.5, '\u0000', [], [true], { x: 1 }];
  return candidates.filter((candidate) => {
    if (typeof candidate === typeof value && typeof candidate !== 'object')
      return typeof candidate === 'number';
    return Array.isArray(value) ? !Array.isArray(candidate) || candidate.length > 0 : true;
  });
}

/**
 * Yields copies of `json` in which one field, at any depth, is missing, added or of a wrong type.
 */
function* mutants(json: Json, path = ''): Generator<readonly [string, Json]> {
  if (typeof json !== 'object' || json === null) return;
  for (const [name, value] of Object.entries(json)) {
    const fieldPath = `${path}.${name}`;
    const withField = (other: Json): Json =>
      Array.isArray(json)
        ? json.map((element, index) => (String(index) === name ? other : element))
        : { ...json, [name]: other };
    for (const invalid of invalidValuesFor(value))
      yield [`${fieldPath} = ${JSON.stringify(invalid)}`, withField(invalid)];
    if (!Array.isArray(json)) {
      const { [name]: _, ...without } = json as Record<string, Json>;
      yield [`${fieldPath} removed`, without];
      yield [`${path} with an extra field`, { ...json, more: 1 }];
    }
    for (const [where, deeper] of mutants(value, fieldPath)) yield [where, withField(deeper)];
  }
}

/** Mutations that leave an event valid. */
const HARMLESS = [
  /\.(?:why|where) = "\\u0000"$/, // any text is valid here
  /\.(?:at|\w+Ms) = 0\.5$/, // a time may be a fraction
  /\.heardMs\.[A-Z] (?:= 0\.5|removed)$/,
  /\.request removed$/, // this makes it a fire-and-forget update
  /\.isProvisional removed$/, // this makes a refusal permanent
  /\.latestUpdateIds\.[A-Z] removed$/,
  /\.(?:value|update|currentValue|from|to|layers\.\d+) = "\\u0000"$/,
];

/** Whether a mutation affects a field of the event that the last release did not write. */
function isInNewField({ event }: TraceEvent, where: string): boolean {
  const [, field = 'event'] = /^\.(\w+)/.exec(where) ?? [];
  const released = RELEASED_EVENTS.filter((other) => other.event === event);
  return released.length > 0 && !released.some((other) => field in other);
}

suite('Trace event validation', () => {
  test('accepts every kind of event that the last release wrote', () => {
    const reader = new EventReader(() => UIDS);
    for (const [index, line] of RELEASED_EVENTS.entries()) {
      const result = reader.read(line);
      if (typeof result !== 'string') continue;
      const advice = 'Old traces must stay readable, so make a new field optional with orMissing';
      assert.fail(`${RELEASED_TRACE}:${index + 1} ${result}. ${advice}`);
    }
  });

  test('accepts every event of a simulated run', () => {
    for (const event of EVENTS)
      assert.equal(validateTraceEvent(event), null, JSON.stringify(event));
  });

  test('rejects every event with a missing, additional or mistyped field', () => {
    let count = 0;
    for (const event of examples()) {
      for (const [where, mutant] of mutants(event as unknown as Json)) {
        if (HARMLESS.some((pattern) => pattern.test(where))) continue;
        if (isInNewField(event, where)) continue; // it is optional, and may allow any number
        count += 1;
        const problem = `the event "${event.event}" is still valid with ${where}`;
        const advice = 'tighten its schema, or add the case to HARMLESS';
        assert.notEqual(validateTraceEvent(mutant), null, `${problem}: ${advice}`);
      }
    }
    assert.ok(count > 3_000, `${count}`);
  });

  test('rejects non-events, and events whose fields contradict each other', () => {
    const save = EVENTS.find(({ event }) => event === 'save') as EventOf<'save'>;
    const advance = EVENTS.find(({ event }) => event === 'advance');
    for (const line of [null, 1, 'x', [], {}, { ...save, event: 'constructor' }]) {
      assert.notEqual(validateTraceEvent(line), null);
    }
    const id = { number: 2, uid: 'A' };
    assert.match(
      validateTraceEvent({ ...save, acceptedId: id, acceptedValue: null }) ?? '',
      /acceptedId and acceptedValue/,
    );
    assert.match(
      validateTraceEvent({ ...advance, link: null, chain: null }) ?? '',
      /"link" and "chain"/,
    );
  });
});

/** Falsifies an event. Returns 'omit' to omit it, or null if the change does not apply to it. */
type Falsifier = (event: TraceEvent) => TraceEvent | 'omit' | null;

function falsify<Name extends TraceEvent['event']>(
  name: Name,
  change: (event: EventOf<Name>) => object | 'omit' | null,
): Falsifier {
  return (event) => {
    const overrides = event.event === name ? change(event as EventOf<Name>) : null;
    return overrides === null || overrides === 'omit'
      ? overrides
      : ({ ...event, ...overrides } as TraceEvent);
  };
}

const FORGED_LINK = { update: 'a lie', id: 'A-99999999-1' };
const FORGED_DIGEST = digestOf({ ...EMPTY_CHAIN, forgottenUpTo: 9 });

/** Ways to falsify a trace, each with the invariants that may be the first to detect it. */
const FALSIFICATIONS: readonly (readonly [
  what: string,
  invariants: readonly number[],
  Falsifier,
])[] = [
  ['a wrong value is announced as chosen', [2], falsify('chosen', () => ({ value: FORGED_LINK }))],
  [
    'the accepted value is not the proposed one',
    [4],
    falsify('accept', ({ from, server }) => (from === server ? null : { value: FORGED_LINK })),
  ],
  [
    'a proposal contradicts an earlier proposal or the values in the promises',
    [3, 4, 8, 12],
    falsify('send', ({ message }) =>
      message.type === 'accept' ? { message: { ...message, proposalValue: FORGED_LINK } } : null,
    ),
  ],
  [
    'the chain advances to a wrong digest',
    [11],
    falsify('advance', () => ({ digest: FORGED_DIGEST })),
  ],
  ['a wrong digest is saved', [11], falsify('save', () => ({ digest: '00000000' }))],
  [
    'the chain advances by a wrong link',
    [2],
    falsify('advance', ({ link }) => (link === null ? null : { link: FORGED_LINK })),
  ],
  [
    'the chain skips an instance',
    [7],
    falsify('advance', ({ instanceNumber }) => ({ instanceNumber: instanceNumber + 1 })),
  ],
  [
    'the saved state omits a promise',
    [5, 6],
    falsify('save', ({ acceptedId, promisedId }) =>
      acceptedId === null && promisedId !== null ? { promisedId: null } : null,
    ),
  ],
  [
    'a request is answered with the wrong instance',
    [9],
    falsify('reply', ({ message }) =>
      message.type === 'chosen'
        ? { message: { ...message, instanceNumber: message.instanceNumber + 1 } }
        : null,
    ),
  ],
  [
    'a read is answered with the wrong value',
    [9],
    falsify('reply', ({ message }) =>
      message.type === 'value' ? { message: { ...message, value: 'a lie' } } : null,
    ),
  ],
  [
    'a server claims a lease that another server holds',
    [8],
    falsify('lease', ({ what, holder, server }) =>
      what === 'theirs' && holder !== server ? { what: 'ours', lastsMs: 9_000 } : null,
    ),
  ],
  [
    'a server does not save its state after a promise',
    [6],
    falsify('save', ({ promisedId }) => (promisedId === null ? null : 'omit')),
  ],
];

/**
 * Falsifies the n-th applicable event, and returns the first violated invariant. Returns 0 if none
 * is violated, and null if there are fewer than n applicable events.
 */
function firstViolatedInvariant(
  events: readonly TraceEvent[],
  change: Falsifier,
  n: number,
): number | null {
  const invariants = new Invariants(UIDS);
  let applicable = 0;
  let found: number | undefined;
  for (const event of events) {
    const falsified = change(event);
    if (falsified !== null) applicable += 1;
    const observed = falsified !== null && applicable === n ? falsified : event;
    const violation = observed === 'omit' ? null : invariants.observe(observed);
    found ??= violation?.invariant;
  }
  return applicable < n ? null : (found ?? 0);
}

suite('The invariants detect a falsified trace in which', () => {
  const runsBySeed = [5, 6, 7].map((seed) =>
    [true, false].map((leases) => simulateEvents(leases, seed)),
  );
  for (const [title, invariants, change] of FALSIFICATIONS) {
    test(title, () => {
      // The run decides which invariant, if any, notices a falsified event, so try a few seeds.
      const isDetected = runsBySeed.some((runs) => {
        const found = runs
          .flatMap((events) => [1, 2, 5, 11].map((n) => firstViolatedInvariant(events, change, n)))
          .filter((invariant) => invariant !== null);
        return found.length >= 2 && found.every((invariant) => invariants.includes(invariant));
      });
      assert.ok(isDetected);
    });
  }
});
