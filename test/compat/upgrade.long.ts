/** Tests rolling upgrades from earlier releases, for several kinds of cluster. */
import { test } from 'node:test';
import { releaseName, releasesSince } from '../support/release-names.ts';
import { upgradeUnderLoad } from '../support/rolling-upgrade.ts';
import { onlyWeeklyUnless } from '../support/seeds.ts';

const CLUSTER_KINDS: readonly (readonly [servers: string, ...flags: string[]])[] = [
  ['AB'],
  ['ABCD'],
  ['ABC', '--master', '--journal'],
  ['ABCD', '--store'],
  ['ABC', '--store', '--master'],
  ['AB', '--store', '--master', '--members'],
  ['A', '--members'],
];

for (const [servers, ...flags] of CLUSTER_KINDS) {
  const cluster = `a ${servers.length}-server cluster with ${flags.join(' ') || 'no flags'}`;
  test(`${cluster} keeps choosing values during a rolling upgrade`, (t) =>
    upgradeUnderLoad(t, [...servers], flags));
}

const CLUSTER_KINDS_BY_RELEASE: readonly (readonly [release: string, ...flags: string[]])[] = [
  ['80536e9', '--store', '--master', '--members'],
  ['3fe5297', '--master'],
  ['3fe5297', '--leaderless'],
  ['dc47437d'],
  ['dc47437d', '--store', '--master', '--members'],
  ['dc47437d', '--leaderless'],
  ['1a6cdceb', '--store', '--heartbeats', '--members'],
  ['1a6cdceb', '--leaderless'],
  ...releasesSince('1.5').flatMap((release) => [
    [release] as const,
    [release, '--store', '--heartbeats', '--members'] as const,
    [release, '--leaderless'] as const,
  ]),
];

/** These always run, like the oldest release above. Those in between run weekly. */
const LAST_TWO = releasesSince('1.5').slice(-2);
const cases = onlyWeeklyUnless(CLUSTER_KINDS_BY_RELEASE, ([release]) => LAST_TWO.includes(release));

for (const [release, ...flags] of cases) {
  const cluster = `a cluster of ${releaseName(release)} with ${flags.join(' ') || 'no flags'}`;
  test(`${cluster} keeps choosing values during a rolling upgrade`, (t) =>
    upgradeUnderLoad(t, ['A', 'B', 'C'], flags, release));
}
