/**
 * Reads and writes the cluster configuration of a story, including any rule of the protocol that is
 * broken on purpose.
 */
import { findBug } from '../../simulator/bugs/all.ts';
import type { Bug } from '../../simulator/bugs/bug.ts';
import type { ScriptItem } from './script.ts';

/** A cluster's configuration. */
export interface ClusterSettings {
  /** The number of servers. */
  readonly servers: number;
  /** Whether the servers are key-value stores. */
  readonly store: boolean;
  /** Whether the servers are leaderless stores (EPaxos). */
  readonly leaderless: boolean;
  /** Whether the servers elect a master, which holds a lease. */
  readonly leases: boolean;
  /**
   * Whether the membership can change. If true, `servers` is the initial number of voters, and a
   * few spare servers exist too.
   */
  readonly members: boolean;
  /** The random seed for timers and delays, or null if the story does not set one. */
  readonly seed: string | null;
  /** The bug that the servers have on purpose (one rule of the protocol is broken), or null. */
  readonly broken: Bug | null;
}

/** Three plain servers. */
export const DEFAULT_CLUSTER: ClusterSettings = {
  servers: 3,
  store: false,
  leaderless: false,
  leases: false,
  members: false,
  seed: null,
  broken: null,
};

/** Reads the configuration from a script. Returns null if it has no `cluster` command. */
export function parseClusterSettings(script: readonly ScriptItem[]): ClusterSettings | null {
  const commands = script.flatMap(({ kind, text }) => (kind === 'command' ? [text] : []));
  const cluster = commands.find((text) => text.startsWith('cluster '));
  if (cluster === undefined) return null;
  // In `cluster A B C D with members A B C`, the uids are A to D, and the initial members A to C.
  const [, uids = ''] = /^cluster ((?:[A-Z]\d* ?)+)/.exec(cluster) ?? [];
  const [, initialMembers = null] = / with members((?: [A-Z]\d*)+)/.exec(cluster) ?? [];
  const bugName = commands.findLast((text) => text.startsWith('break '))?.slice('break '.length);
  const leaderless = cluster.includes(' without a leader');
  return {
    servers: (initialMembers ?? uids).trim().split(' ').length,
    store: leaderless || cluster.includes(' of stores'),
    leaderless,
    leases: / with (leases|heartbeats)/.test(cluster),
    members: initialMembers !== null,
    seed: / seed ([0-9]+)$/.exec(cluster)?.[1] ?? null,
    broken: findBug(bugName),
  };
}

/** The number of spare servers in a cluster whose membership can change. */
const SPARE_SERVERS = 2;
const SERVER_NAMES = 'ABCDEFGHI';

/** Returns the commands that create and start a fresh cluster with this configuration. */
export function clusterSetupCommands(settings: ClusterSettings): readonly string[] {
  const { broken, seed } = settings;
  // Each bug specifies the kind of cluster that exposes it, which overrides the settings.
  const clusterKind = broken ?? settings;
  const hasDynamicMembership = clusterKind.members === true;
  const initialMembers = [...SERVER_NAMES].slice(0, clusterKind.servers);
  const spareCount = hasDynamicMembership ? SPARE_SERVERS : 0;
  const uids = [...SERVER_NAMES].slice(0, clusterKind.servers + spareCount);
  const cluster = [`cluster ${uids.join(' ')}`];
  if (clusterKind.leaderless === true) cluster.push('without a leader');
  else if (clusterKind.store === true) cluster.push('of stores');
  if (broken?.heartbeats === true) cluster.push('with heartbeats');
  else if (clusterKind.leases) cluster.push('with leases');
  if (clusterKind.leases && broken?.leaseReads !== true) cluster.push('without lease reads');
  if (broken?.journal === true) cluster.push('with journals');
  if (hasDynamicMembership) cluster.push(`with members ${initialMembers.join(' ')}`);
  if (seed !== null) cluster.push(`seed ${seed}`);
  const commands = [cluster.join(' ')];
  if (broken !== null) commands.push(`break ${broken.name}`);
  return [...commands, `start ${uids.join(' ')}`, 'deliver all'];
}
