/** Checks that long simulations of every kind of cluster are safe and cover every situation. */
import { test } from 'node:test';
import {
  LEASE_SITUATIONS,
  SITUATIONS,
  type Situation,
  Situations,
} from '../../src/simulator/coverage/situations.ts';
import {
  STORE_SITUATIONS,
  type StoreSituation,
  StoreSituations,
} from '../../src/simulator/coverage/store-situations.ts';
import type { Fault } from '../../src/simulator/schedules/fault-names.ts';
import { assertReached, collectSituations } from '../support/run-seeds.ts';
import { sample } from '../support/seeds.ts';
import {
  MEMBERS_LEASE_SITUATIONS,
  MEMBERS_PLAIN_SITUATIONS,
  MEMBERS_SITUATIONS,
  MembershipCoverage,
} from '../tools/members-situations.ts';

/** Situations that are too rare to require, with or without leases. */
const RARE: readonly Situation[] = [
  'a backoff of more than 100 ms',
  'a nack to a master that skipped phase 1',
  'a value lost by a stop',
  'nobody running',
  'a request dropped: too old to deduplicate',
];
/** Situations that are too rare to require with leases, where proposers hardly ever compete. */
const RARE_WITH_LEASES: readonly Situation[] = [
  ...RARE,
  'a duel of three',
  'a stale nack',
  'nothing to propose after phase 1',
  'five values waiting at once',
  'a master that learns of another',
  'a request dropped: already chosen through another server',
  'a request dropped: abandoned by its client',
];

/** Faults that make many clients wait at once, and make servers finish each other's proposals. */
const CROWDED: readonly Fault[] = [
  'rushes',
  'crowds',
  'loss',
  'lateness',
  'crashes',
  'cuts',
  'transfers',
  'switches',
];
/** A situation so rare that it only has to occur in one of all the store runs. */
const RARE_IN_STORES: StoreSituation = 'a snapshot download restarted';
const reachedByStores = new Set<string>();

for (const leases of [false, true]) {
  test(`simulations reach every coverage point (leases: ${leases})`, () => {
    const reached = sample([3, 5], 2).flatMap((servers) => [
      ...collectSituations(
        { leases },
        servers,
        { seeds: 100 },
        (uids) => new Situations(uids),
        (situations, { history }) => situations.end(history),
      ),
    ]);
    const rare = leases ? RARE_WITH_LEASES : RARE;
    const required = [...SITUATIONS, ...(leases ? LEASE_SITUATIONS : [])];
    assertReached(required, new Set([...reached, ...rare]));
  });

  // With and without leases, the sizes take turns.
  for (const servers of sample(leases ? [3, 5] : [5, 3], 2)) {
    test(`--store runs reach all coverage points: ${servers} servers, leases: ${leases}`, () => {
      const reached = new Set<string>([RARE_IN_STORES]);
      for (const seeds of [{ seeds: 40 }, { seeds: 15, faults: CROWDED }]) {
        const situations = collectSituations(
          { leases, store: true },
          servers,
          seeds,
          (uids) => new StoreSituations(uids),
          (situations, { storeHistory }) => situations.end(storeHistory),
        );
        for (const situation of situations) {
          reached.add(situation);
          reachedByStores.add(situation);
        }
      }
      assertReached(STORE_SITUATIONS, reached);
    });
  }

  for (const store of [false, true]) {
    test(`simulations cover every membership change (store: ${store}, leases: ${leases})`, () => {
      const variant = { leases, store, members: true };
      const servers = (seed: number) => 1 + (seed % 4);
      const reached = collectSituations(
        variant,
        servers,
        { seeds: 60 },
        () => new MembershipCoverage(),
      );
      const modeSpecific = leases ? MEMBERS_LEASE_SITUATIONS : MEMBERS_PLAIN_SITUATIONS;
      assertReached([...MEMBERS_SITUATIONS, ...modeSpecific], reached);
    });
  }
}

test('at least one store simulation restarts a snapshot transfer', () =>
  assertReached([RARE_IN_STORES], reachedByStores));
