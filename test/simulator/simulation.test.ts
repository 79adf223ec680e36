/** Tests that the simulator is deterministic, and that its runs violate no invariant. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChainState, type ClientLink, EMPTY_CHAIN, isUpdate } from '../../src/chain.ts';
import type { Drop } from '../../src/contracts.ts';
import { serversThatMayOutlastLease } from '../../src/simulator/checks/clock-assumptions.ts';
import { run, type Variant } from '../../src/simulator/run.ts';
import type { Action } from '../../src/simulator/schedules/actions.ts';
import { FAULTS } from '../../src/simulator/schedules/faults.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import { describeAction, formatAction } from '../../src/simulator/schedules/nemesis.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import { GRAMMAR } from '../../src/simulator/stories/grammar.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { describeKind, type Kind } from '../../src/store/modes.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { chainAfter } from '../../src/trace/fold.ts';
import { longTest, quickOrLong, quickSample } from '../support/extent.ts';
import { assertMessagesRoundTrip, runSeeds } from '../support/run-seeds.ts';
import { seeds } from '../support/seeds.ts';

const SECONDS = 60;

function eventsOf(seed: number, variant: Variant): TraceEvent[] {
  const events: TraceEvent[] = [];
  run(generateSchedule(seed, 3, SECONDS, null), variant, (event) => events.push(event));
  return events;
}

for (const leases of [false, true]) {
  test(`one seed always gives the same run, byte for byte (leases: ${leases})`, () => {
    const firstSeedEvents = JSON.stringify(eventsOf(7, { leases }));
    assert.equal(JSON.stringify(eventsOf(7, { leases })), firstSeedEvents);
    assert.notEqual(JSON.stringify(eventsOf(8, { leases })), firstSeedEvents);
  });
}

const STORE_MESSAGES = ['answered', 'found', 'links', 'snapshot_chunk'];
const MEMBERSHIP_MESSAGES = ['level_request', 'level', 'changed'];
const STORE_WITH_MEMBERS = { members: true, store: true };
const LEADERLESS = { leases: false, leaderless: true };

/** A set of runs. `types` lists the message types that must occur in them. */
type Runs = readonly [
  variant: Variant,
  sizes: readonly number[],
  seeds: number,
  seconds: number,
  types: readonly string[],
];
const RUNS: readonly Runs[] = [
  [{ leases: false }, [3], 20, 60, ['promise', 'nack', 'accepted', 'catchup']],
  [{ leases: true }, [3], 20, 60, ['accepted', 'refused', 'catchup']],
  [{ leases: false, store: true }, [5], 3, 60, STORE_MESSAGES],
  [{ leases: true, store: true }, [3, 5], 3, 60, STORE_MESSAGES],
  [{ leases: false, members: true }, [1, 2, 3, 4], 1, 60, MEMBERSHIP_MESSAGES],
  [{ leases: true, members: true }, [1, 2, 3, 4], 1, 60, MEMBERSHIP_MESSAGES],
  [
    { leases: false, ...STORE_WITH_MEMBERS },
    [1, 2, 3, 4],
    1,
    60,
    [...MEMBERSHIP_MESSAGES, 'links'],
  ],
  [{ leases: true, ...STORE_WITH_MEMBERS }, [1, 2, 3, 4], 1, 60, [...MEMBERSHIP_MESSAGES, 'links']],
  [LEADERLESS, [1, 2, 3, 5], 2, 20, ['pre_accepted', 'commit', 'accepted', 'answered', 'found']],
  [{ ...LEADERLESS, thrifty: true }, [2, 3, 5], 1, 10, ['pre_accepted', 'commit', 'answered']],
];

for (const [variant, sizes, count, seconds, types] of RUNS) {
  test(`simulated runs are safe, and all messages are valid: ${describeKind(variant)}`, () => {
    const seen = new Set<string>();
    let operationCount = 0;
    for (const servers of quickOrLong([3], sizes)) {
      const events: TraceEvent[] = [];
      const outcomes = runSeeds(
        variant,
        servers,
        { seeds: quickOrLong(Math.ceil(count / 5), count), seconds },
        (seed) => (event) => {
          // One seed may lack a type, so the other seeds add their first message of each.
          const type = event.event === 'send' || event.event === 'reply' ? event.message.type : '';
          if (seed === seeds(1, 1)[0] || !seen.has(type)) events.push(event);
          seen.add(type);
        },
      );
      assertMessagesRoundTrip(events);
      for (const { history } of outcomes) operationCount += history.length;
    }
    // One run is too short for every type to occur.
    for (const type of quickOrLong([], types)) assert.ok(seen.has(type), type);
    assert.ok(operationCount > quickOrLong(0, 25), `${operationCount}`);
  });
}

longTest('proposing a request that is already in the chain violates no invariant', () => {
  const neverDropsRequests = (Base: ReplicaClass): ReplicaClass =>
    class Careless extends (Base as typeof PlainReplica) {
      protected override reasonToDrop(link: ClientLink): Drop | null {
        const isChosen = 'request' in link && typeof this.requestStatus(link.request) === 'number';
        return isChosen ? null : super.reasonToDrop(link);
      }
    };
  let linksWithoutEffect = 0;
  for (let seed = 1; seed <= 20 && linksWithoutEffect <= 5; seed += 1) {
    const schedule = generateSchedule(seed, 3, SECONDS, ['loss', 'lateness', 'crowds']);
    const chains = new Map<string, ChainState>();
    const { violation } = run(schedule, { leases: false, broken: neverDropsRequests }, (event) => {
      const chain = chainAfter(chains.get(event.server) ?? EMPTY_CHAIN, event);
      chains.set(event.server, chain);
      if (event.event !== 'advance' || event.link === null || !('request' in event.link)) return;
      if (chain.requests.at(-1)?.instanceNumber !== event.instanceNumber - 1)
        linksWithoutEffect += 1;
    });
    assert.equal(violation, null);
  }
  assert.ok(linksWithoutEffect > 5, `${linksWithoutEffect} links without effect`);
});

