/** Tests rolling upgrades from earlier releases, for several kinds of cluster. */
import { test } from 'node:test';
import { upgradeUnderLoad } from '../support/rolling-upgrade.ts';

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
  test(`${servers.length} servers are upgraded one at a time ${flags.join(' ')}`, (t) =>
    upgradeUnderLoad(t, [...servers], flags));
}

const CLUSTER_KINDS_BY_RELEASE: readonly (readonly [release: string, ...flags: string[]])[] = [
  ['80536e9'],
  ['80536e9', '--store', '--master', '--members'],
  ['3fe5297', '--master'],
  ['3fe5297', '--store', '--members'],
  ['3fe5297', '--leaderless'],
];

for (const [release, ...flags] of CLUSTER_KINDS_BY_RELEASE) {
  test(`servers of ${release} are upgraded one at a time ${flags.join(' ')}`, (t) =>
    upgradeUnderLoad(t, ['A', 'B', 'C'], flags, release));
}