/** Regression seeds: runs that once exposed a bug in a server or an invariant. */
const REGRESSIONS: readonly (readonly [Kind, number, number, string])[] = [
  [{}, 3, 169_286_424, 'a server keeps deferring to its peers’ proposals'],
  [{}, 5, 441_755_324, 'a server answers a rejoining peer, and loses its disk before any save'],
  [{ leases: true, store: true }, 3, 6044, 'only one store server runs with leases turned off'],
  [
    STORE_WITH_MEMBERS,
    1,
    58_127_185,
    'a paused server gets stale answers instead of the new member list',
  ],
  [STORE_WITH_MEMBERS, 3, 220_800_445, 'the last voter is wiped while others wait to join'],
  [STORE_WITH_MEMBERS, 3, 719_433_225, 'a membership change is retried after log compaction'],
  [
    STORE_WITH_MEMBERS,
    3,
    719_433_246,
    'a server was removed while offline, and knows none of the current members',
  ],
  [
    { members: true, leases: true },
    5,
    394_221_049,
    'a non-member forwards a value just before the run ends',
  ],
  [{ members: true }, 5, 257_201_244, 'a removed server keeps contacting peers that have left'],
  [
    { ...STORE_WITH_MEMBERS, leases: true },
    3,
    719_433_622,
    'a server sends its join request twice, and is admitted',
  ],
];

for (const [kind, servers, seed, description] of quickSample(REGRESSIONS, 5)) {
  test(`a simulation finds no violation if ${description}`, () => {
    const schedule = generateScheduleFor(kind, seed, servers, SECONDS);
    assert.equal(run(schedule, { leases: false, ...kind }).violation, null);
  });
}

test('without leases, a stale read is a violation even if the clocks drift widely', () => {
  class BrokenReplica extends PlainReplica {
    protected override get mayReadMemory(): boolean {
      return true;
    }
  }
  const faults = ['wild clocks', 'cuts', 'rushes'] as const;
  const isFound = Array.from({ length: 30 }, (_, index) => index + 1).some((seed) => {
    const schedule = generateSchedule(seed, 3, SECONDS, [...faults]);
    if (serversThatMayOutlastLease(schedule).size === 0) return false;
    return run(schedule, { leases: false, broken: () => BrokenReplica }).violation?.invariant === 9;
  });
  assert.ok(isFound);
});

test('formatAction turns the actions of a simulation into valid story commands', () => {
  // These have no story command: stories drive the network and the faults step by step.
  const withoutCommand: readonly Action['do'][] = [
    'weather',
    'delay',
    'switch',
    'spoil',
    'wipe disk',
    'lose ids',
  ];
  // These faults use client names that stories do not accept.
  const faults = FAULTS.filter((fault) => !['crowds', 'rushes', 'storms'].includes(fault));
  const actions = generateSchedule(1, 3, SECONDS, faults).actions.filter(
    (action) => !withoutCommand.includes(action.do),
  );
  for (const command of actions.map(formatAction)) {
    assert.ok(
      GRAMMAR.some(({ pattern }) => pattern.test(command)),
      `"${command}" is no story command: add one to src/simulator/stories/grammar.ts, or ` +
        'add the action to withoutCommand in test/simulator/simulation.test.ts',
    );
  }
  assert.notEqual(actions.length, 0);
  const cut = { atMs: 4_500, do: 'cut', forMs: 9_205.4 } as const;
  const parseConnections = (text: string) =>
    text.split(' ').map((pair) => [pair[0] ?? '', pair[1] ?? ''] as const);
  for (const [pairs, expected] of [
    ['AB', 'A->B'],
    ['BA CA', 'BC->A'],
    ['AB AC BA CA', 'A|BC'],
    ['AB BC', 'A->B B->C'],
  ] as const) {
    const text = describeAction({ ...cut, links: parseConnections(pairs) });
    assert.equal(text, `  4.500 s  cut ${expected} for 9205 ms`);
  }
});

test('the simulator stops all misconfigured servers before it corrects their options', () => {
  const schedule = generateSchedule(1, 3, SECONDS, ['mixed flags']);
  const { healMs } = schedule;
  const master = 'A';
  const actions: Action[] = [
    { atMs: healMs - 100, do: 'spoil', uid: master, asItLeads: false, how: 'paused' },
    { atMs: healMs + 10, do: 'submit', to: 'C', value: 'of a server without leases' },
  ];
  let leaseEndMs = 0;
  const chosen: string[] = [];
  const mixed = { ...schedule, mistaken: [master, 'B'], actions };
  const { violation } = run(mixed, { leases: false }, (event) => {
    if (event.event === 'lease' && event.what === 'ours') leaseEndMs = event.at + event.lastsMs;
    if (event.event === 'chosen' && isUpdate(event.value)) chosen.push(event.value.update);
  });
  assert.equal(violation, null);
  assert.ok(leaseEndMs > healMs + 1_000, 'a master leads while its options are corrected');
  assert.ok(chosen.includes('of a server without leases'));
});
